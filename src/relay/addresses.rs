//! Replaces the brokers' addresses in a response.

use super::error::is_lack_of_memory;
use super::incoming::{Incoming, Progress};
use super::last_send::LastSend;
use crate::messages::SCHEMAS;
use crate::rewrite::{Address, ChunkedRewrite, Field, PaddedRewrite, Piece, RewriteError, Rewriter};
use crate::schema::{ChunkedSelect, Entity, MessageKind, Schema};
use crate::window::Window;
use crate::{ApiKey, DecodeError};

/// The address of a broker that the proxy does not serve. The name is reserved, and never resolves (RFC 6761).
const UNREACHABLE: (&str, u16) = ("invalid", 0);

/// A padded response leaves this much room for each host: the longest DNS name, and a longer varint before it.
const MAX_HOST_GROWTH: usize = 254;

/// A padded response leaves room for this many hosts in the arrays whose counts have not arrived.
const MAX_UNCOUNTED_HOSTS: usize = 256;

/// The responses that have addresses. The compiler selects them, so that a program links the tables of no other message.
static WITH_ADDRESSES: [Option<&Schema>; COUNT] = {
    let mut selected = [None; COUNT];
    select_responses(&mut selected);
    selected
};

const COUNT: usize = select_responses(&mut []);

/// Stores as many of the responses with addresses as fit, and returns the number of all.
const fn select_responses(mut free: &mut [Option<&'static Schema>]) -> usize {
    let mut count: usize = 0;
    let mut schemas = SCHEMAS;
    while let [schema, later_schemas @ ..] = schemas {
        schemas = later_schemas;
        if matches!(schema.kind, MessageKind::Response) && schema.has_host() {
            count = count.saturating_add(1);
            if let [place, later_places @ ..] = free {
                *place = Some(schema);
                free = later_places;
            }
        }
    }
    count
}

/// A response whose addresses are being replaced.
pub(super) enum AddressRewrite {
    /// The addresses fit into the buffers together, as far as is known.
    Exact(ChunkedRewrite),
    /// They are replaced as they pass.
    Padded(PaddedRewrite),
}

impl AddressRewrite {
    /// Starts on a response whose frame begins with these bytes. Also returns the length of its body.
    pub(super) fn new(api_key: ApiKey, version: i16, start: &[u8]) -> Result<(Self, usize), DecodeError> {
        let schema = WITH_ADDRESSES.iter().flatten().find(|schema| schema.api_key == Some(api_key));
        let rewrite = ChunkedRewrite::response_with_schema(schema.copied(), api_key, version, start)?;
        let body_len = rewrite.body_len();
        Ok((Self::Exact(rewrite), body_len))
    }

    /// The number of bytes of the original frame that have not left the window.
    pub(super) const fn left(&self) -> usize {
        match self {
            Self::Exact(rewrite) => rewrite.left(),
            Self::Padded(rewrite) => rewrite.left(),
        }
    }

    /// Moves the next piece of the response from the window into the broker's `last_send`.
    pub(super) fn advance(
        &mut self,
        broker: &mut Incoming<'_>,
        changed: &mut [u8],
        edit: &mut dyn FnMut(&mut Field<'_, '_>),
    ) -> Result<Progress, RewriteError> {
        // The rewriters return bytes from the start of `changed` or from the window. Only the address tells which.
        let changed_start = changed.as_ptr();
        loop {
            let window = &mut broker.window;
            let piece = match self {
                Self::Exact(rewrite) => {
                    rewrite.next(&mut Rewriter::new(Entity::ADDRESSES, &mut *edit), window, changed)
                }
                Self::Padded(rewrite) => next_padded(rewrite, window, changed, edit),
            };
            broker.last_send = match piece {
                Ok(Piece::Send(bytes)) if bytes.as_ptr() == changed_start => LastSend::changed(bytes.len()),
                Ok(Piece::Send(bytes)) => LastSend::unchanged(bytes.len()),
                Ok(Piece::More) => return Ok(Progress::NeedsBytes),
                Ok(Piece::End) => return Ok(Progress::End),
                Err(error) => {
                    self.start_over_padded(error)?;
                    continue;
                }
            };
            return Ok(Progress::Send);
        }
    }

    /// Switches to padding if that avoids the error, and no piece has been sent yet. Otherwise, it returns the error.
    #[inline(never)] // Otherwise, its stack frame adds to those of the rewriters.
    fn start_over_padded(&mut self, error: RewriteError) -> Result<(), RewriteError> {
        if !is_lack_of_memory(error) {
            return Err(error);
        }
        let Self::Exact(rewrite) = self else { return Err(error) };
        *self = Self::Padded(PaddedRewrite::in_place_of(rewrite, Entity::ADDRESSES).ok_or(error)?);
        Ok(())
    }
}

#[inline(never)] // Otherwise, its stack frame adds to that of `ChunkedRewrite`.
fn next_padded<'w>(
    rewrite: &mut PaddedRewrite,
    window: &'w mut Window<'_>,
    changed: &'w mut [u8],
    edit: &mut dyn FnMut(&mut Field<'_, '_>),
) -> Result<Piece<'w>, RewriteError> {
    rewrite.next(window, changed, max_growth, |field| {
        edit(field);
        Ok(())
    })
}

fn max_growth(rest: &ChunkedSelect) -> isize {
    let hosts = rest.remaining(&[Entity::Host]);
    let uncounted = if hosts.may_be_more { MAX_UNCOUNTED_HOSTS } else { 0 };
    let growth = hosts.at_least.saturating_add(uncounted).saturating_mul(MAX_HOST_GROWTH);
    0_isize.saturating_add_unsigned(growth)
}

pub(super) fn replace_address<H: AsRef<str>>(
    field: &mut Field<'_, '_>,
    advertise: impl FnOnce(Address<'_>) -> Option<(H, u16)>,
) {
    let Some(address) = field.address() else { return };
    let advertised = advertise(address);
    let (host, port) = advertised.as_ref().map_or(UNREACHABLE, |(host, port)| (host.as_ref(), *port));
    field.replace_address(host, port);
}
