//! Ports for programs that cannot listen on port 0, because they derive further ports from the first.

use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicU32, Ordering};

/// All blocks lie below the ephemeral ports, so the system assigns none of their ports.
const FIRST_PORT: u16 = 20_000;
const BLOCK_LEN: u16 = 10;
const BLOCKS: u32 = 1200;

/// Ten TCP ports in a row. No other test in any process gets them until the block is dropped.
pub struct PortBlock {
    pub first: u16,
    /// The UDP port with the first number. It excludes other tests, but leaves the TCP ports free.
    _lock: UdpSocket,
}

impl PortBlock {
    pub fn reserve() -> Self {
        // The blocks take turns, because the peers of an earlier test may still be reconnecting.
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let try_next = |_| {
            let block = (std::process::id() + NEXT.fetch_add(1, Ordering::Relaxed)) % BLOCKS;
            let first = FIRST_PORT + block as u16 * BLOCK_LEN;
            let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, first)).ok()?;
            (first..first + BLOCK_LEN).all(is_unused).then_some(PortBlock { first, _lock: lock })
        };
        (0..BLOCKS).find_map(try_next).expect("all blocks of ports are in use")
    }
}

/// Reserves a block until the process exits, and returns its first port.
pub fn free_ports() -> u16 {
    Box::leak(Box::new(PortBlock::reserve())).first
}

/// Detects servers that do not belong to a test.
fn is_unused(port: u16) -> bool {
    let address = (Ipv4Addr::LOCALHOST, port);
    let can_listen = TcpListener::bind(address).is_ok();
    // If another thread has just forked, the child keeps that listener open until it calls exec.
    can_listen && TcpStream::connect(address).is_err()
}
