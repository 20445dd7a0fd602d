//! Turns the errors of a wrapped client into [`ClientError`]s.

use super::error::{ClientError, ErrorFacts, ErrorKind};
use crate::adapters::NetworkDiagnostics;
use crate::cluster::ClusterClient;
use crate::consumer::ConsumeError;
#[cfg(feature = "tokio")]
use crate::group::ServeError;

/// A client that knows the circumstances of its errors.
pub(super) trait Explain {
    /// Explains an error that the client has just returned.
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError;
}

/// Explains an error that is not about a particular record.
pub(super) fn explain<'m>(
    kind: ErrorKind,
    client: &impl ClusterClient<'m>,
    network: &NetworkDiagnostics<'_>,
) -> ClientError {
    ClientError::new(kind, ErrorFacts::collect(kind, None, client, network))
}

/// Explains the error that has ended a member's `serve`.
#[cfg(feature = "tokio")]
pub(super) fn explain_serve_error(member: &impl Explain, error: ServeError) -> ClientError {
    match error {
        ServeError::Consume(error) => member.explain(error),
        ServeError::Job { topic, partition, offset, error } => {
            let facts = ErrorFacts { topic: Some(topic), source: Some(error.into()), ..ErrorFacts::default() };
            ClientError::new(ErrorKind::Job { partition, offset }, facts)
        }
    }
}

/// The explanation of the error that a consumer returns next, if one is waiting.
///
/// A consumer's result borrows the consumer even if it is an error, so the explanation has to be prepared before the call.
pub(super) struct NextErrorExplanation(Option<ClientError>);

impl NextErrorExplanation {
    pub fn prepare(consumer: &impl Explain, next_error: Option<&ConsumeError>) -> Self {
        NextErrorExplanation(next_error.map(|error| consumer.explain(*error)))
    }

    pub fn apply(self, error: ConsumeError) -> ClientError {
        let kind = ErrorKind::from(error);
        let prepared = self.0.filter(|prepared| prepared.kind() == kind);
        prepared.unwrap_or_else(|| ClientError::new(kind, ErrorFacts::default()))
    }
}
