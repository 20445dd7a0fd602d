//! A CA for tests, and connections with or without TLS.

use super::tls::provider;
use crate::support::Scratch;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyIdMethod, KeyPair, SerialNumber};
use rcgen::{CertificateRevocationListParams, RevokedCertParams, date_time_ymd};
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{
    ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig, ServerConnection, SupportedProtocolVersion,
};

pub const DAY: Duration = Duration::from_secs(86_400);

pub struct Ca {
    issuer: CertifiedIssuer<'static, KeyPair>,
    /// What its clients send after their own certificate.
    intermediates: Vec<CertificateDer<'static>>,
}

pub struct Identity {
    pub serial: SerialNumber,
    pub key: Arc<CertifiedKey>,
    /// The certificate and its key.
    pem: String,
}

impl Ca {
    pub fn new(name: &str) -> Self {
        let issuer = CertifiedIssuer::self_signed(authority(name, DAY), KeyPair::generate().unwrap()).unwrap();
        Ca { issuer, intermediates: Vec::new() }
    }

    pub fn intermediate(&self, name: &str, lifetime: Duration) -> Self {
        let (params, key) = (authority(name, lifetime), KeyPair::generate().unwrap());
        let issuer = CertifiedIssuer::signed_by(params, key, &self.issuer).unwrap();
        Ca { intermediates: vec![issuer.der().clone()], issuer }
    }

    pub fn pem(&self) -> String {
        self.issuer.pem()
    }

    /// Issues a certificate for 127.0.0.1 with the subject `CN=name,O=Acme`.
    pub fn issue(&self, name: &str, lifetime: Duration) -> Identity {
        let (params, key) = (params(name, lifetime), KeyPair::generate().unwrap());
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        let pem = certificate.pem() + &key.serialize_pem();
        let chain = [&[certificate.der().clone()], &self.intermediates[..]].concat();
        let key = CertifiedKey::from_der(chain, key.serialize_der().try_into().unwrap(), &provider()).unwrap();
        Identity { serial: params.serial_number.unwrap(), key: key.into(), pem }
    }

    /// A CRL from the start of this year, which lasts for a year.
    pub fn crl(&self, year: i32, revoked: &[&Identity]) -> String {
        let this_update = date_time_ymd(year, 1, 1);
        let entry = |identity: &&Identity| RevokedCertParams {
            serial_number: identity.serial.clone(),
            revocation_time: this_update,
            reason_code: None,
            invalidity_date: None,
        };
        let params = CertificateRevocationListParams {
            this_update,
            next_update: date_time_ymd(year + 1, 1, 1),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: revoked.iter().map(entry).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        params.signed_by(&self.issuer).unwrap().pem().unwrap()
    }

    /// Writes `ca.pem`, and a certificate for the gateway. Returns the tables for a listener, and for the cluster.
    pub fn install(&self, files: &Scratch) -> [String; 2] {
        files.write("ca.pem", self.pem());
        files.write("gateway.pem", self.issue("gateway", DAY).pem);
        [
            format!("[listener.tls]\ncertificate = {0:?}\nkey = {0:?}\n", files.path("gateway.pem")),
            format!("[upstream.tls]\nca = {:?}\n", files.path("ca.pem")),
        ]
    }

    /// A client that trusts this CA. It resumes its sessions.
    pub fn client(&self, version: &'static SupportedProtocolVersion, identity: Option<&Identity>) -> Arc<ClientConfig> {
        let mut roots = RootCertStore::empty();
        roots.add(self.issuer.der().clone()).unwrap();
        let builder = ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[version]).unwrap();
        let builder = builder.with_root_certificates(roots);
        Arc::new(match identity {
            Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity.key.clone()))),
            None => builder.with_no_client_auth(),
        })
    }

    pub fn server(&self, lifetime: Duration) -> Arc<ServerConfig> {
        let builder = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions().unwrap();
        let identity = SingleCertAndKey::from(self.issue("broker", lifetime).key);
        Arc::new(builder.with_no_client_auth().with_cert_resolver(Arc::new(identity)))
    }
}

fn params(name: &str, lifetime: Duration) -> CertificateParams {
    static SERIAL: AtomicU64 = AtomicU64::new(1);
    let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::OrganizationName, "Acme");
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_after = (SystemTime::now() + lifetime).into();
    params.serial_number = Some(SERIAL.fetch_add(1, Ordering::Relaxed).into());
    params
}

fn authority(name: &str, lifetime: Duration) -> CertificateParams {
    let mut params = params(name, lifetime);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

/// A connection. Unlike with rustls's own stream, a full socket does not keep it from reading.
pub struct Wire {
    pub socket: TcpStream,
    pub tls: Option<Connection>,
}

impl Wire {
    pub fn client(socket: TcpStream, tls: Option<&Arc<ClientConfig>>) -> io::Result<Self> {
        let name = "127.0.0.1".try_into().unwrap();
        Self::new(socket, tls.map(|config| ClientConnection::new(config.clone(), name).unwrap().into()))
    }

    pub fn server(socket: TcpStream, tls: Option<&Arc<ServerConfig>>) -> io::Result<Self> {
        Self::new(socket, tls.map(|config| ServerConnection::new(config.clone()).unwrap().into()))
    }

    fn new(mut socket: TcpStream, mut tls: Option<Connection>) -> io::Result<Self> {
        tls.as_mut().map(|tls| tls.complete_io(&mut socket)).transpose()?;
        Ok(Wire { socket, tls })
    }
}

impl Read for Wire {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.socket.read(buf) };
        loop {
            match tls.reader().read(buf) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
            tls.read_tls(&mut self.socket)?;
            tls.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Write for Wire {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        self.flush()?;
        let Some(tls) = &mut self.tls else { return self.socket.write(buf) };
        let len = tls.writer().write(buf)?;
        // The bytes are taken. The next call reports an error.
        let _ = self.flush();
        Ok(len)
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut self.socket)?;
        }
        Ok(())
    }
}
