//! The public error type, and its conversions.

use super::facts::ErrorFacts;
use super::kind::ErrorKind;
use super::source::{self, Source};
use super::wording;
use crate::error::Error;
#[cfg(feature = "properties")]
use crate::properties::PropertyError;
use core::fmt;
use core::panic::AssertUnwindSafe;
use kafka_view::escape::Escaped;
use std::io;
use std::sync::Arc;

/// An error that explains itself. The clients that a [`Client`](crate::Client) creates all return it.
///
/// The message is one line. It names the broker, the topic and the cause, quotes the broker if it gave a reason, and ends with
/// the likely remedy:
///
/// ```text
/// broker 2 at kafka-2:9092 refused the connection; check that the broker is running, and that its advertised.listeners names an address that this host can reach
/// ```
///
/// `Debug` prints the same line, followed by a failed job's own error, so the error reads well when `main` returns it. `{:#?}` prints
/// the fields. The `source` is the error of the socket, the file, the properties or the job, if there is one. No password or key
/// ever appears.
///
/// To handle an error in code, match on its [`kind`](Self::kind) or its [`reason`](Self::reason):
///
/// ```no_run
/// use kafka_view_client::{Client, Error};
///
/// match Client::new("localhost:9092").producer() {
///     Ok(producer) => println!("connected"),
///     Err(error) if matches!(error.reason(), Some(Error::Authentication(_))) => eprintln!("cannot log in: {error}"),
///     Err(error) => eprintln!("cannot reach {}: {error}", error.address().unwrap_or("the cluster")),
/// }
/// ```
#[derive(Clone)]
pub struct ClientError(Arc<KindAndFacts>);

struct KindAndFacts {
    kind: ErrorKind,
    /// The facts never change, so a panic cannot leave them broken.
    facts: AssertUnwindSafe<ErrorFacts>,
    brief_source: AssertUnwindSafe<Option<Source>>,
}

impl ClientError {
    pub(in crate::owned) fn new(kind: ErrorKind, facts: ErrorFacts) -> Self {
        let quoted = facts.source.as_ref().filter(|_| wording::quotes_source(kind, &facts));
        let brief_source = AssertUnwindSafe(quoted.map(source::brief));
        ClientError(Arc::new(KindAndFacts { kind, facts: AssertUnwindSafe(facts), brief_source }))
    }

    pub(in crate::owned) fn facts(&self) -> &ErrorFacts {
        &self.0.facts
    }

    /// What has failed.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The root cause, such as a refused connection or a broker's error code, whatever the kind of client. It is `None` for the
    /// errors of properties, files and jobs, and for [`ErrorKind::Consume`].
    #[must_use]
    pub fn reason(&self) -> Option<Error> {
        self.kind().reason()
    }

    /// The ID of the broker that the error is about. A bootstrap server has none.
    #[must_use]
    pub fn broker_id(&self) -> Option<i32> {
        self.facts().peer.as_ref()?.broker_id
    }

    /// The host and the port of the broker or the bootstrap server that the error is about.
    #[must_use]
    pub fn address(&self) -> Option<&str> {
        Some(&self.facts().peer.as_ref()?.address)
    }

    /// The topic that the error is about. If records of several topics have failed, it is one of those topics.
    #[must_use]
    pub fn topic(&self) -> Option<&str> {
        self.facts().topic.as_deref()
    }

    /// The broker's own explanation of a failed login, or of the latest batch or heartbeat that it has refused.
    #[must_use]
    pub fn broker_message(&self) -> Option<&str> {
        self.facts().broker_message.as_deref()
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Paths and the errors of other libraries can contain any character.
        write!(f, "{}", Escaped(Message(self)))
    }
}

/// The text of an error, before it is escaped.
struct Message<'e>(&'e ClientError);

impl fmt::Display for Message<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Message(error) = self;
        wording::write_problem(f, error.kind(), error.facts())?;
        match wording::remedy(error.kind(), error.facts()) {
            Some(remedy) => write!(f, "; {remedy}"),
            None => Ok(()),
        }
    }
}

impl fmt::Debug for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() {
            return f.debug_struct("ClientError").field("kind", &self.kind()).field("facts", self.facts()).finish();
        }
        fmt::Display::fmt(self, f)?;
        #[cfg(feature = "tokio")]
        if let (ErrorKind::Job { .. }, Some(source)) = (self.kind(), &self.facts().source) {
            write!(f, ": {}", Escaped(source))?;
        }
        Ok(())
    }
}

impl core::error::Error for ClientError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(self.0.brief_source.as_deref().or(self.facts().source.as_deref())?)
    }
}

impl From<Error> for ClientError {
    fn from(error: Error) -> Self {
        ClientError::new(error.into(), ErrorFacts::default())
    }
}

impl From<io::Error> for ClientError {
    fn from(error: io::Error) -> Self {
        let kind = ErrorKind::Io(error.kind());
        ClientError::new(kind, ErrorFacts { source: Some(Arc::new(error)), ..ErrorFacts::default() })
    }
}

#[cfg(feature = "properties")]
impl From<PropertyError> for ClientError {
    fn from(error: PropertyError) -> Self {
        ClientError::new(ErrorKind::Properties, ErrorFacts { source: Some(Arc::new(error)), ..ErrorFacts::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::string::ToString;

    #[test]
    fn the_name_of_a_file_stays_on_one_line() {
        let facts = ErrorFacts {
            path: Some(std::path::Path::new("a\nb\u{1b}\u{202e}").into()),
            source: Some(Arc::new(io::Error::other("c\u{2028}"))),
            ..ErrorFacts::default()
        };
        let error = ClientError::new(ErrorKind::Io(io::ErrorKind::Other), facts);
        assert_eq!(error.to_string(), r"a\nb\u{1b}\u{202e}: c\u{2028}");
    }
}
