//! The computer of the clients, or of the broker.

use crate::link::{Link, Nic};
use smoltcp::iface::{Config, Interface, SocketHandle, SocketSet};
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::{Duration, Instant};
use smoltcp::wire::{HardwareAddress, IpCidr, IpEndpoint};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

const WINDOW: usize = 65_535;
const SEND_BUFFER: usize = 2 << 20;

pub fn interface(address: Ipv4Addr, nic: &mut Nic) -> Interface {
    let mut iface = Interface::new(Config::new(HardwareAddress::Ip), nic, Instant::ZERO);
    iface.update_ip_addrs(|all| all.push(IpCidr::new(address.into(), 24)).unwrap());
    iface
}

#[derive(Clone, Copy, PartialEq)]
pub enum Condition {
    Reading,
    /// Its TCP stack still answers.
    NotReading,
    /// It has lost power.
    Vanished,
}

pub struct Host {
    pub condition: Condition,
    pub to_board: Link,
    pub from_board: Link,
    nic: Nic,
    iface: Interface,
    sockets: SocketSet<'static>,
    received: BTreeMap<SocketHandle, Vec<u8>>,
}

impl Host {
    pub fn new(address: Ipv4Addr, round_trip: Duration) -> Self {
        let mut nic = Nic::new(1500);
        Host {
            condition: Condition::Reading,
            to_board: Link::new(round_trip),
            from_board: Link::new(round_trip),
            iface: interface(address, &mut nic),
            nic,
            sockets: SocketSet::new(Vec::new()),
            received: BTreeMap::new(),
        }
    }

    /// The socket delays its ACKs by 40 ms, and keeps Nagle's algorithm, so that it does not fill a window with a partial segment.
    fn add_socket(&mut self) -> SocketHandle {
        let mut socket = Socket::new(SocketBuffer::new(vec![0; WINDOW]), SocketBuffer::new(vec![0; SEND_BUFFER]));
        socket.set_ack_delay(Some(Duration::from_millis(40)));
        let handle = self.sockets.add(socket);
        self.received.insert(handle, Vec::new());
        handle
    }

    pub fn listen(&mut self, port: u16) -> SocketHandle {
        let handle = self.add_socket();
        self.socket(handle).listen(port).unwrap();
        handle
    }

    pub fn connect(&mut self, address: IpEndpoint) -> SocketHandle {
        let handle = self.add_socket();
        let local_port = 1024 + self.received.len() as u16;
        self.sockets.get_mut::<Socket>(handle).connect(self.iface.context(), address, local_port).unwrap();
        handle
    }

    pub fn socket(&mut self, handle: SocketHandle) -> &mut Socket<'static> {
        self.sockets.get_mut(handle)
    }

    pub fn send(&mut self, handle: SocketHandle, bytes: &[u8]) {
        assert_eq!(self.socket(handle).send_slice(bytes), Ok(bytes.len()));
    }

    /// The bytes that were read from this socket.
    pub fn received(&mut self, handle: SocketHandle) -> &mut Vec<u8> {
        self.received.get_mut(&handle).unwrap()
    }

    pub fn poll(&mut self, now: Instant) {
        self.from_board.deliver(now, &mut self.nic);
        self.iface.poll(now, &mut self.nic, &mut self.sockets);
        if self.condition == Condition::Reading {
            self.read();
            self.iface.poll(now, &mut self.nic, &mut self.sockets);
        }
        for packet in self.nic.sent.drain(..) {
            if self.condition != Condition::Vanished {
                self.to_board.send(now, packet);
            }
        }
    }

    fn read(&mut self) {
        for (handle, received) in &mut self.received {
            let socket: &mut Socket = self.sockets.get_mut(*handle);
            while socket.can_recv() {
                socket.recv(|bytes| (bytes.len(), received.extend_from_slice(bytes))).unwrap();
            }
        }
    }

    /// When a packet arrives at either end of the link, or a timer expires.
    pub fn next_event(&mut self, now: Instant) -> Option<Instant> {
        let timer = self.iface.poll_at(now, &self.sockets);
        [timer, self.to_board.next_arrival(), self.from_board.next_arrival()].into_iter().flatten().min()
    }
}
