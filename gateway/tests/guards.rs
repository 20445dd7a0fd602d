//! What restricted listeners let through. docs/gateway/isolation.md describes it.

#[allow(dead_code, reason = "these tests need only a part of it")]
mod support;

mod guards {
    mod audit;
    mod escapes;
    mod librdkafka;
    mod memory;
    mod mutants;
    mod property;
    mod readers;
    mod unreadable;
}

const TENANT: &str = "prefix = \"a.\"";
const READ_ONLY: &str = "read_only = true";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
