//! The driver of embassy-net for the board's Ethernet controller, a LAN9118. It can be switched off, like a radio.

use crate::register::Register;
use core::sync::atomic::{AtomicBool, Ordering};
use core::task::Context;
use embassy_net::driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken, TxToken};
use embassy_sync::waitqueue::AtomicWaker;

/// The address that QEMU gives the controller.
const MAC: [u8; 6] = [0x52, 0x54, 0x00, 0x12, 0x34, 0x56];

const MAX_FRAME_LEN: usize = 1514;
const CHECK_SEQUENCE_LEN: usize = 4;

const RX_DATA: Register = register(0x00);
const TX_DATA: Register = register(0x20);
const RX_STATUS: Register = register(0x40);
const TX_STATUS: Register = register(0x48);
const TX_CFG: Register = register(0x70);
const RX_FIFO_INF: Register = register(0x7c);
const MAC_CSR_CMD: Register = register(0xa4);
const MAC_CSR_DATA: Register = register(0xa8);

const fn register(offset: u8) -> Register {
    // SAFETY: the controller is at this address, and has no DMA.
    unsafe { Register::at(0x4020_0000 + offset as usize) }
}

static IS_ON: AtomicBool = AtomicBool::new(false);
static WAKER: AtomicWaker = AtomicWaker::new();

/// The controller. It has one FIFO for each direction, which is accessed in words.
pub struct Nic(());

impl Nic {
    pub fn start() -> Self {
        MAC_CSR_DATA.write(1 << 3 | 1 << 2); // send and receive
        MAC_CSR_CMD.write(1 << 31 | 1); // write that to MAC_CR
        TX_CFG.write(1 << 2 | 1 << 1); // the status FIFO may overrun; on
        Nic(())
    }
}

/// Switches the link on or off. While it is off, frames are lost in both directions.
pub fn set_link(is_on: bool) {
    IS_ON.store(is_on, Ordering::Relaxed);
    WAKER.wake();
}

/// Wakes the network stack if a frame has arrived.
pub fn wake_if_received() {
    if has_frame() {
        WAKER.wake();
    }
}

fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

fn has_frame() -> bool {
    RX_FIFO_INF.read() >> 16 & 0xff != 0
}

impl Driver for Nic {
    type RxToken<'a> = Received;
    type TxToken<'a> = Sending;

    fn receive(&mut self, context: &mut Context<'_>) -> Option<(Received, Sending)> {
        WAKER.register(context.waker());
        has_frame().then_some((Received(()), Sending(())))
    }

    fn transmit(&mut self, _: &mut Context<'_>) -> Option<Sending> {
        Some(Sending(()))
    }

    fn link_state(&mut self, context: &mut Context<'_>) -> LinkState {
        WAKER.register(context.waker());
        if is_on() { LinkState::Up } else { LinkState::Down }
    }

    fn capabilities(&self) -> Capabilities {
        let mut capabilities = Capabilities::default();
        capabilities.max_transmission_unit = MAX_FRAME_LEN;
        capabilities
    }

    fn hardware_address(&self) -> HardwareAddress {
        HardwareAddress::Ethernet(MAC)
    }
}

/// A frame that waits in the FIFO.
pub struct Received(());

impl RxToken for Received {
    /// A frame that is too long, or that arrives while the link is off, is passed on as an empty one.
    #[inline(never)] // the frame must not stay on the stack
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, read: F) -> R {
        let len = (RX_STATUS.read() >> 16 & 0x3fff) as usize;
        let mut frame = [0; MAX_FRAME_LEN.next_multiple_of(4)];
        let mut chunks = frame.chunks_mut(4);
        for _ in 0..len.div_ceil(4) {
            let word = RX_DATA.read();
            if let Some(chunk) = chunks.next() {
                chunk.copy_from_slice(&word.to_le_bytes());
            }
        }
        let len = if is_on() { len.saturating_sub(CHECK_SEQUENCE_LEN) } else { 0 };
        read(frame.get_mut(..len).unwrap_or_default())
    }
}

/// Room for a frame in the FIFO.
pub struct Sending(());

impl TxToken for Sending {
    #[inline(never)] // the frame must not stay on the stack
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        let mut frame = [0; MAX_FRAME_LEN.next_multiple_of(4)];
        let result = write(&mut frame[..len]);
        if is_on() {
            // Two commands precede the data: the first and last segment with its length, and the frame's length.
            TX_DATA.write(1 << 13 | 1 << 12 | len as u32);
            TX_DATA.write(len as u32);
            for word in &frame.as_chunks().0[..len.div_ceil(4)] {
                TX_DATA.write(u32::from_le_bytes(*word));
            }
            TX_STATUS.read();
        }
        result
    }
}
