//! What restricted listeners let through. docs/gateway/isolation.md describes it.

mod audit;
mod escapes;
mod librdkafka;
mod memory;
mod mutants;
mod property;
mod readers;
mod start_offset;
mod streaming;
mod unreadable;

const TENANT: &str = "prefix = \"a.\"";
const READ_ONLY: &str = "read_only = true";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// The least memory that the gateway accepts.
const SMALL_POOL: &str = "[limits]\nbuffer = 65536\nmemory = 327680";
