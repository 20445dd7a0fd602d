//! Says what a failed handshake means, and what to do.

use super::defect::Defect;
use super::repair::{self, Files};
use std::{fmt, io};
use tokio_rustls::rustls::{AlertDescription, Error};

/// The other side of a handshake.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Peer {
    Client,
    Cluster,
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Peer::Client => "the client",
            Peer::Cluster => "the cluster",
        })
    }
}

/// The message for an error of a handshake with `peer`.
pub fn explain(error: &io::Error, peer: Peer) -> String {
    match error.get_ref().and_then(|error| error.downcast_ref::<Error>()) {
        Some(Error::InvalidMessage(_)) => format!("{peer} does not speak TLS on this port"),
        Some(Error::InvalidCertificate(reason)) => {
            let defect = Defect::from(reason);
            format!("the certificate of {peer} {defect}{}", advice(&defect, peer))
        }
        Some(Error::InvalidCertRevocationList(reason)) => {
            format!("the CRL in listener.tls.client_crl is not validly signed by the CA of {peer}: {reason:?}")
        }
        Some(Error::NoCertificatesPresented) if peer == Peer::Client => {
            "the client has no certificate: give it one, or remove listener.tls.client_ca".into()
        }
        Some(Error::AlertReceived(alert)) => match complaint(*alert, peer) {
            Some(complaint) => format!("{peer} {complaint}"),
            None => format!("{peer} refuses the TLS handshake: {error}"),
        },
        // A broker's plaintext listener takes the ClientHello for an oversized request.
        None if matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) => {
            let hint = if peer == Peer::Cluster { "; if this port has no TLS, remove [upstream.tls]" } else { "" };
            format!("{peer} closed the connection during the TLS handshake{hint}")
        }
        _ => format!("the TLS handshake with {peer} failed: {error}"),
    }
}

/// The alert that has failed a read. In TLS 1.3, a server refuses a client's certificate only after the client has
/// finished its handshake.
pub fn late_alert(error: &io::Error) -> Option<io::Error> {
    match error.get_ref()?.downcast_ref()? {
        alert @ Error::AlertReceived(_) => Some(io::Error::other(alert.clone())),
        _ => None,
    }
}

fn advice(defect: &Defect, peer: Peer) -> String {
    let reissue = |certificate: &str, key: &str| {
        repair::advice(defect, &Files { certificate: certificate.into(), key: key.into() })
    };
    match (defect, peer) {
        (Defect::UnknownIssuer, Peer::Client) => ": add the authority to listener.tls.client_ca".into(),
        (Defect::UnknownIssuer, Peer::Cluster) => ": set upstream.tls.ca".into(),
        (Defect::OtherHost { .. }, _) => "; connect by one of its names, or set upstream.tls.server_name".into(),
        (_, Peer::Client) => reissue("client.pem", "client.key"),
        (_, Peer::Cluster) => reissue("broker.pem", "broker.key"),
    }
}

fn complaint(alert: AlertDescription, peer: Peer) -> Option<&'static str> {
    use AlertDescription::*;
    Some(match alert {
        UnknownCA => "does not know the authority of the gateway's certificate",
        CertificateRequired | BadCertificate if peer == Peer::Cluster => {
            "wants another certificate from the gateway: set upstream.tls.certificate and key"
        }
        BadCertificate => "does not accept the gateway's certificate",
        CertificateUnknown => "does not trust the gateway's certificate",
        CertificateExpired => "says that the gateway's certificate has expired",
        ProtocolVersion => "has no version of TLS in common with the gateway",
        RecordOverflow if peer == Peer::Client => "has no room for a TLS record: set listener.tls.max_record_size",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio_rustls::rustls::CertificateError;

    #[test]
    fn messages_name_the_key_for_their_side() {
        for (error, peer, key) in [
            (CertificateError::UnknownIssuer.into(), Peer::Cluster, "upstream.tls.ca"),
            (CertificateError::UnknownIssuer.into(), Peer::Client, "listener.tls.client_ca"),
            (Error::NoCertificatesPresented, Peer::Client, "listener.tls.client_ca"),
            (Error::AlertReceived(AlertDescription::CertificateRequired), Peer::Cluster, "upstream.tls.certificate"),
            (Error::AlertReceived(AlertDescription::RecordOverflow), Peer::Client, "listener.tls.max_record_size"),
        ] {
            let message = explain(&io::Error::other(error), peer);
            assert!(message.contains(key), "{message}");
        }
    }
}
