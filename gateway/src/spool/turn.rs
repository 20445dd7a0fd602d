//! When a topic asks the [`LinkBudget`] for a turn, and when it gives the turn back.
//!
//! Every attempt to forward needs a turn. A turn is one attempt: it ends with a [`Setback`], or with its round if other topics wait.
//! During an outage, a few topics keep their turns between attempts.

use super::append::MAX_RECORD_LEN;
use super::link_budget::{LinkBudget, Need, Ticket};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// After this many breaks in a row, a topic loses its place in the queue, because its own broker may be closing the connections.
const MAX_BREAKS: u32 = 3;

/// One topic's use of the link.
pub struct TurnTaker {
    budget: Arc<LinkBudget>,
    turn: Option<Turn>,
    /// The latest setback since the backlog last moved.
    setback: Option<Setback>,
    /// The breaks and losses since the cluster last answered a round.
    losses: u32,
    /// How long the topic's connections stay open without a request.
    idle_time: Duration,
    /// The bytes of the backlog when it was last observed.
    backlog_len: u64,
    /// The average size of the backlog's records.
    record_len: u64,
    /// The limit with which the open round was built. It is unknown for a round that was recovered from the file.
    open_round_limit: u64,
    /// When the cluster last answered a round, unless the topic's connections have closed since.
    answered_at: Option<Instant>,
}

struct Turn {
    ticket: Ticket,
    stage: TurnStage,
}

#[derive(Clone, Copy, PartialEq)]
enum TurnStage {
    Queued,
    Started,
    HasForwarded,
}

/// How an attempt has failed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Setback {
    /// A working connection has broken. The topic keeps its place in the queue, because the next topic may have to bootstrap,
    /// and the link may break again before that topic can send.
    Break,
    /// A connection has timed out, or its handshake was cut. The link may be unable to carry so many rounds.
    Loss,
    /// No topic reaches the cluster. A few keep their turns, and the others queue behind them.
    Outage,
    RefusedConnection,
    /// The topic's connections work, but the cluster does not take its records.
    RefusedRequest,
}

/// What the topic may do now.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TurnDecision {
    Wait,
    /// The topic may forward. A new round should not exceed this many bytes.
    Forward(u64),
    /// The turn ends with the open round.
    FinishRound,
}

impl TurnTaker {
    pub fn new(budget: Arc<LinkBudget>, idle_time: Duration) -> Self {
        TurnTaker {
            budget,
            turn: None,
            setback: None,
            losses: 0,
            idle_time,
            backlog_len: 0,
            record_len: 0,
            open_round_limit: u64::MAX,
            answered_at: None,
        }
    }

    /// Counts the bytes by which the backlog has shrunk as forwarded. Call it between forwarding and appending, and vice versa.
    pub fn observe_backlog(&mut self, len: u64, records: u64) {
        if len < self.backlog_len {
            self.on_round_answered();
            self.setback = None;
            if let Some(turn) = self.turn.as_mut().filter(|turn| turn.stage != TurnStage::Queued) {
                turn.stage = TurnStage::HasForwarded;
                turn.ticket.on_round_ended(self.backlog_len - len);
            }
        }
        self.backlog_len = len;
        self.record_len = len.checked_div(records).unwrap_or(0);
    }

    pub fn observe_latency(&self, latency: Duration) {
        self.budget.set_latency(latency);
    }

    /// Ends the turn after a failed attempt, unless an outage continues.
    pub fn on_setback(&mut self, setback: Setback, has_open_round: bool) {
        let previous = self.setback.replace(setback);
        match setback {
            Setback::Outage if previous == Some(Setback::Outage) => return,
            Setback::Outage => self.budget.on_outage(),
            Setback::Break | Setback::Loss => {
                self.losses = self.losses.saturating_add(1);
                // Only the first loss counts, or a silent broker would keep the budget small.
                if previous.is_none() {
                    self.budget.on_loss();
                }
            }
            Setback::RefusedConnection => self.answered_at = None,
            Setback::RefusedRequest => {
                self.on_round_answered();
                if let Some(turn) = &self.turn {
                    turn.ticket.on_round_refused();
                }
            }
        }
        let need = self.need(has_open_round);
        match &mut self.turn {
            Some(turn) if setback == Setback::Break && self.losses <= MAX_BREAKS => {
                turn.stage = TurnStage::Queued;
                turn.ticket.requeue(need);
            }
            _ => self.leave(),
        }
    }

    fn on_round_answered(&mut self) {
        self.answered_at = Some(Instant::now());
        self.losses = 0;
    }

    /// Ends an outage. The topic then connects like a new one, so it need not wait for retries at a silent broker.
    pub fn on_link_up(&mut self) {
        if self.setback == Some(Setback::Outage) {
            self.setback = None;
            self.answered_at = None;
        }
    }

    /// Gives up the turn or the place in the queue.
    pub fn leave(&mut self) {
        self.turn = None;
    }

    pub fn is_queued(&self) -> bool {
        self.turn.as_ref().is_some_and(|turn| turn.stage == TurnStage::Queued)
    }

    pub fn setback(&self) -> Option<Setback> {
        self.setback
    }

    /// Waits until [`decide`](Self::decide) would start the turn. It is cancel-safe.
    pub async fn granted(&self) {
        if let Some(turn) = &self.turn {
            turn.ticket.granted().await;
        }
    }

    /// Decides for a topic that has records to forward.
    pub fn decide(&mut self, has_open_round: bool) -> TurnDecision {
        // Connections are idle only between turns.
        if self.turn.is_none() || self.is_queued() {
            self.answered_at.take_if(|at| at.elapsed() >= self.idle_time);
        }
        let decision = self.take_turn(self.need(has_open_round), has_open_round);
        if let (TurnDecision::Forward(limit), false) = (decision, has_open_round) {
            self.open_round_limit = limit;
        }
        decision
    }

    fn take_turn(&mut self, need: Need, has_open_round: bool) -> TurnDecision {
        self.turn
            .take_if(|turn| turn.stage == TurnStage::HasForwarded && !has_open_round && turn.ticket.is_contended());
        let turn = self.turn.get_or_insert_with(|| Turn { ticket: self.budget.join(need), stage: TurnStage::Queued });
        turn.ticket.set_need(need);
        if turn.stage == TurnStage::Queued {
            if !turn.ticket.is_granted() {
                return TurnDecision::Wait;
            }
            turn.stage = TurnStage::Started;
        }
        if has_open_round && turn.ticket.is_contended() {
            return TurnDecision::FinishRound;
        }
        TurnDecision::Forward(turn.ticket.max_round_len())
    }

    fn need(&self, has_open_round: bool) -> Need {
        let is_connected = self.answered_at.is_some();
        let largest_round_len = self.backlog_len.min(MAX_RECORD_LEN as u64);
        // Neither an open round nor a record can be made smaller.
        let open_round_len = if has_open_round { self.open_round_limit.min(largest_round_len) } else { 0 };
        let first_round_len = open_round_len.max(self.record_len);
        match self.setback {
            Some(Setback::Break | Setback::Loss) if self.losses == 1 => Need::Reconnect(first_round_len),
            Some(Setback::Break | Setback::Loss | Setback::Outage) => Need::Retry(first_round_len),
            _ if is_connected => Need::Send(largest_round_len),
            _ => Need::Connect(first_round_len),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TurnDecision::*;
    use super::*;
    use tokio::time::advance;

    fn topics<const N: usize>() -> [TurnTaker; N] {
        let budget = Arc::<LinkBudget>::default();
        let mut topics = [(); N].map(|()| TurnTaker::new(budget.clone(), Duration::from_secs(540)));
        topics.iter_mut().for_each(|topic| topic.observe_backlog(1 << 20, 10_000));
        topics
    }

    fn end_round(topic: &mut TurnTaker) {
        topic.observe_backlog(topic.backlog_len - 100, 10_000);
    }

    /// The indexes of the topics that may use the link.
    fn running(topics: &mut [TurnTaker]) -> Vec<usize> {
        (0..topics.len()).filter(|index| topics[*index].decide(false) != Wait).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_topic_keeps_its_turn() {
        let [mut topic] = topics();
        for has_open_round in [false, true, false] {
            assert_eq!(topic.decide(has_open_round), Forward(u64::MAX));
            end_round(&mut topic);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_topic_gets_one_round_while_others_wait() {
        let mut topics = topics::<20>();
        let mut rounds = [0; 20];
        for _ in 0..100 {
            running(&mut topics);
            let senders = running(&mut topics);
            assert!((4..=8).contains(&senders.len()), "{senders:?}");
            advance(Duration::from_secs(1)).await;
            for index in senders {
                topics[index].decide(true);
                end_round(&mut topics[index]);
                rounds[index] += 1;
            }
        }
        assert!(rounds.iter().all(|rounds| (19..=26).contains(rounds)), "{rounds:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_topic_needs_a_new_turn_for_each_attempt() {
        for setback in [Setback::RefusedRequest, Setback::RefusedConnection] {
            let mut topics = topics::<12>();
            topics.iter_mut().for_each(|topic| topic.on_setback(setback, false));
            for expected in [[0, 1, 2, 3], [4, 5, 6, 7], [8, 9, 10, 11], [0, 1, 2, 3]] {
                assert_eq!(running(&mut topics), expected);
                for index in expected {
                    topics[index].on_setback(setback, false);
                }
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_topic_keeps_its_place_through_a_few_breaks() {
        let mut topics = topics::<6>();
        for _ in 0..=MAX_BREAKS {
            assert_eq!(running(&mut topics), [0, 1, 2, 3]);
            topics[0].on_setback(Setback::Break, false);
        }
        assert_eq!(running(&mut topics), [1, 2, 3, 4]);
    }

    #[tokio::test(start_paused = true)]
    async fn topics_at_a_silent_broker_do_not_keep_another_from_reconnecting() {
        let mut topics = topics::<10>();
        for _ in 0..2 {
            topics[..9].iter_mut().for_each(|topic| topic.on_setback(Setback::Loss, false));
        }
        topics[9].on_setback(Setback::Break, false);
        assert_eq!(running(&mut topics), [0, 1, 2, 3, 9]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_break_lets_no_more_topics_reconnect_than_the_budget_allows() {
        let mut topics = topics::<8>();
        running(&mut topics);
        topics[..4].iter_mut().for_each(end_round);
        assert_eq!(running(&mut topics).len(), 8);
        topics.iter_mut().for_each(|topic| topic.on_setback(Setback::Break, false));
        assert_eq!(running(&mut topics).len(), 4);
    }

    #[tokio::test(start_paused = true)]
    async fn a_few_topics_keep_trying_in_an_outage_and_one_that_keeps_timing_out_makes_way() {
        let mut topics = topics::<6>();
        topics.iter_mut().for_each(|topic| topic.on_setback(Setback::Outage, false));
        assert_eq!(running(&mut topics), [0, 1, 2, 3]);
        topics[0].on_setback(Setback::Outage, false);
        topics[1].on_setback(Setback::Loss, false);
        topics[1].on_setback(Setback::Loss, false);
        assert_eq!(running(&mut topics), [0, 2, 3, 4]);
    }

    #[tokio::test(start_paused = true)]
    async fn unanswered_rounds_make_room_after_an_outage_but_not_after_a_loss() {
        for (setback, expected) in [(Setback::Outage, 8), (Setback::Loss, 4)] {
            let mut topics = topics::<12>();
            topics[0].observe_latency(Duration::from_millis(10));
            topics.iter_mut().for_each(|topic| topic.on_setback(setback, false));
            running(&mut topics);
            advance(Duration::from_secs(3600)).await;
            topics.iter_mut().for_each(TurnTaker::on_link_up);
            assert_eq!(running(&mut topics).len(), 4);
            advance(Duration::from_secs(1)).await;
            assert_eq!(running(&mut topics).len(), expected);
        }
    }
}
