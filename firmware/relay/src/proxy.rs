//! The slots, with their sizes and their taps.

use crate::batches::BatchTap;
use crate::jobs::Jobs;
use crate::slot::{self, Advertise, Event, Route, Slot, Taps};
use crate::statistics::Statistics;
use core::ops::Range;
use heapless::Vec;
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::relay::ResponseObserver;
use log::{info, warn};
use smoltcp::iface::{Interface, PollIngressSingleResult, PollResult, SocketSet, SocketStorage};
use smoltcp::phy::Device;
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::Instant;
use smoltcp::wire::IpEndpoint;

/// The number of connections. A Java worker needs three.
pub const SLOTS: usize = 9;

/// The largest IP packet, which the device has to tell smoltcp. Small packets allow small send buffers.
pub const MTU: usize = 576;

/// The payload of a full TCP segment.
const SEGMENT: usize = MTU - 40;

/// The ephemeral ports.
const LOCAL_PORTS: Range<u16> = 49_152..u16::MAX;

type RequestTap = BatchTap<ProduceRequestView<'static>>;
type ResponseTap = (BatchTap<ShareFetchResponseView<'static>>, ResponseObserver<'static, &'static Statistics>);

pub type Slots = Vec<Slot<RequestTap, ResponseTap, Jobs>, SLOTS>;
pub type Sockets = [SocketStorage<'static>; 2 * SLOTS];

/// The buffers of a slot. At most one buffer of a socket passes per round trip, so the distant broker's side gets the most. A send
/// buffer holds at least two segments, because a peer may delay its ACK until the second one arrives.
pub struct Buffers {
    slot: slot::Buffers,
    produced: [u8; 256],
    delivered: [u8; 256],
    observer: [u8; 256],
    from_client: [u8; SEGMENT],
    to_broker: [u8; 4 * SEGMENT],
    from_broker: [u8; 23 * SEGMENT],
    to_client: [u8; 2 * SEGMENT],
}

impl Buffers {
    pub const fn empty() -> Self {
        Buffers {
            slot: slot::Buffers::empty(),
            produced: [0; _],
            delivered: [0; _],
            observer: [0; _],
            from_client: [0; _],
            to_broker: [0; _],
            from_broker: [0; _],
            to_client: [0; _],
        }
    }
}

/// The static memory of a proxy. The parts are separate, so that each can be initialized without passing through the stack.
pub struct Memory {
    pub buffers: &'static mut [Buffers; SLOTS],
    pub slots: &'static mut Slots,
    pub sockets: &'static mut Sockets,
    pub statistics: &'static Statistics,
}

pub struct Settings {
    pub listen_port: u16,
    pub broker_address: IpEndpoint,
    pub advertise: Advertise,
}

pub struct Proxy {
    slots: &'static mut Slots,
    sockets: SocketSet<'static>,
    statistics: &'static Statistics,
    connections: usize,
}

impl Proxy {
    pub fn new(memory: Memory, settings: &Settings) -> Self {
        let Memory { buffers, slots, sockets, statistics } = memory;
        let Settings { listen_port, broker_address, advertise } = *settings;
        let mut sockets = SocketSet::new(&mut sockets[..]);
        for (buffers, local_ports) in buffers.iter_mut().zip(divide_ports(SLOTS)) {
            let client = sockets.add(socket(&mut buffers.from_client, &mut buffers.to_client));
            let broker = sockets.add(socket(&mut buffers.from_broker, &mut buffers.to_broker));
            let route = Route { client, listen_port, broker, broker_address, local_ports };
            let produced = BatchTap::new(&mut buffers.produced, &statistics.produced);
            let delivered = BatchTap::new(&mut buffers.delivered, &statistics.delivered);
            let observer = ResponseObserver::new(&mut buffers.observer, statistics);
            let taps = Taps { requests: produced, responses: (delivered, observer), jobs: &statistics.jobs };
            _ = slots.push(Slot::new(&mut buffers.slot, route, advertise, taps));
        }
        Proxy { slots, sockets, statistics, connections: 0 }
    }

    /// Receives, forwards and sends all that it can without waiting. Call it when a frame has arrived, and each millisecond.
    pub fn poll(&mut self, now: Instant, iface: &mut Interface, device: &mut impl Device) {
        self.statistics.throttles.borrow_mut().set_time(now);
        while iface.poll_ingress_single(now, device, &mut self.sockets) != PollIngressSingleResult::None {}
        // The slots read before the ACKs leave, so that these advertise the freed space.
        for index in 0..self.slots.len() {
            if let Some(event) = self.slots[index].poll(iface.context(), &mut self.sockets) {
                self.handle(index, event);
            }
        }
        while iface.poll_egress(now, device, &mut self.sockets) != PollResult::None {}
    }

    fn handle(&mut self, index: usize, event: Event) {
        match event {
            Event::Opened => {
                info!("slot {index}: opened");
                self.connections += 1;
                if self.connections == SLOTS {
                    warn!("full: all {SLOTS} slots are taken; if a worker needs another, all workers can stall");
                }
            }
            Event::BrokerUnreachable => warn!("slot {index}: failed: the broker is unreachable"),
            Event::Failed(error) => warn!("slot {index}: failed: {error}"),
            Event::Closed { has_cut_share_fetch } => {
                if has_cut_share_fetch {
                    warn!(
                        "slot {index}: cut: the connection has ended inside a ShareFetch response, which costs its jobs a delivery"
                    );
                }
                info!("slot {index}: closed");
                self.connections -= 1;
            }
        }
    }

    /// The number of slots that are taken.
    pub fn connections(&self) -> usize {
        self.connections
    }

    pub fn statistics(&self) -> &'static Statistics {
        self.statistics
    }
}

fn socket(rx: &'static mut [u8], tx: &'static mut [u8]) -> Socket<'static> {
    Socket::new(SocketBuffer::new(rx), SocketBuffer::new(tx))
}

/// Returns an equal share of the local ports for each slot.
fn divide_ports(slots: usize) -> impl Iterator<Item = Range<u16>> {
    let share = LOCAL_PORTS.len() / slots;
    LOCAL_PORTS.step_by(share).take(slots).map(move |first| first..first + share as u16)
}

#[cfg(test)]
mod tests {
    use super::divide_ports;

    #[test]
    fn any_number_of_slots_gets_ephemeral_ports_of_its_own() {
        for slots in 1..=256 {
            let shares = Vec::from_iter(divide_ports(slots));
            assert_eq!(shares.len(), slots);
            let mut first_free = 49_152;
            for share in shares {
                assert!(share.start >= first_free, "{slots} slots: {share:?}");
                assert!(share.len() >= 63, "{slots} slots: {share:?}");
                first_free = share.end;
            }
        }
    }
}
