//! Keeps a member out of a group whose start offset has not been chosen.
//!
//! By default, a share group starts at the end of a partition. Kafka stores no position until a record is acknowledged, so the
//! group can jump to the end again, and skip jobs without any error. Before its first join, the member therefore asks the
//! coordinator for the source of the group's `share.auto.offset.reset`.
//!
//! The member never sets the start offset itself. It cannot tell an idle group from one without a position, so it could discard
//! a backlog.

use super::config::ShareConfig;
use crate::cluster::{Brokers, CoordinatorFinder, RequestSender, RetryingRequest, SentRequest};
use crate::coordination::MembershipIntent;
use crate::error::{Error, Invalid, ProtocolError, Resource};
use crate::slot::SocketSlot;
use core::task::Poll;
use kafka_view::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponseView,
};
use kafka_view::{ApiKey, Str};

const API: ApiKey = ApiKey::DESCRIBE_CONFIGS;
const KEY: &str = "share.auto.offset.reset";
const GROUP_RESOURCE_TYPE: i8 = 32;
/// The `config_source` of a value that is built into the broker.
const DEFAULT_SOURCE: i8 = 5;
const NOT_CHOSEN: Error = Error::Invalid(Invalid::StartOffset);

/// Finds out whether the group has chosen its start offset.
pub(super) struct StartOffsetCheck {
    state: CheckState,
    request: RetryingRequest,
    /// When the request in flight counts as unanswered.
    times_out_at: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum CheckState {
    /// No request has ended yet.
    Unknown,
    /// The group has Kafka's default. A recent setting may not have reached the broker, so the error waits for a grace period.
    NotChosen { report_at: u64 },
    /// The group has chosen, or the member cannot find out.
    Passed,
}

/// Where the group's start offset comes from.
#[derive(Clone, Copy)]
enum Source {
    Default,
    Chosen,
}

impl StartOffsetCheck {
    pub const NEW: Self =
        StartOffsetCheck { state: CheckState::Unknown, request: RetryingRequest::NEW, times_out_at: 0 };

    /// Ready once the member may act on its intent. A member that is closing has no need to wait, because it does not join.
    #[inline(never)]
    pub fn poll(
        &mut self,
        brokers: &mut Brokers<'_>,
        coordinator: &mut CoordinatorFinder,
        config: &ShareConfig<'_>,
        intent: MembershipIntent,
    ) -> Poll<()> {
        if intent != MembershipIntent::Stay {
            self.request.abandon(&mut brokers.sockets);
            return Poll::Ready(());
        }
        self.receive_response(brokers, config);
        if self.state == CheckState::Passed {
            return Poll::Ready(());
        }
        self.send_request_if_due(brokers, coordinator, config);
        self.fail_connection_if_overdue(brokers);
        Poll::Pending
    }

    fn receive_response(&mut self, brokers: &mut Brokers<'_>, config: &ShareConfig<'_>) {
        let result = self.request.poll_attempt(|sent_request| poll_source(brokers, sent_request, config.window_len));
        if let Poll::Ready((socket, source)) = result {
            self.on_attempt_ended(brokers, socket, source);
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
                // The other half of the timeout is left for joining, so that `ready` still succeeds.
                self.times_out_at = brokers.context.time_after_ms(config.client.request_timeout_ms / 2);
            }
            Err(error) => {
                self.on_attempt_ended(brokers, socket, Err(error));
                brokers.context.wake_now();
            }
        }
    }

    /// A broker answers in order, so the unanswered request would block every heartbeat on this connection.
    fn fail_connection_if_overdue(&self, brokers: &mut Brokers<'_>) {
        let Some(sent_request) = self.request.sent_request() else { return };
        if brokers.context.poll_timer(self.times_out_at).is_ready() {
            brokers.sockets[sent_request.socket()].connection.fail(Error::TimedOut);
        }
    }

    fn on_attempt_ended(&mut self, brokers: &mut Brokers<'_>, socket: SocketSlot, source: Result<Source, Error>) {
        let report_at = match (source, self.state) {
            (Ok(Source::Chosen), _) => {
                if brokers.context.last_error() == Some(NOT_CHOSEN) {
                    brokers.context.clear_last_error();
                }
                self.state = CheckState::Passed;
                return;
            }
            // A failed request does not undo an earlier answer.
            (_, CheckState::NotChosen { report_at }) => report_at,
            (Ok(Source::Default), _) => brokers.context.time_after_ms(brokers.context.grace_period_ms()),
            (Err(error), _) => {
                warn!(
                    "the group's share.auto.offset.reset cannot be checked, and its default can skip jobs: {}",
                    error
                );
                self.state = CheckState::Passed;
                return;
            }
        };
        self.state = CheckState::NotChosen { report_at };
        self.request.back_off(&mut brokers.context);
        if brokers.context.now() < report_at {
            brokers.context.set_last_error(NOT_CHOSEN);
        } else {
            warn_if!(brokers.admit_broker_warning(socket, NOT_CHOSEN), "{}", NOT_CHOSEN);
            brokers.context.report_error(NOT_CHOSEN);
        }
    }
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

fn poll_source(brokers: &mut Brokers<'_>, sent_request: SentRequest, window_len: usize) -> Poll<Result<Source, Error>> {
    // Reading such a response would fail the connection with an error that stops the application.
    if let Some(len) = sent_request.response_len(&brokers.sockets).filter(|len| *len > window_len) {
        sent_request.abandon(&mut brokers.sockets);
        return Poll::Ready(Err(Resource::Window.too_small_error(len)));
    }
    let response =
        sent_request.poll_whole_response::<DescribeConfigsRequest<'_>, _>(brokers, |response, _| read_source(response));
    response.map(|source| source?)
}

fn read_source(response: &DescribeConfigsResponseView<'_>) -> Result<Source, Error> {
    let malformed = Error::from(ProtocolError::Malformed(API));
    let group = response.results.iter().next().ok_or(malformed)?;
    if !group.error_code.is_ok() {
        return Err(Error::Broker(API, group.error_code));
    }
    let config = group.configs.iter().find(|config| config.name == KEY).ok_or(malformed)?;
    match config.config_source {
        ..=0 => Err(malformed), // the broker does not know the source
        DEFAULT_SOURCE => Ok(Source::Default),
        _ => Ok(Source::Chosen),
    }
}
