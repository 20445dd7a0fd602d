//! The board's Ethernet controller, a LAN9118. It has one FIFO for each direction, which is accessed in words.

use super::register::Register;

/// The address that QEMU gives the controller.
pub const MAC: [u8; 6] = [0x52, 0x54, 0x00, 0x12, 0x34, 0x56];

pub const MAX_FRAME_LEN: usize = 1514;
const CHECK_SEQUENCE_LEN: usize = 4;

const RX_DATA: Register = register(0x00);
const TX_DATA: Register = register(0x20);
const RX_STATUS: Register = register(0x40);
const TX_STATUS: Register = register(0x48);
const TX_CFG: Register = register(0x70);
const RX_FIFO_INF: Register = register(0x7c);
const MAC_CSR_CMD: Register = register(0xa4);
const MAC_CSR_DATA: Register = register(0xa8);

/// Room for a frame, in whole words.
pub type Frame = [u8; MAX_FRAME_LEN.next_multiple_of(4)];

const fn register(offset: u8) -> Register {
    // SAFETY: the controller is at this address, and has no DMA.
    unsafe { Register::at(0x4020_0000 + offset as usize) }
}

/// Switches the controller on.
pub fn start() {
    MAC_CSR_DATA.write(1 << 3 | 1 << 2); // send and receive
    MAC_CSR_CMD.write(1 << 31 | 1); // write that to MAC_CR
    TX_CFG.write(1 << 2 | 1 << 1); // the status FIFO may overrun; on
}

/// Whether a received frame waits in the FIFO.
pub fn has_frame() -> bool {
    RX_FIFO_INF.read() >> 16 & 0xff != 0
}

/// Takes the frame that waits in the FIFO. A frame that is too long is returned as an empty one.
pub fn receive(frame: &mut Frame) -> &mut [u8] {
    let len = (RX_STATUS.read() >> 16 & 0x3fff) as usize;
    let mut chunks = frame.chunks_mut(4);
    for _ in 0..len.div_ceil(4) {
        let word = RX_DATA.read();
        if let Some(chunk) = chunks.next() {
            chunk.copy_from_slice(&word.to_le_bytes());
        }
    }
    frame.get_mut(..len.saturating_sub(CHECK_SEQUENCE_LEN)).unwrap_or_default()
}

/// Sends the first `len` bytes.
pub fn send(frame: &Frame, len: usize) {
    // Two commands precede the data: the first and last segment with its length, and the frame's length.
    TX_DATA.write(1 << 13 | 1 << 12 | len as u32);
    TX_DATA.write(len as u32);
    for word in &frame.as_chunks().0[..len.div_ceil(4)] {
        TX_DATA.write(u32::from_le_bytes(*word));
    }
    TX_STATUS.read();
}
