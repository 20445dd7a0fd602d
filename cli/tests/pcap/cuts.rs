//! Captures that begin and end at any packet and lose any packets, compared with a model that knows the whole streams.

use super::{execute, pcap, recorded, segments, show, summary};
use crate::common::cases::one_of;
use crate::common::rng::Rng;
use crate::common::{CAPTURES, lines};
use etherparse::{SlicedPacket, TransportSlice};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use test_support::any_capture::{assert_balanced, parse};
use test_support::capture::{Recording, frame, heartbeat};

/// A stream: the client's port, and 0 for requests or 1 for responses.
type Stream = (u16, usize);

/// A whole capture without losses.
struct Model<'a> {
    header: &'a [u8],
    /// The record of each packet in the file, and its part of a stream.
    packets: Vec<(&'a [u8], Stream, Range<usize>)>,
    streams: BTreeMap<Stream, Vec<u8>>,
}

impl<'a> Model<'a> {
    fn of(file: &'a [u8]) -> Self {
        let (header, mut rest) = file.split_at(24);
        let mut model = Model { header, packets: Vec::new(), streams: BTreeMap::new() };
        while let Ok((next, packet)) = pcap_parser::parse_pcap_frame(rest) {
            let Some(TransportSlice::Tcp(tcp)) = SlicedPacket::from_ethernet(packet.data).unwrap().transport else {
                panic!("not TCP");
            };
            let (from, to) = (tcp.source_port(), tcp.destination_port());
            let key = (from.max(to), usize::from(from < to));
            let stream = model.streams.entry(key).or_default();
            model.packets.push((
                &rest[..rest.len() - next.len()],
                key,
                stream.len()..stream.len() + tcp.payload().len(),
            ));
            stream.extend(tcp.payload());
            rest = next;
        }
        model
    }

    /// The correlation IDs and the spans of the messages in a stream.
    fn messages(&self, key: Stream) -> Vec<(u64, Range<usize>)> {
        let number = |at: usize| Some(u32::from_be_bytes(*self.streams[&key].get(at..)?.first_chunk()?));
        let (mut messages, mut at) = (Vec::new(), 0);
        while let Some((length, id)) = number(at).zip(number(at + [8, 4][key.1])) {
            messages.push((id.into(), at..at + 4 + length as usize));
            at += 4 + length as usize;
        }
        messages
    }

    /// Checks that some packets yield all their whole messages, no invented one, and an account of all their bytes.
    fn check(&self, kept: &[usize]) {
        let packets: Vec<_> = kept.iter().map(|&at| &self.packets[at]).collect();
        let (mut real, mut whole, mut asked) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for &key in self.streams.keys() {
            let parts: Vec<_> = packets.iter().filter(|packet| packet.1 == key).map(|packet| &packet.2).collect();
            for (id, span) in self.messages(key) {
                real.insert((key, id, span.len()));
                let overlap = |part: &&Range<usize>| part.end.min(span.end).saturating_sub(part.start.max(span.start));
                if parts.iter().map(overlap).sum::<usize>() == span.len()
                    && (key.1 == 0 || asked.contains(&(key.0, id)))
                {
                    asked.insert((key.0, id));
                    whole.insert((key, id, span.len()));
                }
            }
        }
        let file = [self.header].into_iter().chain(packets.iter().map(|packet| packet.0)).collect::<Vec<_>>().concat();
        let least: usize = whole.iter().map(|message| message.2).sum();
        for line in parse(&execute(&["--json"], &file)) {
            assert!(line["failure"].is_null(), "{kept:?}: {line}");
            let Some(id) = line["correlation_id"].as_u64() else { continue };
            let port = line["client"].as_str().unwrap().rsplit(':').next().unwrap().parse().unwrap();
            let message =
                ((port, usize::from(line["dir"] == "s2c")), id, 4 + line["length"].as_u64().unwrap() as usize);
            assert!(real.remove(&message), "{kept:?}: invented or repeated: {line}");
            if line["json"].is_object() {
                whole.remove(&message);
            }
        }
        assert!(whole.is_empty(), "{kept:?}: missing: {whole:?}");

        let Some(summary) = parse(&execute(&["--json", "--summary"], &file)).pop() else { return assert_eq!(least, 0) };
        assert_balanced(&summary);
        let [decoded, skipped, other] =
            ["decoded", "skipped", "other"].map(|key| summary[key].as_u64().unwrap() as usize);
        let captured: usize = packets.iter().map(|packet| packet.2.len()).sum();
        // `other` includes the lost bytes of connections that were not recognized.
        assert!((decoded + skipped..=decoded + skipped + other).contains(&captured), "{kept:?}: {captured}, {summary}");
        assert!(decoded >= least, "{kept:?}: {summary}");
    }

    /// Begins at each packet, ends at a random one, and sometimes loses one in between.
    fn check_cuts(&self, longest: usize, step: usize) {
        let mut random = Rng::new(5);
        for from in (0..self.packets.len()).step_by(step) {
            let mut kept: Vec<_> = (from..self.packets.len()).take(2 + random.below(longest)).collect();
            if random.one_in(3) {
                kept.remove(random.below(kept.len()));
            }
            self.check(&kept);
        }
    }

    /// Loses single packets and bursts, from few to most.
    fn check_losses(&self, longest: usize, cases: u64) {
        for seed in 0..cases {
            let mut random = Rng::new(seed);
            let from = if random.one_in(2) { 0 } else { random.below(self.packets.len()) };
            let (rarity, mut is_lost) = (2 + random.below(12), false);
            let mut kept: Vec<_> = (from..self.packets.len()).take(2 + random.below(longest)).collect();
            kept.retain(|_| {
                is_lost = random.one_in(if is_lost { 3 } else { rarity });
                !is_lost
            });
            self.check(&kept);
        }
    }
}

/// A consumer with small correlation IDs. Its batches are full of numbers that read as a length and one of those IDs.
fn consumer(random: &mut Rng) -> Recording {
    let int = |number: usize| u32::try_from(number).unwrap().to_be_bytes();
    let versions = [frame(&[b"\0\x12\0\0\0\0\0\x01\0\x03app"]), frame(&[b"\0\0\0\x01\0\0\0\0\0\0"])];
    let mut exchanges = vec![versions];
    for id in 2..14 {
        let mut records = Vec::new();
        for offset in 0..*random.pick(&[0, 1, 3, 40]).unwrap() {
            // The values imitate the beginning of a response to an earlier, this or the next request.
            let fake = [int(1 + random.below(9000)), int(id + 1 - random.below(3)), [0; 4], int(1 + random.below(3))];
            let value = [&fake.concat()[..], b"\0\x01t\0\0\0\x01", &[0; 26], &int(random.below(9000))].concat();
            let value = if random.one_in(4) { value } else { random.bytes(120) };
            let header = [&[0; 4][..], &int(1000 * id + offset), &int(50 + value.len()), &int(random.below(14)), &[2]];
            records.extend(
                [&header.concat()[..], &random.bytes(4), &[0; 22], &[0xff; 14], &int(1), &[0x9e], &value].concat(),
            );
        }
        let request = frame(&[b"\0\x01\0\x04", &int(id), b"\0\x03app\xff\xff\xff\xff", &[0; 17]]);
        let topic = [&int(1)[..], b"\0\x06orders", &int(1), &[0; 26], &int(records.len()), &records].concat();
        exchanges.push([request, frame(&[&int(id), &[0; 4], &topic])]);
    }
    // Sometimes two requests are in flight, and their responses share a packet.
    let (mut writes, mut rest) = (Vec::new(), exchanges.as_slice());
    while let Some((now, later)) = rest.split_at_checked((1 + random.below(2)).min(rest.len()).max(1)) {
        writes.extend([0, 1].map(|dir| (dir, now.iter().flat_map(|both| both[dir].clone()).collect::<Vec<_>>())));
        rest = later;
    }
    Recording::of(&writes.iter().map(|(dir, bytes)| (*dir, bytes.as_slice())).collect::<Vec<_>>())
}

#[test]
fn a_consumer_loses_any_packets() {
    for seed in 0..40 / one_of::<u64>(10) {
        let mut random = Rng::new(seed);
        let most = *random.pick(&[300, 536, 1448]).unwrap();
        Model::of(&pcap(&consumer(&mut random).segments(40_000, 1, most))).check_losses(200, 30);
    }
}

#[test]
fn real_captures_lose_any_packets() {
    let cases = 200 / one_of::<u64>(10);
    Model::of(&recorded("java-share-consumer.pcap")).check_losses(60, cases);
    Model::of(&recorded("busy-producer.pcap.zst")).check_losses(15, cases);
    for capture in CAPTURES {
        Model::of(&pcap(&segments(capture, 1, 200))).check_losses(150, cases);
    }
}

/// A Fetch response whose records contain what reads as the beginning of another response, right at a packet's start.
#[test]
fn records_do_not_swallow_the_responses_after_them() {
    let int = u32::to_be_bytes;
    let fetch = |id| frame(&[b"\0\x01\0\x04", &int(id), b"\0\x03app\xff\xff\xff\xff", &[0; 17]]);
    let front = |id, size| [&int(id)[..], &[0; 4], &int(1), b"\0\x01t", &int(1), &[0; 26], &int(size)].concat();
    for claimed in [150, 250, 280, 100_000] {
        let mut records = [&[b'x'; 47][..], &int(49 + claimed), &front(2, claimed)].concat();
        records.resize(347, b'x');
        let (first, second) = (frame(&[&front(2, 347), &records]), frame(&[&front(3, 0)]));
        let writes: [(_, &[u8]); 4] = [(0, &fetch(2)), (1, &first), (0, &fetch(3)), (1, &second)];
        let file = pcap(&Recording::of(&writes).segments(40_000, 1, 100));
        // The first and the third packet of the first response are lost.
        Model::of(&file).check(&[0, 1, 2, 4, 6, 7, 8]);
    }
}

#[test]
fn a_cut_response_after_a_gap_is_shown_if_its_end_fits() {
    let request = frame(&[b"\0\x24\0\0\0\0\0\x02\0\x03app\0\0\0\0"]);
    let response = frame(&[b"\0\0\0\x02\0\0\xff\xff\0\0\x01\0", &[b'x'; 256]]);
    let [first, lost] = heartbeat(1);
    let mut segments =
        Recording::of(&[(0, &first), (1, &lost), (0, &request), (1, &response)]).segments(40_000, 1, 100);
    segments.remove(6);
    segments.remove(3);
    let file = pcap(&segments);
    let last = lines(&show(&["--json"], &file)).pop().unwrap();
    assert!(last["api"] == "SaslAuthenticate" && last["length"] == response.len() - 4, "{last}");
    let summary = summary(&file);
    assert!(summary["lost"] == lost.len() + 100 && summary["skipped"] == response.len() - 200, "{summary}");
}

#[test]
fn a_lost_response_does_not_take_the_next_one_with_its_id() {
    let versions = [frame(&[b"\0\x12\0\0\0\0\0\x01\0\x03app"]), frame(&[b"\0\0\0\x01\0\0\0\0\0\0"])];
    let [request, response] = heartbeat(1);
    let mut segments =
        Recording::of(&[(0, &versions[0]), (1, &versions[1]), (0, &request), (1, &response)]).segments(40_000, 1, 1448);
    segments.remove(3);
    let last = lines(&show(&["--json"], &pcap(&segments))).pop().unwrap();
    assert_eq!([&last["dir"], &last["api"]], ["s2c", "Heartbeat"]);
    assert!(last["json"].is_object() && last["note"].is_null(), "{last}");
}

#[test]
fn real_captures_cut_at_any_packet() {
    Model::of(&recorded("java-share-consumer.pcap")).check_cuts(30, 1);
    Model::of(&recorded("busy-producer.pcap.zst")).check_cuts(12, 1);
}

#[test]
fn small_packets_cut_at_any_packet() {
    for capture in CAPTURES {
        Model::of(&pcap(&segments(capture, u32::MAX - 500, 61))).check_cuts(40, 11 * one_of::<usize>(2));
    }
}

/// Packets that are one byte longer than a request begin at each of its offsets in turn.
#[test]
fn a_busy_producer_cut_at_any_byte() {
    let file = recorded("busy-producer.pcap.zst");
    let model = Model::of(&file);
    let (&key, stream) = model.streams.first_key_value().unwrap();
    let requests = &model.messages(key)[2..340];
    for client in [&b"\0\x07rdkafka"[..], b"\xff\xff", b"\0\0", "\0\x06生产".as_bytes()] {
        let renamed = |request: &[u8]| frame(&[&request[4..12], client, &request[21..]]);
        let requests: Vec<_> = requests.iter().map(|(_, span)| renamed(&stream[span.clone()])).collect();
        let file = pcap(&Recording::of(&[(0, &requests.concat())]).segments(40_000, 1, requests[0].len() + 1));
        let model = Model::of(&file);
        for from in (2..2 + requests[0].len()).step_by(if client.len() == 9 { 1 } else { 7 }) {
            model.check(&Vec::from_iter(from..from + 4));
        }
    }
}

#[test]
fn thousands_of_requests_in_flight() {
    let [requests, responses] =
        [0, 1].map(|dir| (0..3000).flat_map(|id| heartbeat(id)[dir].clone()).collect::<Vec<_>>());
    let summary = summary(&pcap(&Recording::of(&[(0, &requests), (1, &responses)]).segments(40_000, 1, 1448)));
    assert_eq!(summary["decoded"], requests.len() + responses.len());
}

#[test]
fn losses_are_counted_exactly() {
    let large = frame(&[b"\0\x24\0\0\0\0\0\x07\0\x03app\0\0\x03\xd3", &[b'x'; 979]]);
    let [request, response] = heartbeat(8);
    let mut segments = Recording::of(&[(0, &large), (0, &request), (1, &response)]).segments(40_000, 1, 100);
    // The third of ten packets, and the last response, which only the FIN reveals.
    segments.retain(|segment| segment.seq != 202 && segment.payload != response);
    let summary = summary(&pcap(&segments));
    assert_eq!(summary["decoded"], 200 + request.len());
    assert_eq!(summary["lost"], 100 + response.len());
    assert_eq!(summary["skipped"], 700);
}

/// Responses without their requests, and sparse small numbers, are full of what could be requests.
#[test]
fn other_bytes_are_no_requests() {
    let mut random = Rng::new(6);
    let numbers: Vec<_> = (0..300_000).map(|_| if random.one_in(5) { random.byte() % 40 } else { 0 }).collect();
    let mut all = Recording::of(&[(0, &numbers)]).segments(50_000, 1, 1448).split_off(3);
    all.extend(CAPTURES.iter().flat_map(|capture| segments(capture, 1, 1448)).filter(|segment| segment.dir == 1));
    let output = show(&["--json"], &pcap(&all));
    assert_eq!((lines(&output).first(), output.status), (None, 1));
}
