//! Runs the Rust blocks of the READMEs, the changelog and every page in `docs/` as doctests.
//!
//! `tests/repo/docs.rs` fails if a page is missing here.

#![cfg(doctest)]

#[doc = include_str!("../../README.md")]
mod readme {}

#[doc = include_str!("../../CHANGELOG.md")]
mod changelog {}

#[doc = include_str!("../../client/README.md")]
mod client_readme {}

#[doc = include_str!("../../firmware/README.md")]
mod firmware_readme {}

#[doc = include_str!("../../firmware/sensor/README.md")]
mod firmware_sensor_readme {}

#[doc = include_str!("../../docs/README.md")]
mod index {}

#[doc = include_str!("../../docs/client/brokers.md")]
mod client_brokers {}

#[doc = include_str!("../../docs/client/consuming.md")]
mod client_consuming {}

#[doc = include_str!("../../docs/client/device-tls.md")]
mod client_device_tls {}

#[doc = include_str!("../../docs/client/embassy-net.md")]
mod client_embassy_net {}

#[doc = include_str!("../../docs/client/groups.md")]
mod client_groups {}

#[doc = include_str!("../../docs/client/links.md")]
mod client_links {}

#[doc = include_str!("../../docs/client/outbox-format.md")]
mod client_outbox_format {}

#[doc = include_str!("../../docs/client/outbox.md")]
mod client_outbox {}

#[doc = include_str!("../../docs/client/producing.md")]
mod client_producing {}

#[doc = include_str!("../../docs/client/services.md")]
mod client_services {}

#[doc = include_str!("../../docs/client/tls.md")]
mod client_tls {}

#[doc = include_str!("../../docs/client/without-a-heap.md")]
mod client_without_a_heap {}

#[doc = include_str!("../../docs/command/captures.md")]
mod command_captures {}

#[doc = include_str!("../../docs/command/json.md")]
mod command_json {}

#[doc = include_str!("../../docs/command/overview.md")]
mod command_overview {}

#[doc = include_str!("../../docs/compatibility.md")]
mod compatibility {}

#[doc = include_str!("../../docs/contributing/architecture.md")]
mod contributing_architecture {}

#[doc = include_str!("../../docs/contributing/internals.md")]
mod contributing_internals {}

#[doc = include_str!("../../docs/contributing/releasing.md")]
mod contributing_releasing {}

#[doc = include_str!("../../docs/contributing/testing.md")]
mod contributing_testing {}

#[doc = include_str!("../../docs/embedded.md")]
mod embedded {}

#[doc = include_str!("../../docs/features.md")]
mod features {}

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

#[doc = include_str!("../../docs/gateway/spool-format.md")]
mod gateway_spool_format {}

#[doc = include_str!("../../docs/gateway/spool-operations.md")]
mod gateway_spool_operations {}

#[doc = include_str!("../../docs/gateway/spool.md")]
mod gateway_spool {}

#[doc = include_str!("../../docs/performance.md")]
mod performance {}

#[doc = include_str!("../../docs/performance/client-sizes.md")]
mod performance_client_sizes {}

#[doc = include_str!("../../docs/performance/client.md")]
mod performance_client {}

#[doc = include_str!("../../docs/performance/gateway.md")]
mod performance_gateway {}

#[doc = include_str!("../../docs/performance/links.md")]
mod performance_links {}

#[doc = include_str!("../../docs/performance/outbox.md")]
mod performance_outbox {}

#[doc = include_str!("../../docs/performance/sizes.md")]
mod performance_sizes {}

#[doc = include_str!("../../docs/performance/spool.md")]
mod performance_spool {}

#[doc = include_str!("../../docs/proxies.md")]
mod proxies {}

#[doc = include_str!("../../docs/reading.md")]
mod reading {}

#[doc = include_str!("../../docs/relay-firmware.md")]
mod relay_firmware {}

// That page tells users to copy this file, and says that it also compiles with the smoltcp that embassy-net uses.
#[doc = "```"]
#[doc = include_str!("../../firmware/relay/src/slot.rs")]
#[doc = "```"]
mod relay_firmware_slot {}

#[doc = include_str!("../../docs/share-groups.md")]
mod share_groups {}

#[doc = include_str!("../../docs/taps.md")]
mod taps {}

#[doc = include_str!("../../docs/wire-format.md")]
mod wire_format {}

#[doc = include_str!("../../docs/writing.md")]
mod writing {}
