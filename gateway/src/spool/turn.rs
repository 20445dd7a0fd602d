//! When a topic asks the [`LinkBudget`] for a turn, and when it gives the turn back.
//!
//! A turn lasts for one round if other topics wait, and otherwise for as long as the topic has something to forward. A
//! [`Setback`] ends it too.

use super::append::MAX_RECORD_LEN;
use super::link_budget::{LinkBudget, Need, SMALL_ROUND_LEN, Ticket};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// One topic's use of the link.
pub struct TurnTaker {
    budget: Arc<LinkBudget>,
    turn: Option<Turn>,
    /// The latest setback since the backlog last moved.
    setback: Option<Setback>,
    /// How long the topic's connections stay open without a request.
    idle_time: Duration,
    /// The bytes of the backlog when it was last observed.
    backlog_len: u64,
    /// The average size of the backlog's records.
    record_len: u64,
    /// The limit with which the open round was built. It is unknown for a round that was recovered from the file.
    open_round_limit: u64,
    /// When the backlog last shrank, unless the topic's connections have closed since.
    forwarded_at: Option<Instant>,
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

/// Why a topic loses its turn.
#[derive(Clone, Copy, PartialEq)]
pub enum Setback {
    /// A connection has timed out or broken. The link may be unable to carry so many rounds, so the topic queues again.
    Loss,
    /// No topic reaches the cluster. A few keep trying, and the others queue behind them.
    Outage,
    /// The link works, but a broker refuses the topic's connections or records. The topic retries without a turn
    /// whenever its backoff allows. Its new rounds are small, but an open round or a large record may exceed the budget.
    Refusal,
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
            idle_time,
            backlog_len: 0,
            record_len: 0,
            open_round_limit: u64::MAX,
            forwarded_at: None,
        }
    }

    /// Counts the bytes by which the backlog has shrunk as forwarded. Call it between forwarding and appending, and vice versa.
    pub fn observe_backlog(&mut self, len: u64, records: u64) {
        if len < self.backlog_len {
            self.forwarded_at = Some(Instant::now());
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

    /// Ends the turn. A topic that is already retrying during an outage keeps its turn.
    pub fn on_setback(&mut self, setback: Setback) {
        match (self.setback, setback) {
            (Some(Setback::Outage), Setback::Outage) => return,
            (_, Setback::Outage) => self.budget.on_outage(),
            // Only the first loss counts, or a silent broker would keep the budget small.
            (None, Setback::Loss) => self.budget.on_loss(),
            (_, Setback::Loss | Setback::Refusal) => {}
        }
        self.setback = Some(setback);
        self.leave();
    }

    /// Ends an outage. The topic then connects like a new one, so it need not wait for retries at a silent broker.
    pub fn on_link_up(&mut self) {
        if self.setback == Some(Setback::Outage) {
            self.setback = None;
            self.forwarded_at = None;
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
            self.forwarded_at.take_if(|at| at.elapsed() >= self.idle_time);
        }
        let decision = match self.need(has_open_round) {
            Some(need) => self.take_turn(need, has_open_round),
            None if has_open_round => TurnDecision::FinishRound,
            None => TurnDecision::Forward(SMALL_ROUND_LEN),
        };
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

    fn need(&self, has_open_round: bool) -> Option<Need> {
        let is_connected = self.forwarded_at.is_some();
        let largest_round_len = self.backlog_len.min(MAX_RECORD_LEN as u64);
        // Neither an open round nor a record can be made smaller.
        let open_round_len = if has_open_round { self.open_round_limit.min(largest_round_len) } else { 0 };
        let first_round_len = open_round_len.max(self.record_len);
        match self.setback {
            None if is_connected => Some(Need::Send(largest_round_len)),
            None => Some(Need::Connect(first_round_len)),
            Some(Setback::Loss | Setback::Outage) => Some(Need::Retry(first_round_len)),
            Some(Setback::Refusal) => None,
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
    async fn refused_topics_neither_hold_a_turn_nor_wait_for_one() {
        let mut topics = topics::<34>();
        assert_eq!(running(&mut topics), [0, 1, 2, 3]);
        topics[..30].iter_mut().for_each(|topic| topic.on_setback(Setback::Refusal));
        assert_eq!(running(&mut topics).len(), 34);
        assert_eq!([topics[0].decide(false), topics[0].decide(true)], [Forward(SMALL_ROUND_LEN), FinishRound]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_few_topics_keep_trying_in_an_outage_and_one_that_times_out_makes_way() {
        let mut topics = topics::<6>();
        topics.iter_mut().for_each(|topic| topic.on_setback(Setback::Outage));
        assert_eq!(running(&mut topics), [0, 1, 2, 3]);
        topics[0].on_setback(Setback::Outage);
        topics[1].on_setback(Setback::Loss);
        assert_eq!(running(&mut topics), [0, 2, 3, 4]);
    }

    #[tokio::test(start_paused = true)]
    async fn unanswered_rounds_make_room_after_an_outage_but_not_after_a_loss() {
        for (setback, expected) in [(Setback::Outage, 8), (Setback::Loss, 4)] {
            let mut topics = topics::<12>();
            topics[0].observe_latency(Duration::from_millis(10));
            topics.iter_mut().for_each(|topic| topic.on_setback(setback));
            running(&mut topics);
            advance(Duration::from_secs(3600)).await;
            topics.iter_mut().for_each(TurnTaker::on_link_up);
            assert_eq!(running(&mut topics).len(), 4);
            advance(Duration::from_secs(1)).await;
            assert_eq!(running(&mut topics).len(), expected);
        }
    }
}
