//! TLS 1.3 with `embedded-tls` and a pinned certificate, as the [`Connector`] of a client.

mod pinning;
mod whole_records;

use crate::tcp::{Tcp, TcpStream};
use crate::{board, place, say};
use core::ptr::NonNull;
use embedded_tls::{Aes128GcmSha256, CryptoProvider, TlsConfig, TlsConnection, TlsContext, TlsError, TlsVerifier};
use kafka_view_client::adapters::Connector;
use kafka_view_client::{Address, NetworkError};
pub use pinning::Fingerprint;
use pinning::Verifier;
use rand_core::{CryptoRng, CryptoRngCore, RngCore, impls};
use whole_records::WholeRecords;

/// The longest TLS record to receive, which limits the certificate chain and each response. With 16,645 bytes, as a
/// consumer needs, there is no such limit.
const RECORD_LEN: usize = 6 << 10;

/// Room for an arriving record, a decrypted one, and a shorter one to send.
const BUFFERS_LEN: usize = 2 * RECORD_LEN + 1024;

/// Connects to brokers that have the pinned certificate and its private key.
pub struct Tls {
    tcp: Tcp,
    pinned: Fingerprint,
    /// A pointer, because a `TlsConnection` never returns the buffers that it borrows.
    buffers: NonNull<[u8; BUFFERS_LEN]>,
}

impl Tls {
    /// Reserves the buffers. This works once.
    pub fn new(tcp: Tcp, pinned: Fingerprint) -> Self {
        Tls { tcp, pinned, buffers: place!([u8; BUFFERS_LEN]).into() }
    }
}

/// A TLS connection.
pub type TlsStream = TlsConnection<'static, WholeRecords<'static, TcpStream>, Aes128GcmSha256>;

impl Connector for Tls {
    type Stream = TlsStream;

    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<TlsStream, NetworkError> {
        let tcp = self.tcp.connect(socket, address).await?;
        // SAFETY: the buffers are static, and only lent to the owner of a `TcpStream`, of which there is one at a time.
        let (arriving, rest) = unsafe { self.buffers.as_mut() }.split_at_mut(RECORD_LEN);
        let (decrypted, outgoing) = rest.split_at_mut(RECORD_LEN);
        let mut stream = TlsConnection::new(WholeRecords::new(tcp, arriving), decrypted, outgoing);

        let mut provider = Provider(Verifier::Expecting(self.pinned));
        let opened = stream.open(TlsContext::new(&TlsConfig::new(), &mut provider)).await;
        match opened.and_then(|()| provider.0.finish()) {
            Ok(()) => Ok(stream),
            Err(TlsError::Io(_) | TlsError::IoError) => Err(NetworkError::Closed),
            Err(error) => {
                say!("handshake failed: {error:?}");
                Err(NetworkError::Tls)
            }
        }
    }
}

struct Provider(Verifier);

impl CryptoProvider for Provider {
    type CipherSuite = Aes128GcmSha256;
    type Signature = [u8; 0]; // there is no client certificate

    fn rng(&mut self) -> impl CryptoRngCore {
        BoardRng
    }

    fn verifier(&mut self) -> Result<&mut impl TlsVerifier<Aes128GcmSha256>, TlsError> {
        Ok(&mut self.0)
    }
}

struct BoardRng;

impl CryptoRng for BoardRng {}

impl RngCore for BoardRng {
    fn next_u32(&mut self) -> u32 {
        impls::next_u32_via_fill(self)
    }

    fn next_u64(&mut self) -> u64 {
        impls::next_u64_via_fill(self)
    }

    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        board::fill_random(bytes);
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), rand_core::Error> {
        self.fill_bytes(bytes);
        Ok(())
    }
}
