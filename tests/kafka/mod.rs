//! Comparisons with Kafka's own schemas, classes and brokers. `cargo test` ignores those that need Kafka.
//!
//! | in this folder | job |
//! |---|---|
//! | `cluster`, `pom.xml` | downloads Kafka, and runs its brokers and tools |
//! | `oracle` | Kafka's readers and writers behind a pipe |
//! | `run` | runs the ignored tests |
//! | `tenant-proxy` | tests `examples/tenant_proxy.rs` with real clients |
//! | `converse` | records and shows a conversation of Kafka's clients |
//! | `new-schemas` | prints what the declarations need for a Kafka release |
//! | `harness.sh` | setup and cleanup for every script that starts a cluster |
//! | `java/`, `tools/` | the Java and Rust programs that the tests and scripts run |

mod answers;
mod differences;
mod kcat;
mod launcher;
mod mutator;
mod records;
mod remote_log;
mod schemas;
mod share;
