//! The program `relay` on QEMU's mps2-an386, a Cortex-M4, in 256 KiB of RAM and without a heap. firmware/README.md explains it.
//!
//! Arguments: the port to listen on, a broker's ID, and that broker's port on the computer that runs QEMU.
#![no_std]
#![no_main]
#![deny(unsafe_code)]

mod addresses;
mod clock;
mod nic;

use clock::Clock;
use core::net::Ipv4Addr;
use cortex_m::{Peripherals, singleton};
use emulator::console::argument;
use emulator::mps2::ethernet;
use emulator::{entropy, say};
use log::{LevelFilter, Log, Metadata, Record};
use nic::Nic;
use relay::{Buffers, Memory, Proxy, SLOTS, Settings, Slots, Sockets, Statistics};
use smoltcp::iface::{Config, Interface, SocketStorage};
use smoltcp::time::{Duration, Instant};
use smoltcp::wire::{EthernetAddress, IpCidr};

const USAGE: &str = "PORT (to listen on) BROKER_ID BROKER_PORT";

/// The addresses of the board, and of the computer that runs QEMU, in QEMU's user network.
const GUEST: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 15);
const HOST: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 2);

const SUMMARY_INTERVAL: Duration = Duration::from_secs(60);

#[cortex_m_rt::entry]
fn main() -> ! {
    log::set_logger(&Console).expect("set once");
    log::set_max_level(LevelFilter::Info);
    let settings = read_settings();
    serve(create_proxy(&settings))
}

fn read_settings() -> Settings {
    let listen_port = argument(1, USAGE);
    addresses::serve(argument(2, USAGE), listen_port);
    let broker_address = (HOST, argument::<u16>(3, USAGE)).into();
    Settings { listen_port, broker_address, advertise: addresses::advertise }
}

/// Creates the proxy in static memory, so that the linker accounts for it. This works once.
#[inline(never)] // its temporaries must not stay on the stack
fn create_proxy(settings: &Settings) -> Proxy {
    let memory = Memory {
        buffers: singleton!(: [Buffers; SLOTS] = [const { Buffers::empty() }; _]).expect("placed once"),
        slots: singleton!(: Slots = Slots::default()).expect("placed once"),
        sockets: singleton!(: Sockets = [SocketStorage::EMPTY; _]).expect("placed once"),
        statistics: singleton!(: Statistics = Statistics::default()).expect("placed once"),
    };
    Proxy::new(memory, settings)
}

fn create_interface(nic: &mut Nic) -> Interface {
    let mut config = Config::new(EthernetAddress(ethernet::MAC).into());
    config.random_seed = u64::from_le_bytes(entropy());
    let mut iface = Interface::new(config, nic, Instant::ZERO);
    iface.update_ip_addrs(|all| all.push(IpCidr::new(GUEST.into(), 24)).expect("the list is empty"));
    iface
}

/// The poll loop. It prints a summary at intervals, and when the last connection has closed.
#[inline(never)] // its frame must not add to that of `create_proxy`
fn serve(mut proxy: Proxy) -> ! {
    let mut clock = Clock::start(&mut Peripherals::take().expect("taken once").SYST);
    let mut nic = Nic::start();
    let mut iface = create_interface(&mut nic);
    let mut summary_at = Instant::ZERO;
    loop {
        let now = clock.now();
        let was_serving = proxy.connections() > 0;
        proxy.poll(now, &mut iface, &mut nic);
        let has_finished = was_serving && proxy.connections() == 0;
        if has_finished || now >= summary_at {
            proxy.statistics().log();
            emulator::check_stack();
            say!("connections: {}", proxy.connections());
            summary_at = now + SUMMARY_INTERVAL;
        }
        if !ethernet::has_frame() {
            cortex_m::asm::wfi();
        }
    }
}

/// Prints the log.
struct Console;

impl Log for Console {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        say!("{}", record.args());
    }

    fn flush(&self) {}
}
