//! The gateway's own login to the cluster, with PLAIN (RFC 4616) or SCRAM (RFC 5802, RFC 7677).

use crate::config::{self, Mechanism};
use crate::connection::Connection;
use crate::exchange::call;
use crate::sync::heavy;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use kafka_view::ErrorCode;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

/// Maximum number of the cluster's mechanisms in an error message.
const MAX_LISTED: usize = 16;

/// Credentials.
pub struct Login {
    mechanism: Mechanism,
    user: String,
    password: String,
}

impl Login {
    pub fn new(config: &config::Login) -> Result<Self, String> {
        Ok(Login { mechanism: config.mechanism, user: config.user.clone(), password: config.password()? })
    }

    /// Logs in on a new connection.
    pub async fn run(&self, stream: &mut Connection) -> Result<(), String> {
        let name = match self.mechanism {
            Mechanism::Plain => "PLAIN",
            Mechanism::ScramSha256 => "SCRAM-SHA-256",
            Mechanism::ScramSha512 => "SCRAM-SHA-512",
        };
        let mut frame = Vec::new();
        let request = SaslHandshakeRequest { mechanism: name.into(), ..Default::default() };
        let answer = call(stream, &request, 1, &mut frame).await?;
        if answer.error_code != ErrorCode::NONE {
            let offered: Vec<_> = answer.mechanisms.iter().take(MAX_LISTED).map(|name| name.to_string()).collect();
            return Err(format!("the cluster does not offer {name}, but {}", offered.join(", ")));
        }
        let scram = |algorithm: &Algorithm, nonce: &str| Scram::new(algorithm, &self.user, nonce);
        let mut scram = match self.mechanism {
            Mechanism::Plain => {
                let token = format!("\0{}\0{}", self.user, self.password);
                return self.send(stream, token.as_bytes()).await.map(|_| ());
            }
            Mechanism::ScramSha256 => scram(&SHA_256, &nonce()?),
            Mechanism::ScramSha512 => scram(&SHA_512, &nonce()?),
        };
        let challenge = self.send(stream, format!("n,,{}", scram.first).as_bytes()).await?;
        let password = self.password.clone();
        let answer = move || (scram.answer(&challenge, &password), scram);
        let (proof, scram) = heavy(answer).await.ok_or("the login failed")?;
        let proof = proof?;
        let last = self.send(stream, proof.as_bytes()).await?;
        scram.check(&last)
    }

    /// Sends a token, and returns the answer.
    async fn send(&self, stream: &mut Connection, token: &[u8]) -> Result<String, String> {
        let mut frame = Vec::new();
        let request = SaslAuthenticateRequest { auth_bytes: token, ..Default::default() };
        let answer = call(stream, &request, 1, &mut frame).await?;
        if answer.error_code != ErrorCode::NONE {
            let reason = answer.error_message.map_or(answer.error_code.to_string(), |reason| reason.to_string());
            return Err(format!("the cluster refuses the login of {}: {reason}", self.user));
        }
        String::from_utf8(answer.auth_bytes.to_vec()).map_err(|_| "an invalid SASL token".into())
    }
}

/// What differs between the SCRAM mechanisms.
#[derive(Clone, Copy)]
struct Algorithm {
    digest: &'static digest::Algorithm,
    hmac: hmac::Algorithm,
    pbkdf2: pbkdf2::Algorithm,
}

const SHA_256: Algorithm =
    Algorithm { digest: &digest::SHA256, hmac: hmac::HMAC_SHA256, pbkdf2: pbkdf2::PBKDF2_HMAC_SHA256 };
const SHA_512: Algorithm =
    Algorithm { digest: &digest::SHA512, hmac: hmac::HMAC_SHA512, pbkdf2: pbkdf2::PBKDF2_HMAC_SHA512 };

/// With fewer, a server that only pretends to be the cluster could find the password. With more, it keeps the gateway busy.
const ITERATIONS: RangeInclusive<u32> = 4096..=1 << 20;

fn nonce() -> Result<String, String> {
    let mut nonce = [0; 18];
    SystemRandom::new().fill(&mut nonce).map_err(|_| "no random numbers")?;
    Ok(BASE64.encode(nonce))
}

/// A client's side of SCRAM.
struct Scram {
    algorithm: Algorithm,
    nonce: String,
    /// The first message, without its header.
    first: String,
    /// The signature that proves that the server knows the password, too.
    signature: Vec<u8>,
}

impl Scram {
    fn new(algorithm: &Algorithm, user: &str, nonce: &str) -> Self {
        let user = user.replace('=', "=3D").replace(',', "=2C");
        let first = format!("n={user},r={nonce}");
        Scram { algorithm: *algorithm, nonce: nonce.to_owned(), first, signature: Vec::new() }
    }

    /// Proves the knowledge of the password.
    fn answer(&mut self, challenge: &str, password: &str) -> Result<String, String> {
        let value = |name: &str| challenge.split(',').find_map(|part| part.strip_prefix(name));
        let invalid = "the cluster's SCRAM challenge is invalid";
        let nonce = value("r=").filter(|nonce| nonce.starts_with(&self.nonce)).ok_or(invalid)?;
        let salt = value("s=").and_then(|salt| BASE64.decode(salt).ok()).ok_or(invalid)?;
        let iterations = value("i=").and_then(|count| count.parse::<u32>().ok()).ok_or(invalid)?;
        if !ITERATIONS.contains(&iterations) {
            let (least, most) = (ITERATIONS.start(), ITERATIONS.end());
            return Err(format!("the cluster asks for {iterations} SCRAM iterations; {least} to {most} are safe"));
        }
        let iterations = NonZeroU32::new(iterations).ok_or(invalid)?;

        let Algorithm { digest, hmac, pbkdf2 } = self.algorithm;
        let sign = |key: &[u8], bytes: &[u8]| hmac::sign(&hmac::Key::new(hmac, key), bytes);
        let mut salted = vec![0; digest.output_len()];
        pbkdf2::derive(pbkdf2, iterations, &salt, password.as_bytes(), &mut salted);
        let client_key = sign(&salted, b"Client Key");
        let stored_key = digest::digest(digest, client_key.as_ref());
        let last = format!("c=biws,r={nonce}");
        let exchanged = format!("{},{challenge},{last}", self.first);
        let signature = sign(stored_key.as_ref(), exchanged.as_bytes());
        let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        self.signature = sign(sign(&salted, b"Server Key").as_ref(), exchanged.as_bytes()).as_ref().to_vec();
        Ok(format!("{last},p={}", BASE64.encode(proof)))
    }

    /// Checks that the server knows the password.
    fn check(&self, last: &str) -> Result<(), String> {
        let signature = last.strip_prefix("v=").and_then(|text| BASE64.decode(text.split(',').next()?).ok());
        if signature.is_some_and(|signature| !signature.is_empty() && signature == self.signature) {
            return Ok(());
        }
        Err("the cluster does not know the password: it may be another server".into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of RFC 7677, section 3.
    #[test]
    fn the_standard_example() {
        let mut scram = Scram::new(&SHA_256, "user", "rOprNGfwEbeRWgbNEkqO");
        let challenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let proof = scram.answer(challenge, "pencil").unwrap();
        let expected = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
        assert_eq!(proof, expected);
        scram.check("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").unwrap();
        assert!(scram.check("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").is_err());
        assert!(Scram::new(&SHA_256, "user", "other").answer(challenge, "pencil").is_err());
        let easy =
            Scram::new(&SHA_256, "user", "rOprNGfwEbeRWgbNEkqO").answer(&challenge.replace("4096", "1"), "pencil");
        assert_eq!(easy.unwrap_err(), "the cluster asks for 1 SCRAM iterations; 4096 to 1048576 are safe");
    }
}
