//! A token source that a test controls. A producer's thread calls it too.

use super::tcp_broker::TcpBroker;
use kafka_view_client::{Client, Sasl, TokenSource};
use std::sync::Arc;

struct TokensFrom<F>(F);

impl<F: Fn() -> &'static str + Sync> TokenSource for TokensFrom<F> {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write(self.0());
    }
}

/// Makes the broker require a login, and returns a lazy client that gets each token from `token`.
pub fn client_with_tokens(broker: &TcpBroker, token: impl Fn() -> &'static str + Send + Sync + 'static) -> Client {
    broker.cluster().sasl_lifetime_ms = Some(0);
    broker.client().sasl(Sasl::oauth_bearer(&Arc::new(TokensFrom(token)))).lazy()
}
