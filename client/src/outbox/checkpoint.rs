//! The progress of forwarding, and its encoding as a list of varints. Each sector starts with a checkpoint, and the latest
//! one counts. docs/client/outbox-format.md specifies the fields.

use super::entry::FRAME_LEN;
use super::round::{ForwardingRound, PartitionLane, RoundAttempt, RoundLimits, RoundStage, RoundTopicLayout};
use crate::bytes::{CountingWriter, take_varint};

/// The number of fields before the list of topics. The last ten are left out while no round is open.
const FIELDS: usize = 17;
const FIELDS_WITHOUT_ROUND: usize = 7;

/// The values of the field `stage`.
const STAGE_CLOSED: i64 = 0;
const STAGE_WHOLE: i64 = 1;
const STAGE_REPAIR: i64 = 2;

/// The values that are stored in place of an attempt if there is none.
const NO_ATTEMPT: RoundAttempt = RoundAttempt { producer_id: -1, epoch: -1, started_at: -1, started_uptime: None };

/// What a restart needs to continue forwarding: the cursor, the counters of [`Status`](super::Status), and the open round.
#[derive(Debug, PartialEq)]
pub(super) struct Checkpoint {
    /// The number of the oldest waiting record. It stays at the start of a round until the round is complete.
    pub cursor: u64,
    /// The hash of the cluster ID that the outbox is bound to. `None` accepts any cluster.
    pub bound_cluster_hash: Option<u32>,
    pub possible_duplicates: u64,
    pub refused: u64,
    pub dropped: u64,
    pub damaged: u64,
    pub round: ForwardingRound,
}

impl Checkpoint {
    pub const NEW: Self = Checkpoint {
        cursor: 0,
        bound_cluster_hash: None,
        possible_duplicates: 0,
        refused: 0,
        dropped: 0,
        damaged: 0,
        round: ForwardingRound::CLOSED,
    };

    /// An upper bound for the length of a checkpoint's entry. It counts nine fields as varints of 64 bits, and the others as
    /// varints of 32 bits. Many fields are far shorter, which leaves room for the optional fields at the end. Programs size their
    /// fixed buffers by this length, so it must not grow.
    #[allow(clippy::cast_possible_truncation, reason = "the limits are small")]
    pub const fn max_len(limits: RoundLimits) -> u32 {
        FRAME_LEN + (9 * 10 + (FIELDS - 9) * 5 + limits.topics * 15 + limits.lanes * 7) as u32
    }

    pub fn clear(&mut self) {
        self.cursor = 0;
        self.bound_cluster_hash = None;
        self.possible_duplicates = 0;
        self.refused = 0;
        self.dropped = 0;
        self.damaged = 0;
        self.round.close();
    }

    /// Whether the records may go to the cluster whose ID has this hash.
    pub fn accepts_cluster(&self, cluster: u32) -> bool {
        self.bound_cluster_hash.is_none_or(|bound| bound == cluster)
    }

    /// Counts the records of the round as possible duplicates, unless they have been counted already. Counting never changes
    /// what is sent, because the brokers may still recognize the batches.
    #[inline(never)]
    pub fn count_round_as_duplicates(&mut self) {
        if !self.round.is_counted_as_duplicates {
            self.round.is_counted_as_duplicates = true;
            self.count_duplicates(self.round.end.saturating_add(self.round.dropped_in_flight));
        }
    }

    /// Counts the records from the cursor to `end` as possible duplicates.
    fn count_duplicates(&mut self, end: u64) {
        let count = end.saturating_sub(self.cursor);
        if count > 0 {
            warn!("the cluster may get {} records twice", count);
        }
        self.possible_duplicates = self.possible_duplicates.wrapping_add(count);
    }

    /// Adapts a stored checkpoint to a log whose records end at the number `end`: clamps the cursor, and closes a round that is
    /// empty or reaches beyond the log. The waiting records before `maybe_sent_end` are counted as possible duplicates, because
    /// they may have been sent under a later checkpoint that is lost. Their round is closed too, because it may have been split.
    pub fn clamp_to_log_end(&mut self, end: u64, maybe_sent_end: u64) {
        self.cursor = self.cursor.min(end);
        if self.round.end > end || self.round.end <= self.cursor.max(maybe_sent_end) {
            self.round.close();
        }
        self.count_duplicates(maybe_sent_end.min(end));
    }

    pub fn encode(&self, out: &mut CountingWriter<'_>) {
        let round = &self.round;
        let (stage, piece, lanes) = match &round.stage {
            RoundStage::Closed => (STAGE_CLOSED, self.cursor..self.cursor, &[][..]),
            // Failed lanes are added while the attempt is still in flight, and are not stored until the repair starts.
            RoundStage::Whole => (STAGE_WHOLE, self.cursor..self.cursor, &[][..]),
            RoundStage::Repair(piece) => (STAGE_REPAIR, piece.clone(), round.lanes_to_repair.as_slice()),
        };
        let attempt = round.attempt.unwrap_or(NO_ATTEMPT);
        let from_cursor = |number: u64| number.saturating_sub(self.cursor) as i64;
        let fields: [i64; FIELDS] = [
            self.cursor as i64,
            self.bound_cluster_hash.map_or(-1, i64::from),
            self.possible_duplicates as i64,
            self.refused as i64,
            self.dropped as i64,
            self.damaged as i64,
            stage,
            from_cursor(round.end),
            round.unreadable_records as i64,
            round.is_counted_as_duplicates.into(),
            from_cursor(piece.start),
            from_cursor(piece.end),
            attempt.producer_id,
            attempt.epoch.into(),
            attempt.started_at,
            round.topics.len() as i64,
            lanes.len() as i64,
        ];
        if stage == STAGE_CLOSED {
            return write_varints(fields.get(..FIELDS_WITHOUT_ROUND).unwrap_or_default(), out);
        }
        write_varints(&fields, out);
        for topic in &round.topics {
            write_varints(&[topic.name_hash.into(), topic.partition_count.into(), topic.keyless_partition.into()], out);
        }
        for lane in lanes {
            write_varints(&[lane.topic.into(), lane.partition.into()], out);
        }
        // An optional field needs those before it.
        let has_batch_end = stage == STAGE_REPAIR && round.probed_batch_end < round.end;
        let has_refused_probes = has_batch_end || round.refused_probes > 0;
        // With a single lane, `whole_attempt_in_doubt` need not be stored, because the fields above hold that lane's attempt.
        if lanes.len() > 1 && (round.whole_attempt_in_doubt.is_some() || has_refused_probes) {
            let whole = round.whole_attempt_in_doubt.unwrap_or(NO_ATTEMPT);
            write_varints(&[whole.producer_id, whole.epoch.into(), whole.started_at], out);
        }
        if has_refused_probes {
            write_varints(&[round.refused_probes.into()], out);
        }
        if has_batch_end {
            write_varints(&[from_cursor(round.probed_batch_end)], out);
        }
    }

    /// Decodes `bytes` into a cleared checkpoint, and returns whether they are valid. If not, the checkpoint stays cleared.
    pub fn decode(&mut self, bytes: &[u8]) -> bool {
        let is_valid = self.try_decode(bytes).is_some();
        if !is_valid {
            self.clear();
        }
        is_valid
    }

    fn try_decode(&mut self, mut bytes: &[u8]) -> Option<()> {
        let bytes = &mut bytes;
        let [cursor, cluster, possible_duplicates, refused, dropped, damaged, stage] = read_varint_array(bytes)?;
        self.cursor = cursor.try_into().ok()?;
        self.bound_cluster_hash = if cluster == -1 { None } else { Some(cluster.try_into().ok()?) };
        self.possible_duplicates = possible_duplicates as u64;
        self.refused = refused as u64;
        self.dropped = dropped as u64;
        self.damaged = damaged as u64;
        if stage == STAGE_CLOSED {
            return Some(());
        }
        decode_round(&mut self.round, cursor, stage, bytes)
    }
}

/// Decodes the fields after `stage` into a closed round.
fn decode_round(round: &mut ForwardingRound, cursor: i64, stage: i64, bytes: &mut &[u8]) -> Option<()> {
    let [end, missing, is_counted, piece_start, piece_end, producer_id, epoch, started_at, topic_count, lane_count] =
        read_varint_array(bytes)?;
    if !matches!(is_counted, 0 | 1) || topic_count < 0 || lane_count < 0 {
        return None;
    }
    let record_number = |from_cursor: i64| cursor.wrapping_add(from_cursor) as u64;
    round.stage = match stage {
        STAGE_WHOLE if producer_id >= 0 && lane_count == 0 => RoundStage::Whole,
        STAGE_REPAIR if lane_count > 0 => RoundStage::Repair(record_number(piece_start)..record_number(piece_end)),
        _ => return None,
    };
    round.end = record_number(end);
    round.unreadable_records = missing as u64;
    round.is_counted_as_duplicates = is_counted != 0;
    let attempt = decode_attempt([producer_id, epoch, started_at])?;
    round.attempt = (producer_id >= 0).then_some(attempt);
    for _ in 0..topic_count {
        let [name_hash, partition_count, keyless_partition] = read_varint_array(bytes)?;
        let partition_count = non_negative(partition_count).filter(|count| *count > 0)?;
        let topic =
            RoundTopicLayout::new(name_hash.try_into().ok()?, partition_count, non_negative(keyless_partition)?);
        round.topics.push(topic).ok()?;
    }
    for _ in 0..lane_count {
        let [topic, partition] = read_varint_array(bytes)?;
        round
            .lanes_to_repair
            .push(PartitionLane { topic: topic.try_into().ok()?, partition: non_negative(partition)? })
            .ok()?;
    }
    // The remaining fields are optional.
    if lane_count > 1 {
        round.whole_attempt_in_doubt =
            read_varint_array(bytes).and_then(decode_attempt).filter(|whole| whole.producer_id >= 0);
    }
    round.refused_probes = take_varint(bytes).and_then(|count| count.try_into().ok()).unwrap_or(0);
    round.probed_batch_end = take_varint(bytes).map_or(round.end, record_number).min(round.end);
    Some(())
}

#[inline(never)]
fn write_varints(fields: &[i64], out: &mut CountingWriter<'_>) {
    for field in fields {
        out.write_varint(*field);
    }
}

fn read_varint_array<const N: usize>(bytes: &mut &[u8]) -> Option<[i64; N]> {
    let mut fields = [0; N];
    read_varints(bytes, &mut fields)?;
    Some(fields)
}

#[inline(never)]
fn read_varints(bytes: &mut &[u8], fields: &mut [i64]) -> Option<()> {
    for field in fields {
        *field = take_varint(bytes)?;
    }
    Some(())
}

fn decode_attempt([producer_id, epoch, started_at]: [i64; 3]) -> Option<RoundAttempt> {
    Some(RoundAttempt { producer_id, epoch: epoch.try_into().ok()?, started_at, started_uptime: None })
}

fn non_negative(value: i64) -> Option<i32> {
    i32::try_from(value).ok().filter(|value| *value >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec;

    const ATTEMPT: RoundAttempt =
        RoundAttempt { producer_id: i64::MAX, epoch: i16::MAX, started_at: i64::MAX, started_uptime: None };

    fn largest(limits: RoundLimits) -> Checkpoint {
        let cursor = 1 << 61;
        let count = u64::MAX / 2;
        let topic = RoundTopicLayout::new(u32::MAX, i32::MAX, i32::MAX);
        let round = ForwardingRound {
            stage: RoundStage::Repair(cursor + (1 << 30)..cursor + (1 << 31)),
            end: cursor + (1 << 32),
            unreadable_records: count,
            dropped_in_flight: 0,
            is_counted_as_duplicates: true,
            attempt: Some(ATTEMPT),
            whole_attempt_in_doubt: None,
            refused_probes: 0,
            probed_batch_end: cursor + (1 << 32),
            topics: core::iter::repeat_n(topic, limits.topics).collect(),
            lanes_to_repair: core::iter::repeat_n(PartitionLane { topic: 63, partition: i32::MAX }, limits.lanes)
                .collect(),
        };
        Checkpoint {
            cursor,
            bound_cluster_hash: Some(u32::MAX),
            possible_duplicates: count,
            refused: count - 1,
            dropped: count - 2,
            damaged: count - 3,
            round,
        }
    }

    #[test]
    fn a_checkpoint_fits_its_limit_and_no_prefix_is_valid() {
        for checkpoint in [Checkpoint::NEW, largest(RoundLimits::LARGE)] {
            let mut bytes = vec![0; (Checkpoint::max_len(RoundLimits::LARGE) - FRAME_LEN) as usize];
            let mut out = CountingWriter::new(&mut bytes);
            let mut decoded = Checkpoint::NEW;
            checkpoint.encode(&mut out);
            let len = out.len();
            assert!((0..len).step_by(7).all(|len| !decoded.decode(&bytes[..len]) && decoded == Checkpoint::NEW));
            assert!(decoded.decode(&bytes[..len]));
            assert_eq!(decoded, checkpoint);
        }
    }

    #[test]
    fn the_attempt_of_the_waiting_lanes_fits_the_limit_and_is_optional() {
        assert_eq!(Checkpoint::max_len(RoundLimits::SMALL), 316);
        for limits in [RoundLimits::SMALL, RoundLimits::LARGE] {
            let mut checkpoint = largest(limits);
            checkpoint.round.whole_attempt_in_doubt = Some(ATTEMPT);
            checkpoint.round.refused_probes = 8;
            checkpoint.round.probed_batch_end -= 1;
            let mut bytes = vec![0; (Checkpoint::max_len(limits) - FRAME_LEN) as usize];
            let mut out = CountingWriter::new(&mut bytes);
            checkpoint.encode(&mut out);
            let len = out.len();
            for (len, expected) in [(len, checkpoint), (len - 29, largest(limits))] {
                let mut decoded = Checkpoint::NEW;
                assert!(decoded.decode(&bytes[..len]));
                assert_eq!(decoded, expected);
            }
        }
    }

    /// These bytes of format 1 must never change.
    #[test]
    fn refused_probes_follow_the_lanes_or_the_place_of_their_attempt() {
        let one_lane: &[u8] = &[0, 1, 0, 0, 0, 0, 4, 10, 0, 0, 0, 4, 2, 0, 1, 2, 2, 14, 4, 0, 0, 0, 6];
        let two_lanes: &[u8] = &[0, 1, 0, 0, 0, 0, 4, 10, 0, 0, 0, 4, 2, 0, 1, 2, 4, 14, 4, 0, 0, 0, 0, 2, 1, 1, 1, 6];
        for bytes in [one_lane, two_lanes] {
            let mut decoded = Checkpoint::NEW;
            assert!(decoded.decode(bytes));
            assert_eq!((decoded.round.refused_probes, decoded.round.whole_attempt_in_doubt), (3, None));
            let mut encoded = vec![0; bytes.len()];
            decoded.encode(&mut CountingWriter::new(&mut encoded));
            assert_eq!(encoded, bytes);
        }
    }

    /// These bytes of format 1 must never change.
    #[test]
    fn the_end_of_the_probed_batch_comes_last_and_defaults_to_the_end_of_the_round() {
        let one_lane: &[u8] = &[0, 1, 0, 0, 0, 0, 4, 10, 0, 0, 0, 4, 2, 0, 1, 2, 2, 14, 4, 0, 0, 0];
        let two_lanes: &[u8] = &[0, 1, 0, 0, 0, 0, 4, 10, 0, 0, 0, 4, 2, 0, 1, 2, 4, 14, 4, 0, 0, 0, 0, 2];
        for (required, optional, end) in
            [(one_lane, &[][..], 5), (one_lane, &[0, 8], 4), (two_lanes, &[1, 1, 1, 0, 8], 4)]
        {
            let bytes = [required, optional].concat();
            let mut decoded = Checkpoint::NEW;
            assert!(decoded.decode(&bytes));
            assert_eq!(decoded.round.probed_batch_end, end);
            let mut encoded = vec![0; bytes.len()];
            decoded.encode(&mut CountingWriter::new(&mut encoded));
            assert_eq!(encoded, bytes);
        }
    }

    #[test]
    fn an_unknown_stage_is_refused() {
        let is_valid = [-1, 2, 3].map(|stage| {
            let mut bytes = [0; 100];
            let mut out = CountingWriter::new(&mut bytes);
            write_varints(&[0, -1, 0, 0, 0, 0, stage, 5, 0, 0, 0, 5, -1, -1, -1, 1, 1, 7, 1, 0, 0, 0], &mut out);
            let mut decoded = Checkpoint::NEW;
            decoded.decode(&bytes)
        });
        assert_eq!(is_valid, [false, true, false]);
    }
}
