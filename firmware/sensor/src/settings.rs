//! Where the readings go, and how often.

use core::num::NonZeroU32;
use embassy_time::Duration;
use kafka_view_client::Sasl;
use kafka_view_client::adapters::EmbassyClock;
use kafka_view_client::outbox::OutboxConfig;
use kafka_view_tls::TlsConfig;

/// The settings of a sensor.
pub struct Settings<'a> {
    /// The bootstrap servers, such as `a:9093,b:9093`.
    pub bootstrap: &'a str,
    /// The login.
    pub sasl: Sasl<'a>,
    /// The root CAs to trust, each a certificate in DER.
    pub root_cas: &'a [&'a [u8]],
    /// The topic. Default: `readings`.
    pub topic: &'a str,
    /// The key of the records, which selects their partition. Default: `sensor-1`.
    pub name: &'a str,
    /// A clock that knows the date. The sensor does not connect while that clock lacks one. Default: `None`.
    ///
    /// With `None`, the expiry of certificates goes unchecked, and the topic needs `message.timestamp.type=LogAppendTime`.
    pub wall_clock: Option<EmbassyClock>,
    /// The SNTP server that dates the readings if there is no `wall_clock`. It needs one of the [`SOCKETS`](crate::SOCKETS).
    /// Default: `None`.
    pub sntp_server: Option<&'a str>,
    /// The time between two readings. Default: 10 s.
    pub interval: Duration,
    /// The sensor forwards at its first wake, and then once in this many. Default: 6.
    pub wakes_per_forward: NonZeroU32,
    /// How long joining the network may take, with DHCP. Default: 30 s.
    pub join_timeout: Duration,
    /// How long forwarding may take after that, including connecting to the bootstrap server and to the leader. Default: 60 s.
    pub flush_timeout: Duration,
    /// How long DNS, TCP and the TLS handshake may take together. Each dead DNS server takes up to 15 s. Default: 40 s.
    pub connect_timeout_ms: u32,
}

impl<'a> Settings<'a> {
    /// The default settings for a cluster.
    pub const fn new(bootstrap: &'a str, sasl: Sasl<'a>, root_cas: &'a [&'a [u8]]) -> Self {
        Settings {
            bootstrap,
            sasl,
            root_cas,
            topic: "readings",
            name: "sensor-1",
            wall_clock: None,
            sntp_server: None,
            interval: Duration::from_secs(10),
            wakes_per_forward: NonZeroU32::new(6).expect("it is not 0"),
            join_timeout: Duration::from_secs(30),
            flush_timeout: Duration::from_secs(60),
            connect_timeout_ms: 40_000,
        }
    }

    /// How long a wake may take before the board counts as stuck.
    ///
    /// No timeout interrupts a handshake's arithmetic, so this allows a minute for one that starts at the last moment.
    pub fn watchdog_timeout(&self) -> Duration {
        self.join_timeout + self.flush_timeout + self.lookup_timeout() + Duration::from_secs(60)
    }

    /// How long resolving the name of the SNTP server may take.
    pub(crate) fn lookup_timeout(&self) -> Duration {
        Duration::from_millis(self.connect_timeout_ms.into())
    }

    pub(crate) fn clock(&self) -> EmbassyClock {
        self.wall_clock.unwrap_or_default()
    }

    pub(crate) fn tls_config(&self) -> TlsConfig<'a> {
        let config = TlsConfig::new(self.root_cas);
        match self.wall_clock {
            Some(_) => config,
            None => config.ignore_expiry_without_date(),
        }
    }

    pub(crate) fn outbox_config(&self) -> OutboxConfig<'a> {
        let mut config = OutboxConfig::new(self.bootstrap);
        config.producer.client.client_id = self.name;
        config.producer.client.sasl = Some(self.sasl);
        config.producer.client.connect_timeout_ms = self.connect_timeout_ms;
        config.producer.log_append_time = self.wall_clock.is_none();
        config
    }
}

/// The login for a mechanism, as Kafka spells it. Returns `None` for any but PLAIN and SCRAM.
pub const fn sasl<'a>(mechanism: &str, user: &'a str, password: &'a str) -> Option<Sasl<'a>> {
    match mechanism.as_bytes() {
        b"PLAIN" => Some(Sasl::plain(user, password)),
        b"SCRAM-SHA-256" => Some(Sasl::scram_sha_256(user, password)),
        b"SCRAM-SHA-512" => Some(Sasl::scram_sha_512(user, password)),
        _ => None,
    }
}

/// The [`Settings`] for the cluster that the environment names at build time.
#[macro_export]
macro_rules! settings_from_env {
    () => {
        $crate::Settings::new(
            env!("KAFKA_BOOTSTRAP", "set KAFKA_BOOTSTRAP to the cluster's HOST:PORT"),
            $crate::sasl(
                env!("KAFKA_MECHANISM", "set KAFKA_MECHANISM to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"),
                env!("KAFKA_USER", "set KAFKA_USER to the user name or API key"),
                env!("KAFKA_PASSWORD", "set KAFKA_PASSWORD to the password or API secret"),
            )
            .expect("KAFKA_MECHANISM must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"),
            &[include_bytes!(env!("KAFKA_ROOT_CA", "set KAFKA_ROOT_CA to the absolute path of the root CA, in DER"))],
        )
    };
}
