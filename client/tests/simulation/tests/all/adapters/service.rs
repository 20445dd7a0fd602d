//! What a service on a host uses: the builder, owned and shared clients, TLS and properties.

#[cfg(not(kafka_view_small))]
mod allocator;
mod builder;
mod busy_select;
mod connectors;
pub(super) mod deadline;
mod departure;
mod dropped_producer;
#[cfg(unix)]
mod forked;
mod handles;
mod interrupted_writes;
#[cfg(not(kafka_view_small))]
mod large_records;
mod mistakes;
mod own_process;
mod owned;
mod owned_outbox;
mod partition_count;
#[cfg(target_os = "linux")]
mod plaintext_login;
mod producer_thread;
mod properties;
mod property_templates;
mod refused_records;
mod share;
#[cfg(not(kafka_view_small))]
mod slow_links;
mod tcp_broker;
mod tls;
mod tokens;
mod unheard;
mod waiting_senders;
