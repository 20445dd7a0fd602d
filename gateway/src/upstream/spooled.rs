//! Which spooled topics to ask the cluster about, and when. A topic without records costs nothing after its first description.

use crate::sync::lock;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout_at};

/// How old the view of an idle link may get, and that of a topic in use.
///
/// A new producer waits for a fresh description of its topic if the latest one is older than this. A description that would refuse a
/// record is refreshed sooner, because the topic may have just gained partitions or a higher limit.
pub const REFRESH_INTERVAL: Duration = Duration::from_secs(300);

/// The first pause after the cluster has not shown a topic.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// The longest pause between two questions while a topic's description keeps refusing records.
const MAX_DOUBT_PAUSE: Duration = Duration::from_secs(60);

/// The longest that a client waits for a description, even while the cluster keeps answering.
const MAX_DESCRIPTION_WAIT: Duration = Duration::from_secs(10);

/// The most topics in one question. Their settings take about three seconds to cross a link of 20 kbit/s.
pub(super) const MAX_TOPICS_PER_QUESTION: usize = 32;

/// The topics of one configuration's spools.
#[derive(Default)]
pub struct SpooledTopics {
    state: Mutex<State>,
    changed: Notify,
    has_answer: Notify,
}

#[derive(Default)]
struct State {
    topics: BTreeMap<String, Topic>,
    /// Whether an outbox has lost the link since the latest question.
    is_check_requested: bool,
    /// The ID of the cluster that has answered last.
    cluster_id: Option<String>,
    /// When the cluster last answered a request.
    answered_at: Option<Instant>,
}

#[derive(Default)]
struct Topic {
    answer: Option<Answer>,
    /// When it first had records or a new producer since the answer.
    used_at: Option<Instant>,
    /// How old its description must be before it is doubted again. It doubles while the doubts go on.
    doubt_pause: Duration,
}

#[derive(Clone, Copy)]
enum Answer {
    Found { at: Instant },
    Missing { at: Instant, pause: Duration },
}

impl SpooledTopics {
    pub fn add(&self, name: &str) {
        lock(&self.state).topics.entry(name.into()).or_default();
    }

    pub(super) fn is_empty(&self) -> bool {
        lock(&self.state).topics.is_empty()
    }

    /// Whether the cluster did not show a topic when it was last asked.
    pub fn is_missing(&self, name: &str) -> bool {
        lock(&self.state).topics.get(name).is_some_and(Topic::is_missing)
    }

    /// Notes that a topic has records or a new producer, so that its description has to stay fresh.
    pub fn mark_used(&self, name: &str) {
        if let Some(topic) = lock(&self.state).topics.get_mut(name).filter(|topic| topic.used_at.is_none()) {
            topic.used_at = Some(Instant::now());
            self.changed.notify_one();
        }
    }

    /// Forgets a topic's description if it is at least `min_age` old, so that it is asked for at once.
    pub(super) fn forget_description(&self, name: &str, min_age: Duration) {
        let topics = &mut lock(&self.state).topics;
        let Some(topic) = topics.get_mut(name) else { return };
        let Some(Answer::Found { at }) = topic.answer else { return };
        let pause = topic.doubt_pause.max(min_age);
        if at.elapsed() >= pause {
            let has_doubted_lately = at.elapsed() < 2 * pause;
            let doubt_pause = if has_doubted_lately { MAX_DOUBT_PAUSE.min(2 * pause) } else { Duration::ZERO };
            *topic = Topic { answer: None, used_at: Some(Instant::now()), doubt_pause };
            self.changed.notify_one();
        }
    }

    /// Waits until the question for a topic in use is answered, if that question is due. All callers give up once the cluster has
    /// been silent for `patience` since then, so a link that is down delays only the first of them.
    pub(super) async fn wait_for_answer(&self, name: &str, patience: Duration) {
        loop {
            let has_answer = self.has_answer.notified();
            let Some(deadline) = lock(&self.state).answer_deadline(name, patience) else { return };
            if timeout_at(deadline, has_answer).await.is_err() {
                return;
            }
        }
    }

    /// Notes the cluster ID of a Metadata response, and forgets all answers if they came from another cluster.
    pub(super) fn on_metadata(&self, id: Option<&str>) {
        let state = &mut *lock(&self.state);
        if state.cluster_id.as_deref() != id {
            state.cluster_id = id.map(String::from);
            state.topics.values_mut().for_each(|topic| topic.answer = None);
        }
        state.answered_at = Some(Instant::now());
        self.has_answer.notify_waiters();
    }

    /// Makes a question due at once, to check the link.
    pub(super) fn request_check(&self) {
        lock(&self.state).is_check_requested = true;
        self.changed.notify_one();
    }

    /// Waits until a question is due, after an answer just now. Returns its topics, or none if it only checks the link.
    pub(super) async fn next_question(&self) -> Vec<String> {
        let check_at = Instant::now() + REFRESH_INTERVAL;
        loop {
            let due_at = lock(&self.state).next_question_at(check_at);
            if due_at <= Instant::now() {
                return lock(&self.state).due_topics();
            }
            tokio::select! {
                () = self.changed.notified() => {}
                () = sleep_until(due_at) => {}
            }
        }
    }

    /// Notes whether the cluster has shown a topic.
    pub(super) fn answered(&self, name: &str, is_found: bool) {
        let State { topics, answered_at, .. } = &mut *lock(&self.state);
        let at = Instant::now();
        *answered_at = Some(at);
        // Unused topics that are missing share one question per interval.
        let missing = topics.values().filter(|topic| topic.is_missing()).count();
        let max_pause = REFRESH_INTERVAL.saturating_mul(missing.try_into().unwrap_or(u32::MAX));
        let Some(topic) = topics.get_mut(name) else { return };
        topic.used_at = None;
        topic.answer = Some(match topic.answer {
            _ if is_found => Answer::Found { at },
            Some(Answer::Missing { pause, .. }) => Answer::Missing { at, pause: (pause * 2).min(max_pause) },
            _ => Answer::Missing { at, pause: MIN_PAUSE },
        });
        self.has_answer.notify_waiters();
    }
}

impl State {
    /// Any answer shows that the link works, so a topic that is due by `check_at` replaces the check.
    fn next_question_at(&mut self, check_at: Instant) -> Instant {
        let now = Instant::now();
        let check_at = if std::mem::take(&mut self.is_check_requested) { now } else { check_at };
        self.topics.values().filter_map(|topic| topic.due_at(now)).fold(check_at, Instant::min)
    }

    /// The topics for the next question. Those that a client may be waiting for come first.
    fn due_topics(&self) -> Vec<String> {
        let now = Instant::now();
        let mut due: Vec<_> =
            self.topics.iter().filter(|(_, topic)| topic.due_at(now).is_some_and(|at| at <= now)).collect();
        due.sort_by_key(|(_, topic)| (topic.outdated_since().is_none(), topic.due_at(now)));
        due.into_iter().take(MAX_TOPICS_PER_QUESTION).map(|(name, _)| name.clone()).collect()
    }

    /// When to stop waiting for a topic's description, or `None` if there is no reason to wait.
    fn answer_deadline(&self, name: &str, patience: Duration) -> Option<Instant> {
        let outdated_since = self.topics.get(name)?.outdated_since()?;
        let silent_since = self.answered_at.map_or(outdated_since, |at| at.max(outdated_since));
        Some((silent_since + patience).min(outdated_since + MAX_DESCRIPTION_WAIT))
    }
}

impl Topic {
    fn is_missing(&self) -> bool {
        matches!(self.answer, Some(Answer::Missing { .. }))
    }

    /// Since when the topic has been in use without a recent description.
    fn outdated_since(&self) -> Option<Instant> {
        let used_at = self.used_at?;
        match self.answer {
            None => Some(used_at),
            Some(Answer::Found { at }) => {
                Some(used_at.max(at + REFRESH_INTERVAL)).filter(|since| *since <= Instant::now())
            }
            Some(Answer::Missing { .. }) => None,
        }
    }

    fn due_at(&self, now: Instant) -> Option<Instant> {
        match self.answer {
            None => Some(now),
            Some(Answer::Found { at }) => self.used_at.map(|_| at + REFRESH_INTERVAL),
            Some(Answer::Missing { at, pause }) if self.used_at.is_some() => Some(at + pause.min(REFRESH_INTERVAL)),
            Some(Answer::Missing { at, pause }) => Some(at + pause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{sleep, timeout};

    fn topics(prefix: &str, count: usize) -> SpooledTopics {
        let topics = SpooledTopics::default();
        (0..count).for_each(|number| topics.add(&format!("{prefix}{number}")));
        topics
    }

    /// The questions within a time, each with its second. Topics whose names start with "typo" are missing.
    async fn questions(topics: &SpooledTopics, seconds: u64) -> Vec<(u64, String)> {
        let (start, mut asked) = (Instant::now(), Vec::new());
        let ask = async {
            loop {
                let names = topics.next_question().await;
                names.iter().for_each(|name| topics.answered(name, !name.starts_with("typo")));
                asked.push((start.elapsed().as_secs(), names.join(" ")));
            }
        };
        let _ = timeout(Duration::from_secs(seconds), ask).await;
        asked
    }

    #[tokio::test(start_paused = true)]
    async fn idle_topics_are_described_once_and_the_link_is_checked_every_five_minutes() {
        let topics = topics("t", 50);
        let asked = questions(&topics, 1).await;
        assert_eq!(Vec::from_iter(asked.iter().map(|(_, names)| names.split(' ').count())), [32, 18]);
        assert_eq!(questions(&topics, 901).await, [300, 600, 900].map(|second| (second, String::new())));
        topics.request_check();
        assert_eq!(questions(&topics, 1).await, [(0, String::new())]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_topic_in_use_is_refreshed_once_its_description_is_old() {
        let topics = topics("t", 2);
        let write = async {
            for pause in [10, 990] {
                sleep(Duration::from_secs(pause)).await;
                topics.mark_used("t1");
            }
        };
        let (asked, ()) = tokio::join!(questions(&topics, 1001), write);
        let expected = [(0, "t0 t1"), (300, "t1"), (600, ""), (900, ""), (1000, "t1")];
        assert_eq!(asked, expected.map(|(second, name)| (second, name.into())));
    }

    #[tokio::test(start_paused = true)]
    async fn constant_refusals_cause_ever_rarer_questions() {
        let topics = topics("t", 1);
        let refuse = async {
            for _ in 0..2000 {
                sleep(Duration::from_millis(100)).await;
                topics.forget_description("t0", Duration::from_secs(5));
            }
        };
        let (asked, ()) = tokio::join!(questions(&topics, 200), refuse);
        assert_eq!(asked, [0, 5, 15, 35, 75, 135, 195].map(|second| (second, "t0".into())));
    }

    #[tokio::test(start_paused = true)]
    async fn a_returning_producer_waits_for_the_answer_but_not_for_a_dead_link() {
        let topics = topics("t", 1);
        let wait = async || {
            let start = Instant::now();
            topics.mark_used("t0");
            topics.wait_for_answer("t0", Duration::from_secs(2)).await;
            start.elapsed().as_millis()
        };
        questions(&topics, 1).await;
        assert_eq!(wait().await, 0);
        questions(&topics, 3600).await;
        let answer = async {
            sleep(Duration::from_millis(500)).await;
            questions(&topics, 3600).await
        };
        assert_eq!(tokio::join!(wait(), answer).0, 500);
        assert_eq!([wait().await, wait().await], [2000, 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_producer_of_many_topics_waits_while_the_cluster_keeps_answering() {
        const ROUND_TRIP: Duration = Duration::from_millis(600);
        for (count, expected_ms) in [(12, 1200), (100, 4800), (1000, 10_000)] {
            let topics = topics("t", count);
            let names = Vec::from_iter((0..count).map(|number| format!("t{number}")));
            names.iter().for_each(|name| topics.mark_used(name));
            let answer = async {
                loop {
                    let asked = topics.next_question().await;
                    sleep(ROUND_TRIP).await;
                    topics.on_metadata(None);
                    sleep(ROUND_TRIP).await;
                    asked.iter().for_each(|name| topics.answered(name, true));
                }
            };
            let wait = async {
                for name in &names {
                    topics.wait_for_answer(name, Duration::from_secs(1)).await;
                }
            };
            let start = Instant::now();
            tokio::select! {
                () = answer => {}
                () = wait => {}
            }
            assert_eq!(start.elapsed().as_millis(), expected_ms);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn another_cluster_is_asked_for_all_topics() {
        let topics = topics("t", 2);
        for (id, expected) in [("first", "t0 t1"), ("first", ""), ("second", "t0 t1")] {
            topics.on_metadata(Some(id));
            assert_eq!(String::from_iter(questions(&topics, 1).await.into_iter().map(|(_, names)| names)), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn missing_topics_are_asked_for_soon_and_then_rarely() {
        let asked = questions(&topics("typo", 1), 1200).await;
        assert!(asked.iter().all(|(_, name)| name == "typo0"));
        let seconds: Vec<_> = asked.iter().map(|(second, _)| *second).collect();
        assert_eq!(seconds, [0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 811, 1111]);

        let many = topics("typo", 50);
        questions(&many, 86_400).await;
        assert!(questions(&many, 86_400).await.len() <= 2 * 86_400 / 300 + 50);
    }
}
