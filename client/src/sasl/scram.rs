//! SCRAM (RFC 5802, RFC 7677), without channel binding, which Kafka lacks.
//!
//! The messages are client-first, server-first, client-final with the client's proof, and server-final with the server's
//! signature. Between messages, the client stores only the signature that it expects. It does not store the nonce, but derives it
//! again from the connection's seed and the number of the login.

use super::exchange::{SaslCredentials, SaslExchange, SaslProgress, SaslRespondFn};
use crate::bytes::{CountingWriter, copy, parse_decimal};
use crate::error::AuthError;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use core::ops::RangeInclusive;
use hmac::Hmac;
use hmac::digest::{Digest, FixedOutput, KeyInit, Output};
use sha2::{Sha256, Sha512};

pub(super) const SHA_256: SaslRespondFn = respond::<Sha256, Hmac<Sha256>>;
pub(super) const SHA_512: SaslRespondFn = respond::<Sha512, Hmac<Sha512>>;

/// The PBKDF2 iteration counts that the client accepts. With fewer iterations, a fake broker could brute-force the password from
/// the client's proof. With more, it could stall the client.
const ACCEPTED_ITERATIONS: RangeInclusive<u32> = 4096..=1 << 20;

/// Kafka's salts have about 26 bytes.
const MAX_SALT_LEN: usize = 192;

/// The length of the longest hash in Base64.
const MAX_BASE64_LEN: usize = 88;

/// The start of the client's final message. `biws` is the header `n,,` in Base64.
const CLIENT_FINAL_PREFIX: &[u8] = b"c=biws,r=";

/// The bounds that SCRAM and PBKDF2 need of an HMAC.
trait ScramHmac: KeyInit + FixedOutput + Clone + Sync {}

impl<M: KeyInit + FixedOutput + Clone + Sync> ScramHmac for M {}

fn respond<H: Digest, M: ScramHmac>(
    credentials: &SaslCredentials<'_>,
    exchange: &mut SaslExchange,
    challenge: &[u8],
    out: &mut CountingWriter<'_>,
) -> Result<SaslProgress, AuthError> {
    let random = sign::<M>(&exchange.seed, &exchange.login_count.to_be_bytes())?;
    let mut text = [0; MAX_BASE64_LEN];
    let nonce = encode_base64(random.get(..18).unwrap_or_default(), &mut text)?;
    respond_with_nonce::<H, M>(credentials, nonce, exchange, challenge, out)
}

fn respond_with_nonce<H: Digest, M: ScramHmac>(
    credentials: &SaslCredentials<'_>,
    nonce: &[u8],
    exchange: &mut SaslExchange,
    challenge: &[u8],
    out: &mut CountingWriter<'_>,
) -> Result<SaslProgress, AuthError> {
    match exchange.messages_sent {
        0 if credentials.user.is_empty() => return Err(AuthError::Credentials),
        0 => {
            out.write_bytes(b"n,,");
            write_client_first(credentials.user, nonce, &mut |bytes| out.write_bytes(bytes));
        }
        1 => copy(&mut exchange.server_signature, &write_client_final::<H, M>(credentials, nonce, challenge, out)?),
        _ => {
            return verify_server_final(
                exchange.server_signature.get(..M::output_size()).unwrap_or_default(),
                challenge,
            );
        }
    }
    Ok(SaslProgress::Send)
}

/// Writes the client's first message, without its header.
fn write_client_first(user: &str, nonce: &[u8], write: &mut dyn FnMut(&[u8])) {
    write(b"n=");
    for byte in user.bytes() {
        match byte {
            b'=' => write(b"=3D"),
            b',' => write(b"=2C"),
            _ => write(&[byte]),
        }
    }
    write(b",r=");
    write(nonce);
}

/// Writes the client's final message, and returns the signature that the server has to answer with.
fn write_client_final<H: Digest, M: ScramHmac>(
    credentials: &SaslCredentials<'_>,
    nonce: &[u8],
    challenge: &[u8],
    out: &mut CountingWriter<'_>,
) -> Result<Output<M>, AuthError> {
    let mut attributes = challenge.split(|byte| *byte == b',');
    let mut next =
        |name: &[u8; 2]| attributes.next().and_then(|text| text.strip_prefix(name)).ok_or(AuthError::Challenge);
    let both_nonces = next(b"r=")?;
    let salt_text = next(b"s=")?;
    let iterations = next(b"i=")?;
    if !both_nonces.starts_with(nonce) {
        return Err(AuthError::Challenge);
    }
    let iterations = parse_decimal(iterations).ok_or(AuthError::Challenge)?;
    if !ACCEPTED_ITERATIONS.contains(&iterations) {
        return Err(AuthError::Iterations(iterations));
    }
    let mut salt = [0; MAX_SALT_LEN];
    let salt =
        BASE64.decode_slice(salt_text, &mut salt).ok().and_then(|len| salt.get(..len)).ok_or(AuthError::Challenge)?;

    let mut salted = Output::<M>::default();
    pbkdf2::pbkdf2::<M>(credentials.password.as_bytes(), salt, iterations, &mut salted)
        .map_err(|_| AuthError::Credentials)?;
    // The AuthMessage of RFC 5802: the three messages so far, without the header and the proof.
    let sign_auth_message = |key: &[u8]| {
        sign_parts::<M>(key, &|write| {
            write_client_first(credentials.user, nonce, write);
            for part in [b",", challenge, b",", CLIENT_FINAL_PREFIX, both_nonces] {
                write(part);
            }
        })
    };
    let client_key = sign::<M>(&salted, b"Client Key")?;
    let mut proof = sign_auth_message(&H::digest(&client_key))?;
    for (proof_byte, key_byte) in proof.iter_mut().zip(&client_key) {
        *proof_byte ^= key_byte;
    }
    for part in [CLIENT_FINAL_PREFIX, both_nonces, b",p=", encode_base64(&proof, &mut [0; MAX_BASE64_LEN])?] {
        out.write_bytes(part);
    }
    sign_auth_message(&sign::<M>(&salted, b"Server Key")?)
}

/// Checks the signature in the server's final message. The comparison need not take constant time, because the server gets only
/// one attempt at each signature.
fn verify_server_final(signature: &[u8], message: &[u8]) -> Result<SaslProgress, AuthError> {
    match message.split(|byte| *byte == b',').next() {
        Some([b'v', b'=', text @ ..]) if text == encode_base64(signature, &mut [0; MAX_BASE64_LEN])? => {
            Ok(SaslProgress::Done)
        }
        Some([b'e', b'=', ..]) => Err(AuthError::Rejected),
        _ => Err(AuthError::ServerSignature),
    }
}

fn sign<M: ScramHmac>(key: &[u8], message: &[u8]) -> Result<Output<M>, AuthError> {
    sign_parts::<M>(key, &|write| write(message))
}

/// A closure that passes the parts of a message to a writer one by one, so that signing the message needs no buffer.
type MessageInParts<'a> = &'a dyn Fn(&mut dyn FnMut(&[u8]));

fn sign_parts<M: ScramHmac>(key: &[u8], message: MessageInParts<'_>) -> Result<Output<M>, AuthError> {
    let mut mac = M::new_from_slice(key).map_err(|_| AuthError::Credentials)?;
    message(&mut |part| mac.update(part));
    Ok(mac.finalize_fixed())
}

fn encode_base64<'t>(bytes: &[u8], text: &'t mut [u8; MAX_BASE64_LEN]) -> Result<&'t [u8], AuthError> {
    BASE64.encode_slice(bytes, text).ok().and_then(|len| text.get(..len)).ok_or(AuthError::Challenge)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sasl::{Sasl, tests::converse};

    const NONCE: &[u8] = b"rOprNGfwEbeRWgbNEkqO";
    const CHALLENGE: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";

    fn with_fixed_nonce<H: Digest, M: ScramHmac>(user: &'static str, password: &'static str) -> Sasl<'static> {
        let respond: SaslRespondFn =
            |login, exchange, challenge, out| respond_with_nonce::<H, M>(login, NONCE, exchange, challenge, out);
        Sasl::with_password("SCRAM", respond, user, password)
    }

    #[test]
    fn sha_256_matches_rfc_7677() {
        let sasl = with_fixed_nonce::<Sha256, Hmac<Sha256>>("user", "pencil");
        let sent = converse(sasl, &[CHALLENGE, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="]).unwrap();
        assert_eq!(sent[0], "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        assert_eq!(
            sent[1],
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        );
    }

    /// The expected values were computed with Python's `hashlib` and `hmac`.
    #[test]
    fn sha_512_matches_another_implementation() {
        let signature = "v=Vc1HQVf7vQ6SmibvGnWY/9hAxYZnl26bU1NLfVh6qkRkAIKoHsKHfr5UA8F3i1cau5pbEFPeMGcNgbpfVyzPWw==";
        let proof = ",p=PsfWYkeYlNM2rtG5nnCzyl1KA2bhevX6VrxkpMrCBCeh4E7HLZ06GBr7nUwVaDZFRIoq//ARPHxR4/724SlrWA==";
        let sent =
            converse(with_fixed_nonce::<Sha512, Hmac<Sha512>>("a=b,c", "pässword"), &[CHALLENGE, signature]).unwrap();
        assert_eq!(sent[0], "n,,n=a=3Db=2Cc,r=rOprNGfwEbeRWgbNEkqO");
        assert!(sent[1].ends_with(proof));
    }

    #[test]
    fn a_false_server_is_refused() {
        let sasl = with_fixed_nonce::<Sha256, Hmac<Sha256>>("user", "pencil");
        for (from, to, error) in [
            ("r=rOpr", "r=xOpr", AuthError::Challenge),
            ("r=", "m=extension,r=", AuthError::Challenge),
            ("s=W", "s=!", AuthError::Challenge),
            (",i=4096", "", AuthError::Challenge),
            ("4096", "4095", AuthError::Iterations(4095)),
            ("4096", "1048577", AuthError::Iterations(1_048_577)),
        ] {
            assert_eq!(converse(sasl, &[&CHALLENGE.replace(from, to)]), Err(error));
        }
        for last in ["", "v=", "v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="] {
            assert_eq!(converse(sasl, &[CHALLENGE, last]), Err(AuthError::ServerSignature));
        }
    }

    #[test]
    fn each_login_has_another_nonce() {
        let mut messages = std::collections::BTreeSet::new();
        for mut exchange in [SaslExchange::new([0; 16]), SaslExchange::new([1; 16])] {
            for _ in 0..3 {
                let mut message = [0; 64];
                exchange.start_login();
                Sasl::scram_sha_256("u", "p")
                    .respond(&mut exchange, &[], &mut CountingWriter::new(&mut message))
                    .unwrap();
                assert!(messages.insert(message));
            }
        }
    }
}
