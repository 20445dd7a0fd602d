//! A digest of everything that a client does on the network, and when. A refactoring must not change it.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};

thread_local! {
    static DIGEST: RefCell<Option<DefaultHasher>> = const { RefCell::new(None) };
}

/// Returns the digest of what `run` does on this thread. It is comparable between builds of one compiler.
pub fn of(run: impl FnOnce()) -> u64 {
    DIGEST.set(Some(DefaultHasher::new()));
    run();
    DIGEST.take().expect("transcripts should not be nested").finish()
}

pub(crate) fn record(entry: impl Hash) {
    DIGEST.with_borrow_mut(|digest| digest.iter_mut().for_each(|digest| entry.hash(digest)));
}
