//! Handshakes with brokers.

use super::socket::Socket;
use super::stream::Stream;
use super::{Error, Peer, SESSIONS, identity, pem, provider};
use crate::config::UpstreamTls;
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::ServerCertVerifier;
use tokio_rustls::rustls::client::{ClientSessionMemoryCache, ClientSessionStore, Resumption, WebPkiServerVerifier};
use tokio_rustls::rustls::pki_types::{ServerName, UnixTime};
use tokio_rustls::rustls::{ClientConfig, HandshakeKind, RootCertStore};

/// The settings of `[upstream.tls]`, with their files.
pub struct Connector {
    config: TlsConnector,
    verifier: Arc<WebPkiServerVerifier>,
    sessions: Arc<ClientSessionMemoryCache>,
}

/// For connections to the cluster.
pub fn connector(config: &UpstreamTls) -> Result<Connector, Error> {
    let roots = match &config.ca {
        Some(path) => pem::roots(path, pem::certificates(path)?)?,
        None => RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() },
    };
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider()).build()?;
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_webpki_verifier(verifier.clone());
    let mut client = match (&config.certificate, &config.key) {
        (Some(certificate), Some(key)) => {
            builder.with_client_cert_resolver(identity(certificate, key, config.key_password()?, Peer::Cluster)?)
        }
        _ => builder.with_no_client_auth(),
    };
    let sessions = Arc::new(ClientSessionMemoryCache::new(SESSIONS));
    client.resumption = Resumption::store(sessions.clone());
    Ok(Connector { config: Arc::new(client).into(), verifier, sessions })
}

impl Connector {
    /// Runs a handshake with the broker of this name.
    pub async fn connect(&self, name: ServerName<'static>, stream: TcpStream) -> io::Result<Stream> {
        let stream = self.config.connect(name.clone(), Socket::new(stream)).await?;
        let state = stream.get_ref().1;
        // rustls does not verify a resumed session again, and each one brings tickets for the next.
        if state.handshake_kind() == Some(HandshakeKind::Resumed)
            && let Some([own, intermediates @ ..]) = state.peer_certificates()
            && let Err(error) = self.verifier.verify_server_cert(own, intermediates, &name, &[], UnixTime::now())
        {
            // The broker may have a new certificate, which only a full handshake shows.
            self.sessions.remove_tls12_session(&name);
            while self.sessions.take_tls13_ticket(&name).is_some() {}
            return Err(io::Error::new(io::ErrorKind::InvalidData, error));
        }
        Ok(Stream::new(stream))
    }
}
