//! Hides two lists from embedded-tls, and keeps the handshake's transcript as the server has sent it.
//!
//! A server lists its groups in EncryptedExtensions, and its signature schemes in CertificateRequest. A client has to ignore the
//! entries that it does not know. embedded-tls 0.19 fails on them, although it uses neither list, and OpenSSL 4 sends such entries
//! by default. But embedded-tls does skip an unknown extension. So the cipher gives each list's extension a private type, and the
//! hash restores the real type. If the two ever disagreed, the server's signature would not match.

use crate::record::message_len;
use sha2::Sha256;
use sha2::digest::core_api::BlockSizeUser;
use sha2::digest::{FixedOutput, HashMarker, Output, OutputSizeUser, Reset, Update};

const ENCRYPTED_EXTENSIONS: u8 = 8;
const CERTIFICATE_REQUEST: u8 = 13;

/// The second byte of each list's extension type.
const SUPPORTED_GROUPS: u8 = 10;
const SIGNATURE_ALGORITHMS: u8 = 13;

/// The first byte of that type: as the server sends it, and as embedded-tls sees it. Types from 0xff02 are for private use.
const VISIBLE: u8 = 0;
const HIDDEN: u8 = 0xff;

/// Hides the lists in a series of handshake messages. Anything malformed is left for embedded-tls to refuse.
pub(crate) fn hide_lists(mut messages: &mut [u8]) {
    while let Some(len) = message_len(messages) {
        let Some((message, rest)) = messages.split_at_mut_checked(len) else { return };
        if let Some(byte) = find_list(message, VISIBLE).and_then(|offset| message.get_mut(offset)) {
            *byte = HIDDEN;
        }
        messages = rest;
    }
}

/// The offset of the list's extension, if `message` is one whole message, and the extension's type starts with `first_byte`.
fn find_list(message: &[u8], first_byte: u8) -> Option<usize> {
    if message_len(message)? != message.len() {
        return None;
    }
    let (second_byte, body) = match message {
        [ENCRYPTED_EXTENSIONS, _, _, _, body @ ..] => (SUPPORTED_GROUPS, body),
        // Only a request after the handshake has a context.
        [CERTIFICATE_REQUEST, _, _, _, 0, body @ ..] => (SIGNATURE_ALGORITHMS, body),
        _ => return None,
    };
    let (len, mut extensions) = body.split_first_chunk()?;
    if usize::from(u16::from_be_bytes(*len)) != extensions.len() {
        return None;
    }
    while !extensions.starts_with(&[first_byte, second_byte]) {
        let (&[_, _, high, low], rest) = extensions.split_first_chunk()?;
        extensions = rest.get(usize::from(u16::from_be_bytes([high, low]))..)?;
    }
    Some(message.len() - extensions.len())
}

/// SHA-256, for which the hidden lists are visible. embedded-tls passes it each received message in one call.
///
/// embedded-tls also derives keys with this hash. The chance that a secret looks like a message with a hidden list is below 2^-56.
#[derive(Clone, Default)]
pub(crate) struct TranscriptHash(Sha256);

impl Update for TranscriptHash {
    fn update(&mut self, bytes: &[u8]) {
        match find_list(bytes, HIDDEN).and_then(|offset| bytes.split_at_checked(offset)) {
            Some((before, [_, after @ ..])) => {
                self.0.update(before);
                self.0.update(&[VISIBLE]);
                self.0.update(after);
            }
            _ => self.0.update(bytes),
        }
    }
}

impl FixedOutput for TranscriptHash {
    fn finalize_into(self, out: &mut Output<Self>) {
        self.0.finalize_into(out);
    }
}

impl Reset for TranscriptHash {
    fn reset(&mut self) {
        self.0.reset();
    }
}

impl HashMarker for TranscriptHash {}

impl OutputSizeUser for TranscriptHash {
    type OutputSize = <Sha256 as OutputSizeUser>::OutputSize;
}

impl BlockSizeUser for TranscriptHash {
    type BlockSize = <Sha256 as BlockSizeUser>::BlockSize;
}
