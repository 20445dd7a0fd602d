//! Turns the errors of a wrapped client into [`ClientError`]s, and generates the methods that return them.

use super::error::{ClientError, ErrorFacts, ErrorKind};
use crate::adapters::NetworkDiagnostics;
use crate::cluster::ClusterClient;
use crate::consumer::ConsumeError;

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

/// Generates the waiting methods of an owned client on the networks `Std` and `Tokio`: once blocking, and once async.
///
/// A method calls the wrapped client's method of the same name, and explains its error. With `= FUNCTION` after the signature,
/// it calls that async function with the wrapped client and the arguments instead.
macro_rules! explained_methods {
    (
        impl $client:ident $(where $H:ident: $handler:path)? {
            $(
                $(#[$doc:meta])*
                async fn $name:ident $(<$life:lifetime>)? ($($argument:ident: $type:ty),*) $(-> $result:ty)? $(= $function:path)?;
            )*
        }
    ) => {
        /// The blocking methods, for a client from [`Client`](crate::Client).
        impl $(<$H: $handler>)? $client<Std $(, $H)?> {
            $(
                $(#[$doc])*
                pub fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> $result)? {
                    self.with(|client| adapters::block_on(explained_methods!(@call client.$name($($argument),*) $($function)?)))
                }
            )*

            explained_methods!(@last_failure);
        }

        /// The async methods, for a client from [`Client::tokio`](crate::Client::tokio).
        #[cfg(feature = "tokio")]
        impl $(<$H: $handler + Send>)? $client<Tokio $(, $H)?> {
            $(
                $(#[$doc])*
                pub async fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> $result)? {
                    self.with(|client| super::forward::box_future(explained_methods!(@call client.$name($($argument),*) $($function)?))).await
                }
            )*

            explained_methods!(@last_failure);
        }
    };
    (@call $client:ident.$name:ident($($argument:ident),*)) => {
        async move { $client.$name($($argument),*).await.map_err(|error| $client.explain(error)) }
    };
    (@call $client:ident.$name:ident($($argument:ident),*) $function:path) => {
        $function($client $(, $argument)*)
    };
    (@last_failure) => {
        /// Explains the latest failure that the client is retrying, such as an outage. Use it for a log or a health check.
        ///
        /// It is cleared when a broker answers again after a failed connection.
        #[must_use]
        pub fn last_failure(&self) -> Option<ClientError> {
            self.with_ref(|client| Some(client.explain(client.machine().last_error()?)))
        }
    };
}
