//! Obtains the producer ID.

use super::batch::Numbers;
use crate::cluster::{Brokers, Call, Channel, Refusal, Ticket};
use crate::error::{Error, ProtocolError};
use core::task::Poll;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::INIT_PRODUCER_ID;

pub(super) struct Identity {
    state: State,
    call: Call,
    /// The first epoch that no partition has used with the known ID. `None` means that a forgotten partition needs a new ID.
    unused_epoch: Option<i16>,
}

#[derive(Clone, Copy)]
enum State {
    /// The producer is not idempotent.
    Anonymous,
    Wanted,
    Known(ProducerId),
}

#[derive(Clone, Copy)]
pub(super) struct ProducerId {
    pub id: i64,
    pub first_epoch: i16,
}

impl Identity {
    pub const fn new(is_idempotent: bool) -> Self {
        Identity {
            state: if is_idempotent { State::Wanted } else { State::Anonymous },
            call: Call::NEW,
            unused_epoch: None,
        }
    }

    #[cfg(test)]
    pub const fn known(id: i64) -> Self {
        Identity { state: State::Known(ProducerId { id, first_epoch: 0 }), call: Call::NEW, unused_epoch: Some(0) }
    }

    /// What batches are sent with, unless they have to wait for it. Without idempotence, its numbers are -1.
    pub fn current(&self) -> Option<ProducerId> {
        match self.state {
            State::Anonymous => Some(ProducerId { id: -1, first_epoch: -1 }),
            State::Wanted => None,
            State::Known(id) => Some(id),
        }
    }

    /// Asks for another ID in place of the current one.
    pub fn discard(&mut self) {
        if let State::Known(_) = self.state {
            self.state = State::Wanted;
        }
    }

    /// Notes the numbers of a batch that is sent, and whether its partition has repeated a batch.
    pub fn note_sent(&mut self, numbers: &Numbers, has_repeated: bool) {
        if self.current().is_some_and(|current| current.id == numbers.producer_id) {
            // The first attempt of a repeated batch may still arrive, and only its partition's `Numbering` guards against that.
            let next = numbers.epoch.checked_add(1).filter(|_| !has_repeated);
            self.unused_epoch = self.unused_epoch.zip(next).map(|(unused, next)| unused.max(next));
        }
    }

    /// Makes new partitions start with numbers that have never been sent. A new partition may be one that was forgotten,
    /// and its broker would drop records with used numbers as duplicates.
    pub fn skip_used_numbers(&mut self) {
        match (&mut self.state, self.unused_epoch) {
            (State::Known(id), Some(epoch)) => id.first_epoch = epoch,
            _ => self.discard(),
        }
    }

    /// Asks for an ID if one is wanted.
    pub fn send(&mut self, brokers: &mut Brokers<'_>) {
        if matches!(self.state, State::Wanted) && self.call.poll_due(&mut brokers.context).is_ready() {
            self.call.start(send(brokers));
        }
    }

    /// Reads the response, if it has arrived. Returns whether it has a new ID.
    pub fn receive(&mut self, brokers: &mut Brokers<'_>) -> bool {
        let answer = self.call.poll(|ticket| {
            ticket.poll_whole::<InitProducerIdRequest<'_>, _>(brokers, |response, _| {
                (response.error_code, ProducerId { id: response.producer_id, first_epoch: response.producer_epoch })
            })
        });
        let Poll::Ready((socket, answer)) = answer else { return false };
        match answer {
            Ok((ErrorCode::NONE, id @ ProducerId { id: 0.., first_epoch: 0.. })) => {
                info!("the producer ID is {}", id.id);
                self.state = State::Known(id);
                self.unused_epoch = Some(id.first_epoch);
                // A producer that uses up its IDs must not ask for them in a busy loop.
                self.call.back_off(&mut brokers.context);
                return true;
            }
            Ok((ErrorCode::NONE, _)) => {
                let error = Error::from(ProtocolError::Malformed(API));
                warn_if!(brokers.take_warning(socket, error), "{}: {}", brokers.describe(socket), error);
                brokers.context.report(error);
            }
            Ok((code, _)) => Refusal::new(API, code).report(brokers, socket),
            Err(_) => {}
        }
        self.call.retry_anywhere(brokers);
        false
    }
}

fn send(brokers: &mut Brokers<'_>) -> Option<Ticket> {
    let socket = brokers.any_socket()?;
    Channel::open(&mut brokers.links, socket, API, 0..=4)?.send(
        &mut brokers.links,
        &InitProducerIdRequest::idempotent(),
        0,
    )
}
