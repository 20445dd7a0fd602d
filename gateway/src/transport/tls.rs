//! TLS towards clients and towards the cluster.

use crate::config::{ListenerTls, UpstreamTls};
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{AlertDescription, CertificateError, ClientConfig, Error, RootCertStore, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// For connections to the cluster.
pub fn connector(config: &UpstreamTls) -> Result<TlsConnector, String> {
    let roots = match &config.ca {
        Some(path) => authorities(path)?,
        None => RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() },
    };
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(text)?
        .with_root_certificates(roots);
    let config = match (&config.certificate, &config.key) {
        (Some(certificate), Some(key)) => builder
            .with_client_auth_cert(certificates(certificate)?, private_key(key)?)
            .map_err(|error| pair(certificate, error))?,
        _ => builder.with_no_client_auth(),
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

/// For connections from clients.
pub fn acceptor(config: &ListenerTls) -> Result<TlsAcceptor, String> {
    let provider = provider();
    let builder =
        ServerConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions().map_err(text)?;
    let builder = match &config.client_ca {
        Some(path) => {
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(authorities(path)?), provider);
            builder.with_client_cert_verifier(verifier.build().map_err(|error| error.to_string())?)
        }
        None => builder.with_no_client_auth(),
    };
    let config = builder
        .with_single_cert(certificates(&config.certificate)?, private_key(&config.key)?)
        .map_err(|error| pair(&config.certificate, error))?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// The smallest of the providers. It does not build C code with CMake, and Kafka's own clients use the same algorithms.
#[expect(deprecated, reason = "it lacks post-quantum algorithms, which Kafka lacks, too")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

fn authorities(path: &Path) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(path)? {
        roots.add(certificate).map_err(|error| pair(path, error))?;
    }
    Ok(roots)
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let read = || CertificateDer::pem_file_iter(path)?.collect::<Result<Vec<_>, _>>();
    match read() {
        Ok(certificates) if certificates.is_empty() => Err(format!("{}: no certificate in PEM format", path.display())),
        result => result.map_err(|error| format!("{}: {error}", path.display())),
    }
}

fn private_key(path: &Path) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_file(path).map_err(|error| format!("{}: {error}", path.display()))
}

fn pair(path: &Path, error: Error) -> String {
    format!("{}: {error}", path.display())
}

fn text(error: Error) -> String {
    error.to_string()
}

/// Who failed the TLS handshake.
#[derive(Clone, Copy)]
pub enum Peer {
    Client,
    Cluster,
}

/// Says what a failed handshake means, and what to do.
pub fn explain(error: &std::io::Error, peer: Peer) -> String {
    let (name, authority, certificate) = match peer {
        Peer::Client => {
            ("the client", "add it to listener.tls.client_ca", "give it one, or remove listener.tls.client_ca")
        }
        Peer::Cluster => ("the cluster", "set upstream.tls.ca", "set upstream.tls.certificate and key"),
    };
    match error.get_ref().and_then(|error| error.downcast_ref::<Error>()) {
        Some(Error::InvalidMessage(_)) => format!("{name} does not speak TLS on this port"),
        Some(Error::InvalidCertificate(reason)) => match reason {
            CertificateError::UnknownIssuer => {
                format!("the certificate of {name} is signed by an unknown authority: {authority}")
            }
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                format!("the certificate of {name} has expired: renew it, or correct this machine's clock")
            }
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                format!("the certificate of {name} is not valid yet: correct the clock of this machine")
            }
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                format!("the certificate of {name} is for another host: use a name from the certificate")
            }
            CertificateError::Other(reason) if reason.0.to_string() == "CaUsedAsEndEntity" => format!(
                "the certificate of {name} is only good for an authority: make one with the basic constraint CA:FALSE"
            ),
            other => format!("the certificate of {name} is not valid: {other}"),
        },
        Some(Error::NoCertificatesPresented) => format!("{name} has no certificate: {certificate}"),
        Some(Error::AlertReceived(alert)) => match alert {
            AlertDescription::UnknownCA => format!("{name} does not know the authority of the gateway's certificate"),
            AlertDescription::CertificateRequired | AlertDescription::BadCertificate => match peer {
                Peer::Client => "the client does not accept the gateway's certificate".into(),
                Peer::Cluster => format!("the cluster wants another certificate from the gateway: {certificate}"),
            },
            AlertDescription::CertificateUnknown => format!("{name} does not trust the gateway's certificate"),
            AlertDescription::ProtocolVersion => format!("{name} has no version of TLS in common with the gateway"),
            _ => format!("{name} refuses the TLS handshake: {error}"),
        },
        _ => format!("the TLS handshake with {name} failed: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio_rustls::rustls::client::WebPkiServerVerifier;
    use tokio_rustls::rustls::client::danger::ServerCertVerifier;
    use tokio_rustls::rustls::pki_types::UnixTime;

    #[test]
    fn errors_say_what_to_do() {
        let error = |error| std::io::Error::new(std::io::ErrorKind::InvalidData, error);
        let unknown = error(Error::InvalidCertificate(CertificateError::UnknownIssuer));
        let text = explain(&unknown, Peer::Cluster);
        assert_eq!(text, "the certificate of the cluster is signed by an unknown authority: set upstream.tls.ca");
        assert!(explain(&error(Error::NoCertificatesPresented), Peer::Client).contains("listener.tls.client_ca"));

        // `openssl req -x509` makes such a certificate.
        let mut certificate = rcgen::CertificateParams::new(["broker".to_owned()]).unwrap();
        certificate.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        let certificate = certificate.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(certificate.der().clone()).unwrap();
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider()).build().unwrap();
        let name = "broker".try_into().unwrap();
        let result = verifier.verify_server_cert(certificate.der(), &[], &name, &[], UnixTime::now());
        assert!(explain(&error(result.unwrap_err()), Peer::Cluster).contains("CA:FALSE"));
    }
}
