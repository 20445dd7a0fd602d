//! The names of release `701ee05`, as aliases and forwarders. `docs/compatibility.md` lists what has no alias.
//!
//! Each module that had such names re-exports its namesake here. Structs have type aliases, for which the compiler warns.
//! Enums and traits are re-exported, because variants cannot be imported through an alias.
#![allow(deprecated, missing_docs, clippy::missing_errors_doc, reason = "each item names its replacement")]

#[cfg(not(test))] // unit tests have few messages
mod methods;
mod record_stream;

pub mod root {
    #[doc(hidden)]
    pub use crate::message::WithLifetime as Rebind;
    #[doc(hidden)]
    pub use stream::{ChunkStream, Stream};

    #[deprecated = "use `in_flight`"]
    pub mod correlation {
        pub use crate::in_flight::{CorrelationError, InFlightIter, Received, Sent};

        pub type InFlight<const N: usize, T = ()> = crate::in_flight::InFlight<N, T>;
        pub type Response<T = ()> = crate::in_flight::Response<T>;
    }

    #[deprecated = "use `events`"]
    pub mod stream {
        pub use crate::events::{EventOf, Next};
        pub use crate::read_error::ReadError as ChunkError;

        #[deprecated = "use `Events`"]
        pub type Stream<'a, M> = crate::events::Events<'a, M>;
        #[deprecated = "use `ChunkedEvents`"]
        pub type ChunkStream<M> = crate::events::ChunkedEvents<M>;
    }

    #[cfg(all(feature = "storage", not(test)))]
    #[deprecated = "use `storage`"]
    pub mod internal {
        pub use crate::storage::{
            self, Preamble as Front, Store, Topic, cluster_metadata as metadata, consumer_offsets as group,
            remote_log_metadata as remote_log, share_group_state as share, transaction_state as transaction,
        };

        pub type Stored<'a> = crate::storage::Stored<'a>;
    }
}

pub mod compression {
    #[doc(hidden)]
    pub use crate::codec::Codec as Compression;

    #[deprecated = "use `Decompressor`"]
    pub type Decompression<'w> = crate::compression::Decompressor<'w>;
}

pub mod frame {
    #[doc(hidden)]
    pub use crate::frame::response_preamble as response_front;

    #[deprecated = "use `ResponsePreamble`"]
    pub type ResponseFront = crate::frame::ResponsePreamble;
}

pub mod header {
    #[deprecated = "use `RequestPreamble`"]
    pub type RequestPeek = crate::messages::header::RequestPreamble;
}

#[cfg(any(feature = "embedded-io", feature = "embedded-io-async"))]
pub mod io {
    #[cfg(feature = "embedded-io")]
    #[doc(hidden)]
    pub use crate::io::read_response_preamble as read_response_front;
    #[cfg(feature = "embedded-io-async")]
    #[doc(hidden)]
    pub use crate::io::read_response_preamble_async as read_response_front_async;
}

pub mod records {
    #[doc(hidden)]
    pub use super::record_stream::RecordStream;
    pub use crate::read_error::ReadError;

    #[deprecated = "use `RecordHeader`"]
    pub type Header<'a> = crate::records::RecordHeader<'a>;
    #[deprecated = "use `RecordHeaders`"]
    pub type Headers<'a> = crate::records::RecordHeaders<'a>;
    #[deprecated = "use `RecordHeaderIter`"]
    pub type HeaderIter<'a> = crate::records::RecordHeaderIter<'a>;
    #[deprecated = "use `RecordNumbers`"]
    pub type LargeRecord = crate::records::RecordNumbers;
}
