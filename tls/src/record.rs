//! The framing of TLS records and handshake messages.

pub(crate) const HEADER_LEN: usize = 5;
pub(crate) const MESSAGE_HEADER_LEN: usize = 4;

pub(crate) const CHANGE_CIPHER_SPEC: u8 = 20;
pub(crate) const ALERT: u8 = 21;
pub(crate) const HANDSHAKE: u8 = 22;

/// The content type of application data, and the outer type of every encrypted record.
pub(crate) const APPLICATION_DATA: u8 = 23;

/// Each of the two bytes of the version in an encrypted record's header.
pub(crate) const LEGACY_VERSION: u8 = 3;

/// The header of a record, or `None` if the length does not fit into it.
pub(crate) fn header(content_type: u8, body_len: usize) -> Option<[u8; HEADER_LEN]> {
    let [high, low] = u16::try_from(body_len).ok()?.to_be_bytes();
    Some([content_type, LEGACY_VERSION, LEGACY_VERSION, high, low])
}

/// Returns the content type and the content of a plaintext, which ends with its content type and any number of zeros.
pub(crate) fn split_plaintext(mut plaintext: &[u8]) -> Option<(u8, &[u8])> {
    while let [rest @ .., 0] = plaintext {
        plaintext = rest;
    }
    let (content_type, content) = plaintext.split_last()?;
    Some((*content_type, content))
}

/// The length of the handshake message at the start of `bytes`, with its header.
pub(crate) fn message_len(bytes: &[u8]) -> Option<usize> {
    let &[_, high, middle, low] = bytes.first_chunk()?;
    usize::try_from(u32::from_be_bytes([0, high, middle, low])).ok()?.checked_add(MESSAGE_HEADER_LEN)
}
