//! The cipher suite: AES-128-GCM, with a wrapper that keeps embedded-tls from interpreting what it would mishandle.
//!
//! embedded-tls 0.19 panics on most handshake messages that arrive late, and discards the description of an alert. The cipher is
//! the only code of ours that sees a plaintext before embedded-tls does. So after the handshake, the cipher appends the content
//! type "application data" to every plaintext. embedded-tls then hands all of it to `stream.rs`, including the real content type.
//!
//! embedded-tls creates a new cipher for each record, so the cipher cannot remember that the handshake is over. The transport
//! says so in each record's header, which the cipher receives as the associated data.

use crate::transcript::{TranscriptHash, hide_lists};
use aes_gcm::aead::{Buffer, Nonce, Result, Tag};
use aes_gcm::{AeadCore, AeadInPlace, Aes128Gcm, Error, Key, KeyInit, KeySizeUser};
use embedded_tls::alert::AlertDescription;
use embedded_tls::{Aes128GcmSha256, TlsCipherSuite};

pub(crate) const ALERT: u8 = 21;
pub(crate) const HANDSHAKE: u8 = 22;

/// The content type of application data, and the outer type of every encrypted record.
pub(crate) const APPLICATION_DATA: u8 = 23;

/// Each of the two bytes of the version in an encrypted record's header.
pub(crate) const LEGACY_VERSION: u8 = 3;

/// Replaces the first byte of the version in the header of a record that arrives after the handshake.
pub(crate) const AFTER_HANDSHAKE: u8 = 0xff;

/// `TLS_AES_128_GCM_SHA256`, which every TLS 1.3 server has to implement.
pub(crate) struct CipherSuite;

impl TlsCipherSuite for CipherSuite {
    const CODE_POINT: u16 = Aes128GcmSha256::CODE_POINT;
    type Cipher = Cipher;
    type KeyLen = <Aes128GcmSha256 as TlsCipherSuite>::KeyLen;
    type IvLen = <Aes128GcmSha256 as TlsCipherSuite>::IvLen;
    type Hash = TranscriptHash;
    type LabelBufferSize = <Aes128GcmSha256 as TlsCipherSuite>::LabelBufferSize;
}

pub(crate) struct Cipher(Aes128Gcm);

impl AeadInPlace for Cipher {
    fn decrypt_in_place(&self, nonce: &Nonce<Self>, header: &[u8], record: &mut dyn Buffer) -> Result<()> {
        let mut header: [u8; 5] = header.try_into().map_err(|_| Error)?;
        let is_after_handshake = header[1] == AFTER_HANDSHAKE;
        if is_after_handshake {
            header[1] = LEGACY_VERSION;
        }
        self.0.decrypt_in_place(nonce, &header, record)?;
        if record.is_empty() {
            return Err(Error); // embedded-tls would panic, because the content type is missing
        }
        if is_after_handshake {
            record.extend_from_slice(&[APPLICATION_DATA]) // it takes the place of the tag
        } else {
            filter_handshake_record(record.as_mut())
        }
    }

    fn encrypt_in_place_detached(&self, nonce: &Nonce<Self>, header: &[u8], text: &mut [u8]) -> Result<Tag<Self>> {
        self.0.encrypt_in_place_detached(nonce, header, text)
    }

    fn decrypt_in_place_detached(
        &self,
        nonce: &Nonce<Self>,
        header: &[u8],
        text: &mut [u8],
        tag: &Tag<Self>,
    ) -> Result<()> {
        self.0.decrypt_in_place_detached(nonce, header, text, tag)
    }
}

impl AeadCore for Cipher {
    type NonceSize = <Aes128Gcm as AeadCore>::NonceSize;
    type TagSize = <Aes128Gcm as AeadCore>::TagSize;
    type CiphertextOverhead = <Aes128Gcm as AeadCore>::CiphertextOverhead;
}

impl KeySizeUser for Cipher {
    type KeySize = <Aes128Gcm as KeySizeUser>::KeySize;
}

impl KeyInit for Cipher {
    fn new(key: &Key<Self>) -> Self {
        Cipher(Aes128Gcm::new(key))
    }
}

/// Prepares a plaintext that arrives during the handshake.
///
/// embedded-tls reports every encrypted alert as `InvalidRecord`. So only the alerts about algorithms pass. Any other record fails
/// here, as a damaged one does, and the client tries again.
fn filter_handshake_record(plaintext: &mut [u8]) -> Result<()> {
    match split_plaintext(plaintext) {
        Some((HANDSHAKE, messages)) => {
            let len = messages.len();
            hide_lists(plaintext.get_mut(..len).ok_or(Error)?);
            Ok(())
        }
        Some((ALERT, &[_, description])) => match AlertDescription::of(description) {
            Some(AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity) => Ok(()),
            _ => Err(Error),
        },
        _ => Err(Error),
    }
}

/// Returns the content type and the content of a plaintext, which ends with its content type and any number of zeros.
pub(crate) fn split_plaintext(mut plaintext: &[u8]) -> Option<(u8, &[u8])> {
    while let [rest @ .., 0] = plaintext {
        plaintext = rest;
    }
    let (content_type, content) = plaintext.split_last()?;
    Some((*content_type, content))
}
