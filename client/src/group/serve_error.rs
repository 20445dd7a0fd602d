//! The errors that end a group consumer's `serve`.

use crate::consumer::ConsumeError;
use crate::error::Error;
use core::fmt;
use std::boxed::Box;
use std::string::String;

/// Why [`serve`](crate::adapters::GroupConsumer::serve) has ended early. The consumer stays usable.
#[derive(Debug)]
#[non_exhaustive]
pub enum ServeError {
    /// Receiving or committing has failed.
    Consume(ConsumeError),
    /// A job has returned an error, or has panicked. Its record is not committed, and is the next record of its partition.
    #[non_exhaustive]
    Job {
        /// The record's topic.
        topic: String,
        /// The record's partition.
        partition: i32,
        /// The record's offset.
        offset: i64,
        /// The job's error, or a description of its panic.
        error: Box<dyn core::error::Error + Send + Sync>,
    },
}

impl From<ConsumeError> for ServeError {
    fn from(error: ConsumeError) -> Self {
        ServeError::Consume(error)
    }
}

impl From<Error> for ServeError {
    fn from(error: Error) -> Self {
        ServeError::Consume(error.into())
    }
}

impl fmt::Display for ServeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ServeError::Consume(error) => error.fmt(f),
            ServeError::Job { topic, partition, offset, error } => {
                write!(f, "the job for offset {offset} of {topic}-{partition} failed: {error}")
            }
        }
    }
}

impl core::error::Error for ServeError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            ServeError::Consume(_) => None,
            // The message already includes the job's own error.
            ServeError::Job { error, .. } => error.source(),
        }
    }
}
