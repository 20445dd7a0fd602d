//! Bounds the length of a message that is changed while it streams.

use crate::policy::values::PREFIXED;
use kafka_view::schema::ChunkedSelect;
use kafka_view::schema::Entity::*;

/// The length of a response leaves room for this many new leaders at its end, because their number is unknown until then.
const MAX_LATE_ADDRESSES: usize = 256;

/// The most bytes that a tenant's prefix adds to the rest of a request. Names whose number is unknown share the `reserve`.
pub fn of_request(rest: &ChunkedSelect, prefix_len: usize, is_flexible: bool, reserve: usize) -> isize {
    if prefix_len == 0 {
        return 0;
    }
    let names = rest.remaining(PREFIXED);
    let has_patterns = !rest.remaining(&[TopicPattern, TransactionalIdPattern]).is_zero();
    let unknown = if names.may_be_more || has_patterns { reserve } else { 0 };
    // The varint before a name may grow, too.
    let known = names.at_least.saturating_mul(prefix_len + usize::from(is_flexible));
    0_isize.saturating_add_unsigned(known.saturating_add(unknown))
}

/// The most bytes that the rest of a response gains by the gateway's host names, less what it loses with a tenant's prefix.
pub fn of_response(rest: &ChunkedSelect, prefix_len: usize, is_flexible: bool, max_host_len: usize) -> isize {
    let hosts = rest.remaining(&[Host]);
    let late_hosts = if hosts.may_be_more { MAX_LATE_ADDRESSES } else { 0 };
    let gained = hosts.at_least.saturating_add(late_hosts).saturating_mul(max_host_len + 1);
    // Without tagged fields, the padding is bytes after the body, which some clients reject. So the length is as exact as possible.
    let names = rest.remaining(PREFIXED);
    let lost = if is_flexible { 0 } else { names.at_least.saturating_mul(prefix_len) };
    0_isize.saturating_add_unsigned(gained).saturating_sub_unsigned(lost)
}
