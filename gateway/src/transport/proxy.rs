//! The PROXY protocol, versions 1 and 2, in which a load balancer names the client.

use proxy_header::{ParseConfig, ProxyHeader};
use std::io;
use std::net::SocketAddr;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Enough bytes to tell a header from Kafka and TLS.
pub const SIGNATURE_LEN: usize = 6;

/// Version 2 can carry extensions, which are skipped.
const MAX_LEN: usize = 4096;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(
        "the connection starts with a PROXY header: set proxy_protocol = true, or turn it off in the load balancer"
    )]
    Unexpected,
    #[error("the connection starts without a valid PROXY header, which proxy_protocol = true requires")]
    Invalid,
    #[error("the PROXY header has more than {MAX_LEN} bytes")]
    TooLong,
    #[error("the PROXY header is incomplete: {0}")]
    Incomplete(#[from] io::Error),
}

/// Whether the first bytes of a connection are those of a header.
pub fn is_header(start: &[u8]) -> bool {
    matches!(start.first_chunk::<SIGNATURE_LEN>(), Some(b"PROXY " | b"\r\n\r\n\0\r"))
}

/// Reads a header, and returns the client's address. A load balancer's own connections have none.
pub async fn read_header(from: &mut (impl AsyncRead + Unpin)) -> Result<Option<SocketAddr>, Error> {
    let mut bytes = Vec::new();
    while bytes.len() < MAX_LEN {
        // Byte by byte, because what follows has to stay in the socket for TLS or `splice(2)`.
        bytes.push(from.read_u8().await?);
        match ProxyHeader::parse(&bytes, ParseConfig { include_tlvs: false, ..Default::default() }) {
            Ok((header, _)) => return Ok(header.proxied_address().map(|address| address.source)),
            Err(proxy_header::Error::BufferTooShort) => {}
            Err(_) => return Err(Error::Invalid),
        }
    }
    Err(Error::TooLong)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version_2(command_and_family: [u8; 2], body: &[u8]) -> Vec<u8> {
        let len = u16::try_from(body.len()).unwrap().to_be_bytes();
        [&b"\r\n\r\n\0\r\nQUIT\n"[..], &command_and_family, &len, body].concat()
    }

    #[tokio::test]
    async fn a_header_is_read_to_its_end_and_no_further() {
        let addresses = [192, 0, 2, 1, 192, 0, 2, 2, 0, 5, 0, 6];
        for (header, client) in [
            (b"PROXY TCP4 192.0.2.1 192.0.2.2 5 6\r\n".to_vec(), Some("192.0.2.1:5")),
            (b"PROXY TCP6 2001:db8::1 ::1 5 6\r\n".to_vec(), Some("[2001:db8::1]:5")),
            (b"PROXY UNKNOWN\r\n".to_vec(), None),
            (version_2([0x21, 0x11], &addresses), Some("192.0.2.1:5")),
            (version_2([0x21, 0x11], &[&addresses[..], b"\xea\0\x02ab"].concat()), Some("192.0.2.1:5")),
            (version_2([0x20, 0], &[]), None),
        ] {
            assert!(is_header(&header));
            let mut rest = &[&header[..], b"rest"].concat()[..];
            assert_eq!(read_header(&mut rest).await.unwrap(), client.map(|client| client.parse().unwrap()));
            assert_eq!(rest, b"rest");
            for len in 0..header.len() {
                assert!(matches!(read_header(&mut &header[..len]).await, Err(Error::Incomplete(_))));
            }
        }
    }

    #[tokio::test]
    async fn anything_else_is_refused() {
        let short = version_2([0x21, 0x11], &[0; 4]);
        for mut bytes in [&b"\0\0\0\x0a\0\x12"[..], b"\x16\x03\x01", b"PROXY TCP4 host host 1 2\r\n", &short] {
            assert!(read_header(&mut bytes).await.is_err());
        }
        assert!(matches!(read_header(&mut &version_2([0x21, 0x11], &[0; MAX_LEN])[..]).await, Err(Error::TooLong)));
    }
}
