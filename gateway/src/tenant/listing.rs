//! Drops foreign entries from a list of the whole cluster while it arrives, so that only the tenant's own take memory.

use super::{Client, Tenant};
use crate::fields::varint;
use kafka_view::events::{ChunkedEvents, EventOf, Next};
use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::list_config_resources::{ListConfigResourcesResponseEvent, ListConfigResourcesResponseView};
use kafka_view::messages::list_groups::{ListGroupsResponseEvent, ListGroupsResponseView};
use kafka_view::messages::list_partition_reassignments::{
    ListPartitionReassignmentsResponseEvent, ListPartitionReassignmentsResponseView,
};
use kafka_view::messages::list_transactions::{ListTransactionsResponseEvent, ListTransactionsResponseView};
use kafka_view::messages::metadata::{MetadataResponseEvent, MetadataResponseView};
use kafka_view::schema::{Schema, Walk};
use kafka_view::{ApiKey, Decode, DecodeError, ReadError, Str, Window, WithLifetime};
use std::ops::Range;

/// Filters a response in place. The result is a valid frame with the cluster's names, which is then edited like any other.
pub struct Listing<'t> {
    tenant: &'t Tenant,
    reader: Box<dyn Reader>,
    version: i16,
    /// Where the body starts in the frame.
    body: usize,
    /// The length of the frame, without what has been dropped.
    len: usize,
    /// The end of the bytes that have been read and kept.
    kept: usize,
    /// Where the first entry starts, and the number of entries kept.
    list: Option<(usize, u32)>,
    is_in_foreign_entry: bool,
}

impl<'t> Listing<'t> {
    /// Starts on a response whose header has arrived. `None` if the API lists only what the request names.
    pub fn new(
        Client { tenant, .. }: &'t Client,
        api: ApiKey,
        version: i16,
        start: &[u8],
    ) -> Result<Option<Self>, DecodeError> {
        let preamble = frame::response_preamble(start, api, version, usize::MAX)?;
        let (body, len) = (preamble.size, preamble.size + preamble.body_len);
        let Some(reader) = reader(api, version, preamble.body_len)? else { return Ok(None) };
        Ok(Some(Listing { tenant, reader, version, body, len, kept: body, list: None, is_in_foreign_entry: false }))
    }

    /// Reads on in the frame's received bytes. Returns the range that the caller must remove from them, and whether that was the last.
    pub fn filter(&mut self, received: &mut [u8]) -> Result<(Range<usize>, bool), DecodeError> {
        let mut read = self.kept;
        let is_done = loop {
            let mut window = Window::new(received.get_mut(read..).unwrap_or_default());
            window.filled(window.capacity());
            match self.reader.piece(&mut window)? {
                Piece::More => break false,
                Piece::End => break true,
                Piece::Message => self.is_in_foreign_entry = false,
                Piece::Entry(name) => {
                    // The answer for an unknown topic ID has no name.
                    self.is_in_foreign_entry = !name.is_empty() && self.tenant.prefix.strip(name.as_bytes()).is_none();
                    let (_, count) = self.list.get_or_insert((self.kept, 0));
                    *count += u32::from(!self.is_in_foreign_entry);
                }
                Piece::Other => {}
            }
            let len = window.capacity() - window.unread().len();
            if !self.is_in_foreign_entry {
                received.copy_within(read..read + len, self.kept);
                self.kept += len;
            }
            read += len;
        };
        if is_done {
            self.correct_count(received)?;
        }
        self.len -= read - self.kept;
        overwrite(received, 0, &((self.len - PREFIX) as u32).to_be_bytes());
        Ok((self.kept..read, is_done))
    }

    /// Replaces the list's count. The new one is never longer.
    fn correct_count(&mut self, frame: &mut [u8]) -> Result<(), DecodeError> {
        let Some((entries, count)) = self.list else { return Ok(()) };
        let schema = self.reader.schema();
        // Without its last byte, the count is the first thing that does not decode.
        let head = Walk::new(schema, frame.get(self.body..entries - 1).unwrap_or_default(), self.version)?;
        let start = self.body + head.map_while(Result::ok).last().map_or(0, |step| step.end as usize);
        let count: Vec<_> = match schema.is_flexible(self.version) {
            true => varint(count as usize + 1).collect(),
            false => count.to_be_bytes().into(),
        };
        overwrite(frame, start, &count);
        frame.copy_within(entries..self.kept, start + count.len());
        self.kept -= entries - start - count.len();
        Ok(())
    }
}

fn overwrite(frame: &mut [u8], at: usize, bytes: &[u8]) {
    frame.iter_mut().skip(at).zip(bytes).for_each(|(old, new)| *old = *new);
}

/// What comes next in a response.
enum Piece<'w> {
    /// Fields of the message itself.
    Message,
    /// The start of the entry with this name.
    Entry(Str<'w>),
    /// More of the message or entry that came last.
    Other,
    More,
    End,
}

trait Reader: Send + Sync {
    fn schema(&self) -> &'static Schema;
    fn piece<'w>(&mut self, window: &'w mut Window<'_>) -> Result<Piece<'w>, DecodeError>;
}

/// Declares each API that lists the whole cluster: its view, its events for the message and for an entry, and the entry's name.
macro_rules! listings {
    ($( $api:ident: $view:ident, $event:ident::{$message:ident, $entry:ident}, $name:ident; )*) => {
        fn reader(api: ApiKey, version: i16, len: usize) -> Result<Option<Box<dyn Reader>>, DecodeError> {
            Ok(match api {
                $( ApiKey::$api => {
                    Some(Box::new(ChunkedEvents::<$view<'static>>::new(len, version)?.allow_trailing_bytes()))
                } )*
                _ => None,
            })
        }

        $( impl Reader for ChunkedEvents<$view<'static>> {
            fn schema(&self) -> &'static Schema {
                $view::SCHEMA
            }

            fn piece<'w>(&mut self, window: &'w mut Window<'_>) -> Result<Piece<'w>, DecodeError> {
                Ok(match next_event(self, window)? {
                    Next::More => Piece::More,
                    Next::End => Piece::End,
                    Next::Event($event::$message(_)) => Piece::Message,
                    Next::Event($event::$entry(entry)) if entry.is_start() => {
                        Piece::Entry(entry.$name().and_then(Option::<Str<'w>>::from).unwrap_or_default())
                    }
                    _ => Piece::Other,
                })
            }
        } )*
    };
}

listings! {
    METADATA: MetadataResponseView, MetadataResponseEvent::{MetadataResponse, MetadataResponseTopic}, name;
    LIST_GROUPS: ListGroupsResponseView, ListGroupsResponseEvent::{ListGroupsResponse, ListedGroup}, group_id;
    LIST_TRANSACTIONS: ListTransactionsResponseView,
        ListTransactionsResponseEvent::{ListTransactionsResponse, TransactionState}, transactional_id;
    LIST_CONFIG_RESOURCES: ListConfigResourcesResponseView,
        ListConfigResourcesResponseEvent::{ListConfigResourcesResponse, ConfigResource}, resource_name;
    LIST_PARTITION_REASSIGNMENTS: ListPartitionReassignmentsResponseView,
        ListPartitionReassignmentsResponseEvent::{ListPartitionReassignmentsResponse, OngoingTopicReassignment}, name;
}

/// The next event of a message that has no bytes or records fields.
pub(super) fn next_event<'w, M: WithLifetime>(
    events: &mut ChunkedEvents<M>,
    window: &'w mut Window<'_>,
) -> Result<Next<'w, EventOf<'w, M>>, DecodeError> {
    match events.next_part(window) {
        Ok((next, _)) => Ok(next),
        Err(ReadError::Decode(error)) => Err(error),
        // The window is too small. It grows with the bytes that arrive.
        Err(_) => Ok(Next::More),
    }
}
