//! The gateway's own login and requests, on a stream that is already connected.

use crate::config::{self, Address, Mechanism};
use crate::sync::heavy_future;
use crate::transport::connection::Connection;
use kafka_view::ApiKey;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::adapters::{self, TokioNetwork};
use kafka_view_client::{AuthError, Config, Error, NetworkError, ProtocolError, Sasl};
use std::sync::Arc;

/// Maximum number of the cluster's mechanisms in an error message.
const MAX_LISTED: usize = 16;

/// The room for a request without credentials, and for a response during the login.
const BUFFER_LEN: usize = 4 << 10;

/// The room for a node in a Metadata response, with the longest host name and a rack.
const NODE_LEN: usize = 320;

/// The stream is given, so the address is not used. The caller applies `limits.connect_seconds`.
const CONFIG: Config<'static> = {
    let mut config = Config::new("upstream");
    config.client_id = "kafka-view-gateway";
    config.connect_timeout_ms = u32::MAX;
    config.request_timeout_ms = u32::MAX;
    config.request_buffer_len = BUFFER_LEN;
    config
};

type Client<'m> = adapters::Connection<'m, TokioNetwork<Connection>>;

/// Credentials.
pub struct Login {
    mechanism: Mechanism,
    user: String,
    password: String,
}

impl Login {
    pub fn new(config: &config::Login) -> Result<Self, String> {
        Ok(Login {
            mechanism: config.mechanism,
            user: config.user.clone(),
            password: config.password().map_err(|error| error.to_string())?,
        })
    }

    /// Logs in on a new connection. SCRAM runs on another thread, because PBKDF2 can take a second.
    pub async fn run(self: Arc<Self>, stream: Connection) -> Result<Connection, String> {
        // Boxed, so that a session does not keep the client's memory for its lifetime.
        let (mechanism, login) = (self.mechanism, Box::pin(self.authenticate(stream)));
        if mechanism == Mechanism::Plain { login.await } else { heavy_future(login).await.ok_or("the login failed")? }
    }

    async fn authenticate(self: Arc<Self>, stream: Connection) -> Result<Connection, String> {
        let Login { mechanism, user, password } = &*self;
        let sasl = match mechanism {
            Mechanism::Plain => Sasl::plain(user, password),
            Mechanism::ScramSha256 => Sasl::scram_sha_256(user, password),
            Mechanism::ScramSha512 => Sasl::scram_sha_512(user, password),
            Mechanism::OAuthBearer => return Err("OAUTHBEARER takes no password".into()),
        };
        let mut config = CONFIG;
        config.sasl = Some(sasl);
        config.request_buffer_len += user.len() + password.len();
        let mut memory = vec![0; config.request_buffer_len + BUFFER_LEN];
        let mut client = client(stream, &config, &mut memory)?;
        match client.ready().await {
            Ok(()) => client.into_network().take_stream(0).ok_or_else(|| NetworkError::Closed.to_string()),
            Err(Error::Authentication(AuthError::Mechanism)) => {
                let offered = client.machine().offered_mechanisms().take(MAX_LISTED);
                let offered: Vec<_> = offered.map(|name| name.to_string()).collect();
                Err(format!("the cluster does not offer {}, but {}", sasl.mechanism(), offered.join(", ")))
            }
            Err(error @ (Error::Authentication(AuthError::Rejected) | Error::Broker(ApiKey::SASL_AUTHENTICATE, _))) => {
                let reason = client.machine().rejection_message().map_or(error.to_string(), |text| text.to_string());
                Err(format!("the cluster refuses the login of {user}: {reason}"))
            }
            Err(error) => Err(explain(&client, error)),
        }
    }
}

/// Asks for up to `limit` nodes of the cluster. `None` if the broker closes the connection instead.
pub async fn nodes(stream: Connection, limit: usize) -> Result<Option<Vec<(i32, Address)>>, String> {
    let no_topics: &[MetadataRequestTopic<'_>] = &[];
    let mut memory = vec![0; BUFFER_LEN + limit * NODE_LEN];
    let mut client = client(stream, &CONFIG, &mut memory)?;
    match client.call(&MetadataRequest::new(no_topics)).await {
        Ok(metadata) => {
            let nodes = metadata.brokers.iter().filter_map(|broker| {
                let address = Address { host: broker.host.to_string(), port: u16::try_from(broker.port).ok()? };
                Some((broker.node_id, address))
            });
            Ok(Some(nodes.take(limit).collect()))
        }
        Err(Error::Network(NetworkError::Closed)) => Ok(None),
        Err(error) => Err(explain(&client, error)),
    }
}

fn client<'m>(stream: Connection, config: &'m Config<'m>, memory: &'m mut [u8]) -> Result<Client<'m>, String> {
    let network = TokioNetwork::with_stream(stream).map_err(|error| error.to_string())?;
    Client::new(network, config, memory).map_err(|error| error.to_string())
}

fn explain(client: &Client<'_>, error: Error) -> String {
    match (error, client.network().last_error()) {
        (Error::Protocol(ProtocolError::Tls), _) => "it speaks TLS on this port: add [upstream.tls]".into(),
        (Error::Protocol(ProtocolError::NotKafka), _) => "it does not speak Kafka on this port".into(),
        (Error::Network(NetworkError::Tls | NetworkError::Other), Some(details)) => {
            // The details start with the unused address.
            let details = details.to_string();
            details.split_once(": ").map_or(&*details, |(_, reason)| reason).into()
        }
        _ => error.to_string(),
    }
}
