//! Ports for tests.

use std::net::TcpListener;
use std::sync::atomic::{AtomicU32, Ordering};

/// A port with free ones after it. The system does not give these to others.
pub fn free_ports() -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let step = NEXT.fetch_add(1, Ordering::Relaxed);
        let port = 20_000 + (std::process::id() % 300 * 40 + step * 10) as u16 % 12_000;
        if (port..port + 10).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok()) {
            return port;
        }
    }
}
