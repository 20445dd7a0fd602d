//! Sends the readings of four sensors to a topic, in 64 KiB of RAM and without a heap. docs/firmware.md explains it.
//!
//! Arguments: a broker's port on the computer that runs QEMU, the number of readings, the milliseconds between two of them,
//! and the time in seconds since 1970.
#![no_std]
#![no_main]

use cortex_m::singleton;
use firmware::broker::Broker;
use firmware::clock::Moment;
use firmware::producer::{Producer, Reading};
use firmware::tcp::Tcp;
use firmware::{console, retry, say, stack};
use kafka_view::Window;
use semihosting::process;

const TOPIC: &str = "readings";

/// How many readings of a partition are sent together. Only the last batches are smaller.
const TOGETHER: usize = 24;

#[cortex_m_rt::entry]
fn main() -> ! {
    process::exit(i32::from(!run()))
}

fn run() -> bool {
    let Some([port, total, interval, time]) = console::arguments() else {
        say!("usage: PORT READINGS MILLISECONDS (between two readings) SECONDS (since 1970)");
        return false;
    };
    let port = u16::try_from(port).unwrap_or_default();

    let rx = singleton!(: [u8; 1024] = [0; 1024]).expect("taken once");
    let tx = singleton!(: [u8; 1536] = [0; 1536]).expect("taken once");
    let window = singleton!(: [u8; 2048] = [0; 2048]).expect("taken once");
    let producer = singleton!(: Producer = Producer::new(TOPIC)).expect("taken once");

    let mut broker = Broker::new(Tcp::start(rx, tx), Window::new(window));
    let start = Moment::now();
    let mut taken = 0;
    let done = retry::until_done(&mut broker, |broker, failures| {
        broker.connect(port)?;
        producer.prepare(broker)?;
        loop {
            // While a batch is on its way, or no broker can be reached, several readings become due.
            while taken < total && taken * interval <= start.elapsed() && producer.push(measure(taken, interval, time))
            {
                taken += 1;
            }
            let is_last = taken == total;
            if producer.send(if is_last { 1 } else { TOGETHER }, broker)? {
                *failures = 0;
            } else if is_last {
                return Ok(());
            } else {
                broker.idle(interval);
            }
        }
    });
    let (free, used) = stack::sizes();
    say!("stack: {used} of {free} bytes, {} ms", Moment::now().millis());
    done
}

/// Takes turns with the sensors. A real device would measure here.
fn measure(number: u32, interval: u32, start: u32) -> Reading {
    Reading {
        number,
        sensor: number % 4,
        time: i64::from(start) * 1000 + i64::from(number * interval),
        millikelvin: 293_000 + number.wrapping_mul(7919) % 3000,
    }
}
