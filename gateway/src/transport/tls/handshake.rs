//! Says what a failed handshake means, in terms of the gateway's configuration.

use super::rival::RivalsClient;
use kafka_view_client::adapters::tls_diagnosis::{self, Wording};
use std::io;
use tokio_rustls::rustls::{AlertDescription, CertificateError, Error, OtherError};

const CLIENT_WORDING: Wording = Wording {
    peer: "the client",
    peer_file_stem: "client",
    to_trust: "if the client does not belong to another listener, add the authority to listener.tls.client_ca",
    to_identify: None,
    to_disable_tls: None,
    ..CLUSTER_WORDING
};

const CLUSTER_WORDING: Wording = Wording {
    program: "the gateway",
    peer: "the cluster",
    peer_file_stem: "broker",
    to_trust: "set upstream.tls.ca",
    to_match_host: "connect by one of its names, or set upstream.tls.server_name",
    to_identify: Some("set upstream.tls.certificate and key"),
    to_disable_tls: Some("remove [upstream.tls]"),
};

/// The other side of a handshake.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Peer {
    Client,
    Cluster,
}

/// The message for an error of a handshake with `peer`.
pub fn explain(error: &io::Error, peer: Peer) -> String {
    match peer {
        Peer::Client => explain_listener_rule(error).unwrap_or_else(|| tls_diagnosis::explain(error, &CLIENT_WORDING)),
        Peer::Cluster => tls_diagnosis::explain(error, &CLUSTER_WORDING),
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

/// Explains the failures that only a listener has.
fn explain_listener_rule(error: &io::Error) -> Option<String> {
    match error.get_ref()?.downcast_ref()? {
        Error::InvalidCertificate(CertificateError::Other(OtherError(reason))) => {
            Some(format!("the certificate of the client {}", reason.downcast_ref::<RivalsClient>()?))
        }
        Error::InvalidCertificate(reason) => Some(format!("the certificate of the client {}", broken_rule(reason)?)),
        Error::InvalidCertRevocationList(reason) => Some(format!(
            "the CRL in listener.tls.client_crl is not validly signed by the CA of the client: {reason:?}"
        )),
        Error::NoCertificatesPresented => {
            Some("the client has no certificate: give it one, or remove listener.tls.client_ca".into())
        }
        Error::AlertReceived(AlertDescription::RecordOverflow) => {
            Some("the client has no room for a TLS record: set listener.tls.max_record_size".into())
        }
        _ => None,
    }
}

/// Continues "the certificate", if a setting of the listener has refused it.
fn broken_rule(reason: &CertificateError) -> Option<&'static str> {
    match reason {
        CertificateError::Revoked => {
            Some("is revoked by listener.tls.client_crl, or one of its intermediate certificates is")
        }
        CertificateError::UnknownRevocationStatus => {
            Some("cannot be checked for revocation: listener.tls.client_crl needs a CRL from each CA in its chain")
        }
        CertificateError::ApplicationVerificationFailure => {
            Some("has a subject that is not in listener.tls.client_subjects")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
