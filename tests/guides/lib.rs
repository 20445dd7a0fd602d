//! Runs the Rust blocks of the README and of every page in `docs/` as doctests.
//!
//! `tests/repo/docs.rs` fails if a page is missing here.

#![cfg(doctest)]

#[doc = include_str!("../../README.md")]
mod readme {}

#[doc = include_str!("../../client/README.md")]
mod client_readme {}

#[doc = include_str!("../../docs/architecture.md")]
mod architecture {}

#[doc = include_str!("../../docs/brokers.md")]
mod brokers {}

#[doc = include_str!("../../docs/captures.md")]
mod captures {}

#[doc = include_str!("../../docs/client.md")]
mod client {}

#[doc = include_str!("../../docs/command.md")]
mod command {}

#[doc = include_str!("../../docs/compatibility.md")]
mod compatibility {}

#[doc = include_str!("../../docs/consuming.md")]
mod consuming {}

#[doc = include_str!("../../docs/device-tls.md")]
mod device_tls {}

#[doc = include_str!("../../docs/embedded.md")]
mod embedded {}

#[doc = include_str!("../../docs/features.md")]
mod features {}

#[doc = include_str!("../../docs/firmware.md")]
mod firmware {}

#[doc = include_str!("../../docs/fuzzing.md")]
mod fuzzing {}

#[doc = include_str!("../../docs/gateway/configuration.md")]
mod gateway_configuration {}

#[doc = include_str!("../../docs/gateway/deployment.md")]
mod gateway_deployment {}

#[doc = include_str!("../../docs/gateway/isolation.md")]
mod gateway_isolation {}

#[doc = include_str!("../../docs/gateway/operations.md")]
mod gateway_operations {}

#[doc = include_str!("../../docs/gateway/overview.md")]
mod gateway_overview {}

#[doc = include_str!("../../docs/gateway/spool.md")]
mod gateway_spool {}

#[doc = include_str!("../../docs/gateway/spool-operations.md")]
mod gateway_spool_operations {}

#[doc = include_str!("../../docs/json.md")]
mod json {}

#[doc = include_str!("../../docs/links.md")]
mod links {}

#[doc = include_str!("../../docs/outbox.md")]
mod outbox {}

#[doc = include_str!("../../docs/outbox-format.md")]
mod outbox_format {}

#[doc = include_str!("../../docs/performance.md")]
mod performance {}

#[doc = include_str!("../../docs/performance/client.md")]
mod performance_client {}

#[doc = include_str!("../../docs/performance/client-sizes.md")]
mod performance_client_sizes {}

#[doc = include_str!("../../docs/performance/links.md")]
mod performance_links {}

#[doc = include_str!("../../docs/performance/outbox.md")]
mod performance_outbox {}

#[doc = include_str!("../../docs/performance/peers.md")]
mod performance_peers {}

#[doc = include_str!("../../docs/performance/sizes.md")]
mod performance_sizes {}

#[doc = include_str!("../../docs/performance/spool.md")]
mod performance_spool {}

#[doc = include_str!("../../docs/proxies.md")]
mod proxies {}

#[doc = include_str!("../../docs/reading.md")]
mod reading {}

#[doc = include_str!("../../docs/releasing.md")]
mod releasing {}

#[doc = include_str!("../../docs/groups.md")]
mod groups {}

#[doc = include_str!("../../docs/services.md")]
mod services {}

#[doc = include_str!("../../docs/spool-format.md")]
mod spool_format {}

#[doc = include_str!("../../docs/testing.md")]
mod testing {}

#[doc = include_str!("../../docs/tls.md")]
mod tls {}

#[doc = include_str!("../../docs/wire-format.md")]
mod wire_format {}

#[doc = include_str!("../../docs/without-a-heap.md")]
mod without_a_heap {}

#[doc = include_str!("../../docs/writing.md")]
mod writing {}
