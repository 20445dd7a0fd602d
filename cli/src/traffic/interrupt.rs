//! Lets a command that watches traffic print its summary on Ctrl-C.

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Returns a flag that SIGINT and SIGTERM set.
pub fn watch() -> io::Result<Arc<AtomicBool>> {
    let must_end = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        // The second signal ends the command even if its output is blocked.
        flag::register_conditional_default(signal, Arc::clone(&must_end))?;
        flag::register(signal, Arc::clone(&must_end))?;
    }
    Ok(must_end)
}
