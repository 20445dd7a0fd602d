//! What the broker remembers of a connection's earlier Fetch and ShareFetch requests.

use super::masks::IdSet;
use crate::fields::{self, field};
use crate::policy::guard::Denied;
use crate::policy::request::Request;
use kafka_view::messages::fetch::{FetchRequest, FetchResponse};
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, DecodeError, ErrorCode};

/// The fetch session and the share session of a connection.
#[derive(Default)]
pub struct FetchSessions {
    /// The ID of the fetch session, or 0. Brokers give these out for all clients.
    id: i64,
    fetch: IdSet,
    share: IdSet,
    /// The last request only renews locks, so its response does not report the whole session.
    is_renewing: bool,
}

impl FetchSessions {
    /// The masked IDs in this API's session. Responses report them although requests no longer name them.
    pub fn masked(&mut self, api: ApiKey) -> Option<&mut IdSet> {
        match api {
            ApiKey::FETCH => Some(&mut self.fetch),
            ApiKey::SHARE_FETCH => Some(&mut self.share),
            _ => None,
        }
    }

    /// The masked IDs that a request inherits. Refuses the session of another connection, whose topics may be foreign.
    pub fn resume(&mut self, request: &Request<'_>) -> Result<IdSet, Denied> {
        let epoch = match request.api {
            ApiKey::FETCH => field!(FetchRequest.session_epoch),
            ApiKey::SHARE_FETCH => field!(ShareFetchRequest.share_session_epoch),
            _ => return Ok(IdSet::default()),
        };
        if request.number(field!(FetchRequest.session_id))?.is_some_and(|id| id != 0 && id != self.id) {
            return Err(Denied::Refused(ErrorCode::FETCH_SESSION_ID_NOT_FOUND));
        }
        self.is_renewing = request.number(field!(ShareFetchRequest.is_renew_ack))? == Some(1);
        match self.masked(request.api) {
            Some(masked) if !masked.is_empty() && request.number(epoch)? > Some(0) => Ok(masked.clone()),
            _ => Ok(IdSet::default()),
        }
    }

    /// Reads the start of a response. The caller then adds the masked IDs that the response reports.
    pub fn observe(&mut self, api: ApiKey, version: i16, body: &[u8]) -> Result<(), DecodeError> {
        let number = |name| {
            fields::find(api, MessageKind::Response, version, body, name)
                .map(|found| found.map_or(0, |(value, _)| value))
        };
        if api == ApiKey::FETCH {
            self.id = number(field!(FetchResponse.session_id))?;
        }
        let is_renewing = self.is_renewing;
        let Some(masked) = self.masked(api).filter(|masked| !masked.is_empty() && !is_renewing) else { return Ok(()) };
        // A response reports every unknown topic of its session, unless it failed or was throttled.
        if number(field!(FetchResponse.error_code))? == 0 && number(field!(FetchResponse.throttle_time_ms))? == 0 {
            *masked = IdSet::default();
        }
        Ok(())
    }
}
