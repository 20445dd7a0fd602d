//! The board's interface in QEMU's user network.

use crate::clock;
use crate::nic::{MAC, Nic};
use core::net::Ipv4Addr;
use cortex_m::Peripherals;
use smoltcp::iface::{Config, Interface};
use smoltcp::time::Instant;
use smoltcp::wire::{EthernetAddress, IpCidr};

const GUEST: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 15);

/// The computer that runs QEMU, with the services on its loopback interface.
pub const HOST: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 2);

/// Starts the clock and the network controller. This works once.
pub fn start() -> (Nic, Interface) {
    clock::start(&mut Peripherals::take().expect("taken once").SYST);
    // SAFETY: this firmware is built for a board with this controller, and nothing else uses it.
    let mut nic = unsafe { Nic::new() };
    let mut config = Config::new(EthernetAddress(MAC).into());
    config.random_seed = 0x1234_5678_9ABC_DEF0;
    let mut iface = Interface::new(config, &mut nic, Instant::ZERO);
    iface.update_ip_addrs(|all| {
        let _ = all.push(IpCidr::new(GUEST.into(), 24)); // the list is empty, so this fits
    });
    (nic, iface)
}

/// The time for smoltcp.
pub fn now() -> Instant {
    Instant::from_millis(clock::uptime_ms().cast_signed())
}
