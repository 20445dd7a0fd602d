//! Classifies the error codes in responses, and logs or reports them.

use super::brokers::Brokers;
use crate::error::Error;
use crate::slot::{PartitionSlot, SocketSlot};
use kafka_view::{ApiKey, ErrorAction, ErrorCode};

/// An error code, with the API of its response and the action that it calls for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct BrokerError {
    pub api: ApiKey,
    pub code: ErrorCode,
    pub action: ErrorAction,
}

impl BrokerError {
    #[inline(always)] // The API is a constant, so a program links only the rules for its own requests.
    pub fn new(api: ApiKey, code: ErrorCode) -> Self {
        debug_assert!(!code.is_ok());
        BrokerError { api, code, action: code.action_for(api) }
    }

    pub fn error(self) -> Error {
        Error::Broker(self.api, self.code)
    }

    /// Whether the client retries without telling the application.
    pub fn is_transient(self) -> bool {
        use ErrorAction::{FindCoordinator, RefreshMetadata, ReopenSession, Retry};
        matches!(self.action, Retry | RefreshMetadata | FindCoordinator | ReopenSession)
    }

    /// Logs the error of a whole response.
    pub fn log(self, brokers: &mut Brokers<'_>, socket: SocketSlot) {
        warn_if!(brokers.admit_broker_warning(socket, self.error()), "{}: {}", brokers.peer_name(socket), self.error());
    }

    /// Logs the error of a partition.
    pub fn log_for_partition(self, brokers: &mut Brokers<'_>, socket: SocketSlot, slot: PartitionSlot) {
        let error = self.error();
        warn_if!(
            brokers.admit_broker_warning(socket, error),
            "{}: {} for {}",
            brokers.peer_name(socket),
            error,
            brokers.topics.partition_name(slot)
        );
    }

    /// Logs the error of a whole response, and stores it as the last error. If retrying is unlikely to help, the error is also
    /// kept for the application to take.
    pub fn log_and_report(self, brokers: &mut Brokers<'_>, socket: SocketSlot) {
        self.log(brokers, socket);
        if self.is_transient() {
            brokers.context.set_last_error(self.error())
        } else {
            brokers.context.report_error(self.error())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whether_a_code_is_transient_depends_on_the_api() {
        let apis = [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::LIST_OFFSETS, ApiKey::SHARE_GROUP_HEARTBEAT];
        let is_transient = |code| apis.map(|api| BrokerError::new(api, code).is_transient());
        assert_eq!(is_transient(ErrorCode::UNKNOWN_SERVER_ERROR), [false, true, true, true]);
        assert_eq!(is_transient(ErrorCode::CORRUPT_MESSAGE), [true, false, false, false]);
        assert_eq!(is_transient(ErrorCode::TOPIC_AUTHORIZATION_FAILED), [false; 4]);
    }
}
