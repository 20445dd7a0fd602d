//! What else limits the rate of a socket. These tests use one socket without the proxy, so that they can choose its sizes.

use crate::host::{Host, interface};
use crate::link::{Loss, Nic};
use crate::world::{BOARD, BROKER, LIMIT, PORT};
use smoltcp::iface::{Interface, SocketHandle, SocketSet};
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::{Duration, Instant};

const MESSAGE_LEN: usize = 1 << 20;
const SEGMENT: usize = relay::MTU - 40;

/// The default of esp-radio.
const WIFI_MTU: usize = 1492;

/// A board with one connection to a host.
struct Pair {
    host: Host,
    host_socket: SocketHandle,
    nic: Nic,
    iface: Interface,
    sockets: SocketSet<'static>,
    board_socket: SocketHandle,
    now: Instant,
}

impl Pair {
    /// Both buffers of the board's socket have `buffer_len` bytes.
    fn connect(mut nic: Nic, buffer_len: usize, round_trip: Duration) -> Self {
        let mut host = Host::new(BROKER, round_trip);
        let host_socket = host.listen(PORT);
        let mut iface = interface(BOARD, &mut nic);
        let mut socket = Socket::new(SocketBuffer::new(vec![0; buffer_len]), SocketBuffer::new(vec![0; buffer_len]));
        socket.set_nagle_enabled(false);
        socket.connect(iface.context(), (BROKER, PORT), 49_152).unwrap();
        let mut sockets = SocketSet::new(Vec::new());
        let board_socket = sockets.add(socket);
        let mut pair = Pair { host, host_socket, nic, iface, sockets, board_socket, now: Instant::ZERO };
        while !pair.host.socket(host_socket).may_send() {
            pair.step(|_| {});
        }
        pair
    }

    fn time_to_receive(mut self) -> Duration {
        let start = self.now;
        self.host.send(self.host_socket, &vec![0; MESSAGE_LEN]);
        let mut received = 0;
        while received < MESSAGE_LEN {
            self.step(|socket| {
                while socket.can_recv() {
                    received += socket.recv(|bytes| (bytes.len(), bytes.len())).unwrap();
                }
            });
        }
        self.now - start
    }

    fn time_to_send(mut self) -> Duration {
        let start = self.now;
        let message = vec![0; MESSAGE_LEN];
        let mut sent = 0;
        while self.host.received(self.host_socket).len() < MESSAGE_LEN {
            self.step(|socket| sent += socket.send_slice(&message[sent..]).unwrap());
        }
        self.now - start
    }

    /// Polls both ends, lets the board use its socket, and advances the clock to the next event.
    fn step(&mut self, use_socket: impl FnOnce(&mut Socket<'static>)) {
        self.host.poll(self.now);
        self.host.to_board.deliver(self.now, &mut self.nic);
        self.iface.poll(self.now, &mut self.nic, &mut self.sockets);
        use_socket(self.sockets.get_mut(self.board_socket));
        self.iface.poll(self.now, &mut self.nic, &mut self.sockets);
        for packet in self.nic.sent.drain(..) {
            self.host.from_board.send(self.now, packet);
        }
        let events = [self.host.next_event(self.now), self.iface.poll_at(self.now, &self.sockets)];
        let next = events.into_iter().flatten().min().unwrap_or(self.now);
        self.now = next.max(self.now + Duration::from_micros(1));
        assert!(self.now <= Instant::ZERO + LIMIT, "timed out");
    }
}

fn over_wifi(max_burst_size: Option<usize>, buffer_len: usize) -> Pair {
    let mut nic = Nic::new(WIFI_MTU);
    nic.max_burst_size = max_burst_size;
    Pair::connect(nic, buffer_len, Duration::from_millis(150))
}

#[test]
fn a_burst_size_defeats_a_large_receive_buffer() {
    let limited = over_wifi(Some(3), 32 << 10).time_to_receive();
    let unlimited = over_wifi(None, 32 << 10).time_to_receive();
    println!("receiving at 150 ms: {limited} with a burst size of 3, {unlimited} without");
    assert!(limited > Duration::from_secs(30), "{limited}");
    assert!(unlimited < Duration::from_secs(10), "{unlimited}");
}

#[test]
fn a_burst_size_of_3_limits_neither_sending_nor_a_receive_buffer_of_4_kib() {
    assert_eq!(over_wifi(Some(3), 32 << 10).time_to_send(), over_wifi(None, 32 << 10).time_to_send());
    assert_eq!(over_wifi(Some(3), 4 << 10).time_to_receive(), over_wifi(None, 4 << 10).time_to_receive());
}

/// The times of five runs with different losses, in ascending order.
fn times_with_loss(segments: usize) -> [Duration; 5] {
    let mut times = [1, 2, 3, 4, 5].map(|seed| {
        let mut pair = Pair::connect(Nic::new(relay::MTU), segments * SEGMENT, Duration::from_millis(1));
        pair.host.from_board.loss = Some(Loss { seed });
        pair.host.to_board.loss = Some(Loss { seed: !seed });
        pair.time_to_send()
    });
    times.sort();
    println!("sending {segments} segments at a time with 1 % loss: {} to {}", times[0], times[4]);
    times
}

#[test]
fn a_send_buffer_of_five_segments_recovers_from_most_losses_without_a_timeout() {
    for segments in [2, 4] {
        let [fastest, ..] = times_with_loss(segments);
        assert!(fastest > Duration::from_secs(10), "{fastest} with {segments} segments");
    }
    let [.., slowest] = times_with_loss(5);
    assert!(slowest < Duration::from_secs(5), "{slowest}");
}
