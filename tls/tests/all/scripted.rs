//! A TLS 1.3 server that sends whatever a test wants, correctly encrypted.

use crate::pki::Pki;
use crate::server::Server;
use ring::{aead, agreement, digest, hkdf, hmac, rand::SystemRandom};
use rustls::SignatureScheme;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::CertificateDer;
use rustls::sign::SigningKey;
use std::sync::Arc;
use test_certificates::Entity;

pub const ALERT: u8 = 21;
pub const HANDSHAKE: u8 = 22;
pub const APPLICATION_DATA: u8 = 23;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Message {
    EncryptedExtensions,
    /// With a group that embedded-tls does not know, after another extension.
    UnknownGroups,
    CertificateRequest,
    /// A CertificateRequest with more schemes than embedded-tls can store, most of which it does not know.
    UnknownSchemes,
    Certificate,
    EmptyCertificate,
    CertificateVerify,
    Finished,
}

pub const HONEST: &[Message] =
    &[Message::EncryptedExtensions, Message::Certificate, Message::CertificateVerify, Message::Finished];

/// Changes the plaintext of a record, which ends with its content type. The first argument counts the records of the handshake.
type Tamper = Box<dyn Fn(usize, &mut Vec<u8>)>;

/// Where the records of the handshake end. One always ends after the ServerHello.
#[derive(Clone, Debug)]
pub enum Framing {
    RecordPerMessage,
    Coalesced,
    /// At these positions, in ascending order, which count the bytes of all messages from the start of the ServerHello.
    SplitAt(Vec<usize>),
}

impl Framing {
    /// Divides messages into the contents of records. `start` is the position of the first message.
    fn fragments(&self, start: usize, messages: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        let positions = match self {
            Framing::RecordPerMessage => return messages,
            Framing::Coalesced => return vec![messages.concat()],
            Framing::SplitAt(positions) => positions,
        };
        let mut fragments: Vec<Vec<u8>> = Vec::new();
        for (position, byte) in (start..).zip(messages.concat()) {
            if position == start || positions.binary_search(&position).is_ok() {
                fragments.push(Vec::new());
            }
            fragments.last_mut().unwrap().push(byte);
        }
        fragments
    }
}

pub struct Scripted {
    pub messages: Vec<Message>,
    pub framing: Framing,
    pub tamper: Tamper,
    /// The plaintexts of the records after the handshake.
    pub afterwards: Vec<Vec<u8>>,
    chain: Vec<CertificateDer<'static>>,
    key: Arc<dyn SigningKey>,
    transcript: Vec<u8>,
}

impl Scripted {
    pub fn new(pki: &Pki, messages: &[Message]) -> Self {
        Scripted {
            messages: messages.to_vec(),
            framing: Framing::RecordPerMessage,
            tamper: Box::new(|_, _| ()),
            afterwards: Vec::new(),
            chain: pki.chain(),
            key: any_supported_type(&pki.leaf().private_key()).unwrap(),
            transcript: Vec::new(),
        }
    }

    pub fn signing_as(mut self, signer: &Entity) -> Self {
        self.key = any_supported_type(&signer.private_key()).unwrap();
        self
    }

    /// An upper bound for the length of all messages, whose signatures vary by a few bytes.
    pub fn max_handshake_len(&self) -> usize {
        const MAX_SERVER_HELLO_LEN: usize = 155;
        let lengths = self.messages.iter().map(|message| self.encode(*message, &[0; 32]).len() + 4);
        MAX_SERVER_HELLO_LEN + lengths.sum::<usize>()
    }

    pub fn encode(&self, message: Message, secret: &[u8]) -> Vec<u8> {
        let hash = sha256(&self.transcript);
        match message {
            Message::EncryptedExtensions => handshake_message(8, &[0, 0]),
            Message::CertificateRequest => handshake_message(13, &[0, 0, 8, 0, 13, 0, 4, 0, 2, 4, 3]),
            Message::UnknownGroups => {
                handshake_message(8, &with_len(2, &[0, 0, 0, 0, 0, 10, 0, 6, 0, 4, 0, 41, 0, 23]))
            }
            Message::UnknownSchemes => {
                let schemes: Vec<u8> = (0..40).flat_map(|index| [4, index]).collect();
                let extension = [vec![0, 13], with_len(2, &with_len(2, &schemes))].concat();
                handshake_message(13, &[vec![0], with_len(2, &extension)].concat())
            }
            Message::Certificate => {
                let entries: Vec<_> =
                    self.chain.iter().flat_map(|der| [with_len(3, der), vec![0, 0]].concat()).collect();
                handshake_message(11, &[vec![0], with_len(3, &entries)].concat())
            }
            Message::EmptyCertificate => handshake_message(11, &[0; 4]),
            Message::CertificateVerify => {
                use SignatureScheme::{ECDSA_NISTP256_SHA256, ECDSA_NISTP384_SHA384, RSA_PSS_SHA256};
                let signer =
                    self.key.choose_scheme(&[ECDSA_NISTP256_SHA256, ECDSA_NISTP384_SHA384, RSA_PSS_SHA256]).unwrap();
                let content = [&[b' '; 64][..], b"TLS 1.3, server CertificateVerify\0", &hash].concat();
                let signature = with_len(2, &signer.sign(&content).unwrap());
                handshake_message(15, &[&signer.scheme().to_array()[..], &signature].concat())
            }
            Message::Finished => handshake_message(20, &hmac_sha256(&expand(secret, "finished", &[], 32), &hash)),
        }
    }
}

impl Server for Scripted {
    /// Answers the ClientHello with everything at once, and ignores the rest.
    fn answer(&mut self, bytes: &[u8]) -> Vec<u8> {
        if !self.transcript.is_empty() {
            return Vec::new();
        }
        let client_hello = &bytes[5..];
        let (mut server_hello, shared_secret) = exchange_keys(client_hello);
        (self.tamper)(0, &mut server_hello);
        self.transcript = [client_hello, &server_hello].concat();
        let fragments = self.framing.fragments(0, vec![server_hello.clone()]);
        let mut answer: Vec<u8> = fragments.iter().flat_map(|fragment| record(HANDSHAKE, fragment)).collect();

        let next_secret =
            |secret: &[u8], input: &[u8]| hmac_sha256(&expand(secret, "derived", &sha256(&[]), 32), input);
        let handshake_secret = next_secret(&hmac_sha256(&[0; 32], &[0; 32]), &shared_secret);
        let secret = expand(&handshake_secret, "s hs traffic", &sha256(&self.transcript), 32);
        let mut messages = Vec::new();
        for message in &self.messages {
            let encoded = self.encode(*message, &secret);
            self.transcript.extend(&encoded);
            messages.push(encoded);
        }
        for (sequence, mut plaintext) in self.framing.fragments(server_hello.len(), messages).into_iter().enumerate() {
            plaintext.push(HANDSHAKE);
            (self.tamper)(1 + sequence, &mut plaintext);
            answer.extend(encrypt(&secret, sequence, &plaintext));
        }

        let secret = expand(&next_secret(&handshake_secret, &[0; 32]), "s ap traffic", &sha256(&self.transcript), 32);
        for (sequence, plaintext) in self.afterwards.iter().enumerate() {
            answer.extend(encrypt(&secret, sequence, plaintext));
        }
        answer
    }
}

/// Returns the ServerHello and the shared secret.
fn exchange_keys(client_hello: &[u8]) -> (Vec<u8>, Vec<u8>) {
    const P256_SHARE: [u8; 4] = [0, 23, 0, 65];
    let share = client_hello.windows(69).find(|bytes| bytes[..4] == P256_SHARE && bytes[4] == 4).unwrap();
    let client_key = agreement::UnparsedPublicKey::new(&agreement::ECDH_P256, &share[4..]);
    let private = agreement::EphemeralPrivateKey::generate(&agreement::ECDH_P256, &SystemRandom::new()).unwrap();
    let public = private.compute_public_key().unwrap();
    let shared_secret = agreement::agree_ephemeral(private, &client_key, <[u8]>::to_vec).unwrap();

    let session_id = &client_hello[38..][..1 + usize::from(client_hello[38])];
    let extensions = [&[0, 43, 0, 2, 3, 4, 0, 51, 0, 69][..], &P256_SHARE, public.as_ref()].concat();
    let body = [&[3, 3][..], &[7; 32], session_id, &[0x13, 1, 0], &with_len(2, &extensions)].concat();
    (handshake_message(2, &body), shared_secret)
}

fn encrypt(secret: &[u8], sequence: usize, plaintext: &[u8]) -> Vec<u8> {
    let key = aead::UnboundKey::new(&aead::AES_128_GCM, &expand(secret, "key", &[], 16)).unwrap();
    let mut nonce = expand(secret, "iv", &[], 12);
    let [high, low] = u16::try_from(sequence).unwrap().to_be_bytes();
    nonce[10] ^= high;
    nonce[11] ^= low;
    let nonce = aead::Nonce::try_assume_unique_for_key(&nonce).unwrap();
    let header = record(APPLICATION_DATA, &vec![0; plaintext.len() + 16])[..5].to_vec();
    let mut body = plaintext.to_vec();
    aead::LessSafeKey::new(key).seal_in_place_append_tag(nonce, aead::Aad::from(&header), &mut body).unwrap();
    [header, body].concat()
}

/// HKDF-Expand-Label, for at most 32 bytes.
fn expand(secret: &[u8], label: &str, context: &[u8], len: u8) -> Vec<u8> {
    let info = [vec![0, len], with_len(1, format!("tls13 {label}").as_bytes()), with_len(1, context)].concat();
    let mut output = vec![0; 32];
    let key = hkdf::Prk::new_less_safe(hkdf::HKDF_SHA256, secret);
    key.expand(&[&info], hkdf::HKDF_SHA256).unwrap().fill(&mut output).unwrap();
    output.truncate(len.into());
    output
}

fn sha256(bytes: &[u8]) -> Vec<u8> {
    digest::digest(&digest::SHA256, bytes).as_ref().to_vec()
}

fn hmac_sha256(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), bytes).as_ref().to_vec()
}

pub fn record(content_type: u8, body: &[u8]) -> Vec<u8> {
    [vec![content_type, 3, 3], with_len(2, body)].concat()
}

pub fn handshake_message(message_type: u8, body: &[u8]) -> Vec<u8> {
    [vec![message_type], with_len(3, body)].concat()
}

fn with_len(width: usize, bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u64).to_be_bytes()[8 - width..], bytes].concat()
}
