//! What the client does about an error code in a response.

use super::brokers::Brokers;
use crate::error::Error;
use crate::slot::{PartitionSlot, SocketSlot};
use kafka_view::{ApiKey, ErrorAction, ErrorCode};

/// An error code, with the API that it came in.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Refusal {
    pub api: ApiKey,
    pub code: ErrorCode,
}

impl Refusal {
    /// Takes and traces the error of a whole response.
    pub fn of_request(brokers: &Brokers<'_>, socket: SocketSlot, api: ApiKey, code: ErrorCode) -> Self {
        debug_assert!(!code.is_ok());
        let refusal = Refusal { api, code };
        warn!("{}: {}", brokers.describe(socket), refusal.error());
        refusal
    }

    /// Takes and traces the error of a partition.
    pub fn of_partition(
        brokers: &Brokers<'_>,
        socket: SocketSlot,
        api: ApiKey,
        slot: PartitionSlot,
        code: ErrorCode,
    ) -> Self {
        debug_assert!(!code.is_ok());
        let refusal = Refusal { api, code };
        warn!("{}: {} for {}", brokers.describe(socket), refusal.error(), brokers.topics.describe(slot));
        refusal
    }

    pub fn error(self) -> Error {
        Error::Broker(self.api, self.code)
    }

    /// What Kafka's Java client does about it, except that a member does not give up its group for an unknown error.
    pub fn action(self) -> ErrorAction {
        match (self.api, self.code) {
            (ApiKey::SHARE_GROUP_HEARTBEAT, ErrorCode::UNKNOWN_SERVER_ERROR) => ErrorAction::Retry,
            (api, code) => code.action_for(api),
        }
    }

    /// Whether the client retries without telling the application.
    pub fn may_pass(self) -> bool {
        use ErrorAction::{FindCoordinator, RefreshMetadata, ReopenSession, Retry};
        matches!(self.action(), Retry | RefreshMetadata | FindCoordinator | ReopenSession)
    }

    /// Remembers it as the latest error, and keeps it for the application unless it may pass.
    pub fn report(self, brokers: &mut Brokers<'_>) {
        if self.may_pass() { brokers.context.note(self.error()) } else { brokers.context.report(self.error()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whether_a_code_may_pass_depends_on_the_api() {
        let apis = [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::SHARE_GROUP_HEARTBEAT];
        let may_pass = |code| apis.map(|api| Refusal { api, code }.may_pass());
        assert_eq!(may_pass(ErrorCode::UNKNOWN_SERVER_ERROR), [false, true, true, true]);
        assert_eq!(may_pass(ErrorCode::CORRUPT_MESSAGE), [true, false, false, true]);
        assert_eq!(may_pass(ErrorCode::TOPIC_AUTHORIZATION_FAILED), [false; 4]);
    }
}
