//! Decides which address clients get for a broker. The state is static, because a slot takes a function pointer.

use core::cell::RefCell;
use core::sync::atomic::{AtomicI32, AtomicU16, Ordering::Relaxed};
use cortex_m::interrupt::{self, Mutex};
use heapless::HistoryBuf;
use kafka_view::rewrite::Address;

/// QEMU forwards a port of this address to the firmware.
const ADVERTISED_HOST: &str = "127.0.0.1";

static BROKER_ID: AtomicI32 = AtomicI32::new(0);
static LISTEN_PORT: AtomicU16 = AtomicU16::new(0);

/// The IDs of the latest brokers that were logged.
static LOGGED: Mutex<RefCell<HistoryBuf<i32, 16>>> = Mutex::new(RefCell::new(HistoryBuf::new()));

/// Sets the broker that the proxy serves, and the port at which it does so.
pub fn serve(broker_id: i32, listen_port: u16) {
    BROKER_ID.store(broker_id, Relaxed);
    LISTEN_PORT.store(listen_port, Relaxed);
}

/// Returns the proxy's address for the broker that it serves. Logs any other broker once.
pub fn advertise(broker: Address<'_>) -> Option<(&'static str, u16)> {
    if broker.broker_id == Some(BROKER_ID.load(Relaxed)) {
        return Some((ADVERTISED_HOST, LISTEN_PORT.load(Relaxed)));
    }
    let id = broker.broker_id.unwrap_or(-1);
    interrupt::free(|section| {
        let mut logged = LOGGED.borrow(section).borrow_mut();
        if !logged.contains(&id) {
            logged.write(id);
            log::warn!("not served: broker {id} at {}:{}", broker.host, broker.port);
        }
    });
    None
}
