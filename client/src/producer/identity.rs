//! Obtains the producer ID.

use crate::cluster::{Brokers, Call, Channel, Refusal, Ticket};
use crate::error::{Error, ProtocolError};
use core::task::Poll;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::INIT_PRODUCER_ID;

pub(super) struct Identity {
    state: State,
    call: Call,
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
        Identity { state: if is_idempotent { State::Wanted } else { State::Anonymous }, call: Call::NEW }
    }

    #[cfg(test)]
    pub const fn known(id: i64) -> Self {
        Identity { state: State::Known(ProducerId { id, first_epoch: 0 }), call: Call::NEW }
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
