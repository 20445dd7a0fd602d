//! The limits that a reload also applies to open connections.

use super::process::ProcessState;
use crate::config::{self, Config, Limits};
use crate::failure::Side;
use crate::policy::quota::Quota;
use crate::transport::memory::Pool;
use std::sync::Arc;

/// What the connections of a listener may use. Each pair is for requests and responses.
pub struct Budget {
    pub limits: Limits,
    /// The listener's parts of the memory for large messages.
    memory: [Arc<Pool>; 2],
    pub quotas: Option<Arc<[Quota; 2]>>,
    bytes_per_second: Option<u64>,
}

impl Budget {
    pub fn new(config: &Config, listener: &config::Listener, process: &ProcessState) -> Self {
        Budget {
            limits: config.limits,
            memory: [&process.requests, &process.responses].map(|pool| pool.part(config.memory_per_listener())),
            quotas: listener.bytes_per_second.map(|bytes| Arc::new([Quota::new(bytes), Quota::new(bytes)])),
            bytes_per_second: listener.bytes_per_second,
        }
    }

    /// The memory for large messages from `sender`.
    pub fn pool(&self, sender: Side) -> &Arc<Pool> {
        let [requests, responses] = &self.memory;
        if sender == Side::Client { requests } else { responses }
    }

    /// Applies a reload. A pool or quota whose size is unchanged keeps its current usage.
    pub fn update(&mut self, new: Budget) {
        self.limits = new.limits;
        for (pool, new) in self.memory.iter_mut().zip(new.memory) {
            if pool.bytes != new.bytes {
                *pool = new;
            }
        }
        if self.bytes_per_second != new.bytes_per_second {
            (self.quotas, self.bytes_per_second) = (new.quotas, new.bytes_per_second);
        }
    }
}
