//! Which errors an owned client returns, depending on its network.

#[cfg(feature = "std")]
use super::{error::ClientError, runtime::Std};
use crate::adapters::Blocking;
#[cfg(feature = "tokio")]
use {super::runtime::Tokio, crate::adapters::TokioNetwork};

/// Selects the errors of an owned client whose network is `Self`. It appears in signatures, and you need not import it.
///
/// For a client from [`Client`](crate::Client), `N::Error<E>` is always a [`ClientError`](crate::ClientError). On
/// [a network of your own](super#a-network-of-your-own), it is the brief `Copy` error `E`.
pub trait ErrorStyle {
    /// `ClientError`, or `E` on a network of your own.
    type Error<E>;
}

#[cfg(feature = "std")]
impl ErrorStyle for Std {
    type Error<E> = ClientError;
}

#[cfg(feature = "tokio")]
impl ErrorStyle for Tokio {
    type Error<E> = ClientError;
}

impl<N: Blocking> ErrorStyle for N {
    type Error<E> = E;
}

#[cfg(feature = "tokio")]
impl<S> ErrorStyle for TokioNetwork<S> {
    type Error<E> = E;
}
