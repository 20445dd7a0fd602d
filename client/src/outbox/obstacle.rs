//! What keeps an outbox from forwarding its records.

use crate::error::Error;
use core::fmt;

/// Why an outbox cannot forward its records. The outbox keeps trying in each case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Obstacle {
    /// The link or a broker is down, which needs no operator.
    Outage(Error),
    /// An operator has to repair something, such as a password, a permission, or a missing topic or partition.
    Fault(Error),
    /// The bootstrap list leads to another cluster than the one that the outbox is bound to. See `Outbox::bind`.
    OtherCluster,
    /// The handler has declined a record that the cluster has refused with this error.
    Handler(Error),
    /// The application has paused the outbox. See `Outbox::set_paused`.
    Paused,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Outage(error) | Obstacle::Fault(error) => error.fmt(f),
            Obstacle::OtherCluster => f.write_str("the cluster is not the one that got the earlier records"),
            Obstacle::Handler(error) => write!(f, "a refused record cannot be set aside: {error}"),
            Obstacle::Paused => f.write_str("the application has paused the outbox"),
        }
    }
}
