//! Shares the link among all topics, which would otherwise connect and send at once, and time out together.
//!
//! A topic needs a granted [`Ticket`] to use the link. One [`Window`] limits the bytes of the rounds, and another the number of topics
//! that connect. They are separate because a handshake mostly loads the downlink, which may be much wider than the uplink.

use super::window::Window;
use crate::sync::lock;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The budget of an unknown link. A link of 20 kbit/s carries it in eight seconds.
const MIN_CAPACITY: u64 = 20 << 10;

/// This many topics can always send at once, and as many can connect, so that a silent broker does not leave the link idle.
const MIN_TURNS: u64 = 4;

/// Rounds that overtake the queue may add this fraction to the budget. It is too small for a large round, so topics with few records
/// need not wait for those with many, and cannot starve them.
const EXPRESS_DIVISOR: u64 = 8;

/// A round is overdue once it has taken this many times as long as the slowest recent one, or as the link's latency. Its broker is
/// probably silent, so it no longer counts against the budget.
const OVERDUE_FACTOR: u32 = 2;
const MIN_OVERDUE_TIME: Duration = Duration::from_secs(1);

/// What a round costs besides its records.
const ROUND_OVERHEAD: u64 = 512;

/// A first round up to this size counts as a part of the handshake.
const SMALL_ROUND_LEN: u64 = 1 << 10;

/// The budget of one link, and the topics that use it or wait for it.
pub struct LinkBudget(Mutex<State>);

/// What a topic wants to do, with the bytes of its round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Need {
    /// To send on the connections that it has.
    Send(u64),
    /// To connect, and send a first round.
    Connect(u64),
    /// To connect again after a first loss.
    Reconnect(u64),
    /// To connect again after repeated losses, or during an outage. Such topics never keep all others from connecting.
    Retry(u64),
}

/// A topic's place in the queue, and then its turn. Dropping it gives up either.
pub struct Ticket {
    budget: Arc<LinkBudget>,
    /// It also identifies the ticket.
    notify: Arc<Notify>,
}

struct State {
    rounds: Window,
    handshakes: Window,
    /// How long it takes to connect, log in and get an answer. It is zero until that is known.
    latency: Duration,
    /// How long the slowest recent round has taken.
    round_time: Duration,
    /// In the order of their arrival.
    entries: Vec<Entry>,
}

struct Entry {
    need: Need,
    grant: Option<Grant>,
    notify: Arc<Notify>,
}

#[derive(Clone, Copy)]
struct Grant {
    lane: Lane,
    round_started_at: Instant,
}

/// The part of the budget that a round takes.
#[derive(Clone, Copy)]
enum Lane {
    /// The larger part, which the topics get in the order of their arrival.
    Main,
    Express,
}

/// What the granted tickets take of the budget.
#[derive(Default)]
struct Usage {
    capacity: u64,
    max_handshakes: u64,
    main_bytes: u64,
    express_bytes: u64,
    first_round_bytes: u64,
    connects: u64,
    reconnects: u64,
    retries: u64,
}

impl Default for LinkBudget {
    fn default() -> Self {
        LinkBudget(Mutex::new(State {
            rounds: Window::new(MIN_CAPACITY),
            handshakes: Window::new(MIN_TURNS),
            latency: Duration::ZERO,
            round_time: Duration::ZERO,
            entries: Vec::new(),
        }))
    }
}

impl LinkBudget {
    /// Joins the queue. The ticket is granted at once if the budget has room.
    pub fn join(self: &Arc<Self>, need: Need) -> Ticket {
        let notify = Arc::new(Notify::new());
        self.change(|state| state.entries.push(Entry { need, grant: None, notify: notify.clone() }));
        Ticket { budget: self.clone(), notify }
    }

    /// Notes that a new connection has taken `time` until its first response.
    pub fn on_handshake(&self, time: Duration) {
        self.change(|state| state.handshakes.on_response(1, state.usage().handshakes(), time));
    }

    /// Notes that a topic has lost a connection, perhaps because the link has become narrower.
    pub fn on_loss(&self) {
        lock(&self.0).rounds.reset();
    }

    /// Notes an outage. The link that returns may be another one.
    pub fn on_outage(&self) {
        let mut state = lock(&self.0);
        state.rounds.reset();
        state.handshakes.reset();
    }

    pub fn set_latency(&self, latency: Duration) {
        lock(&self.0).latency = latency;
    }

    /// Changes the state, and then grants each waiting ticket that fits, oldest first.
    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = lock(&self.0);
        change(&mut state);
        let mut usage = state.usage();
        let mut is_main_lane_open = true;
        for entry in state.entries.iter_mut().filter(|entry| entry.grant.is_none()) {
            let is_send = matches!(entry.need, Need::Send(_));
            if is_send && !usage.has_room_for(entry.need, Lane::Main) {
                is_main_lane_open = false;
            }
            let lane = if is_main_lane_open { Lane::Main } else { Lane::Express };
            if usage.has_room_for(entry.need, lane) {
                usage.add(entry.need, lane);
                entry.grant = Some(Grant { lane, round_started_at: Instant::now() });
                entry.notify.notify_one();
            }
        }
    }
}

impl Ticket {
    pub fn is_granted(&self) -> bool {
        lock(&self.budget.0).entry_of(self).grant.is_some()
    }

    /// Waits until the ticket is granted. It is cancel-safe.
    pub async fn granted(&self) {
        while !self.is_granted() {
            self.notify.notified().await;
        }
    }

    /// Changes the need, and keeps the place in the queue or the turn.
    pub fn set_need(&self, need: Need) {
        self.budget.change(|state| {
            let entry = state.entry_of(self);
            // The outage that has just ended does not count toward the round's time.
            if let (Need::Retry(_), Need::Connect(_), Some(grant)) = (entry.need, need, &mut entry.grant) {
                grant.round_started_at = Instant::now();
            }
            entry.need = need;
        });
    }

    /// Gives up the turn, but keeps the place in the queue.
    pub fn requeue(&self, need: Need) {
        self.budget.change(|state| {
            let entry = state.entry_of(self);
            entry.need = need;
            entry.grant = None;
        });
    }

    /// Notes that the cluster has refused a round. Its time shows how long rounds take, but a refusal never grows the budget.
    pub fn on_round_refused(&self) {
        let mut state = lock(&self.budget.0);
        if let Entry { need: Need::Send(_) | Need::Connect(_), grant: Some(grant), .. } = *state.entry_of(self) {
            state.add_round_time(grant.round_started_at.elapsed());
        }
    }

    /// Notes that the cluster has acknowledged a round of `len` bytes.
    pub fn on_round_ended(&self, len: u64) {
        self.budget.change(|state| {
            let entry = state.entry_of(self);
            let Some(grant) = &mut entry.grant else { return };
            let time = grant.round_started_at.elapsed();
            grant.round_started_at = Instant::now();
            match entry.need {
                Need::Send(_) => {
                    state.add_round_time(time);
                    state.rounds.on_response(len, state.usage().main_bytes, time);
                }
                // The time includes the handshakes, so it says little about the link's rate.
                Need::Connect(_) => state.add_round_time(time),
                // It may have lasted for a whole outage.
                Need::Reconnect(_) | Need::Retry(_) => {}
            }
        });
    }

    /// Whether the turn should end, because other topics wait for it or the budget is overdrawn.
    pub fn is_contended(&self) -> bool {
        let mut state = lock(&self.budget.0);
        let is_waiting_to_send = |entry: &Entry| entry.grant.is_none() && matches!(entry.need, Need::Send(_));
        match state.entry_of(self).need {
            Need::Send(_) => state.usage().is_overdrawn() || state.entries.iter().any(is_waiting_to_send),
            // A turn for connecting covers only the first round.
            Need::Connect(_) | Need::Reconnect(_) | Need::Retry(_) => state.entries.len() > 1,
        }
    }

    /// The most bytes for the turn's next round. There is no limit if no other topic needs the link.
    pub fn max_round_len(&self) -> u64 {
        let mut state = lock(&self.budget.0);
        let topics = state.entries.len() as u64;
        match state.entry_of(self).need {
            _ if topics == 1 => u64::MAX,
            Need::Send(_) => state.rounds.size() / topics.min(MIN_TURNS),
            Need::Connect(_) | Need::Reconnect(_) | Need::Retry(_) => SMALL_ROUND_LEN.max(state.rounds.size() / topics),
        }
    }

    fn owns(&self, entry: &Entry) -> bool {
        Arc::ptr_eq(&self.notify, &entry.notify)
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.budget.change(|state| state.entries.retain(|entry| !self.owns(entry)));
    }
}

impl State {
    #[expect(clippy::expect_used, reason = "only dropping a ticket removes its entry")]
    fn entry_of(&mut self, ticket: &Ticket) -> &mut Entry {
        self.entries.iter_mut().find(|entry| ticket.owns(entry)).expect("a ticket has an entry")
    }

    fn add_round_time(&mut self, time: Duration) {
        self.round_time = time.max((3 * self.round_time + time) / 4);
    }

    fn usage(&self) -> Usage {
        let mut usage =
            Usage { capacity: self.rounds.size(), max_handshakes: self.handshakes.size(), ..Usage::default() };
        let overdue_time = (self.latency.max(self.round_time) * OVERDUE_FACTOR).max(MIN_OVERDUE_TIME);
        for entry in &self.entries {
            let Some(grant) = entry.grant else { continue };
            // A slow link may have caused a loss, so the turn after a loss always counts.
            let can_be_overdue = matches!(entry.need, Need::Send(_) | Need::Connect(_)) && !self.latency.is_zero();
            if !can_be_overdue || grant.round_started_at.elapsed() < overdue_time {
                usage.add(entry.need, grant.lane);
            }
        }
        usage
    }
}

impl Usage {
    fn add(&mut self, need: Need, lane: Lane) {
        let cost = self.cost_of(need);
        match (need, lane) {
            (Need::Send(_), Lane::Main) => self.main_bytes += cost,
            (Need::Send(_), Lane::Express) => self.express_bytes += cost,
            (Need::Connect(_), _) => self.connects += 1,
            (Need::Reconnect(_), _) => self.reconnects += 1,
            (Need::Retry(_), _) => self.retries += 1,
        }
        if !matches!(need, Need::Send(_)) {
            self.first_round_bytes += cost;
        }
    }

    fn has_room_for(&self, need: Need, lane: Lane) -> bool {
        let cost = self.cost_of(need);
        let can_connect =
            self.handshakes() < self.max_handshakes && cost <= self.capacity.saturating_sub(self.first_round_bytes);
        match (need, lane) {
            (Need::Send(_), Lane::Main) => self.main_bytes + cost <= self.capacity,
            (Need::Send(_), Lane::Express) => self.express_bytes + cost <= self.capacity / EXPRESS_DIVISOR,
            (Need::Connect(_), _) => can_connect || self.connects == 0,
            (Need::Reconnect(_), _) => can_connect || self.reconnects == 0,
            (Need::Retry(_), _) => can_connect,
        }
    }

    fn handshakes(&self) -> u64 {
        self.connects + self.reconnects + self.retries
    }

    fn is_overdrawn(&self) -> bool {
        self.main_bytes + self.express_bytes > self.capacity + self.capacity / EXPRESS_DIVISOR
    }

    /// A round never counts for more than its share. A topic whose broker has fallen silent therefore leaves the rest to the
    /// others, even when the budget has shrunk since its turn began.
    fn cost_of(&self, need: Need) -> u64 {
        let len = match need {
            Need::Send(len) => len.saturating_add(ROUND_OVERHEAD),
            Need::Connect(len) | Need::Reconnect(len) | Need::Retry(len) => len.saturating_sub(SMALL_ROUND_LEN),
        };
        len.min(self.capacity / MIN_TURNS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{advance, timeout};

    const LARGE: Need = Need::Send(1 << 20);

    fn join(budget: &Arc<LinkBudget>, need: Need, count: usize) -> Vec<Ticket> {
        (0..count).map(|_| budget.join(need)).collect()
    }

    fn granted(tickets: &[Ticket]) -> usize {
        tickets.iter().filter(|ticket| ticket.is_granted()).count()
    }

    #[tokio::test(start_paused = true)]
    async fn large_backlogs_take_turns_and_let_a_small_one_pass() {
        let budget = Arc::default();
        let mut tickets = join(&budget, LARGE, 6);
        assert_eq!(granted(&tickets), 4);
        assert!(tickets.iter().all(Ticket::is_contended));
        assert!(budget.join(Need::Send(200)).is_granted());

        let last = tickets.remove(5);
        tickets.remove(0);
        assert!(granted(&tickets) == 4 && timeout(MIN_OVERDUE_TIME, last.granted()).await.is_err());
        tickets.remove(0);
        last.granted().await;
        assert!(!last.is_contended());
    }

    #[tokio::test(start_paused = true)]
    async fn small_rounds_do_not_starve_a_large_one() {
        let budget = Arc::default();
        let mut small = join(&budget, Need::Send(20), 50);
        let large = budget.join(LARGE);
        for _ in 0..50 {
            small.remove(0);
            small.push(budget.join(Need::Send(20)));
        }
        assert!(large.is_granted());
    }

    #[tokio::test(start_paused = true)]
    async fn an_overdue_round_makes_room_unless_all_rounds_are_slow() {
        for need in [LARGE, Need::Connect(0)] {
            let budget = Arc::<LinkBudget>::default();
            budget.set_latency(Duration::from_millis(10));
            let outage = budget.join(Need::Retry(0));
            advance(Duration::from_secs(3600)).await;
            outage.on_round_ended(0);
            drop(outage);
            let tickets = join(&budget, need, 20);
            let granted_after = async |seconds| {
                advance(Duration::from_secs(seconds)).await;
                tickets[19].set_need(need);
                granted(&tickets)
            };
            assert_eq!([granted_after(0).await, granted_after(1).await], [4, 8]);
            advance(Duration::from_secs(9)).await;
            tickets[0].on_round_ended(0);
            assert_eq!([granted_after(5).await, granted_after(20).await], [8, 12]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_budget_grows_with_prompt_rounds_and_stays_until_a_loss() {
        let budget = Arc::<LinkBudget>::default();
        let first = budget.join(LARGE);
        assert_eq!(first.max_round_len(), u64::MAX);
        let others = join(&budget, LARGE, 49);
        assert_eq!((granted(&others), first.max_round_len()), (3, 5 << 10));
        for _ in 0..25 {
            advance(Duration::from_millis(50)).await;
            first.on_round_ended(first.max_round_len().min(1 << 20));
        }
        advance(Duration::from_secs(3600)).await;
        assert_eq!((granted(&others), first.is_contended()), (49, false));
        budget.on_loss();
        assert_eq!((first.max_round_len(), first.is_contended()), (5 << 10, true));
    }

    #[tokio::test(start_paused = true)]
    async fn prompt_handshakes_let_more_topics_connect_unless_their_rounds_are_large() {
        for (round_len, ms_per_handshake, expected) in [(1000, 0, 50), (1000, 1000, 6), (100_000, 0, 4)] {
            let budget = Arc::<LinkBudget>::default();
            let tickets = join(&budget, Need::Retry(round_len), 50);
            let mut answered = 0;
            for _ in 0..4 {
                let connecting = granted(&tickets);
                let time = Duration::from_millis(1800 + ms_per_handshake * connecting as u64);
                (answered..connecting).for_each(|_| budget.on_handshake(time));
                answered = connecting;
            }
            assert_eq!(granted(&tickets), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn failing_topics_hold_up_neither_a_connected_nor_a_new_one() {
        let budget = Arc::<LinkBudget>::default();
        let _silent = budget.join(LARGE);
        let failing = join(&budget, Need::Retry(1 << 20), 20);
        let new = join(&budget, Need::Connect(0), 2);
        let connected = join(&budget, LARGE, 4);
        assert_eq!([granted(&failing), granted(&new), granted(&connected)], [4, 1, 3]);
    }
}
