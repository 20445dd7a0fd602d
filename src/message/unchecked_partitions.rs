//! Encodes a request without the search for repeated partitions.

use super::{Encode, Request};
use crate::ApiKey;
use crate::schema::{Names, Schema};
use crate::wire::{Write, Writer};

/// A request that is encoded without the check for [`DuplicatePartition`](crate::EncodeErrorKind::DuplicatePartition).
///
/// **Kafka loses the records or acknowledgements of a repeated partition, and usually reports success.** Use this only if your
/// request cannot have one, for example because it is built from the keys of a map. It saves the check's flash and its time, which can
/// be quadratic in the number of partitions. It also lifts [the check's limit](crate::EncodeErrorKind::TooManyPartitions).
///
/// ```
/// use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
/// use kafka_view::{UncheckedPartitions, Uuid, array_from_iter, frame};
/// use std::collections::HashSet;
///
/// let assigned = HashSet::<i32>::from_iter(0..500);
/// let partitions = array_from_iter(assigned.iter().map(|&index| FetchPartition::new(index, &[])));
/// let topics = [FetchTopic::new(Uuid([7; 16]), &partitions)];
/// let request = ShareFetchRequest::new("workers", "S2Fma2EtVmlldy1EZXZpYw", 0, &topics);
/// frame::encode_request(&UncheckedPartitions(&request), 1, 7, None, &mut [0; 4096])?;
/// # Ok::<(), kafka_view::EncodeError>(())
/// ```
#[derive(Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct UncheckedPartitions<'r, R>(pub &'r R);

// This does not forward `write_body`, which has the check.
impl<R: Request> Write for UncheckedPartitions<'_, R> {
    #[inline(always)]
    fn write(&self, w: &mut Writer<'_>) {
        self.0.write(w);
    }

    #[inline]
    fn records(&self, version: i16, flexible: bool) -> impl Iterator<Item = &[u8]> + Clone {
        self.0.records(version, flexible)
    }
}

impl<R: Request> Encode for UncheckedPartitions<'_, R> {
    const SCHEMA: &'static Schema = R::SCHEMA;
    const NAMES: &'static Names = R::NAMES;
}

impl<R: Request> Request for UncheckedPartitions<'_, R> {
    type Response<'a> = R::Response<'a>;
    const API_KEY: ApiKey = R::API_KEY;

    fn min_version(&self) -> i16 {
        self.0.min_version()
    }

    fn max_version_with_old_transactions(&self) -> Option<i16> {
        self.0.max_version_with_old_transactions()
    }

    fn keeps_topics(&self, version: i16) -> bool {
        self.0.keeps_topics(version)
    }
}
