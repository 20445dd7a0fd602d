//! A connection for a node whose address is unknown, as after a restart with SASL passthrough.
//!
//! Another broker stands in until the gateway may ask it for the nodes, which takes the client's login. A client sends records with
//! acks=0 as soon as that has succeeded, and never again. So it learns of the success only if it has reached its node.

use super::broker::Broker;
use super::state::Session;
use crate::failure::Failure;
use crate::sync::lock;
use crate::transport::frame::Frame;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::{ApiKey, ErrorCode, frame};
use tokio::sync::oneshot::{self, Receiver};
use tokio::time::timeout;

impl Session<'_> {
    /// Whether a stand-in must not get this request.
    pub(super) fn needs_node(&self, api: ApiKey) -> bool {
        match api {
            ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE | ApiKey::METADATA => false,
            // If no login follows, the answer makes the client send its records.
            ApiKey::API_VERSIONS => self.listener.shared.upstream.names_nodes_to_gateway(),
            _ => true,
        }
    }

    /// Asks for the response to the next SASL token, if it goes to a stand-in and completes the login.
    pub(super) fn watch_login(&self, broker: &Broker<'_>) -> Option<Receiver<Vec<u8>>> {
        let (watcher, login) = broker.is_stand_in().then(oneshot::channel)?;
        *lock(&self.login_watcher) = Some(watcher);
        Some(login)
    }

    /// Hands over such a response: SaslAuthenticate of this version, or a bare token. `false` if it is for the client.
    pub(super) fn withholds_login(&self, frame: &Frame<'_>, version: Option<i16>) -> bool {
        let Some(watcher) = lock(&self.login_watcher).take().filter(|_| frame.is_whole()) else { return false };
        let is_complete = match version {
            Some(version) => frame::decode_response::<SaslAuthenticateRequest>(frame.content(), version)
                .is_ok_and(|(_, response)| response.error_code == ErrorCode::NONE && is_last(response.auth_bytes)),
            None => is_last(frame.content()),
        };
        is_complete && watcher.send(frame.bytes().to_vec()).is_ok()
    }

    /// Passes the response on if the broker turns out to be the node.
    pub(super) async fn confirm_login(&self, login: Receiver<Vec<u8>>, broker: &mut Broker<'_>) -> Result<(), Failure> {
        // The last bare token of GSSAPI gets no response.
        let Ok(Ok(response)) = timeout(self.listener.limits().connect(), login).await else { return Ok(()) };
        broker.find_node().await?;
        self.client_writer().await.write(&response).await
    }
}

/// Whether a broker's token ends a login. SCRAM ends with the server's signature; PLAIN, OAUTHBEARER and GSSAPI with no bytes.
fn is_last(token: &[u8]) -> bool {
    token.is_empty() || token.starts_with(b"v=")
}
