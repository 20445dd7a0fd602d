//! The driver of embassy-net for the board's Ethernet controller. It can be switched off, like a radio.

use core::sync::atomic::{AtomicBool, Ordering};
use core::task::Context;
use embassy_net::driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken, TxToken};
use embassy_sync::waitqueue::AtomicWaker;
use emulator::mps2::ethernet::{self, Frame, MAC, MAX_FRAME_LEN, has_frame};

static IS_ON: AtomicBool = AtomicBool::new(false);
static WAKER: AtomicWaker = AtomicWaker::new();

/// The controller.
pub struct Nic(());

impl Nic {
    pub fn start() -> Self {
        ethernet::start();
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
        let mut buffer: Frame = [0; _];
        let frame = ethernet::receive(&mut buffer);
        read(if is_on() { frame } else { &mut [] })
    }
}

/// Room for a frame in the FIFO.
pub struct Sending(());

impl TxToken for Sending {
    #[inline(never)] // the frame must not stay on the stack
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        let mut frame: Frame = [0; _];
        let result = write(&mut frame[..len]);
        if is_on() {
            ethernet::send(&frame, len);
        }
        result
    }
}
