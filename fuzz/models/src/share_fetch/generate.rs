//! Turns choices into a ShareFetch response, whose ranges may be invalid.
//!
//! A choice of 0 is the ordinary case, and only a few values of each choice cause a fault.

use super::generate_records::{near, records_field};
use super::response::{Acquired, node_endpoints};
use crate::{Body, BodyWriter, Input};

pub fn response(input: Input<'_>, version: i16) -> Vec<u8> {
    let mut writer = BodyWriter::new(input, true);
    let throttle_time_ms = 250 * i32::from(version % 2 == 0);
    writer.body.extend(throttle_time_ms.to_be_bytes());
    writer.error_code();
    writer.nullable_string(); // ErrorMessage
    if version >= 1 {
        writer.body.extend(30_000_i32.to_be_bytes()); // AcquisitionLockTimeoutMs
    }
    let mut position = 0;
    let mut first_choices = Input(&[]);
    for _ in 0..count(&mut writer, 1) {
        writer.uuid();
        for _ in 0..count(&mut writer, 2) {
            // The first partition often uses up the choices. The second one then repeats them, so that leaked state shows.
            match position {
                0 => first_choices = writer.input.clone(),
                1 if writer.input.0.len() < 16 => writer.input = first_choices.clone(),
                _ => {}
            }
            partition(&mut writer, version, position);
            position += 1;
        }
        writer.tags();
    }
    node_endpoints(&mut writer);
    writer.tags();
    writer.finish()
}

/// Writes the length of an array.
fn count(writer: &mut BodyWriter<'_>, usual: usize) -> usize {
    let count = match writer.input.byte() {
        126 => writer.input.long_count().unwrap_or(usual),
        byte @ 192.. => usize::from(byte % 4),
        _ => usual,
    };
    writer.write_length(Some(count));
    count
}

fn partition(writer: &mut BodyWriter<'_>, version: i16, position: i32) {
    let index = writer.input.int().wrapping_add(position);
    writer.body.extend(index.to_be_bytes());
    for message in [&b"not fetched"[..], b"not acknowledged"] {
        let code = writer.error_code();
        writer.write_string((code != 0).then_some(message));
    }
    writer.body.extend([0, 0, 0, 3, 0, 0, 0, 4]); // CurrentLeader
    writer.tags();
    let start = match writer.input.byte() {
        byte @ 0..192 => i64::from(byte % 64),
        byte @ 192..208 => (1 << 32) - i64::from(byte % 16),
        byte => i64::MAX - i64::from(byte % 16),
    };
    let ranges = ranges(&mut writer.input, start);
    let records = records_field(&mut writer.input, start);
    let is_null = version == 0 && records.is_empty() && writer.input.bool();
    writer.write_length((!is_null).then_some(records.len()));
    writer.body.extend(&records);
    writer.write_length(Some(ranges.len()));
    for range in &ranges {
        writer.body.extend(range.first.to_be_bytes());
        writer.body.extend(range.last.to_be_bytes());
        writer.body.extend(range.delivery_count.to_be_bytes());
        writer.tags();
    }
    writer.tags();
}

fn ranges(input: &mut Input<'_>, mut next: i64) -> Vec<Acquired> {
    let choice = input.byte();
    let mut delivery_count = [1, 1, 255, i16::MAX][usize::from(choice / 64)];
    if choice == 126 {
        if let Some(count) = input.long_count() {
            let every_other = (next..=i64::MAX).step_by(2).take(count);
            return every_other.map(|offset| Acquired { first: offset, last: offset, delivery_count }).collect();
        }
    }
    let mut ranges = Vec::new();
    for _ in 0..choice.wrapping_add(1) % 8 {
        let first = near(input, next);
        let last = match input.byte() {
            0 => i64::MAX,
            byte @ 1..192 => first.saturating_add(i64::from(byte % 16)),
            _ => near(input, first),
        };
        ranges.push(Acquired { first, last, delivery_count });
        delivery_count = delivery_count.wrapping_add(1);
        next = last.saturating_add(1);
    }
    ranges
}
