//! Recognizes the files that need a subcommand of their own by their first bytes.

use super::{compressed, segment};
use std::io::Read;

/// A kind of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signature {
    /// A pcap or pcapng file, which may be compressed. Its magic numbers leave no doubt.
    Capture,
    /// Record batches. They have no magic number, so a valid message can look like this by chance.
    Segment,
}

impl Signature {
    pub(crate) fn of(front: &[u8]) -> Option<Self> {
        let mut header = [0; 12];
        let has_header = compressed::open(front).and_then(|mut content| content.read_exact(&mut header)).is_ok();
        if has_header && is_capture(header) {
            return Some(Signature::Capture);
        }
        segment::is_front(front).then_some(Signature::Segment)
    }

    /// Names the subcommand for an input.
    pub(crate) fn advice(self, name: &str) -> String {
        match self {
            Signature::Capture => format!("{name} is a packet capture: use `kafka-view pcap`"),
            Signature::Segment => format!("{name} is a log segment: use `kafka-view records`"),
        }
    }
}

fn is_capture(header: [u8; 12]) -> bool {
    matches!(
        header,
        // pcap, in both byte orders: the magic number for microseconds, nanoseconds or the modified format, and version 2.
        [0xa1, 0xb2, 0xc3, 0xd4, 0, 2, ..]
            | [0xa1, 0xb2, 0x3c, 0x4d, 0, 2, ..]
            | [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, ..]
            | [0x4d, 0x3c, 0xb2, 0xa1, 2, 0, ..]
            | [0x34, 0xcd, 0xb2, 0xa1, 2, 0, ..]
            // pcapng: the type of the first block, its length, and the mark of the byte order.
            | [0x0a, 0x0d, 0x0d, 0x0a, .., 0x1a, 0x2b, 0x3c, 0x4d]
            | [0x0a, 0x0d, 0x0d, 0x0a, .., 0x4d, 0x3c, 0x2b, 0x1a]
    )
}
