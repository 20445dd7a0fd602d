//! Keeps a member out of a group whose start offset has not been chosen.
//!
//! By default, a share group starts at the end of a partition. Kafka stores no position until a record is acknowledged, so the
//! group can jump to the end again, and skip jobs without any error. Before its first join, the member therefore asks the
//! coordinator for the source of the group's `share.auto.offset.reset`. It joins only after an answer that shows a chosen value.
//!
//! The member never sets the start offset itself. It cannot tell an idle group from one without a position, so it could discard
//! a backlog.

use super::config::ShareConfig;
use crate::cluster::{Brokers, CoordinatorFinder, RequestSender, RetryingRequest, SentRequest};
use crate::coordination::MembershipIntent;
use crate::error::{Error, Invalid, ProtocolError};
use crate::slot::SocketSlot;
use core::task::{Poll, ready};
use kafka_view::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponseView,
};
use kafka_view::{ApiKey, ErrorCode, Str};

const API: ApiKey = ApiKey::DESCRIBE_CONFIGS;
const KEY: &str = "share.auto.offset.reset";
const GROUP_RESOURCE_TYPE: i8 = 32;
/// The `config_source` of a value that is built into the broker.
const DEFAULT_SOURCE: i8 = 5;
const NOT_CHOSEN: Error = Error::Invalid(Invalid::StartOffset);
const UNANSWERED: Error = Error::StartOffsetUnanswered;

/// Finds out whether the group has chosen its start offset.
pub(super) struct StartOffsetCheck {
    state: CheckState,
    request: RetryingRequest,
    /// When the request in flight counts as unanswered.
    overdue_at: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum CheckState {
    Unknown,
    /// The latest request is lost or overdue, or has failed with a retriable code.
    Unanswered,
    /// The group has Kafka's default. A recent setting may not have reached the broker, so the error waits for a grace period.
    NotChosen {
        report_at: u64,
    },
    Passed,
}

/// What one request has shown of the group's start offset.
#[derive(Clone, Copy)]
enum Outcome {
    Chosen,
    Default,
    /// The answer does not show it, and a retry is unlikely to.
    Unreadable(ErrorCode),
    Unanswered,
}

impl StartOffsetCheck {
    pub const NEW: Self = StartOffsetCheck { state: CheckState::Unknown, request: RetryingRequest::NEW, overdue_at: 0 };

    /// Ready once the member may act on its intent. A member that is closing has no need to wait, because it does not join.
    #[inline(never)]
    pub fn poll(
        &mut self,
        brokers: &mut Brokers<'_>,
        coordinator: &mut CoordinatorFinder,
        config: &ShareConfig<'_>,
        intent: MembershipIntent,
    ) -> Poll<()> {
        if intent != MembershipIntent::Stay || config.skip_start_offset_check {
            self.request.abandon(&mut brokers.sockets);
            return Poll::Ready(());
        }
        self.receive_response(brokers, config);
        if self.state == CheckState::Passed {
            return Poll::Ready(());
        }
        self.send_request_if_due(brokers, coordinator, config);
        self.explain_wait(brokers);
        Poll::Pending
    }

    fn receive_response(&mut self, brokers: &mut Brokers<'_>, config: &ShareConfig<'_>) {
        let result = self.request.poll_attempt(|sent_request| poll_outcome(brokers, sent_request, config.window_len));
        if let Poll::Ready((socket, outcome)) = result {
            self.on_attempt_ended(brokers, socket, outcome);
        }
    }

    fn send_request_if_due(
        &mut self,
        brokers: &mut Brokers<'_>,
        coordinator: &mut CoordinatorFinder,
        config: &ShareConfig<'_>,
    ) {
        let Some(node) = coordinator.find_node(brokers, config.group) else { return };
        if self.request.poll_can_send(&mut brokers.context).is_pending() {
            return;
        }
        // Any broker can answer, but the member needs this connection for its heartbeats anyway.
        let Some(socket) = brokers.socket_to_coordinator(node) else { return };
        // If the broker has no share groups, that is the error to report.
        if RequestSender::for_api(&mut brokers.sockets, socket, ApiKey::SHARE_GROUP_HEARTBEAT, 1..=1).is_none() {
            return;
        }
        match brokers.sockets[socket].connection.choose_version(API, 1..=4) {
            Ok(version) => {
                let sent_request = send_describe_configs(brokers, RequestSender { socket, version }, config.group);
                self.request.start_attempt(sent_request);
                // `ready` gives up before the request times out, and has to name the cause.
                self.overdue_at = brokers.context.time_after_ms(config.client.request_timeout_ms / 2);
            }
            Err(_) => self.on_attempt_ended(brokers, socket, Outcome::Unreadable(ErrorCode::UNSUPPORTED_VERSION)),
        }
    }

    /// Names the check as the last error while no answer comes. Reconnecting would replace or clear that error.
    fn explain_wait(&mut self, brokers: &mut Brokers<'_>) {
        let context = &mut brokers.context;
        let is_overdue = self.request.sent_request().is_some() && context.poll_timer(self.overdue_at).is_ready();
        if is_overdue && self.state == CheckState::Unknown {
            self.state = CheckState::Unanswered;
        }
        if self.state == CheckState::Unanswered && context.last_error().is_none_or(Error::is_retriable) {
            context.set_last_error(UNANSWERED);
        }
    }

    fn on_attempt_ended(&mut self, brokers: &mut Brokers<'_>, socket: SocketSlot, outcome: Outcome) {
        let context = &mut brokers.context;
        let error = match (outcome, self.state) {
            (Outcome::Chosen, _) => {
                if context.last_error().is_some_and(is_about_start_offset) {
                    context.clear_last_error();
                }
                self.state = CheckState::Passed;
                return;
            }
            (Outcome::Unreadable(code), _) => {
                self.state = CheckState::Unknown;
                Invalid::StartOffsetUnreadable(code).into()
            }
            // A lost request does not undo an earlier answer.
            (Outcome::Default | Outcome::Unanswered, CheckState::NotChosen { .. }) => NOT_CHOSEN,
            (Outcome::Default, _) => {
                self.state = CheckState::NotChosen { report_at: context.time_after_ms(context.grace_period_ms()) };
                NOT_CHOSEN
            }
            (Outcome::Unanswered, _) => {
                self.state = CheckState::Unanswered;
                UNANSWERED
            }
        };
        self.request.back_off(context);
        if matches!(self.state, CheckState::NotChosen { report_at } if context.now() < report_at) {
            context.set_last_error(error);
        } else {
            warn_if!(brokers.admit_broker_warning(socket, error), "{}", error);
            brokers.context.report_error(error);
        }
    }
}

fn is_about_start_offset(error: Error) -> bool {
    matches!(error, NOT_CHOSEN | UNANSWERED | Error::Invalid(Invalid::StartOffsetUnreadable(_)))
}

/// Asks for the one key, so that the response fits into a device's window.
fn send_describe_configs(brokers: &mut Brokers<'_>, sender: RequestSender, group: &str) -> Option<SentRequest> {
    let keys = [Str::from(KEY)];
    let resources = [DescribeConfigsResource {
        resource_type: GROUP_RESOURCE_TYPE,
        resource_name: group.into(),
        configuration_keys: Some((&keys).into()),
        ..Default::default()
    }];
    let request = DescribeConfigsRequest { resources: (&resources).into(), ..Default::default() };
    sender.send(&mut brokers.sockets, &request, 0)
}

fn poll_outcome(brokers: &mut Brokers<'_>, sent_request: SentRequest, window_len: usize) -> Poll<Outcome> {
    // Reading such a response would fail the connection, with an error that does not name the check.
    if sent_request.response_len(&brokers.sockets).is_some_and(|len| len > window_len) {
        sent_request.abandon(&mut brokers.sockets);
        return Poll::Ready(Outcome::Unreadable(ErrorCode::NONE));
    }
    let response = sent_request
        .poll_whole_response::<DescribeConfigsRequest<'_>, _>(brokers, |response, _| read_outcome(response));
    Poll::Ready(match ready!(response) {
        Ok(Some(outcome)) => outcome,
        Ok(None) | Err(Error::Protocol(ProtocolError::Malformed(API))) => Outcome::Unreadable(ErrorCode::NONE),
        Err(_) => Outcome::Unanswered,
    })
}

/// Returns `None` if the response lacks the setting or its source.
fn read_outcome(response: &DescribeConfigsResponseView<'_>) -> Option<Outcome> {
    let group = response.results.iter().next()?;
    if group.error_code.is_retriable() {
        return Some(Outcome::Unanswered);
    }
    if !group.error_code.is_ok() {
        return Some(Outcome::Unreadable(group.error_code));
    }
    match group.configs.iter().find(|config| config.name == KEY)?.config_source {
        ..=0 => None,
        DEFAULT_SOURCE => Some(Outcome::Default),
        _ => Some(Outcome::Chosen),
    }
}
