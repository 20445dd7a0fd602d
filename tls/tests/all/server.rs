//! rustls as a server that echoes, and as a client that judges a server.

use crate::pki::Pki;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{kx_group, sign};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::WantsServerCert;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, ConfigBuilder, ServerConfig, ServerConnection};
use rustls::{SupportedProtocolVersion, WantsVerifier};
use std::cell::RefCell;
use std::io::{Read, Write};
use std::rc::Rc;
use std::sync::Arc;
use test_certificates::{Entity, provider, root_store};

pub trait Server {
    /// Takes bytes from the client, and returns bytes for it.
    fn answer(&mut self, bytes: &[u8]) -> Vec<u8>;
}

impl<F: FnMut(&[u8]) -> Vec<u8>> Server for F {
    fn answer(&mut self, bytes: &[u8]) -> Vec<u8> {
        self(bytes)
    }
}

#[derive(Clone)]
pub struct Echo(pub Rc<RefCell<ServerConnection>>);

impl Echo {
    pub fn new(pki: &Pki) -> Self {
        Echo::presenting(pki.chain(), pki.leaf())
    }

    pub fn presenting(chain: Vec<CertificateDer<'static>>, signer: &Entity) -> Self {
        Echo::configured(builder(provider(), rustls::ALL_VERSIONS).with_no_client_auth(), chain, signer)
    }

    pub fn configured(
        builder: ConfigBuilder<ServerConfig, WantsServerCert>,
        chain: Vec<CertificateDer<'static>>,
        signer: &Entity,
    ) -> Self {
        let key = sign::any_supported_type(&signer.private_key()).unwrap();
        let config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key))));
        Echo::with_config(config)
    }

    pub fn with_config(config: ServerConfig) -> Self {
        let mut connection = ServerConnection::new(Arc::new(config)).unwrap();
        connection.set_buffer_limit(None);
        Echo(Rc::new(RefCell::new(connection)))
    }

    /// Returns the records in which the server sends these bytes.
    pub fn say(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.0.borrow_mut().writer().write_all(bytes).unwrap();
        self.answer(&[])
    }
}

impl Server for Echo {
    fn answer(&mut self, mut bytes: &[u8]) -> Vec<u8> {
        let mut connection = self.0.borrow_mut();
        while !bytes.is_empty() && connection.read_tls(&mut bytes).is_ok_and(|len| len > 0) {
            let Ok(state) = connection.process_new_packets() else { break };
            let mut plaintext = vec![0; state.plaintext_bytes_to_read()];
            connection.reader().read_exact(&mut plaintext).unwrap();
            connection.writer().write_all(&plaintext).unwrap();
        }
        let mut answer = Vec::new();
        while connection.wants_write() {
            connection.write_tls(&mut answer).unwrap();
        }
        answer
    }
}

pub fn builder(
    provider: CryptoProvider,
    versions: &[&'static SupportedProtocolVersion],
) -> ConfigBuilder<ServerConfig, WantsVerifier> {
    ServerConfig::builder_with_provider(Arc::new(provider)).with_protocol_versions(versions).unwrap()
}

/// Runs a handshake with rustls's client.
pub fn rustls_verdict(root: &[u8], host: &str, mut server: impl Server) -> Result<(), rustls::Error> {
    let provider = CryptoProvider { kx_groups: vec![kx_group::SECP256R1], ..provider() };
    let builder = ClientConfig::builder_with_provider(Arc::new(provider)).with_safe_default_protocol_versions()?;
    let config = builder.with_root_certificates(root_store(root)).with_no_client_auth();
    let mut client = ClientConnection::new(Arc::new(config), ServerName::try_from(host.to_owned()).unwrap())?;

    let mut hello = Vec::new();
    client.write_tls(&mut hello).unwrap();
    let answer = server.answer(&hello);
    let mut rest = &answer[..];
    while !rest.is_empty() {
        client.read_tls(&mut rest).unwrap();
        client.process_new_packets()?;
    }
    assert!(!client.is_handshaking());
    Ok(())
}
