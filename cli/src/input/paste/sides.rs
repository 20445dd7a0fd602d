//! Separates the two directions of a connection, and chooses one.

use super::candidate::Candidate;
use super::{dump, unquoted};
use crate::input::reading::Reading;
use crate::value::count;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::schema::{MessageKind, skip};

/// A direction. The first is the client's, unless the bytes show otherwise, as in a broker's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    First,
    Second,
}

impl Side {
    /// The direction that the words of a label name. `request` and `response` say more than a verb does.
    pub(super) fn named_in(label: &str) -> Option<Side> {
        const OUT: &str = "send sends sending sent sendto sendmsg write writes writing writev written wrote tx";
        const IN: &str = "receive receives receiving received recv recvfrom recvmsg read reads reading readv rx reply";
        let label = label.to_ascii_lowercase();
        let words = || label.split(|c: char| !c.is_ascii_alphabetic()).filter(|word| word.len() > 1);
        let side =
            |is_first: bool, is_second: bool| is_first.then_some(Side::First).or(is_second.then_some(Side::Second));
        let is_in = |verbs: &str, word| verbs.split(' ').any(|verb| verb == word);
        let noun = words().find_map(|word| side(word.ends_with("request"), word.ends_with("response")));
        noun.or_else(|| words().find_map(|word| side(is_in(OUT, word), is_in(IN, word))))
    }

    /// The direction that a line names before its bytes.
    fn of_line(line: &str) -> Option<Side> {
        // The words in an escaped string, in a comment and after the bytes belong to the message.
        let before_escape = line.split_once('\\').map(|(before, _)| before);
        let label = before_escape.map_or(line, |it| it.rsplit_once(['"', '\'']).map_or("", |(label, _)| label));
        let label = unquoted::split(line).map_or(label, |(before, _)| before);
        let label = ["//", "/*", "# "].iter().fold(label, |label, mark| label.split(mark).next().unwrap_or(label));
        let first = label.split_whitespace().next()?;
        let begins_with_bytes = first.len() % 2 == 0 && first.bytes().all(|byte| byte.is_ascii_hexdigit());
        let is_annotation = begins_with_bytes && (first.len() == 2 || first.starts_with('0'));
        Side::named_in(label).filter(|_| !is_annotation && !dump::is_row(line))
    }
}

/// Splits a log whose lines name both directions. Other lines belong to the previous one, and all keep their numbers.
pub(super) fn split(text: &str) -> Option<[String; 2]> {
    let mut named = text.lines().filter_map(Side::of_line);
    let mut side = named.next()?;
    named.find(|&other| other != side)?;
    Some(distribute(text, |line| {
        side = Side::of_line(line).unwrap_or(side);
        Some((side, line))
    }))
}

/// Gives each line, or a part of it, to a side. It is blank in the other side.
pub(super) fn distribute<'a>(text: &'a str, mut assign: impl FnMut(&'a str) -> Option<(Side, &'a str)>) -> [String; 2] {
    let (mut first, mut second) = (String::new(), String::new());
    for line in text.lines() {
        match assign(line) {
            Some((Side::First, line)) => first += line,
            Some((Side::Second, line)) => second += line,
            None => {}
        }
        first.push('\n');
        second.push('\n');
    }
    [first, second]
}

/// Returns the broker's side for responses, and otherwise the client's.
pub(super) fn choose(mut sides: [Result<Candidate, String>; 2], reading: Reading<'_>) -> Result<Candidate, String> {
    let holds = |side: &Result<Candidate, String>, test: &dyn Fn(&[u8]) -> bool| {
        side.as_ref().is_ok_and(|side| test(&side.bytes))
    };
    let requests = sides.each_ref().map(|side| holds(side, &begins_with_request));
    if (requests == [false, true]) != reading.is_response {
        sides.reverse();
    }
    let [wanted, other] = sides;
    if holds(&other, &<[u8]>::is_empty) {
        return wanted;
    }
    if holds(&wanted, &<[u8]>::is_empty) {
        return other;
    }
    // Without a request, only the expected message tells the sides apart.
    let is_mistaken = requests == [false; 2] && wanted.is_ok() && !holds(&wanted, reading.fits);
    let (wanted, other) = if is_mistaken && holds(&other, reading.fits) { (other, wanted) } else { (wanted, other) };
    let ignored = other.map_or_else(|_| "the bytes".to_owned(), |other| count(other.bytes.len(), "byte", "bytes"));
    let sender = if reading.is_response { "client" } else { "broker" };
    let remark = format!(
        "the text has both directions: ignored {ignored} from the {sender}; `conversation --hex FILE FILE` reads both"
    );
    Ok(wanted?.remark_if(!reading.reads_both, remark))
}

/// Whether bytes begin with the frame of a valid request.
pub(super) fn begins_with_request(bytes: &[u8]) -> bool {
    let check = || {
        let (content, _) = frame::split(bytes, FrameKind::Request, usize::MAX).ok()?;
        let preamble = RequestHeaderView::preamble(content).ok()?;
        let (_, body) = RequestHeaderView::split(content).ok()?;
        skip(Message::of(preamble.api_key, MessageKind::Request)?.schema(), body, preamble.api_version).ok()
    };
    check().is_some()
}
