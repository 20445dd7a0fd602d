//! What a service on a host uses: owned and shared clients, TLS and properties.

mod busy_select;
mod departure;
mod owned;
mod properties;
mod property_templates;
mod tls;
mod waiting_senders;
