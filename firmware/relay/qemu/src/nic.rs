//! The board's Ethernet controller as a device of smoltcp.

use emulator::mps2::ethernet::{self, Frame};
use smoltcp::phy::{Device, DeviceCapabilities, Medium, RxToken, TxToken};
use smoltcp::time::Instant;
use smoltcp::wire::ETHERNET_HEADER_LEN;

pub struct Nic(());

impl Nic {
    pub fn start() -> Self {
        ethernet::start();
        Nic(())
    }
}

impl Device for Nic {
    type RxToken<'a> = Received;
    type TxToken<'a> = Sending;

    fn receive(&mut self, _: Instant) -> Option<(Received, Sending)> {
        ethernet::has_frame().then_some((Received(()), Sending(())))
    }

    fn transmit(&mut self, _: Instant) -> Option<Sending> {
        Some(Sending(()))
    }

    /// Sets no `max_burst_size`, because smoltcp would shrink every TCP window to it.
    fn capabilities(&self) -> DeviceCapabilities {
        let mut capabilities = DeviceCapabilities::default();
        capabilities.medium = Medium::Ethernet;
        capabilities.max_transmission_unit = ETHERNET_HEADER_LEN + relay::MTU;
        capabilities
    }
}

/// A frame that waits in the FIFO.
pub struct Received(());

impl RxToken for Received {
    #[inline(never)] // the frame must not stay on the stack
    fn consume<R, F: FnOnce(&[u8]) -> R>(self, read: F) -> R {
        let mut frame: Frame = [0; _];
        read(ethernet::receive(&mut frame))
    }
}

/// Room for a frame in the FIFO.
pub struct Sending(());

impl TxToken for Sending {
    #[inline(never)] // the frame must not stay on the stack
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        let mut frame: Frame = [0; _];
        let result = write(&mut frame[..len]);
        ethernet::send(&frame, len);
        result
    }
}
