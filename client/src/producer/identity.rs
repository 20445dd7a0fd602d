//! Obtains the producer ID.

use crate::cluster::{Backoff, Cluster, Ticket};
use crate::error::{Error, ProtocolError};
use core::task::Poll;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::INIT_PRODUCER_ID;

pub(super) struct Identity {
    /// The ID, and its first epoch.
    pub current: Option<(i64, i16)>,
    request: Option<Ticket>,
    backoff: Backoff,
}

impl Identity {
    pub const NONE: Self = Identity { current: None, request: None, backoff: Backoff::NONE };

    #[inline(never)]
    pub fn receive(&mut self, cluster: &mut Cluster<'_>) {
        let Some(ticket) = self.request else { return };
        let read = cluster.read::<InitProducerIdRequest<'_>, _>(ticket, |response| {
            let result = match (response.error_code, response.producer_id, response.producer_epoch) {
                (ErrorCode::NONE, id @ 0.., epoch @ 0..) => Ok((id, epoch)),
                (ErrorCode::NONE, ..) => Err(ProtocolError::Malformed(API).into()),
                (code, ..) => Err(Error::Broker(API, code)),
            };
            (result, response.throttle_time_ms)
        });
        let Poll::Ready(response) = read else { return };
        self.request = None;
        if let Some((result, throttle_time_ms)) = response {
            cluster.throttle(ticket.socket, throttle_time_ms);
            self.current = result.map_err(|error| cluster.report(error)).ok();
        }
        match self.current {
            Some(_) => cluster.backoff(&mut self.backoff),
            None => cluster.retry_anywhere(&mut self.backoff),
        }
    }

    #[inline(never)]
    pub fn request(&mut self, cluster: &mut Cluster<'_>) {
        if self.current.is_none() && self.request.is_none() && cluster.is_due(self.backoff.until) {
            self.request = cluster.any_socket().and_then(|socket| {
                let version = cluster.version(socket, API, 0..=4)?;
                cluster.send(socket, &InitProducerIdRequest::idempotent(), version, 0)
            });
        }
    }
}
