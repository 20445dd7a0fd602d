//! TLS 1.3 for [`kafka_view_client`] on a microcontroller. It needs neither `std` nor a heap, except for RSA.
//!
//! A [`TlsConnector`] wraps any other connector, such as `&EmbassyConnector`. It sends the broker's name with SNI, verifies the
//! certificate chain up to your root CAs, and checks the name and the expiry. Verification cannot be turned off.
//!
//! ```
//! use kafka_view_client::adapters::{Clock, Connector, EmbeddedNetwork, Producer};
//! use kafka_view_client::producer::{Memory, ProducerConfig};
//! use kafka_view_tls::{BUFFER_LEN, TlsConfig, TlsConnector};
//!
//! /// `root_ca` is a certificate in DER, and `random` fills a slice from the hardware's generator.
//! async fn report(tcp: impl Connector, clock: impl Clock + Copy, root_ca: &[u8], mut random: impl FnMut(&mut [u8])) {
//!     let mut entropy = [0; 32];
//!     random(&mut entropy);
//!     let roots = [root_ca];
//!     let mut buffer = [0; BUFFER_LEN];
//!     let tls = TlsConnector::new(tcp, TlsConfig::new(&roots), clock, random, [&mut buffer]).unwrap();
//!     let network = EmbeddedNetwork::<_, _>::new(tls, clock, entropy);
//!
//!     let config = ProducerConfig::new("kafka.example.com:9093");
//!     let mut memory = Memory::<_>::new([0; 8192]);
//!     let mut producer = Producer::new(network, &config, &mut memory).unwrap();
//!     producer.send("readings", None, b"21.5").await.unwrap();
//!     producer.flush().await.unwrap();
//! }
//! ```
//!
//! A failure reaches the client as a [`NetworkError`](kafka_view_client::NetworkError) that names the cause, such as
//! `TlsUnknownCa`.
//!
//! # Features
//!
//! Without features, every certificate from the broker's up to the root must have a P-256 key and a SHA-256 signature. Public
//! CAs need more:
//!
//! | feature | adds |
//! |---|---|
//! | `rsa` | RSA keys of 2,048 to 4,096 bits. The `rsa` crate needs a heap |
//! | `p384` | P-384 keys |
//!
//! The key exchange always uses P-256, and the cipher is AES-128-GCM.

// embedded-tls runs the protocol, rustls-webpki verifies certificates, and RustCrypto's crates do the arithmetic. A received
// record passes through `transport`, embedded-tls with the `cipher`, and `stream`. Those three modules, `reassembly` and
// `transcript` keep from embedded-tls whatever it would mishandle.

#![no_std]
#![warn(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::missing_errors_doc,
    clippy::panic,
    clippy::undocumented_unsafe_blocks,
    clippy::unwrap_used,
    missing_docs
)]

mod algorithms;
#[allow(unsafe_code, reason = "embedded-tls never returns the buffers that it borrows")]
mod buffer;
mod chain;
mod cipher;
mod config;
mod connector;
mod error;
mod provider;
mod reassembly;
mod record;
mod stream;
mod transcript;
mod transport;
mod verifier;

pub use buffer::{BUFFER_LEN, MIN_BUFFER_LEN};
pub use config::{ClientCertificate, TlsConfig};
pub use connector::TlsConnector;
pub use error::ConfigError;
pub use stream::TlsStream;
