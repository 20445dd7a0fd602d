//! Relays six connections to a broker, in 64 KiB of RAM and without a heap. It counts the jobs of share groups, and keeps the
//! offsets that clients fetch. firmware/README.md explains it.
//!
//! Arguments: the port to listen on, a broker's ID, and that broker's port on the computer that runs QEMU.
#![no_std]
#![no_main]
#![deny(unsafe_code)]

mod addresses;
mod jobs;
mod offsets;
mod slot;
mod statistics;

use emulator::console::argument;
use emulator::say;
use firmware::network::{self, FIRST_LOCAL_PORT, HOST};
use firmware::nic::MAX_WINDOW;
use firmware::place;
use heapless::Vec;
use slot::{Buffers, Event, Route, Slot};
use smoltcp::iface::{SocketSet, SocketStorage};
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::Duration;
use statistics::Statistics;

const USAGE: &str = "PORT (to listen on) BROKER_ID BROKER_PORT";

const SLOTS: usize = 6;
const PORTS_PER_SLOT: u16 = 2048;
const SUMMARY_INTERVAL: Duration = Duration::from_secs(60);

type Slots = Vec<Slot<&'static Statistics>, SLOTS>;

/// The buffers of a slot's sockets. Responses get more, because they carry the jobs.
struct SocketBuffers {
    from_client: [u8; 256],
    to_broker: [u8; 256],
    from_broker: [u8; MAX_WINDOW],
    to_client: [u8; 1024],
}

impl SocketBuffers {
    const EMPTY: Self =
        SocketBuffers { from_client: [0; _], to_broker: [0; _], from_broker: [0; _], to_client: [0; _] };
}

#[cortex_m_rt::entry]
fn main() -> ! {
    let statistics = place!(Statistics = Statistics::default());
    let storage = place!([SocketStorage<'static>; 2 * SLOTS] = [SocketStorage::EMPTY; _]);
    let mut sockets = SocketSet::new(&mut storage[..]);
    let slots = create_slots(&mut sockets, statistics);
    serve(slots, &mut sockets, statistics)
}

/// Creates the slots and their sockets in static memory. This works once.
#[inline(never)] // its temporaries must not stay on the stack
fn create_slots(sockets: &mut SocketSet<'static>, statistics: &'static Statistics) -> &'static mut Slots {
    let listen_port = argument(1, USAGE);
    addresses::serve(argument(2, USAGE), listen_port);
    let broker_address = (HOST, argument::<u16>(3, USAGE)).into();

    let slots = place!(Slots = Vec::new());
    let relay_buffers = place!([Buffers; SLOTS] = [Buffers::EMPTY; _]);
    let socket_buffers = place!([SocketBuffers; SLOTS] = [SocketBuffers::EMPTY; _]);
    let mut first_port = FIRST_LOCAL_PORT;
    for (buffers, tcp) in relay_buffers.iter_mut().zip(socket_buffers) {
        let client = sockets.add(socket(&mut tcp.from_client, &mut tcp.to_client));
        let broker = sockets.add(socket(&mut tcp.from_broker, &mut tcp.to_broker));
        let local_ports = first_port..first_port + PORTS_PER_SLOT;
        first_port = local_ports.end;
        let route = Route { client, listen_port, broker, broker_address, local_ports };
        _ = slots.push(Slot::new(buffers, route, addresses::advertise, statistics));
    }
    slots
}

fn socket(rx: &'static mut [u8], tx: &'static mut [u8]) -> Socket<'static> {
    Socket::new(SocketBuffer::new(rx), SocketBuffer::new(tx))
}

/// The poll loop. It prints a summary at intervals, and when the last connection has closed.
#[inline(never)] // its frame must not add to that of `create_slots`
fn serve(slots: &mut Slots, sockets: &mut SocketSet<'static>, statistics: &Statistics) -> ! {
    let (mut nic, mut iface) = network::start();
    let mut connections = 0;
    let mut summary_at = network::now();
    loop {
        let now = network::now();
        iface.poll(now, &mut nic, sockets);
        for (index, slot) in slots.iter_mut().enumerate() {
            match slot.poll(iface.context(), sockets) {
                Some(Event::Opened) => {
                    say!("slot {index}: opened");
                    connections += 1;
                }
                Some(Event::BrokerUnreachable) => say!("slot {index}: failed: the broker is unreachable"),
                Some(Event::Failed(error)) => say!("slot {index}: failed: {error}"),
                Some(Event::Closed) => {
                    say!("slot {index}: closed");
                    connections -= 1;
                    if connections == 0 {
                        summary_at = now;
                    }
                }
                None => {}
            }
        }
        if now >= summary_at {
            statistics.print();
            emulator::check_stack();
            say!("connections: {connections}");
            summary_at = now + SUMMARY_INTERVAL;
        }
    }
}
