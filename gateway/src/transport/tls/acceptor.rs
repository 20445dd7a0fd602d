//! Handshakes with clients.

use super::certificate::Certificate;
use super::clients::Clients;
use super::socket::Socket;
use super::stream::Stream;
use super::{Error, MAX_RECORD_LEN, Peer, SESSIONS, identity, provider};
use crate::config::ListenerTls;
use crate::sync::lock;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Weak};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::client::danger::HandshakeSignatureValid;
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::server::{ServerSessionMemoryCache, StoresServerSessions, WebPkiClientVerifier};
use tokio_rustls::rustls::sign::SingleCertAndKey;
use tokio_rustls::rustls::{
    self, ConfigBuilder, DigitallySignedStruct, DistinguishedName, ServerConfig, SignatureScheme, WantsVerifier,
};

/// The most that encryption adds to a record: the explicit nonce and the tag of AES-GCM in TLS 1.2.
const RECORD_EXPANSION: usize = 8 + 16;

/// The largest record before encryption. rustls counts the header as part of a fragment.
const MAX_FRAGMENT_SIZE: usize = 5 + MAX_RECORD_LEN;

/// The settings of `[listener.tls]`, with their files.
pub struct Acceptor {
    pub clients: Option<Arc<Clients>>,
    builder: ConfigBuilder<ServerConfig, WantsVerifier>,
    identity: Arc<SingleCertAndKey>,
    max_fragment_size: Option<usize>,
    /// Each configuration has its own, so a resumed session was verified by the same rules.
    sessions: Arc<ServerSessionMemoryCache>,
}

impl Acceptor {
    pub fn new(config: &ListenerTls, clients: Option<Clients>) -> Result<Self, Error> {
        let fragment = |size: usize| size.saturating_sub(RECORD_EXPANSION).min(MAX_FRAGMENT_SIZE);
        Ok(Acceptor {
            clients: clients.map(Arc::new),
            builder: ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?,
            identity: Arc::new(
                identity(&config.certificate, &config.key, config.key_password()?.as_deref(), Peer::Client)?.into(),
            ),
            max_fragment_size: config.max_record_size.map(fragment),
            sessions: ServerSessionMemoryCache::new(SESSIONS),
        })
    }

    /// Runs a handshake. Sets `certificate` to the client's, even if that is refused.
    pub async fn accept(&self, stream: TcpStream, certificate: &mut Option<Certificate>) -> io::Result<Stream> {
        let handshake = self.clients.as_ref().map(|clients| Arc::new(Handshake::new(clients, &self.sessions)));
        let (verifier, sessions): (Arc<dyn ClientCertVerifier>, Arc<dyn StoresServerSessions>) = match &handshake {
            Some(handshake) => (handshake.clone(), handshake.clone()),
            None => (WebPkiClientVerifier::no_client_auth(), self.sessions.clone()),
        };
        let mut config =
            self.builder.clone().with_client_cert_verifier(verifier).with_cert_resolver(self.identity.clone());
        (config.session_storage, config.max_fragment_size) = (sessions, self.max_fragment_size);
        let result = TlsAcceptor::from(Arc::new(config)).accept(Socket::new(stream)).await;
        // A resumed session has the certificate of the handshake that began it.
        let proven = result.as_ref().ok().and_then(|stream| stream.get_ref().1.peer_certificates()?.split_first());
        let presented = handshake.and_then(|handshake| lock(&handshake.presented).take());
        *certificate = proven.map(|(own, intermediates)| Certificate::new(own, intermediates)).or(presented);
        result.map(Stream::new)
    }
}

/// The verifier and the session store of one mTLS handshake.
///
/// rustls does not verify a resumed session again, and issues new tickets for it. So each stored session ends with the expiry of its
/// certificate, and passes that on to its successors. After that, the client gets a full handshake.
#[derive(Debug)]
struct Handshake {
    /// The connection keeps its verifier, but should not keep the CRLs of an old configuration in memory.
    clients: Weak<Clients>,
    authorities: Arc<[DistinguishedName]>,
    algorithms: WebPkiSupportedAlgorithms,
    sessions: Weak<ServerSessionMemoryCache>,
    presented: Mutex<Option<Certificate>>,
    /// In Unix time.
    valid_until: AtomicU64,
}

impl Handshake {
    fn new(clients: &Arc<Clients>, sessions: &Arc<ServerSessionMemoryCache>) -> Self {
        Handshake {
            clients: Arc::downgrade(clients),
            authorities: clients.hints.clone(),
            algorithms: provider().signature_verification_algorithms,
            sessions: Arc::downgrade(sessions),
            presented: Mutex::new(None),
            valid_until: AtomicU64::new(0),
        }
    }

    /// Takes the expiry off a stored session. `None` if it has passed.
    fn resume(&self, stored: &[u8]) -> Option<Vec<u8>> {
        let (session, valid_until) = stored.split_last_chunk()?;
        let valid_until = Some(u64::from_be_bytes(*valid_until)).filter(|end| *end >= UnixTime::now().as_secs())?;
        self.valid_until.store(valid_until, Relaxed);
        Some(session.into())
    }
}

impl StoresServerSessions for Handshake {
    fn put(&self, key: Vec<u8>, mut session: Vec<u8>) -> bool {
        session.reserve_exact(size_of::<u64>());
        session.extend(self.valid_until.load(Relaxed).to_be_bytes());
        self.sessions.upgrade().is_some_and(|sessions| sessions.put(key, session))
    }

    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.resume(&self.sessions.upgrade()?.get(key)?)
    }

    fn take(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.resume(&self.sessions.upgrade()?.take(key)?)
    }

    fn can_cache(&self) -> bool {
        true
    }
}

impl ClientCertVerifier for Handshake {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.authorities
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let mut presented = lock(&self.presented);
        let certificate = presented.insert(Certificate::new(own, intermediates));
        self.clients.upgrade().ok_or(rustls::Error::HandshakeNotComplete)?.verify(certificate, now)?;
        self.valid_until.store(certificate.valid_until(now.as_secs()), Relaxed);
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
