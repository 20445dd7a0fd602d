//! Separates the directions in the output of Wireshark's "Follow TCP Stream" and of `tshark -z follow`.

use super::digits::{self, is_hex};
use super::sides::{Side, begins_with_request, distribute};
use crate::input::reading::Form;
use kafka_view::frame::PREFIX;
use std::collections::HashSet;

/// Returns each direction as a text of its own, or `None` if the text is not a followed stream.
pub(super) fn sides(text: &str) -> Result<Option<[String; 2]>, String> {
    let lines = || text.lines().map(str::trim);
    let mode = lines().find_map(|line| Some(line.strip_prefix("Follow: ")?.split_once(',')?.1));
    Ok(match mode {
        Some("hex") => Some(indented(text, is_row)),
        Some("raw") => Some(indented(text, is_hex)),
        Some("ascii" | "ebcdic" | "utf-8") => {
            return Err("this view of the stream omits bytes: follow it as hex, raw or yaml".to_owned());
        }
        _ if lines().any(|line| line.ends_with("!!binary |")) && text.contains("peer") => Some(yaml(text)?),
        _ if lines().any(|line| array_side(line).is_some()) => Some(arrays(text)),
        _ if has_two_dumps(text) => Some(indented(text, is_row)),
        _ => raw(text),
    })
}

fn is_row(line: &str) -> bool {
    line.split_once("  ").is_some_and(|(offset, _)| offset.len() == 8 && is_hex(offset))
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Whether two dumps begin at different indents.
fn has_two_dumps(text: &str) -> bool {
    let mut indents = text.lines().filter(|line| line.trim_start().starts_with("00000000  ")).map(indent);
    matches!([indents.next(), indents.next(), indents.next()], [Some(first), Some(second), None] if first != second)
}

/// The lines of the second direction are indented.
fn indented(text: &str, is_data: fn(&str) -> bool) -> [String; 2] {
    let margin = text.lines().filter(|line| is_data(line.trim())).map(indent).min().unwrap_or(0);
    distribute(text, |line| {
        // A damaged line of data stays, so that it is reported.
        let is_kept = is_data(line.trim()) || line.trim_start().starts_with('0');
        let side = if indent(line) > margin { Side::Second } else { Side::First };
        is_kept.then_some((side, line.trim()))
    })
}

/// The side in `0`, `0_3` or `1_0[] = {`.
fn peer(number: &str) -> Option<Side> {
    match number.split('_').next()? {
        "0" => Some(Side::First),
        "1" => Some(Side::Second),
        _ => None,
    }
}

fn array_side(line: &str) -> Option<Side> {
    peer(line.trim_start().strip_prefix("char peer")?)
}

/// Each packet is an array in C, such as `char peer0_1[] = {`.
fn arrays(text: &str) -> [String; 2] {
    let mut open = None;
    distribute(text, |line| {
        let (side, bytes) = match array_side(line) {
            Some(side) => (side, line.split_once('{')?.1),
            None => (open?, line),
        };
        open = Some(side).filter(|_| !bytes.contains('}'));
        Some((side, bytes.split('}').next()?))
    })
}

/// Each packet has its peer and its bytes in base64. Returns the sides in hex.
fn yaml(text: &str) -> Result<[String; 2], String> {
    let (mut first, mut second, mut side) = (String::new(), String::new(), Side::First);
    let mut lines = (1_usize..).zip(text.lines().map(str::trim)).peekable();
    while let Some((number, line)) = lines.next() {
        side = line.strip_prefix("peer: ").or(line.strip_prefix("peer")).and_then(peer).unwrap_or(side);
        if line.ends_with("!!binary |") {
            let is_data = |(_, line): &(usize, &str)| !line.is_empty() && !line.contains(' ');
            let data: String = std::iter::from_fn(|| lines.next_if(is_data)).map(|(_, line)| line).collect();
            let packet = digits::base64(&data, Some(Form::Base64));
            let packet = packet.ok_or_else(|| format!("the data after line {number} is not base64"))?;
            *(if side == Side::First { &mut first } else { &mut second }) += &hex::encode(packet.bytes);
        }
    }
    Ok([first, second])
}

/// The window's raw view has a line of hex per packet, and shows the direction only by its color. A response is
/// recognized by the correlation ID of an earlier request.
fn raw(text: &str) -> Option<[String; 2]> {
    let packets = || text.lines().map(str::trim).filter(|line| !line.is_empty()).map(hex::decode);
    packets().nth(1)?.ok()?;
    packets().next()?.ok().filter(|first| begins_with_request(first))?;
    let (mut client, mut broker, mut pending) = (Frames::default(), Frames::default(), HashSet::new());
    for packet in packets() {
        let packet = packet.ok()?;
        let is_answer = word(&packet, PREFIX).is_some_and(|id| pending.contains(&id)) && !begins_with_request(&packet);
        if !client.is_inside() && (broker.is_inside() || is_answer) {
            broker.add(&packet, PREFIX, |id| _ = pending.remove(&id));
        } else {
            client.add(&packet, PREFIX + size_of::<[i16; 2]>(), |id| _ = pending.insert(id));
        }
    }
    (!broker.bytes.is_empty()).then(|| [client, broker].map(|side| hex::encode(side.bytes)))
}

/// The bytes of one direction so far.
#[derive(Default)]
struct Frames {
    bytes: Vec<u8>,
    /// The offset of the first frame whose correlation ID has not arrived.
    next: usize,
}

impl Frames {
    fn is_inside(&self) -> bool {
        self.next != self.bytes.len()
    }

    /// Adds a packet, and reports the correlation ID of each new frame, which is at offset `id_at`.
    fn add(&mut self, packet: &[u8], id_at: usize, mut report: impl FnMut(u32)) {
        self.bytes.extend(packet);
        while let Some((size, id)) =
            word(&self.bytes, self.next).zip(word(&self.bytes, self.next.saturating_add(id_at)))
        {
            report(id);
            self.next = self.next.saturating_add(PREFIX).saturating_add(size as usize);
        }
    }
}

fn word(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().copied().map(u32::from_be_bytes)
}
