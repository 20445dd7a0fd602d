//! The cipher suite: AES-128-GCM, with a wrapper that keeps embedded-tls from interpreting what it would mishandle.
//!
//! embedded-tls 0.19 panics on most handshake messages that arrive late, and discards the description of an alert. The cipher is
//! the only code of ours that sees a plaintext before embedded-tls does. So after the handshake, the cipher appends the content
//! type "application data" to every plaintext. embedded-tls then hands all of it to `stream.rs`, including the real content type.
//!
//! embedded-tls creates a new cipher for each record, so the cipher cannot remember that the handshake is over. The transport
//! says so in each record's header, which the cipher receives as the associated data.

use crate::reassembly::Reassembly;
use crate::record::{self, ALERT, APPLICATION_DATA, HANDSHAKE, split_plaintext};
use crate::transcript::{TranscriptHash, hide_lists};
use aes_gcm::aead::{Buffer, Nonce, Result, Tag};
use aes_gcm::{AeadCore, AeadInPlace, Aes128Gcm, Error, Key, KeyInit, KeySizeUser};
use embedded_tls::alert::AlertDescription;
use embedded_tls::{Aes128GcmSha256, TlsCipherSuite};

const TAG_LEN: usize = 16;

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

impl Cipher {
    /// Decrypts the body of a record in place, and returns its plaintext.
    fn decrypt_body<'a>(&self, nonce: &Nonce<Self>, body: &'a mut [u8]) -> Result<&'a [u8]> {
        // The transport has checked that the server sent exactly this header.
        let header = record::header(APPLICATION_DATA, body.len()).ok_or(Error)?;
        let (text, tag) = body.split_last_chunk_mut::<TAG_LEN>().ok_or(Error)?;
        self.0.decrypt_in_place_detached(nonce, &header, text, &(*tag).into())?;
        Ok(text)
    }

    /// Decrypts the latest record of a [`Reassembly`], and shortens the buffer to the plaintext that embedded-tls should see.
    ///
    /// embedded-tls reports every encrypted alert as `InvalidRecord`. So only the alerts about algorithms pass. Any other alert
    /// fails here, as a damaged record does, and the client tries again.
    fn decrypt_during_handshake(&self, nonce: &Nonce<Self>, buffer: &mut dyn Buffer) -> Result<()> {
        let mut reassembly = Reassembly::resume(buffer.as_mut()).ok_or(Error)?;
        let plaintext = self.decrypt_body(nonce, reassembly.record().ok_or(Error)?)?;
        match split_plaintext(plaintext) {
            Some((HANDSHAKE, fragment @ [_, ..])) => {
                let fragment_len = fragment.len();
                let messages = reassembly.accept_fragment(fragment_len).ok_or(Error)?;
                hide_lists(messages);
                let len_with_content_type = messages.len() + 1;
                buffer.truncate(len_with_content_type);
                Ok(())
            }
            Some((ALERT, &[level, description])) if is_about_algorithms(description) => {
                buffer.truncate(0);
                buffer.extend_from_slice(&[level, description, ALERT])
            }
            _ => Err(Error),
        }
    }

    fn decrypt_after_handshake(&self, nonce: &Nonce<Self>, record: &mut dyn Buffer) -> Result<()> {
        let len = self.decrypt_body(nonce, record.as_mut())?.len();
        if len == 0 {
            return Err(Error); // the content type is missing
        }
        record.truncate(len);
        record.extend_from_slice(&[APPLICATION_DATA]) // it takes the place of the tag
    }
}

impl AeadInPlace for Cipher {
    fn decrypt_in_place(&self, nonce: &Nonce<Self>, header: &[u8], buffer: &mut dyn Buffer) -> Result<()> {
        match header {
            [_, AFTER_HANDSHAKE, ..] => self.decrypt_after_handshake(nonce, buffer),
            _ => self.decrypt_during_handshake(nonce, buffer),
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

fn is_about_algorithms(description: u8) -> bool {
    use AlertDescription::{HandshakeFailure, InsufficientSecurity};
    matches!(AlertDescription::of(description), Some(HandshakeFailure | InsufficientSecurity))
}
