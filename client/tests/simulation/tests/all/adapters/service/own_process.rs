//! For tests that need a process without other tests, because they install a logger, read standard error or fork.

use super::deadline::PATIENCE;
use std::process::{Command, Output};

/// Runs the calling test again in a process of its own, checks that it passes, and returns its output. In that process, it
/// returns `None`.
pub fn rerun_alone() -> Option<Output> {
    const IS_CHILD: &str = "KAFKA_VIEW_TEST_IS_ALONE";
    if std::env::var_os(IS_CHILD).is_some() {
        // A test that hangs has to fail.
        std::thread::spawn(|| {
            std::thread::sleep(2 * PATIENCE);
            std::process::abort();
        });
        return None;
    }
    let mut child = Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", std::thread::current().name().unwrap()]);
    let output = child.env(IS_CHILD, "1").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    Some(output)
}
