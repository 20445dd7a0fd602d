//! The direction from the cluster to a client.

use super::state::Session;
use crate::failure::{Failure, Side};
use crate::sync::lock;
use crate::transport::frame::Frame;
use kafka_view::ApiKey;
use std::pin::pin;

/// Enough bytes of a response with records to see its first errors.
const START: usize = 16 << 10;

impl Session<'_> {
    /// Takes one response through the phases.
    async fn response(&self, mut frame: Frame<'_>) -> Result<(), Failure> {
        let mut to = self.client_writer().await;
        let Some(mut response) = self.route_response(&mut frame, &mut to).await? else { return Ok(()) };
        if self.is_in_vain(response.api) {
            return frame.skip().await;
        }
        self.admit_response(&mut frame, &mut response).await?;
        if response.api == ApiKey::SASL_AUTHENTICATE && self.withholds_login(&frame, Some(response.version)) {
            return frame.skip().await;
        }
        let quotas = self.listener.quotas().filter(|_| matches!(response.api, ApiKey::FETCH | ApiKey::SHARE_FETCH));
        let _meter = quotas.as_deref().map(|[_, quota]| quota.meter(frame.len(), self.received, &self.pause));
        self.pause.announce(frame.content_mut(), response.api, response.version);
        self.transform_response(frame, response, &mut to).await
    }

    /// Relays responses until the broker closes the connection.
    pub(super) async fn responses(&self) -> Result<(), Failure> {
        let mut has_answered = false;
        loop {
            let (from, link) = self.from_broker.borrow().await;
            let mut broker = self.frames(Side::Cluster, from);
            let mut recalled = pin!(self.from_broker.recalled());
            loop {
                tokio::select! {
                    biased;
                    has_more = broker.wait() => match has_more {
                        Ok(true) => has_answered = true,
                        Ok(false) | Err(Failure::Cut(_)) if !has_answered && !lock(&self.in_flight).is_empty() => {
                            return Err(Failure::Unanswered);
                        }
                        end => return end.map(drop),
                    },
                    () = &mut recalled => break,
                }
                self.refresh_limits(&mut broker);
                let kind = lock(&self.in_flight).response_kind();
                let frame = broker.next(kind, START).await?;
                link.answered();
                self.response(frame).await?;
                self.answered.notify_one();
            }
            self.from_broker.give_back((broker.into_inner(), link));
        }
    }
}
