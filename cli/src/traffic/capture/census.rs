//! Counts what a capture contains besides messages, to explain why messages are missing.

use super::fragments::Tally;
use super::tunnel::MAX_DEPTH;
use crate::limits;
use crate::traffic::account::Account;
use crate::traffic::alert::Alert;
use crate::value::count;

/// What was seen in a capture.
#[derive(Default)]
pub struct Census {
    /// The number of connections with payload, and of those with Kafka messages and with TLS.
    pub connections: usize,
    pub kafka: usize,
    pub tls: usize,
    /// The number of TLS connections that the server closed without sending a byte.
    pub tls_refused: usize,
    /// The first alert that ended a TLS handshake.
    pub alert: Option<Alert>,
    /// The number of connections with packets in one direction only.
    pub one_way: usize,
    /// The number of connections that were also seen with translated addresses.
    pub translated: usize,
    /// The number of TCP payload bytes, according to the sequence numbers.
    pub payload: u64,
    /// The payload that was not passed to a Kafka connection.
    pub account: Account,
    /// The number of truncated packets, and the size of the longest.
    pub truncated: usize,
    pub snap_length: usize,
    /// The IP fragments that could not be reassembled.
    pub fragments: Tally,
    /// The number of packets in too many tunnels.
    pub too_deep: usize,
    pub unknown_link: Option<i32>,
    /// The number of open connections that did not fit in memory: those that waited for something, and the others.
    pub forgotten_active: usize,
    pub forgotten_idle: usize,
    /// The number of closed connections that did not fit in memory while late segments could still arrive.
    pub forgotten_closed: usize,
    /// The number of holes that count as lost because there was no room to wait for a retransmission.
    pub abandoned_holes: usize,
    /// The notes of the tables that were full.
    pub full_tables: Vec<String>,
}

impl Census {
    /// The last lines of the summary.
    pub fn notes(&self) -> Vec<String> {
        let others = match (self.connections - self.kafka, self.tls) {
            (0, _) => String::new(),
            (others, 0) => format!(", and {others} without"),
            (others, tls) => format!(", and {others} without, of which {tls} with TLS"),
        };
        let at_most = if self.has_forgotten() { "at most " } else { "" };
        let mut notes = vec![format!("connections with Kafka messages: {at_most}{}{others}", self.kafka)];
        notes.extend(self.alert.map(|alert| format!("in the first failed TLS handshake, {alert}")));
        if self.translated > 0 {
            notes.push(format!("copies of connections behind a NAT, not counted again: {}", self.translated));
        }
        notes.extend(self.unknown_link.map(|link| format!("packets of link type {link} are not supported")));
        notes.extend(self.flaws());
        notes
    }

    /// Why the capture has no Kafka messages.
    pub fn why_no_messages(&self) -> String {
        let flaws = self.flaws();
        match *self {
            Census { connections: 0, unknown_link: Some(link), .. } => {
                format!("its link type, {link}, is not supported")
            }
            Census { alert: Some(alert), .. } => format!("a TLS handshake failed: {alert}"),
            Census { connections, tls: tls @ 1.., tls_refused, .. } if connections == tls => {
                let refused =
                    format!("; the server closed {tls_refused} without an answer, as a plaintext listener does");
                let export = "; Wireshark can decrypt and export them, given a key log";
                format!("all connections are encrypted with TLS{}", if tls_refused > 0 { &refused } else { export })
            }
            Census { connections: 0, .. } if flaws.is_empty() => "it has no TCP connections with data".to_owned(),
            Census { connections, one_way, truncated, .. } if connections == one_way || truncated > 0 => {
                flaws.join("; ")
            }
            Census { connections, tls, .. } => {
                let connections = count(connections, "TCP connection", "TCP connections");
                let encrypted = if tls > 0 { format!(", {tls} of them encrypted with TLS") } else { String::new() };
                [vec![format!("it has {connections} with other protocols{encrypted}")], flaws].concat().join("; ")
            }
        }
    }

    /// Whether open connections were forgotten. Each may have come back, and then looked like another one.
    const fn has_forgotten(&self) -> bool {
        self.forgotten_active + self.forgotten_idle > 0
    }

    /// The errors for the limits that have cost messages.
    pub fn limit_errors(&self) -> Vec<String> {
        let mut errors = Vec::new();
        if self.too_deep > 0 {
            let packets = count(self.too_deep, "packet", "packets");
            errors.push(format!("cannot read {packets} in more than {MAX_DEPTH} nested tunnels"));
        }
        if self.forgotten_active > 0 {
            errors.push(format!(
                "the connections exceed {}: forgot {}, so messages are missing or unpaired (split the capture by host)",
                limits::CONNECTIONS,
                count(self.forgotten_active, "active connection", "active connections")
            ));
        }
        errors
    }

    /// Names the other limits that were reached.
    pub fn limit_notes(&self) -> Vec<String> {
        let mut notes = self.full_tables.clone();
        if self.forgotten_idle > 0 {
            notes.push(format!(
                "the connections exceed {}: forgot {}; a connection that resumes counts as new",
                limits::CONNECTIONS,
                count(self.forgotten_idle, "idle connection", "idle connections")
            ));
        }
        if self.forgotten_closed > 0 {
            notes.push(format!(
                "the connections exceed {}: forgot {}; a segment that is repeated after that counts twice",
                limits::CONNECTIONS,
                count(self.forgotten_closed, "closed connection", "closed connections")
            ));
        }
        if self.abandoned_holes > 0 {
            notes.push(format!(
                "stopped waiting for {}, whose bytes count as missing: later segments exceed their share of {} for all \
                 connections",
                count(self.abandoned_holes, "retransmission", "retransmissions"),
                limits::CONNECTIONS
            ));
        }
        notes
    }

    /// Names the fragments that could not be reassembled. Their connection is unknown, so the other counts may miss them.
    pub fn fragment_note(&self) -> Option<String> {
        let Tally { fragments, bytes } = self.fragments;
        (fragments > 0).then(|| {
            format!(
                "{} with {} could not be reassembled (filter by `host`, because `port` matches only the first fragment)",
                count(fragments, "IP fragment", "IP fragments"),
                count(bytes, "byte", "bytes")
            )
        })
    }

    /// Mistakes in how the capture was taken.
    fn flaws(&self) -> Vec<String> {
        let mut flaws = Vec::new();
        if self.truncated > 0 {
            let (length, packets) = (self.snap_length, count(self.truncated, "packet", "packets"));
            flaws.push(format!("a snap length of {length} bytes truncated {packets} (capture with `tcpdump -s 0`)"));
        }
        if self.one_way > 0 {
            let advice = if self.has_forgotten() {
                "either `src port` or `dst port` left out the other direction, or a forgotten connection was split"
            } else {
                "filter by `port`, not `src port` or `dst port`"
            };
            flaws.push(format!(
                "only one direction of {} was seen, and a response is readable only with its request ({advice})",
                count(self.one_way, "connection", "connections")
            ));
        }
        flaws.extend(self.fragment_note());
        flaws
    }
}
