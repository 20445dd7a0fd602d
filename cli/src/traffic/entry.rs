//! A message of a conversation, with its place and its request.

use super::stream::Dir;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::{DecodeErrorKind, frame};
use std::ops::Range;
use std::sync::Arc;

/// A message of the conversation, or bytes that are not a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry<'a> {
    /// Its direction.
    pub dir: Dir,
    /// Its bytes in the stream, including the length prefix of the frame.
    pub span: Range<usize>,
    /// Those bytes. Of skipped bytes, some may no longer be available.
    pub bytes: &'a [u8],
    /// The number of bytes missing at the end of the message, or among skipped bytes.
    pub missing: usize,
    /// Why they are missing.
    pub why: Why,
    /// The time of its last byte, in microseconds.
    pub time: Option<u64>,
    /// The kind of entry.
    pub what: What,
}

impl<'a> Entry<'a> {
    /// The content of the frame, possibly without its end, or the skipped bytes.
    #[must_use]
    pub fn content(&self) -> &'a [u8] {
        let prefix = if matches!(self.what, What::Skipped { .. }) { 0 } else { frame::PREFIX };
        self.bytes.get(prefix..).unwrap_or(&[])
    }

    /// The client that sent the request or receives the response.
    pub(super) fn client(&self) -> &Client {
        match &self.what {
            What::Request { client, .. } | What::Response { context: Context { client, .. }, .. } => client,
            _ => &Client { id: None, may_be_secret: false },
        }
    }

    /// The size of the whole message, or the number of skipped bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        let missing = if matches!(self.what, What::Skipped { .. }) { 0 } else { self.missing };
        self.span.len().saturating_add(missing)
    }
}

/// Why bytes of a message are missing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Why {
    /// The stream ends.
    #[default]
    End,
    /// They were not recorded.
    Lost,
    /// The message is larger than the memory for it.
    Limit,
}

/// The kind of an [`Entry`].
#[derive(Clone, Debug, PartialEq)]
pub enum What {
    /// A request.
    Request {
        /// Its API, version and correlation id.
        preamble: RequestPreamble,
        /// Whether the client expects no response.
        one_way: bool,
        /// Whether another request with the same correlation id is in flight.
        repeats: bool,
        /// The client that sent it.
        client: Client,
        /// Whether its client ID differs from the previous request's.
        is_new_client: bool,
    },
    /// A response to a request in the conversation.
    Response {
        /// The request.
        request: RequestPreamble,
        /// The version of the response.
        version: i16,
        /// The request's position, time and client.
        context: Context,
        /// An older request that is still unanswered, if this is the first response to overtake it.
        overtakes: Option<RequestPreamble>,
    },
    /// A response without a request.
    Unmatched {
        /// Its correlation id.
        id: i32,
        /// Whether the id lies among those of the Produce requests with acks=0, which some brokers answer.
        is_unwanted: bool,
    },
    /// A SASL token without a Kafka header.
    Token,
    /// The beginning of a message, too short to identify it.
    Fragment,
    /// Bytes that are not a message.
    Skipped {
        /// The error, if they begin with an invalid frame length.
        reason: Option<DecodeErrorKind>,
    },
}

/// The id of a client, which may be null and need not be UTF-8.
pub type ClientId = Option<Arc<[u8]>>;

/// A client, as the header of a request names it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Client {
    /// Its ID, without a mask.
    pub id: ClientId,
    /// Whether the ID may hold a part of a secret.
    pub may_be_secret: bool,
}

impl Client {
    pub(super) fn id_len(&self) -> usize {
        self.id.as_deref().map_or(0, <[u8]>::len)
    }
}

/// Details of a request, kept until its response arrives.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Context {
    /// The offset of the request in its stream.
    pub at: usize,
    /// The time of its last byte, in microseconds.
    pub time: Option<u64>,
    /// The client that sent it.
    pub client: Client,
}
