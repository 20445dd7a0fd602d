//! Says what a failed handshake means, and what to do.

use super::defect::Defect;
use super::repair::{Files, reissue_advice};
use rustls::{AlertDescription, Error};
use std::format;
use std::io::{self, ErrorKind};
use std::string::String;

/// The names and the settings that a program's explanations mention.
pub struct Wording {
    /// The reader's side of the handshake, as in "the client".
    pub program: &'static str,
    /// The other side, as in "the broker".
    pub peer: &'static str,
    /// The name of the peer's files in a suggested command, without `.pem` or `.key`.
    pub peer_file_stem: &'static str,
    /// How to trust the peer's CA.
    pub to_trust: &'static str,
    /// What to do if the peer's certificate is for another host.
    pub to_match_host: &'static str,
    /// How to present a client certificate. `None` on a server.
    pub to_identify: Option<&'static str>,
    /// How to turn TLS off. `None` on a server.
    pub to_disable_tls: Option<&'static str>,
}

/// The message for an error of a handshake.
pub fn explain(error: &io::Error, wording: &Wording) -> String {
    let Wording { program, peer, .. } = wording;
    match error.get_ref().and_then(|error| error.downcast_ref::<Error>()) {
        Some(Error::InvalidMessage(_)) => format!("{peer} does not speak TLS on this port"),
        Some(Error::InvalidCertificate(reason)) => {
            let defect = Defect::from(reason);
            format!("the certificate of {peer} {}{}", defect.describe(program), advice(&defect, wording))
        }
        Some(Error::AlertReceived(alert)) => match complaint(*alert, wording) {
            Some(complaint) => format!("{peer} {complaint}"),
            None => format!("{peer} refuses the TLS handshake: {error}"),
        },
        // A broker's plaintext listener takes the ClientHello for an oversized request.
        None if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            let hint = wording.to_disable_tls.map(|remedy| format!("; if this port has no TLS, {remedy}"));
            format!("{peer} closed the connection during the TLS handshake{}", hint.unwrap_or_default())
        }
        _ => format!("the TLS handshake with {peer} failed: {error}"),
    }
}

fn advice(defect: &Defect, wording: &Wording) -> String {
    match defect {
        Defect::UnknownIssuer => format!(": {}", wording.to_trust),
        Defect::OtherHost { .. } => format!("; {}", wording.to_match_host),
        _ => {
            let stem = wording.peer_file_stem;
            let files = Files { certificate: format!("{stem}.pem").into(), key: format!("{stem}.key").into() };
            reissue_advice(defect, &files)
        }
    }
}

/// What the peer means by an alert.
fn complaint(alert: AlertDescription, wording: &Wording) -> Option<String> {
    use AlertDescription::*;
    let program = wording.program;
    Some(match (alert, wording.to_identify) {
        (UnknownCA, _) => format!("does not know the authority of {program}'s certificate"),
        (CertificateRequired | BadCertificate, Some(remedy)) => {
            format!("wants another certificate from {program}: {remedy}")
        }
        (BadCertificate, None) => format!("does not accept {program}'s certificate"),
        (CertificateUnknown, _) => format!("does not trust {program}'s certificate"),
        (CertificateExpired, _) => format!("says that {program}'s certificate has expired"),
        (ProtocolVersion, _) => format!("has no version of TLS in common with {program}"),
        _ => return None,
    })
}
