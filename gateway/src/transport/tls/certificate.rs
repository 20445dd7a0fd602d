//! What a client's certificate says about itself. `clients.rs` decides whether to believe it.

use super::CLOCK_CHECK_SECONDS;
use kafka_view_client::adapters::tls_diagnosis::certificate_fields;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tracing::{Span, error_span};
use x509_cert::name::Name;

/// A client's certificate, and the intermediate ones that came with it.
#[derive(Debug)]
pub struct Certificate {
    pub(super) own: CertificateDer<'static>,
    pub(super) intermediates: Vec<CertificateDer<'static>>,
}

impl Certificate {
    pub(super) fn new(own: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> Self {
        let copy = |certificate: &CertificateDer<'_>| certificate.clone().into_owned();
        Certificate { own: copy(own), intermediates: intermediates.iter().map(copy).collect() }
    }

    pub(super) fn subject(&self) -> Option<Name> {
        Some(certificate_fields(&self.own)?.subject)
    }

    /// Names the certificate in log lines. It has the highest level, so that `--log warn` keeps it.
    pub fn span(&self) -> Span {
        let Some(fields) = certificate_fields(&self.own) else {
            return error_span!("certificate", subject = "unreadable");
        };
        let serial = fields.serial_number.as_bytes();
        // OpenSSL prints it like this, without the byte that keeps it positive.
        let serial = serial.strip_prefix(&[0]).filter(|rest| !rest.is_empty()).unwrap_or(serial);
        let serial: String = serial.iter().map(|byte| format!("{byte:02X}")).collect();
        error_span!("certificate", subject = fields.subject.to_string(), %serial)
    }

    /// The last second, in Unix time, in which a verification at `verified` still holds.
    pub fn valid_until(&self, verified: u64) -> u64 {
        let end = |certificate| match certificate_fields(certificate) {
            Some(fields) => fields.validity.not_after.to_unix_duration().as_secs(),
            None => verified + CLOCK_CHECK_SECONDS,
        };
        // The verification did not need those that had expired by then.
        let ends = std::iter::once(&self.own).chain(&self.intermediates).map(end);
        ends.filter(|end| *end >= verified).min().unwrap_or(verified)
    }
}
