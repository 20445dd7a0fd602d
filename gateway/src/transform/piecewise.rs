//! Changes a message of any size, one value at a time.
//!
//! The length of a frame leaves before its later names have arrived. So it is an upper bound, from the counts that have been read, and
//! padding fills the gap: an unknown tagged field, or bytes after the body in versions without tags. Kafka ignores both.
//!
//! The last byte is handed out only after every value has been read and allowed. A broker discards a frame that is cut short.

use crate::config::{Address, Limits};
use crate::failure::Failure;
use crate::fields::edit::{Edit, Seen};
use crate::fields::varint;
use crate::policy::check::{Check, Token};
use crate::policy::guard::{Denied, Guard};
use crate::transport::pieces::{Next, Pieces};
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::consumer_protocol_assignment::ConsumerProtocolAssignmentView;
use kafka_view::messages::consumer_protocol_subscription::ConsumerProtocolSubscriptionView;
use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{self, Entity, Field, Value};
use kafka_view::{Decode, FieldId};

/// Changed bytes are sent when there are this many. A payload that would exceed them passes without a copy.
///
/// It leaves room for the last value, so that their memory does not double to 16 KiB.
const PIECE_LEN: usize = 7 << 10;

/// The tag of the padding, as in the library's rewriter. Kafka's own tags are small and ascending.
const PADDING_TAG: u8 = 0x7f;

const MAX_VARINT: usize = 5;

/// The length of a response leaves room for this many new leaders at its end, because their number is unknown until then.
const MAX_LATE_ADDRESSES: usize = 256;

/// The rules for a message.
pub trait Editor {
    /// The bytes that each name gains, or loses. 0 if names stay as they are.
    fn name_growth(&self) -> isize;

    /// The longest host that `address` returns. `None` if addresses stay as they are.
    fn max_host_len(&self) -> Option<usize> {
        None
    }

    /// Guards and changes a value.
    fn edit<'e>(&'e mut self, seen: Seen<'e>) -> Result<Edit<'e>, Denied>;

    /// The address that replaces a broker's.
    fn address(&mut self, _node: Option<i32>, address: Address) -> Address {
        address
    }

    /// Why the connection ends if the message is denied.
    fn failure(&self, denied: Denied) -> Failure;
}

/// A frame on its way.
pub struct Piecewise<G, E> {
    check: Check<G>,
    pub editor: E,
    message: Message,
    version: i16,
    limits: Limits,
    piece_len: usize,
    state: State,
    /// The bytes of the original frame that have not been taken.
    left: usize,
    out: Vec<u8>,
    /// The bytes of the changed frame that have yet to leave `out`, or to enter it. `None` until its length has been chosen.
    promised: Option<usize>,
    /// Where the values of the open tagged fields start in `out`. Their sizes are inserted when they end.
    tags: Vec<usize>,
    /// Where the last tag section starts in `out`, and its count, which is inserted with the padding.
    last_tags: Option<(usize, usize)>,
    /// The latest type of a resource or coordinator.
    name_type: i64,
    /// The latest broker ID, and its struct.
    node: Option<(u8, i64)>,
    /// A host that waits for its port.
    host: Option<String>,
}

#[derive(Clone, Copy)]
enum State {
    /// This many bytes are copied.
    Copy(usize),
    /// A consumer's subscription or assignment of this length comes.
    Embedded(usize, Entity),
    Values,
    /// This many zeros remain to be written.
    Padding(usize),
}

impl<G: Guard, E: Editor> Pieces for Piecewise<G, E> {
    fn left(&self) -> usize {
        self.left
    }

    fn held(&self) -> usize {
        self.out.len()
    }

    fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.out)
    }

    fn next(&mut self, unread: &mut &[u8], room: usize) -> Result<Next, Failure> {
        *unread = unread.get(..self.left).unwrap_or(unread);
        loop {
            if self.out.len() >= self.piece_len && self.may_send() && !self.check.is_done() && self.left > 0 {
                return self.send(0);
            }
            if self.out.len() > room {
                return Ok(Next::Room(self.out.len()));
            }
            let next = match self.state {
                State::Copy(len) | State::Embedded(len, _) if unread.len() < len => Some(Next::Input(len)),
                State::Copy(len) => {
                    let bytes = self.take(unread, len);
                    self.out.extend(bytes);
                    self.state = State::Values;
                    None
                }
                State::Embedded(len, entity) => self.embedded(unread, len, entity, room)?,
                State::Values if self.check.is_done() => {
                    // Bytes after the body are dropped.
                    self.take(unread, unread.len());
                    if self.left > 0 {
                        return Ok(Next::Input(1));
                    }
                    self.state = State::Padding(self.begin_padding()?);
                    None
                }
                State::Values => self.token(unread)?,
                State::Padding(len) => {
                    let now = len.min(PIECE_LEN);
                    self.out.resize(self.out.len() + now, 0);
                    self.state = State::Padding(len - now);
                    Some(if len == now { Next::End } else { self.send(0)? })
                }
            };
            if let Some(next) = next {
                return Ok(next);
            }
        }
    }
}

impl<G: Guard, E: Editor> Piecewise<G, E> {
    /// Starts on a frame of `len` bytes, before its first byte. `check` must not have read anything.
    pub fn new(check: Check<G>, editor: E, message: Message, version: i16, len: usize, limits: Limits) -> Self {
        Piecewise {
            state: State::Copy(len - check.left()),
            check,
            editor,
            message,
            version,
            limits,
            piece_len: PIECE_LEN,
            left: len,
            out: Vec::new(),
            promised: None,
            tags: Vec::new(),
            last_tags: None,
            name_type: 0,
            node: None,
            host: None,
        }
    }

    fn take<'a>(&mut self, unread: &mut &'a [u8], len: usize) -> &'a [u8] {
        let (taken, rest) = unread.split_at(len.min(unread.len()));
        (*unread, self.left) = (rest, self.left - taken.len());
        taken
    }

    /// Whether nothing remains to be inserted into `out`.
    fn may_send(&self) -> bool {
        let lacks_length = matches!(self.state, State::Embedded(..));
        self.tags.is_empty() && self.last_tags.is_none() && self.host.is_none() && !lacks_length
    }

    fn is_flexible(&self) -> bool {
        self.message.schema().is_flexible(self.version)
    }

    /// The failure for what only a buffered message allows.
    fn too_large(&self) -> Failure {
        Failure::Buffer(self.limits.buffer)
    }

    /// Hands out `out` and the `passing` bytes, which must not complete the frame.
    fn send(&mut self, passing: usize) -> Result<Next, Failure> {
        let promised = self.promise()?.checked_sub(self.out.len() + passing).filter(|left| *left > 0);
        self.promised = Some(promised.ok_or(self.too_large())?);
        self.left -= passing;
        Ok(Next::Send { passing })
    }

    /// Chooses the length of the frame, unless it has left. Returns how much of it has not.
    fn promise(&mut self) -> Result<usize, Failure> {
        if let Some(promised) = self.promised {
            return Ok(promised);
        }
        let len = (self.out.len() + self.left).saturating_add_signed(self.growth());
        let content = len.checked_sub(PREFIX).filter(|len| *len <= self.limits.message);
        let content = content.and_then(|len| i32::try_from(len).ok()).ok_or(Failure::Message(self.limits.message))?;
        self.out.splice(..PREFIX, content.to_be_bytes());
        self.promised = Some(len);
        Ok(len)
    }

    /// The most bytes that the unread part may gain.
    fn growth(&self) -> isize {
        use Entity::*;
        let signed = |len: usize| isize::try_from(len).unwrap_or(isize::MAX);
        let is_name =
            |entity| matches!(entity, TopicName | GroupId | TransactionalId | CoordinatorKey | ConfigResource);
        let (names, each) = (self.check.ahead(&is_name), self.editor.name_growth());
        let of_names = match (each > 0, self.is_flexible()) {
            (true, is_flexible) => {
                let others = [TopicPattern, TransactionalIdPattern, ConsumerSubscription, ConsumerAssignment];
                let is_open = names.is_open || self.check.ahead(&|entity| others.contains(&entity)).is_possible();
                // The varint before a name may grow, too.
                let certain = signed(names.certain).saturating_mul(each + isize::from(is_flexible));
                certain.saturating_add(if is_open { signed(self.limits.buffer) } else { 0 })
            }
            // Some clients reject bytes after the body, so this is as exact as it can be.
            (false, false) => signed(names.certain).saturating_mul(each),
            (false, true) => 0,
        };
        let hosts = self.check.ahead(&|entity| entity == Host);
        let hosts = hosts.certain.saturating_add(if hosts.is_open { MAX_LATE_ADDRESSES } else { 0 });
        of_names.saturating_add(signed(self.editor.max_host_len().map_or(0, |len| hosts.saturating_mul(len + 1))))
    }

    /// Ends the last tag section so that the frame gets its length. Returns the number of zeros that must follow.
    fn begin_padding(&mut self) -> Result<usize, Failure> {
        let Some((at, count)) = self.last_tags.take() else {
            return self.promise()?.checked_sub(self.out.len()).ok_or(self.too_large());
        };
        self.out.splice(at..at, varint(count, 0));
        let (width, gap) = (varint(count, 0).count(), self.promise()?.checked_sub(self.out.len()));
        let gap = gap.ok_or(self.too_large())?;
        if width + gap <= MAX_VARINT {
            self.out.splice(at..at + width, varint(count, width + gap));
            return Ok(0);
        }
        self.out.splice(at..at + width, varint(count + 1, 0));
        self.out.push(PADDING_TAG);
        let gap = self.promise()?.saturating_sub(self.out.len());
        let width = if gap <= 0x80 { 1 } else { MAX_VARINT };
        let zeros = gap.checked_sub(width).ok_or(self.too_large())?;
        self.out.extend(varint(zeros, width));
        Ok(zeros)
    }

    /// Reads and writes one token.
    fn token(&mut self, unread: &mut &[u8]) -> Result<Option<Next>, Failure> {
        // The byte after a name may be its type.
        let readable = unread.len().saturating_sub(usize::from(unread.len() < self.left));
        let token = self.check.step(unread.get(..readable).unwrap_or_default());
        let Some(token) = token.map_err(|denied| self.editor.failure(denied))? else {
            return Ok(Some(Next::Input(unread.len() + 1)));
        };
        let payload = if let Token::Payload(len, _) = token { len } else { 0 };
        let bytes = self.take(unread, self.left - self.check.left() - payload);
        match token {
            Token::Other => self.out.extend(bytes),
            Token::Value(id, value) => self.value(id, value, bytes, unread.first().copied())?,
            Token::Payload(len, Some(entity @ (Entity::ConsumerSubscription | Entity::ConsumerAssignment)))
                if self.editor.name_growth() != 0 =>
            {
                self.state = State::Embedded(len, entity);
            }
            Token::Payload(len, _) => {
                self.out.extend(bytes);
                self.state = State::Copy(len);
                if len > 0 && self.out.len() + len > self.piece_len && self.may_send() {
                    // Its last byte may be the frame's.
                    self.state = State::Copy(1);
                    return self.send(len - 1).map(Some);
                }
            }
            Token::LastTags(count) => self.last_tags = Some((self.out.len(), count)),
            Token::Tag(tag) => {
                self.out.extend(varint(tag, 0));
                self.tags.push(self.out.len());
            }
            Token::TagEnd => {
                let (end, at) = (self.out.len(), self.tags.pop().unwrap_or_default());
                self.out.splice(at..at, varint(end - at, 0));
            }
        }
        Ok(None)
    }

    /// Writes a value, whose original is `bytes`.
    fn value(&mut self, id: FieldId, value: Value<'_>, bytes: &[u8], following: Option<u8>) -> Result<(), Failure> {
        let entity = self.entity(id, following);
        match (entity, value) {
            (Some(Entity::ConfigResourceType | Entity::CoordinatorType), Value::Int(name_type)) => {
                self.name_type = name_type;
            }
            (Some(Entity::BrokerId), Value::Int(node)) => self.node = Some((id.struct_id, node)),
            (Some(Entity::Host), Value::String(host)) if !host.is_empty() && self.editor.max_host_len().is_some() => {
                self.host = Some(host.to_string());
                return Ok(());
            }
            (Some(Entity::Port), Value::Int(port)) => {
                if let Some(host) = self.host.take() {
                    return self.address(id, Address { host, port: port.try_into().unwrap_or(0) }, bytes.len());
                }
            }
            _ => {}
        }
        let (is_flexible, too_large, out) = (self.is_flexible(), Failure::Buffer(self.limits.buffer), &mut self.out);
        match self.editor.edit(Seen { entity, value, info: self.message.names().field_info(id) }) {
            Ok(Edit::Keep) => out.extend(bytes),
            Ok(Edit::Flag(flag)) => out.push(flag.into()),
            Ok(Edit::Id(id)) => out.extend(id.0),
            Ok(Edit::Joined(pieces)) => write_string(out, is_flexible, &pieces).ok_or(too_large)?,
            Ok(Edit::Text(text)) => write_string(out, is_flexible, &[text.as_bytes()]).ok_or(too_large)?,
            Ok(Edit::Null) if is_flexible => out.push(0),
            Ok(Edit::Null) => out.extend((-1_i16).to_be_bytes()),
            // The count of the array has left.
            Ok(Edit::Remove) => return Err(too_large),
            Err(denied) => return Err(self.editor.failure(denied)),
        }
        Ok(())
    }

    /// Writes a host, and a port of `width` bytes.
    fn address(&mut self, port: FieldId, address: Address, width: usize) -> Result<(), Failure> {
        let node = self.node.filter(|(owner, node)| *owner == port.struct_id && *node >= 0);
        let Address { host, port } = self.editor.address(node.and_then(|(_, node)| node.try_into().ok()), address);
        let is_flexible = self.is_flexible();
        write_string(&mut self.out, is_flexible, &[host.as_bytes()]).ok_or(self.too_large())?;
        self.out.extend(u32::from(port).to_be_bytes().iter().skip(size_of::<u32>() - width));
        Ok(())
    }

    /// What a field identifies. That depends on its type for a resource or a coordinator's key, as in the library's `Select`.
    fn entity(&self, id: FieldId, following: Option<u8>) -> Option<Entity> {
        use Entity::*;
        let schema = self.message.schema();
        let entity = schema.field(id).and_then(Field::entity)?;
        let type_entity = match entity {
            ConfigResource => ConfigResourceType,
            CoordinatorKey => CoordinatorType,
            _ => return Some(entity),
        };
        let mut fields = schema.fields(id.struct_id).iter().enumerate();
        let name_type = match fields.find(|(_, field)| field.entity() == Some(type_entity)) {
            None => return Some(entity),
            Some((_, field)) if !field.is_in(self.version) => 0,
            Some((index, _)) if index < id.field.into() => self.name_type,
            Some(_) => following.map_or(-1, i64::from),
        };
        Some(match (entity, name_type) {
            (ConfigResource, 2) => TopicName,
            (ConfigResource, 32) | (CoordinatorKey, 0) => GroupId,
            (CoordinatorKey, 1) => TransactionalId,
            (ConfigResource, 4 | 8) => BrokerId,
            _ => entity,
        })
    }

    /// Writes a subscription or assignment of `len` bytes, with its length. Bytes of other protocols stay as they are.
    fn embedded(
        &mut self,
        unread: &mut &[u8],
        len: usize,
        entity: Entity,
        room: usize,
    ) -> Result<Option<Next>, Failure> {
        let (schema, fallback) = match entity {
            // The coordinator reads a subscription as version 0, whichever version it declares.
            Entity::ConsumerSubscription => (ConsumerProtocolSubscriptionView::SCHEMA, Some(0)),
            _ => (ConsumerProtocolAssignmentView::SCHEMA, None),
        };
        let bytes = unread.get(..len).unwrap_or_default();
        let (start, body) = bytes.split_at(size_of::<i16>().min(len));
        let declared = schema.split_version(bytes).ok().map(|(version, _)| version);
        let mut changed = Vec::new();
        if let Some(version) = declared.into_iter().chain(fallback).find(|v| schema::skip(schema, body, *v).is_ok()) {
            let mut denial = None;
            let mut rewriter = Rewriter::new(&[Entity::TopicName], |field| {
                match self.editor.edit(Seen { entity: Some(field.entity()), value: field.value(), info: None }) {
                    Ok(edit) => edit.apply(field),
                    Err(denied) => denial = Some(denied),
                }
            });
            if let Err(error) = rewriter.message(schema, version, body, &mut []) {
                let needed = error.needed().ok_or(error)?;
                if self.out.len() + 2 * needed > room {
                    return Ok(Some(Next::Room(self.out.len() + 2 * needed)));
                }
                changed.resize(needed, 0);
                let len = rewriter.message(schema, version, body, &mut changed)?;
                changed.truncate(len.unwrap_or(0));
            }
            if let Some(denied) = denial {
                return Err(self.editor.failure(denied));
            }
        }
        let body = if changed.is_empty() { body } else { &changed };
        match (self.is_flexible(), start.len() + body.len()) {
            (true, len) => self.out.extend(varint(len + 1, 0)),
            (false, len) => self.out.extend((len as u32).to_be_bytes()),
        }
        self.out.extend(start);
        self.out.extend(body);
        self.take(unread, len);
        self.state = State::Values;
        Ok(None)
    }
}

/// `None` if the string is too long.
fn write_string(out: &mut Vec<u8>, is_flexible: bool, pieces: &[&[u8]]) -> Option<()> {
    let len = pieces.iter().map(|piece| piece.len()).sum::<usize>();
    match (is_flexible, i16::try_from(len).ok()?) {
        (true, _) => out.extend(varint(len + 1, 0)),
        (false, len) => out.extend(len.to_be_bytes()),
    }
    pieces.iter().for_each(|piece| out.extend(*piece));
    Some(())
}

#[cfg(test)]
mod tests;
