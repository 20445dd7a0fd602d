//! A device, and a link in memory between it and a server.

use crate::pki::HOST;
use crate::server::Server;
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use kafka_view_client::adapters::{Clock, Connector};
use kafka_view_client::{Address, NetworkError, Time};
use kafka_view_tls::{BUFFER_LEN, TlsConfig, TlsConnector, TlsStream};
use ring::rand::{SecureRandom, SystemRandom};
use std::cell::{RefCell, RefMut};
use std::collections::VecDeque;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::SystemTime;

pub struct LinkState {
    pub server: Box<dyn Server>,
    pub to_device: VecDeque<u8>,
    /// How many more bytes the device can read before it has to wait.
    pub readable: usize,
    /// How many more bytes the device can write before it has to wait.
    pub writable: usize,
    /// How many more writes succeed before the connection is reset.
    pub writes_until_reset: usize,
    pub from_device: Vec<u8>,
    pub flushes: usize,
    /// The calls by which the device has ended the connection.
    pub endings: Vec<&'static str>,
}

/// Both the connector and its stream. It counts as closed when the server has nothing more to say.
#[derive(Clone)]
pub struct Link(Rc<RefCell<LinkState>>);

impl Link {
    pub fn to(server: impl Server + 'static) -> Self {
        Link(Rc::new(RefCell::new(LinkState {
            server: Box::new(server),
            to_device: VecDeque::new(),
            readable: usize::MAX,
            writable: usize::MAX,
            writes_until_reset: usize::MAX,
            from_device: Vec::new(),
            flushes: 0,
            endings: Vec::new(),
        })))
    }

    pub fn state(&self) -> RefMut<'_, LinkState> {
        self.0.borrow_mut()
    }
}

impl Connector for Link {
    type Stream = Link;

    async fn connect(&mut self, _: usize, _: Address<'_>) -> Result<Link, NetworkError> {
        Ok(self.clone())
    }

    async fn disconnect(&mut self, _: usize, stream: Option<Link>) {
        self.state().endings.push(if stream.is_some() { "with a stream" } else { "without a stream" });
    }
}

impl ErrorType for Link {
    type Error = ErrorKind;
}

impl Read for Link {
    async fn read(&mut self, out: &mut [u8]) -> Result<usize, ErrorKind> {
        poll_fn(|_| {
            let mut state = self.state();
            if state.readable == 0 {
                return Poll::Pending;
            }
            let len = out.len().min(state.readable).min(state.to_device.len());
            state.readable -= len;
            out[..len].fill_with(|| state.to_device.pop_front().unwrap());
            Poll::Ready(Ok(len))
        })
        .await
    }
}

impl Write for Link {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, ErrorKind> {
        let len = bytes.len().min(self.state().writable);
        if len == 0 {
            return pending().await;
        }
        let mut state = self.state();
        state.writes_until_reset = state.writes_until_reset.checked_sub(1).ok_or(ErrorKind::ConnectionReset)?;
        state.writable -= len;
        state.from_device.extend(&bytes[..len]);
        let answer = state.server.answer(&bytes[..len]);
        state.to_device.extend(answer);
        Ok(len)
    }

    async fn flush(&mut self) -> Result<(), ErrorKind> {
        self.state().flushes += 1;
        Ok(())
    }
}

/// A clock that stands still at a date, or at none.
#[derive(Clone, Copy)]
pub struct Date(pub Option<i64>);

impl Date {
    pub fn today() -> Self {
        Date(Some(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64))
    }
}

impl Clock for Date {
    fn now(&mut self) -> Time {
        Time::new(0, self.0)
    }

    async fn sleep_until(&mut self, _: u64) {
        pending().await
    }
}

pub fn random(bytes: &mut [u8]) {
    SystemRandom::new().fill(bytes).unwrap();
}

/// Polls once, and cancels the future if it is not ready.
pub fn poll_once<T>(future: impl Future<Output = T>) -> Option<T> {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}

pub fn finish<T>(future: impl Future<Output = T>) -> T {
    poll_once(future).expect("it should not wait")
}

pub fn address(host: &str) -> Address<'_> {
    Address { host, port: 9093 }
}

pub struct Device<'a> {
    pub config: TlsConfig<'a>,
    pub date: Date,
    pub host: &'a str,
    pub buffer: Vec<u8>,
}

impl<'a> Device<'a> {
    pub fn trusting(roots: &'a [&'a [u8]]) -> Self {
        Device { config: TlsConfig::new(roots), date: Date::today(), host: HOST, buffer: vec![0xaa; BUFFER_LEN] }
    }

    pub fn connector<C: Connector>(&mut self, inner: C) -> TlsConnector<'_, C, Date, fn(&mut [u8])> {
        TlsConnector::new(inner, self.config, self.date, random as _, [&mut self.buffer]).unwrap()
    }

    pub fn connect(&mut self, link: &Link) -> Result<TlsStream<'_, Link>, NetworkError> {
        let address = address(self.host);
        finish(self.connector(link.clone()).connect(0, address))
    }

    /// Connects, and checks that a few bytes come back.
    pub fn ping(&mut self, server: impl Server + 'static) -> Result<(), NetworkError> {
        let mut stream = self.connect(&Link::to(server))?;
        send(&mut stream, b"ping")?;
        assert_eq!(receive(&mut stream)?, b"ping");
        Ok(())
    }
}

pub fn send<C: Connector>(stream: &mut TlsStream<'_, C>, bytes: &[u8]) -> Result<(), NetworkError> {
    finish(stream.write_all(bytes))?;
    finish(stream.flush())
}

/// Reads once.
pub fn receive<C: Connector>(stream: &mut TlsStream<'_, C>) -> Result<Vec<u8>, NetworkError> {
    let mut bytes = vec![0; 1 << 15];
    let len = finish(stream.read(&mut bytes))?;
    bytes.truncate(len);
    Ok(bytes)
}
