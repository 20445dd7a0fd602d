//! Checks an outbox across power cuts: a confirmed record is stored in order, and more than once only if it was counted.

use super::producer::Sent;
use super::run::{App, Size};
use crate::model::Entry;
use crate::storage::{Drive, Mishap};
use crate::world::World;
use crate::writer::{self, id_of};
use kafka_view::records::partition_for_key;
use kafka_view_client::Error;
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Contents, Handler, Logged, Outbox, OutboxConfig, OutboxError, Status, StoredRecord};
use kafka_view_client::producer::Memory;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// What outlives a boot.
pub struct Site {
    pub drive: Drive,
    /// The accepted records, by ID.
    pub records: Vec<(Sent, Fate)>,
    /// The latest status.
    pub status: Status,
    /// How many more times the handler declines a record.
    pub declines: usize,
    is_damaged: bool,
}

/// What the application knows of a record.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fate {
    number: u64,
    pub is_confirmed: bool,
    pub refusal: Option<Error>,
    /// Whether it was dropped or damaged, or the handler took it just before a failure.
    is_excused: bool,
    /// Whether it waited when possible duplicates were counted.
    is_counted: bool,
}

impl Fate {
    /// A confirmed record of a saved image.
    pub fn confirmed(number: u64) -> Self {
        Fate { number, is_confirmed: true, ..Fate::default() }
    }
}

pub struct OutboxApp<'a, 'm> {
    pub world: &'a mut World,
    pub site: &'a mut Site,
    pub outbox: Outbox<'m, Drive, Keeper>,
    /// The first record that no sync has confirmed or disowned.
    unsynced: usize,
}

/// Takes the refused records, and keeps the number of all records in its notes.
#[derive(Default)]
pub struct Keeper {
    refused: Vec<(usize, Error)>,
    declines: usize,
    count: [u8; 8],
}

impl Handler for Keeper {
    const KEEPS_NOTES: bool = true;

    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let id = u32::from_be_bytes(*record.value.unwrap().first_chunk().unwrap()) as usize;
        let is_taken = self.declines == 0;
        event!(if is_taken { "set aside" } else { "declined" }, "record {id}: {cause}");
        self.declines = self.declines.saturating_sub(1);
        self.refused.extend(is_taken.then_some((id, cause)));
        is_taken
    }

    fn apply(&mut self, logged: Logged<'_>) {
        self.count = match logged {
            Logged::Note(note) => note.try_into().unwrap(),
            Logged::Record => (u64::from_be_bytes(self.count) + 1).to_be_bytes(),
            Logged::Start => [0; 8],
            _ => self.count,
        };
    }

    fn summary(&mut self) -> &[u8] {
        &self.count
    }
}

impl Site {
    pub fn new(drive: Drive) -> Self {
        Site { drive, records: Vec::new(), status: Status::default(), declines: 0, is_damaged: false }
    }

    /// Runs `script` with a new outbox. Without a `size`, its memory is on the heap.
    pub fn boot<T>(
        &mut self,
        world: &mut World,
        config: &OutboxConfig<'_>,
        size: Option<Size>,
        script: impl FnOnce(&mut OutboxApp<'_, '_>) -> T,
    ) -> T {
        trace!("boot with {size:?}");
        world.network.forget_sockets();
        self.drive.chip().power_on();
        let (drive, entropy) = (self.drive.clone(), world.entropy());
        let bytes = |sockets, batches| vec![0xAA; config.memory_len(sockets, batches, size.unwrap().buffer_len)];
        match size.map(|size| size.sockets) {
            Some(1) => {
                let mut memory = Memory::<_, 1, 2, 2, 3, 3>::new(bytes(1, 3));
                self.run(world, Outbox::new(drive, config, &mut memory, entropy), script)
            }
            Some(_) => {
                let mut memory = Memory::<_, 3, 6, 2, 3, 8>::new(bytes(3, 8));
                self.run(world, Outbox::new(drive, config, &mut memory, entropy), script)
            }
            None => {
                let mut memory = Memory::on_heap(config.buffer_len + 100_000);
                self.run(world, Outbox::new(drive, config, &mut memory, entropy), script)
            }
        }
    }

    fn run<T>(
        &mut self,
        world: &mut World,
        outbox: Result<Outbox<'_, Drive>, Error>,
        script: impl FnOnce(&mut OutboxApp<'_, '_>) -> T,
    ) -> T {
        let (outbox, unsynced) = (outbox.unwrap().with_handler(Keeper::default()), self.records.len());
        script(&mut OutboxApp { world, site: self, outbox, unsynced })
    }

    /// The IDs of the records that an operator could rescue.
    pub fn waiting(&self) -> Vec<usize> {
        let mut buffer = vec![0; self.drive.chip().geometry.sector_len as usize + 4];
        let (mut contents, mut ids) = (block_on(Contents::open(self.drive.copy(), &mut buffer)).unwrap(), Vec::new());
        while let Some(record) = block_on(contents.next_record()).unwrap() {
            ids.push(u32::from_be_bytes(*record.value.unwrap().first_chunk().unwrap()) as usize);
        }
        ids
    }

    /// Damages bytes, and returns the number of waiting records that this takes.
    pub fn damage(&mut self, range: std::ops::Range<usize>) -> usize {
        let before = BTreeSet::from_iter(self.waiting());
        self.drive.chip().damage(range);
        let lost = &before - &BTreeSet::from_iter(self.waiting());
        lost.iter().for_each(|id| self.records[*id].1.is_excused = true);
        self.is_damaged = true;
        lost.len()
    }

    /// Compares the logs with what the outbox has said, once it is empty. Returns the number of duplicated records.
    pub fn check(&self, world: &mut World) -> usize {
        // Requests that the outbox has given up on may still be on their way.
        world.sleep(100_000);
        let mut copies = vec![0; self.records.len()];
        for partition in &world.cluster.partitions {
            let mut latest = None;
            for entry in partition.log.entries() {
                let (id, (sent, fate)) = (id_of(entry), &self.records[id_of(entry)]);
                assert_eq!(*entry, Entry { offset: entry.offset, ..sent.entry.clone() }, "record {id} changed");
                // The topic may have had one partition less.
                let mut counts = [0, 1].into_iter().map(|less| (partition.topic.partitions as usize - less).max(1));
                let expected = |count| sent.partition.or_else(|| partition_for_key(sent.entry.key.as_ref()?, count));
                let is_right = counts.any(|count| expected(count).is_none_or(|index| index == partition.index));
                assert!(is_right && partition.topic.name == sent.topic, "record {id} is in the wrong partition");
                copies[id] += 1;
                // When a round starts over, its records are assigned again, and may follow an earlier copy of later ones.
                let may_have_moved = fate.is_counted && sent.partition.is_none();
                if fate.is_confirmed && fate.refusal.is_none() && !fate.is_excused && !may_have_moved && copies[id] == 1
                {
                    assert!(latest.replace(id) < Some(id), "record {id} is stored out of order");
                }
            }
        }
        for (id, ((_, fate), copies)) in self.records.iter().zip(&copies).enumerate() {
            let is_owed = fate.is_confirmed && fate.refusal.is_none() && !fate.is_excused;
            assert!(*copies > 0 || !is_owed, "record {id} was confirmed, and is lost");
            let allowed = if fate.refusal.is_some() { 0 } else { 1 };
            assert!(*copies <= allowed || fate.is_counted, "record {id} is in the log {copies} times, uncounted");
            if *copies > 1 {
                event!("duplicate", "record {id}");
            }
        }
        let duplicated = copies.iter().filter(|copies| **copies > 1).count();
        let explained = self.status.possible_duplicates + count_overtaken_records(world);
        assert!(duplicated as u64 <= explained, "the stored count misses duplicates");
        let settled = copies.iter().filter(|copies| **copies > 0).count() as u64;
        let Status { accepted, refused, dropped, damaged, .. } = self.status;
        assert!(self.is_damaged || settled + refused + dropped + damaged >= accepted, "{settled} of {:?}", self.status);
        duplicated
    }
}

/// The records that a broker has stored after a later epoch of their producer, because it had forgotten that producer.
///
/// The outbox takes a new producer ID to prevent that. But it cannot do so for a round that it repeats after a restart, and whose
/// recent records it has dropped since. It then no longer knows of the earlier round whose request is still on its way.
fn count_overtaken_records(world: &World) -> u64 {
    let mut count = 0;
    for partition in &world.cluster.partitions {
        let mut latest_epochs = BTreeMap::new();
        for (batch, _) in partition.produced.iter().filter(|(_, code)| code.is_ok()) {
            let epoch = batch.view().producer_epoch();
            let latest = latest_epochs.entry(batch.view().producer_id()).or_insert(epoch);
            if epoch < *latest {
                count += batch.entries.len() as u64;
            }
            *latest = epoch.max(*latest);
        }
    }
    count
}

/// Polls a call once, and drops it if the storage makes it wait.
fn call<T>(future: impl Future<Output = Result<T, OutboxError<Mishap>>>) -> Result<T, OutboxError<Mishap>> {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result.inspect_err(|error| {
            if *error == OutboxError::Storage(Mishap::Failure) {
                event!("storage failed", "");
            }
        }),
        Poll::Pending => {
            event!("call canceled", "");
            Err(OutboxError::Storage(Mishap::Hang))
        }
    }
}

impl OutboxApp<'_, '_> {
    pub fn has_power(&self) -> bool {
        self.site.drive.chip().has_power
    }

    /// The next record for a partition, with a value of `len` bytes.
    pub fn record(&self, partition: usize, len: usize) -> Sent {
        let partition = &self.world.cluster.partitions[partition];
        let timestamp = self.world.default_timestamp();
        let entry = Entry { timestamp, value: writer::value(self.site.records.len(), len), ..Default::default() };
        Sent { topic: partition.topic.name, partition: Some(partition.index), entry, ..Default::default() }
    }

    pub fn send(&mut self, sent: &Sent) -> Result<(), OutboxError<Mishap>> {
        let headers = writer::headers(&sent.entry);
        let result = call(self.outbox.send(&sent.record(&headers, self.world), self.world.time()));
        let result = self.restart_if_rolled_back(result);
        let dropped = self.site.status.dropped;
        self.observe();
        if self.site.status.dropped != dropped {
            self.excuse_dropped();
        }
        if result.is_ok() {
            let number = self.site.status.accepted - 1;
            trace!("send {} as {number} to {} {:?}", self.site.records.len(), sent.topic, sent.partition);
            self.site.records.push((sent.clone(), Fate { number, ..Fate::default() }));
        }
        result
    }

    pub fn sync(&mut self) -> Result<(), OutboxError<Mishap>> {
        let result = call(self.outbox.sync());
        let result = self.restart_if_rolled_back(result);
        self.observe();
        trace!("sync: {result:?}");
        match result {
            Ok(()) => self.site.records[self.unsynced..].iter_mut().for_each(|(_, fate)| fate.is_confirmed = true),
            Err(OutboxError::Unconfirmed { .. }) => event!("unconfirmed", ""),
            Err(error) => return Err(error),
        }
        let (count, tears_badly) =
            (u64::from_be_bytes(self.outbox.handler().count), self.site.drive.chip().tears_badly);
        assert!(count == self.site.status.accepted || self.site.is_damaged || tears_badly, "the notes count {count}");
        self.unsynced = self.site.records.len();
        result
    }

    /// Sends and confirms `count` records to a partition.
    pub fn store(&mut self, partition: usize, count: usize) {
        (0..count).for_each(|_| self.send(&self.record(partition, 20)).unwrap());
        self.sync().unwrap();
    }

    #[track_caller]
    pub fn drain(&mut self) {
        self.run_until("the outbox is empty", |app| app.outbox.is_empty());
    }

    /// Only a start accepts a log whose end is damaged.
    fn restart_if_rolled_back(&mut self, result: Result<(), OutboxError<Mishap>>) -> Result<(), OutboxError<Mishap>> {
        if result != Err(OutboxError::RolledBack) {
            return result;
        }
        assert!(self.site.is_damaged, "an intact storage counts as rolled back");
        self.site.drive.chip().cut();
        Err(OutboxError::Storage(Mishap::PowerCut))
    }

    fn observe(&mut self) {
        let new = self.outbox.status(self.world.time());
        let old = std::mem::replace(&mut self.site.status, new);
        if new.possible_duplicates != old.possible_duplicates {
            // The count may include records that were dropped while their round was in flight.
            let first = (new.accepted - new.records).min(old.accepted - old.records);
            let cursor = first.saturating_sub(
                new.dropped.min(new.possible_duplicates - old.possible_duplicates.min(new.possible_duplicates)),
            );
            self.site.records.iter_mut().for_each(|(_, fate)| fate.is_counted |= fate.number >= cursor);
        }
        for (id, cause) in self.outbox.handler_mut().refused.drain(..) {
            self.site.records[id].1.refusal = Some(cause);
        }
    }

    fn excuse_dropped(&mut self) {
        event!("dropped", "{} in all", self.site.status.dropped);
        let cursor = self.site.status.accepted - self.site.status.records;
        self.site.records.iter_mut().for_each(|(_, fate)| fate.is_excused |= fate.number < cursor);
    }
}

impl App for OutboxApp<'_, '_> {
    fn world(&mut self) -> &mut World {
        self.world
    }

    fn work(&mut self) -> bool {
        if !self.has_power() {
            return true;
        }
        self.world.advance(&mut self.outbox);
        self.observe();
        if !self.outbox.is_due(self.world.time()) {
            return false;
        }
        self.outbox.handler_mut().declines = self.site.declines;
        let result = call(self.outbox.work(self.world.time()));
        let result = self.restart_if_rolled_back(result);
        assert!(matches!(result, Ok(()) | Err(OutboxError::Storage(_))), "{result:?}");
        self.site.declines = self.outbox.handler().declines;
        if result.is_err() {
            // The refusal may not be saved, and the cluster may take the record at the next attempt.
            self.outbox.handler_mut().refused.drain(..).for_each(|(id, _)| self.site.records[id].1.is_excused = true);
        }
        self.observe();
        trace!("work: {result:?}, {:?}", self.site.status);
        true
    }

    fn wait(&mut self, until: u64) {
        self.world.wait(&mut self.outbox, until);
    }
}
