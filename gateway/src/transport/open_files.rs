//! The process's limit of file descriptors.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit as far as the system allows, and returns it.
pub fn raise_limit(needed: u64) -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.unwrap_or(u64::MAX);
    let raise =
        |limit| limit > current && setrlimit(Resource::Nofile, Rlimit { current: Some(limit), maximum }).is_ok();
    // On macOS, the hard limit can be more than the kernel grants.
    maximum.into_iter().chain([needed]).find(|limit| raise(*limit)).unwrap_or(current)
}
