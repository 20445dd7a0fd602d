//! What can go wrong with one request.

use crate::choose::Choose;
use kafka_view::{ApiKey, ErrorCode};
use test_support::rng::Rng;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    None,
    /// The connection closes before the broker has read the request.
    LoseRequest,
    /// The broker handles the request, and the connection closes.
    LoseResponse,
    /// The connection closes in the middle of the response.
    CutResponse,
    /// The broker handles this request and later ones, but nothing reaches the client any more.
    Silence,
    /// The broker handles the request late, even if the client has given up on it.
    Delay(u64),
    /// The response pauses in the middle.
    Stall(u64),
    Throttle(i32),
    /// Answers a ShareFetch with this throttle time and without its records, as Kafka does over a quota.
    ThrottleAndDrop(i32),
    /// The request fails without effect.
    Error(ErrorCode),
    /// One partition, counted through all topics, fails without effect.
    PartitionError(usize, ErrorCode),
    /// The leader appends the batches, and then answers with an error.
    ErrorAfterAppend(ErrorCode),
    /// A byte of the fetched records changes on the way.
    Corrupt,
    /// The fetched records end within their first batch, which Kafka never does.
    CutFirstBatch,
    /// A long poll without records returns at once.
    NoWait,
    /// A ShareFetch also acquires records of this partition, whether or not its session has it.
    Unrequested(usize),
}

/// Errors of `ReplicaManager` and `DelayedProduce` that can follow an append.
const AFTER_APPEND: [ErrorCode; 5] = [
    ErrorCode::REQUEST_TIMED_OUT,
    ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode::NOT_LEADER_OR_FOLLOWER,
    ErrorCode::KAFKA_STORAGE_ERROR,
    ErrorCode::UNKNOWN_SERVER_ERROR,
];

/// Decides the fault of each request, by script or at random.
pub struct Faults {
    rng: Rng,
    script: Vec<(ApiKey, Fault)>,
    /// The percentage of requests with a random fault.
    pub percent: usize,
    /// Leaves out the errors after which a client may give up.
    pub only_retriable: bool,
    /// Each schedule uses only some kinds, which makes long runs of one kind likely (swarm testing).
    kinds: Vec<usize>,
}

impl Faults {
    pub(super) fn new(seed: u64) -> Self {
        let mut rng = Rng::new(!seed);
        let kinds = (0..2 + rng.below(8)).map(|_| rng.below(12)).collect();
        Faults { rng, script: Vec::new(), percent: 0, only_retriable: false, kinds }
    }

    /// Sets the faults of the next requests of an API.
    pub fn script(&mut self, api: ApiKey, faults: impl IntoIterator<Item = Fault>) {
        self.script.extend(faults.into_iter().map(|fault| (api, fault)));
    }

    /// Drops the scripted faults that no request has met.
    pub fn clear_script(&mut self) {
        self.script.clear();
    }

    pub fn is_script_finished(&self) -> bool {
        self.script.is_empty()
    }

    pub(super) fn next(&mut self, api: ApiKey, partitions: usize) -> Fault {
        if let Some(at) = self.script.iter().position(|(scripted, _)| *scripted == api) {
            return self.script.remove(at).1;
        }
        // Most connections have to get past the login for anything else to be tested.
        let is_setup =
            matches!(api, ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE | ApiKey::METADATA);
        if self.rng.below(if is_setup { 600 } else { 100 }) >= self.percent {
            return Fault::None;
        }
        let fault = match self.rng.choose(&self.kinds) {
            0 => Fault::LoseRequest,
            1 => Fault::LoseResponse,
            2 => Fault::CutResponse,
            3 => Fault::Silence,
            4 => Fault::Delay(self.rng.choose(&[20, 300, 2500, 7000])),
            5 => Fault::Stall(self.rng.duration(8000)),
            6 => Fault::Throttle(self.rng.duration(8000) as i32),
            7 | 8 => Fault::Error(self.code(api)),
            9 | 10 => Fault::PartitionError(self.rng.below(partitions), self.code(api)),
            _ if api == ApiKey::PRODUCE => Fault::ErrorAfterAppend(self.rng.choose(&AFTER_APPEND)),
            _ if api == ApiKey::SHARE_FETCH && self.rng.one_in(2) => {
                [Fault::NoWait, Fault::Unrequested(self.rng.below(partitions))][self.rng.below(2)]
            }
            _ => Fault::Corrupt,
        };
        match fault {
            Fault::Error(code) | Fault::PartitionError(_, code) | Fault::ErrorAfterAppend(code)
                if self.only_retriable && !code.is_retriable() =>
            {
                Fault::LoseResponse
            }
            _ => fault,
        }
    }

    /// Any code, also one that Kafka does not have yet. Half of them are typical of the API.
    fn code(&mut self, api: ApiKey) -> ErrorCode {
        use ErrorCode as E;
        if self.rng.one_in(2) {
            return Some(self.rng.choose(E::ALL)).filter(|code| !code.is_ok()).unwrap_or(ErrorCode(999));
        }
        self.rng.choose(match api {
            ApiKey::PRODUCE => {
                &[E::NOT_ENOUGH_REPLICAS, E::MESSAGE_TOO_LARGE, E::INVALID_RECORD, E::UNKNOWN_PRODUCER_ID]
            }
            ApiKey::METADATA => &[E::LEADER_NOT_AVAILABLE, E::UNKNOWN_TOPIC_OR_PARTITION],
            ApiKey::FETCH | ApiKey::LIST_OFFSETS => &[E::UNKNOWN_LEADER_EPOCH, E::OFFSET_NOT_AVAILABLE],
            ApiKey::SHARE_FETCH => &[E::SHARE_SESSION_LIMIT_REACHED, E::INVALID_SHARE_SESSION_EPOCH],
            ApiKey::SHARE_ACKNOWLEDGE => &[E::INVALID_RECORD_STATE, E::INVALID_SHARE_SESSION_EPOCH],
            ApiKey::CONSUMER_GROUP_HEARTBEAT => {
                &[E::NOT_COORDINATOR, E::COORDINATOR_LOAD_IN_PROGRESS, E::FENCED_MEMBER_EPOCH]
            }
            _ => &[E::COORDINATOR_LOAD_IN_PROGRESS, E::COORDINATOR_NOT_AVAILABLE, E::NOT_COORDINATOR],
        })
    }
}
