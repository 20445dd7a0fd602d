//! Classifies the reasons why a topic's backlog cannot be forwarded.

use crate::upstream::{Misconfiguration, Unanswered};
use kafka_view::ApiKey;
use kafka_view_client::outbox::{Obstacle, Status};
use kafka_view_client::{Error, NetworkError, ProtocolError};

/// Why a topic's backlog cannot be forwarded.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum ForwardingProblem {
    /// A broker's address has repeatedly failed to answer.
    #[error("{0}")]
    Unanswered(Unanswered),
    /// The outbox sees an outage, but the gateway knows that it will not end by itself.
    #[error("{0}")]
    Misconfigured(Misconfiguration),
    /// The bootstrap list leads to another cluster, whose ID is given once discovery has reached it too.
    #[error("{}", Obstacle::OtherCluster)]
    OtherCluster(Option<String>),
    #[error("{0}")]
    Obstacle(Obstacle),
}

impl ForwardingProblem {
    /// Returns the most informative problem: an obstacle that needs an operator, or else the `misconfiguration` that explains an
    /// outage, or else the `unanswered` address, or else the outbox's outage. The address ranks above the outage, because an answer
    /// from any other broker clears the outage.
    pub fn of(
        status: &Status,
        misconfiguration: Option<Misconfiguration>,
        unanswered: Option<Unanswered>,
        other_cluster_id: Option<&str>,
    ) -> Option<Self> {
        let obstacle = status.obstacle.map(|obstacle| match obstacle {
            Obstacle::OtherCluster => ForwardingProblem::OtherCluster(other_cluster_id.map(String::from)),
            obstacle => ForwardingProblem::Obstacle(obstacle),
        });
        if obstacle.as_ref().is_some_and(ForwardingProblem::needs_operator) {
            return obstacle;
        }
        // Without an outage, the topic's open connections may still work.
        let outage = unanswered.map(ForwardingProblem::Unanswered).or(obstacle)?;
        Some(misconfiguration.map_or(outage, ForwardingProblem::Misconfigured))
    }

    /// Whether the backlog is stuck until an operator repairs something.
    pub fn needs_operator(&self) -> bool {
        !matches!(self, ForwardingProblem::Unanswered(_) | ForwardingProblem::Obstacle(Obstacle::Outage(_)))
    }

    /// Whether SASL or TLS has failed. Such a failure affects all topics alike.
    pub fn is_refused_login(&self) -> bool {
        let ForwardingProblem::Obstacle(Obstacle::Fault(error)) = self else { return false };
        matches!(
            error,
            Error::Authentication(_)
                | Error::Broker(ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE, _)
                | Error::Network(NetworkError::Tls)
                | Error::Protocol(ProtocolError::Tls)
        )
    }

    /// Whether the link or a broker is to blame, and not the topic.
    pub fn is_link_down(&self) -> bool {
        !self.needs_operator() || self.is_refused_login() || matches!(self, ForwardingProblem::Misconfigured(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A topic that pauses until discovery notices a repair keeps its old outage, and never sees the refusal itself.
    #[test]
    fn a_misconfiguration_replaces_an_outage_and_nothing_else() {
        let misconfigured = ForwardingProblem::Misconfigured(Misconfiguration::MissingLogin);
        assert!(misconfigured.needs_operator() && misconfigured.is_link_down());
        for (obstacle, expected) in [
            (None, None),
            (Some(Obstacle::Outage(Error::TimedOut)), Some(misconfigured)),
            (Some(Obstacle::OtherCluster), Some(ForwardingProblem::OtherCluster(None))),
        ] {
            let mut status = Status::default();
            status.obstacle = obstacle;
            assert_eq!(ForwardingProblem::of(&status, Some(Misconfiguration::MissingLogin), None, None), expected);
        }
    }
}
