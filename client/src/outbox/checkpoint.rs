//! The state of forwarding, as each sector repeats it. It is a list of varints.

use super::entry::FRAME_LEN;
use super::round::{Attempt, Lane, Layout, Limits, Round, Stage};
use crate::bytes::{Writer, take_varint};

/// The numbers before the layouts. The last ten are left out while no round is open.
const FIELDS: usize = 17;
const FIELDS_WITHOUT_ROUND: usize = 7;

const NO_ATTEMPT: Attempt = Attempt { producer_id: -1, epoch: -1, started_at: -1, started_uptime: None };

#[derive(Debug, PartialEq)]
pub(super) struct Checkpoint {
    /// The number of the first record that is not settled.
    pub cursor: u64,
    /// The hash of the ID of the cluster that gets the records.
    pub cluster: Option<u32>,
    pub possible_duplicates: u64,
    pub refused: u64,
    pub dropped: u64,
    pub damaged: u64,
    pub round: Round,
}

impl Checkpoint {
    pub const NEW: Self = Checkpoint {
        cursor: 0,
        cluster: None,
        possible_duplicates: 0,
        refused: 0,
        dropped: 0,
        damaged: 0,
        round: Round::CLOSED,
    };

    /// The longest entry of a checkpoint: nine numbers of 64 bits, and others of 32. Many are far shorter, which leaves room for
    /// the optional fields at the end. Released programs size their buffers by this, so it must not grow.
    #[allow(clippy::cast_possible_truncation, reason = "the limits are small")]
    pub const fn max_len(limits: Limits) -> u32 {
        FRAME_LEN + (9 * 10 + (FIELDS - 9) * 5 + limits.topics * 15 + limits.lanes * 7) as u32
    }

    pub fn clear(&mut self) {
        (self.cursor, self.cluster) = (0, None);
        (self.possible_duplicates, self.refused, self.dropped, self.damaged) = (0, 0, 0, 0);
        self.round.close();
    }

    /// Counts the records of the round as possible duplicates, once.
    #[inline(never)]
    pub fn count_round(&mut self) {
        if !core::mem::replace(&mut self.round.is_counted, true) {
            self.count_duplicates(self.round.end.saturating_add(self.round.dropped));
            self.round.in_doubt = None;
        }
    }

    fn count_duplicates(&mut self, end: u64) {
        let count = end.saturating_sub(self.cursor);
        if count > 0 {
            warn!("the cluster may get {} records twice", count);
        }
        self.possible_duplicates = self.possible_duplicates.wrapping_add(count);
    }

    /// Fits a stored checkpoint to a log that ends at `end`. A lost one may have sent the records before `unaccounted`.
    pub fn reconcile(&mut self, end: u64, unaccounted: u64) {
        self.cursor = self.cursor.min(end);
        if self.round.end > end || self.round.end <= self.cursor {
            self.round.close();
        }
        self.count_duplicates(unaccounted.min(end));
    }

    pub fn encode(&self, out: &mut Writer<'_>) {
        let Round { stage, end, missing, dropped: _, is_counted, attempt, in_doubt, refused_probes, layouts, lanes } =
            &self.round;
        let (stage, piece, lanes) = match stage {
            Stage::Closed => (0, self.cursor..self.cursor, &[][..]),
            // Lanes that fail are noted before the attempt has ended.
            Stage::Whole => (1, self.cursor..self.cursor, &[][..]),
            Stage::Repair(piece) => (2, piece.clone(), lanes.as_slice()),
        };
        let attempt = attempt.unwrap_or(NO_ATTEMPT);
        let from_cursor = |number: u64| number.saturating_sub(self.cursor) as i64;
        let fields: [i64; FIELDS] = [
            self.cursor as i64,
            self.cluster.map_or(-1, i64::from),
            self.possible_duplicates as i64,
            self.refused as i64,
            self.dropped as i64,
            self.damaged as i64,
            stage,
            from_cursor(*end),
            *missing as i64,
            (*is_counted).into(),
            from_cursor(piece.start),
            from_cursor(piece.end),
            attempt.producer_id,
            attempt.epoch.into(),
            attempt.started_at,
            layouts.len() as i64,
            lanes.len() as i64,
        ];
        let mut write = |fields: &[i64]| write_all(fields, out);
        if stage == 0 {
            return write(fields.get(..FIELDS_WITHOUT_ROUND).unwrap_or_default());
        }
        write(&fields);
        layouts.iter().for_each(|layout| write(&[layout.hash.into(), layout.partitions.into(), layout.keyless.into()]));
        lanes.iter().for_each(|lane| write(&[lane.topic.into(), lane.partition.into()]));
        // The last lane's attempt is among the fields above.
        if lanes.len() > 1 && (in_doubt.is_some() || *refused_probes > 0) {
            let whole = in_doubt.unwrap_or(NO_ATTEMPT);
            write(&[whole.producer_id, whole.epoch.into(), whole.started_at]);
        }
        if *refused_probes > 0 {
            write(&[(*refused_probes).into()]);
        }
    }

    /// Replaces a cleared checkpoint, and returns whether `bytes` are valid. If not, it stays cleared.
    pub fn decode(&mut self, bytes: &[u8]) -> bool {
        let is_valid = self.try_decode(bytes).is_some();
        if !is_valid {
            self.clear();
        }
        is_valid
    }

    fn try_decode(&mut self, mut bytes: &[u8]) -> Option<()> {
        let bytes = &mut bytes;
        let [cursor, cluster, possible_duplicates, refused, dropped, damaged, stage] = read(bytes)?;
        (self.cursor, self.cluster) = (cursor.try_into().ok()?, cluster.try_into().ok());
        (self.possible_duplicates, self.refused) = (possible_duplicates as u64, refused as u64);
        (self.dropped, self.damaged) = (dropped as u64, damaged as u64);
        if self.cluster.is_none() && cluster != -1 {
            return None;
        }
        if stage == 0 {
            return Some(());
        }
        let [end, missing, is_counted, from, to, producer_id, epoch, started_at, layouts, lanes] = read(bytes)?;
        if !matches!(is_counted, 0 | 1) || layouts < 0 || lanes < 0 {
            return None;
        }
        let (round, number) = (&mut self.round, |distance: i64| cursor.wrapping_add(distance) as u64);
        round.stage = match stage {
            1 => Stage::Whole,
            2 => Stage::Repair(number(from)..number(to)),
            _ => return None,
        };
        (round.end, round.missing, round.is_counted) = (number(end), missing as u64, is_counted != 0);
        round.attempt = Some(decode_attempt([producer_id, epoch, started_at])?).filter(|_| producer_id >= 0);
        for _ in 0..layouts {
            let [hash, partitions, keyless] = read(bytes)?;
            let (partitions, keyless) = (index(partitions).filter(|count| *count > 0)?, index(keyless)?);
            round.layouts.push(Layout::new(hash.try_into().ok()?, partitions, keyless)).ok()?;
        }
        for _ in 0..lanes {
            let [topic, partition] = read(bytes)?;
            round.lanes.push(Lane { topic: topic.try_into().ok()?, partition: index(partition)? }).ok()?;
        }
        if lanes > 1 {
            round.in_doubt = read(bytes).and_then(decode_attempt).filter(|whole| whole.producer_id >= 0);
        }
        round.refused_probes = take_varint(bytes).and_then(|count| count.try_into().ok()).unwrap_or(0);
        (if stage == 1 { round.attempt.is_some() && lanes == 0 } else { lanes > 0 }).then_some(())
    }
}

#[inline(never)]
fn write_all(fields: &[i64], out: &mut Writer<'_>) {
    fields.iter().for_each(|field| out.varint(*field));
}

fn read<const N: usize>(bytes: &mut &[u8]) -> Option<[i64; N]> {
    let mut fields = [0; N];
    read_all(bytes, &mut fields).map(|()| fields)
}

#[inline(never)]
fn read_all(bytes: &mut &[u8], fields: &mut [i64]) -> Option<()> {
    fields.iter_mut().try_for_each(|field| take_varint(bytes).map(|value| *field = value))
}

fn decode_attempt([producer_id, epoch, started_at]: [i64; 3]) -> Option<Attempt> {
    Some(Attempt { producer_id, epoch: epoch.try_into().ok()?, started_at, started_uptime: None })
}

fn index(value: i64) -> Option<i32> {
    i32::try_from(value).ok().filter(|index| *index >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec;

    const ATTEMPT: Attempt =
        Attempt { producer_id: i64::MAX, epoch: i16::MAX, started_at: i64::MAX, started_uptime: None };

    fn largest(limits: Limits) -> Checkpoint {
        let (cursor, count) = (1 << 61, u64::MAX / 2);
        let layout = Layout::new(u32::MAX, i32::MAX, i32::MAX);
        let round = Round {
            stage: Stage::Repair(cursor + (1 << 30)..cursor + (1 << 31)),
            end: cursor + (1 << 32),
            missing: count,
            dropped: 0,
            is_counted: true,
            attempt: Some(ATTEMPT),
            in_doubt: None,
            refused_probes: 0,
            layouts: core::iter::repeat_n(layout, limits.topics).collect(),
            lanes: core::iter::repeat_n(Lane { topic: 63, partition: i32::MAX }, limits.lanes).collect(),
        };
        let (cluster, [possible_duplicates, refused, dropped, damaged]) =
            (Some(u32::MAX), [0, 1, 2, 3].map(|n| count - n));
        Checkpoint { cursor, cluster, possible_duplicates, refused, dropped, damaged, round }
    }

    #[test]
    fn a_checkpoint_fits_its_limit_and_no_prefix_is_valid() {
        for checkpoint in [Checkpoint::NEW, largest(Limits::LARGE)] {
            let mut bytes = vec![0; (Checkpoint::max_len(Limits::LARGE) - FRAME_LEN) as usize];
            let (mut out, mut decoded) = (Writer::new(&mut bytes), Checkpoint::NEW);
            checkpoint.encode(&mut out);
            let len = out.len();
            assert!((0..len).step_by(7).all(|len| !decoded.decode(&bytes[..len]) && decoded == Checkpoint::NEW));
            assert!(decoded.decode(&bytes[..len]));
            assert_eq!(decoded, checkpoint);
        }
    }

    #[test]
    fn the_attempt_of_the_waiting_lanes_fits_the_limit_and_is_optional() {
        assert_eq!(Checkpoint::max_len(Limits::SMALL), 316);
        for limits in [Limits::SMALL, Limits::LARGE] {
            let mut checkpoint = largest(limits);
            checkpoint.round.in_doubt = Some(ATTEMPT);
            checkpoint.round.refused_probes = 8;
            let mut bytes = vec![0; (Checkpoint::max_len(limits) - FRAME_LEN) as usize];
            let mut out = Writer::new(&mut bytes);
            checkpoint.encode(&mut out);
            let len = out.len();
            for (len, expected) in [(len, checkpoint), (len - 24, largest(limits))] {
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
            assert_eq!((decoded.round.refused_probes, decoded.round.in_doubt), (3, None));
            let mut encoded = vec![0; bytes.len()];
            decoded.encode(&mut Writer::new(&mut encoded));
            assert_eq!(encoded, bytes);
        }
    }

    #[test]
    fn an_unknown_stage_is_refused() {
        let is_valid = [-1, 2, 3].map(|stage| {
            let mut bytes = [0; 100];
            let mut out = Writer::new(&mut bytes);
            write_all(&[0, -1, 0, 0, 0, 0, stage, 5, 0, 0, 0, 5, -1, -1, -1, 1, 1, 7, 1, 0, 0, 0], &mut out);
            let mut decoded = Checkpoint::NEW;
            decoded.decode(&bytes)
        });
        assert_eq!(is_valid, [false, true, false]);
    }
}
