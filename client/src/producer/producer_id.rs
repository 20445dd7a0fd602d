//! Obtains the producer ID with InitProducerId, and replaces it when a partition can no longer use it.
//!
//! All partitions share the ID, but each partition bumps its own epoch, without asking a broker (KIP-360).

use super::encoded_batch::ProducerFields;
use crate::cluster::{BrokerError, Brokers, FAILURES_UNTIL_STUCK, RequestSender, RetryingRequest, SentRequest};
use crate::error::{Error, ProtocolError};
use core::task::Poll;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::INIT_PRODUCER_ID;

/// The current producer ID, and the request for a new one.
pub(super) struct ProducerIdManager {
    state: ProducerIdState,
    request: RetryingRequest,
    /// The first epoch that no partition has used with the current ID. It is `None` if no epoch is safe for a partition that
    /// comes back after an eviction, so that an eviction requires a new ID.
    first_unused_epoch: Option<i16>,
}

/// Whether the producer has an ID.
#[derive(Clone, Copy)]
enum ProducerIdState {
    /// The producer needs no ID.
    NotIdempotent,
    Wanted,
    Known(ProducerIdAndEpoch),
}

/// A producer ID, and the epoch in which a partition starts to use it.
#[derive(Clone, Copy)]
pub(super) struct ProducerIdAndEpoch {
    pub id: i64,
    pub first_epoch: i16,
}

impl ProducerIdManager {
    pub const fn new(is_idempotent: bool) -> Self {
        ProducerIdManager {
            state: if is_idempotent { ProducerIdState::Wanted } else { ProducerIdState::NotIdempotent },
            request: RetryingRequest::NEW,
            first_unused_epoch: None,
        }
    }

    #[cfg(test)]
    pub const fn known(id: i64) -> Self {
        ProducerIdManager {
            state: ProducerIdState::Known(ProducerIdAndEpoch { id, first_epoch: 0 }),
            request: RetryingRequest::NEW,
            first_unused_epoch: Some(0),
        }
    }

    /// The ID to send batches with, unless they have to wait for one. Without idempotence, the ID and the epoch are -1.
    pub fn current(&self) -> Option<ProducerIdAndEpoch> {
        match self.state {
            ProducerIdState::NotIdempotent => Some(ProducerIdAndEpoch { id: -1, first_epoch: -1 }),
            ProducerIdState::Wanted => None,
            ProducerIdState::Known(id) => Some(id),
        }
    }

    /// Whether batches wait for an ID, and several requests for one have failed.
    pub fn is_stuck(&mut self) -> bool {
        self.current().is_none() && self.request.backoff().failures() >= FAILURES_UNTIL_STUCK.into()
    }

    /// Asks for another ID in place of the current one.
    pub fn discard_id(&mut self) {
        if let ProducerIdState::Known(_) = self.state {
            self.state = ProducerIdState::Wanted;
        }
    }

    /// Notes which epoch a batch has used, and whether the batch's partition has repeated a batch in doubt.
    pub fn on_batch_sent(&mut self, fields: &ProducerFields, has_repeated: bool) {
        if self.current().is_some_and(|current| current.id == fields.producer_id) {
            // The first attempt of a resent batch may still arrive. Only the partition's `SequenceState` remembers that, and an
            // eviction would lose it, so no later epoch is safe.
            let next = fields.epoch.checked_add(1).filter(|_| !has_repeated);
            self.first_unused_epoch = self.first_unused_epoch.zip(next).map(|(unused, next)| unused.max(next));
        }
    }

    /// Makes new partitions start in an epoch that has never been used, or discards the ID if no such epoch is safe. A new
    /// partition may be one that was evicted, and its broker would drop records with used sequence numbers as duplicates.
    pub fn skip_used_epochs(&mut self) {
        match (&mut self.state, self.first_unused_epoch) {
            (ProducerIdState::Known(id), Some(epoch)) => id.first_epoch = epoch,
            _ => self.discard_id(),
        }
    }

    /// Asks for an ID if one is wanted.
    pub fn request_id_if_wanted(&mut self, brokers: &mut Brokers<'_>) {
        if matches!(self.state, ProducerIdState::Wanted) && self.request.poll_can_send(&mut brokers.context).is_ready()
        {
            self.request.start_attempt(send_init_producer_id(brokers));
        }
    }

    pub fn end_backoff(&mut self) {
        self.request.backoff().end_pause();
    }

    /// Forgets the request in flight, and lets the next one start at once.
    pub fn on_disconnected(&mut self) {
        self.request.on_disconnected();
    }

    /// Reads the response, if it has arrived. Returns whether it brought a new ID.
    pub fn receive_new_id(&mut self, brokers: &mut Brokers<'_>) -> bool {
        let result = self.request.poll_attempt(|sent_request| {
            sent_request.poll_whole_response::<InitProducerIdRequest<'_>, _>(brokers, |response, _| {
                (
                    response.error_code,
                    ProducerIdAndEpoch { id: response.producer_id, first_epoch: response.producer_epoch },
                )
            })
        });
        let Poll::Ready((socket, result)) = result else { return false };
        match result {
            Ok((ErrorCode::NONE, id @ ProducerIdAndEpoch { id: 0.., first_epoch: 0.. })) => {
                info!("the producer ID is {}", id.id);
                self.state = ProducerIdState::Known(id);
                self.first_unused_epoch = Some(id.first_epoch);
                // A producer that uses up its IDs must not ask for them in a busy loop.
                self.request.back_off(&mut brokers.context);
                return true;
            }
            Ok((ErrorCode::NONE, _)) => {
                let error = Error::from(ProtocolError::Malformed(API));
                warn_if!(brokers.admit_broker_warning(socket, error), "{}: {}", brokers.peer_name(socket), error);
                brokers.context.report_error(error);
            }
            Ok((code, _)) => BrokerError::new(API, code).log_and_report(brokers, socket),
            Err(_) => {}
        }
        self.request.back_off_or_change_broker(brokers);
        false
    }
}

fn send_init_producer_id(brokers: &mut Brokers<'_>) -> Option<SentRequest> {
    let socket = brokers.least_loaded_socket()?;
    // An ID is valid only in its own cluster. While the cluster is unknown, the request has to follow the Metadata request that
    // identifies it.
    if brokers.cluster_id().is_none() {
        SentRequest::oldest_of_api(&brokers.sockets, socket, ApiKey::METADATA)?;
    }
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, API, 0..=4)?;
    sender.send(&mut brokers.sockets, &InitProducerIdRequest::idempotent(), 0)
}
