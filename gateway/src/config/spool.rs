//! `[listener.spool]`.

use super::forms;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Makes a listener store records on disk, and forward them when the cluster is reachable.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "the table [listener.spool]")]
pub struct Spool {
    /// Each topic gets a folder in it.
    pub dir: PathBuf,
    /// The ID of the cluster to forward to. By default, it is the first one that gets records.
    pub cluster_id: Option<String>,
    /// The brokers' `producer.id.expiration.ms`, if it is not a day.
    #[serde(default, deserialize_with = "forms::seconds")]
    pub producer_expiry_seconds: Option<u64>,
    /// By the names that clients use.
    pub topics: BTreeMap<String, SpoolTopic>,
}

#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { size = \"1GiB\", partitions = 12 }")]
pub struct SpoolTopic {
    /// The bytes of the file for its backlog.
    #[serde(deserialize_with = "forms::size::<u64, _, _>")]
    pub size: u64,
    /// The number of partitions that clients see until the cluster has been seen once.
    #[serde(deserialize_with = "forms::number::<u16, _, _>")]
    pub partitions: u16,
    /// The bytes of the file for records that the cluster refuses.
    #[serde(default = "default_refused_size", deserialize_with = "forms::size::<u64, _, _>")]
    pub refused_size: u64,
    /// How long a record waits for others before it is forwarded.
    #[serde(default, deserialize_with = "forms::seconds")]
    pub linger_seconds: u64,
    /// Whether waiting and new records leave a partition that the cluster lacks.
    #[serde(default)]
    pub repartition: bool,
}

impl SpoolTopic {
    /// A smaller file could not take each batch that clients send by default.
    pub const MIN_SIZE: u64 = 16 << 20;
}

impl Spool {
    /// A relative `dir` starts at the state directory that systemd provides, or else at the working directory.
    pub fn path(&self) -> PathBuf {
        let state = std::env::var_os("STATE_DIRECTORY").and_then(|all| std::env::split_paths(&all).next());
        state.unwrap_or_default().join(&self.dir)
    }

    /// Whether `dir` has something that a shell would expand: a leading `~`, or a variable.
    pub fn expects_expansion(&self) -> bool {
        let dir = self.dir.to_string_lossy();
        let is_variable =
            |rest: &str| rest.starts_with(|char: char| char.is_ascii_alphabetic() || "_{(".contains(char));
        dir.starts_with('~') || dir.split('$').skip(1).any(is_variable)
    }
}

/// Whether Kafka allows a name. Such a name is also safe as that of a folder, and as a label.
pub fn is_topic_name(name: &str) -> bool {
    (1..=249).contains(&name.len())
        && !matches!(name, "." | "..")
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn default_refused_size() -> u64 {
    SpoolTopic::MIN_SIZE
}
