//! What the mechanisms work with. These types hold secrets, so they implement neither `Debug` nor `defmt::Format`.

use crate::bytes::Writer;
use crate::error::AuthError;
#[cfg(feature = "alloc")]
use alloc::{boxed::Box, string::String};

/// Supplies OAUTHBEARER tokens. A `&str` is a token that never changes.
pub trait TokenSource: Sync {
    /// Passes the current token to `write`. It should not block: renew tokens elsewhere.
    fn token(&self, write: &mut dyn FnMut(&str));

    /// SASL extensions (KIP-342), as names and values.
    fn extensions(&self) -> &[(&str, &str)] {
        &[]
    }

    /// A source of the same tokens that an owned client can keep. A `&str` and an `Arc` have one.
    #[cfg(feature = "alloc")]
    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        None
    }
}

impl TokenSource for &str {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write(self);
    }

    #[cfg(feature = "alloc")]
    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        Some(Box::new(FixedToken(String::from(*self))))
    }
}

#[cfg(feature = "alloc")]
struct FixedToken(String);

#[cfg(feature = "alloc")]
impl TokenSource for FixedToken {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write(&self.0);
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

    fn clone_boxed(&self) -> Option<Box<dyn TokenSource + Send>> {
        Some(Box::new(Self::clone(self)))
    }
}

/// A mechanism: reads the broker's challenge, and writes the answer.
pub(super) type Respond = fn(&Credentials<'_>, &mut Exchange, &[u8], &mut Writer<'_>) -> Result<Step, AuthError>;

#[derive(Clone, Copy)]
pub(super) struct Credentials<'a> {
    pub user: &'a str,
    pub password: &'a str,
    pub token: Option<&'a dyn TokenSource>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Step {
    /// An answer was written.
    Send,
    /// The login has succeeded.
    Done,
}

/// The state of a connection's logins.
#[cfg_attr(not(feature = "scram"), expect(dead_code))]
pub(crate) struct Exchange {
    /// The number of messages sent in this login.
    pub(super) round: u8,
    /// With `seed`, this determines the nonce.
    pub(super) logins: u32,
    pub(super) seed: [u8; 16],
    /// What a SCRAM server has to answer.
    pub(super) server_signature: [u8; 64],
}

impl Exchange {
    pub const fn new(seed: [u8; 16]) -> Self {
        Exchange { round: 0, logins: 0, seed, server_signature: [0; 64] }
    }

    pub fn restart(&mut self) {
        self.round = 0;
        self.logins = self.logins.wrapping_add(1);
    }
}
