//! What the SASL mechanisms share: their credentials, and the state of a login.
//!
//! The types that hold secrets implement neither `Debug` nor `defmt::Format`.

use crate::bytes::CountingWriter;
use crate::error::AuthError;
#[cfg(feature = "std")]
use alloc::{boxed::Box, string::String};

/// Supplies OAUTHBEARER tokens. A `&str` is a token that never changes.
pub trait TokenSource: Sync {
    /// Passes the current token to `write`. It should not block: renew tokens elsewhere.
    ///
    /// A `Client`'s blocking producer also calls it on its thread, and your calls of that producer wait until it has returned. So
    /// it must not take a lock that your program holds during such a call.
    fn token(&self, write: &mut dyn FnMut(&str));

    /// SASL extensions (KIP-342), as names and values.
    fn extensions(&self) -> &[(&str, &str)] {
        &[]
    }

    /// Returns an owned source of the same tokens, for an owned client to keep. The default returns `None`. The implementations
    /// for `&str` and `Arc` return a source.
    #[cfg(feature = "std")]
    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        None
    }
}

impl TokenSource for &str {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write(self);
    }

    #[cfg(feature = "std")]
    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        Some(Box::new(FixedToken(String::from(*self))))
    }
}

/// An owned copy of a token that never changes.
#[cfg(feature = "std")]
struct FixedToken(String);

#[cfg(feature = "std")]
impl TokenSource for FixedToken {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write(&self.0);
    }

    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        self.0.as_str().clone_boxed()
    }
}

#[cfg(all(feature = "alloc", target_has_atomic = "ptr"))]
impl<T: TokenSource + Send + ?Sized + 'static> TokenSource for alloc::sync::Arc<T> {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        T::token(self, write);
    }

    fn extensions(&self) -> &[(&str, &str)] {
        T::extensions(self)
    }

    #[cfg(feature = "std")]
    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        Some(Box::new(Self::clone(self)))
    }
}

/// The function that implements a mechanism. It reads the broker's challenge, and writes the answer.
pub(super) type SaslRespondFn =
    fn(&SaslCredentials<'_>, &mut SaslExchange, &[u8], &mut CountingWriter<'_>) -> Result<SaslProgress, AuthError>;

/// A user name and password, or a source of tokens. Each mechanism uses one of the two.
#[derive(Clone, Copy)]
pub(super) struct SaslCredentials<'a> {
    pub user: &'a str,
    pub password: &'a str,
    pub token: Option<&'a dyn TokenSource>,
}

/// Whether a login goes on after a challenge.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum SaslProgress {
    /// An answer was written, and has to be sent to the broker.
    Send,
    /// The login has succeeded.
    Done,
}

/// The SASL state of one connection: the progress of the current login, and what SCRAM needs to derive a new nonce for each
/// login.
#[cfg_attr(not(feature = "scram"), expect(dead_code))]
pub(crate) struct SaslExchange {
    /// The number of messages sent in this login.
    pub(super) messages_sent: u8,
    /// The number of logins that were started. With `seed`, it determines the SCRAM nonce.
    pub(super) login_count: u32,
    pub(super) seed: [u8; 16],
    /// The signature that a SCRAM server has to send in its final message.
    pub(super) server_signature: [u8; 64],
}

impl SaslExchange {
    pub const fn new(seed: [u8; 16]) -> Self {
        SaslExchange { messages_sent: 0, login_count: 0, seed, server_signature: [0; 64] }
    }

    /// Starts a login or a re-authentication, which gets a new nonce.
    pub fn start_login(&mut self) {
        self.messages_sent = 0;
        self.login_count = self.login_count.wrapping_add(1);
    }
}
