//! Keeps the readings of four sensors on flash until a topic has them, through power cuts. docs/firmware.md explains it.
//!
//! Arguments: those of `producer`, and the file that holds the flash. The number of readings covers all starts.
#![no_std]
#![no_main]

use core::ffi::CStr;
use core::time::Duration;
use firmware::clock::{self, SysTickClock, uptime_ms};
use firmware::flash::{self, FileFlash};
use firmware::readings::{self, MEMORY_LEN, Readings, TOPIC};
use firmware::tcp::{self, Tcp};
use firmware::{board, console::argument, place, say};
use heapless::String;
use kafka_view_client::adapters::{BlockingFlash, EmbeddedNetwork, FlashError, block_on};
use kafka_view_client::blocking::Outbox;
use kafka_view_client::outbox::{Contents, OutboxConfig, OutboxError, Status};
use kafka_view_client::producer::{Compression, Memory, Record};

const USAGE: &str = "PORT READINGS MILLISECONDS (between two readings) SECONDS (since 1970) FILE (the flash)";

type Failure = OutboxError<FlashError<embedded_storage::nor_flash::NorFlashErrorKind>>;

#[cortex_m_rt::entry]
fn main() -> ! {
    let readings = Readings::from_arguments(USAGE);
    let tcp = Tcp::start(place!([u8; 1024]), place!([u8; 1536]));
    clock::keep_qemu_awake();
    let mut driver = open_flash();
    say!("interrupted: {}", driver.take_interrupted());
    let result = report(&readings, tcp, &mut driver);
    let (fewest, most) = driver.wear();
    say!("erases: {fewest} to {most} per page");
    board::exit(result)
}

#[inline(never)] // the path must not stay on the stack
fn open_flash() -> FileFlash {
    let mut path: String<200> = argument(5, USAGE);
    path.push('\0').expect("the path is too long");
    FileFlash::open(CStr::from_bytes_until_nul(path.as_bytes()).expect("it ends with a null"))
}

/// Takes the readings that earlier starts have left, and waits until the topic has all.
fn report(readings: &Readings, tcp: Tcp, driver: &mut FileFlash) -> Result<(), Failure> {
    let bootstrap = tcp::bootstrap(readings.port);
    let mut config = OutboxConfig::new(&bootstrap);
    config.producer.client.client_id = "firmware";
    config.producer.compression = Some(Compression::LZ4);
    config.producer.linger_ms = 100;

    let bytes = place!([u8; MEMORY_LEN + OutboxConfig::new("").buffer_len]);
    // Only the test wants to know this.
    let round = block_on(Contents::open(BlockingFlash::new(&mut *driver, 0..flash::LEN), bytes))?.in_flight();
    say!("open round: {} readings", round.end - round.start);

    let clock = SysTickClock { start_unix_ms: Some(readings.start_unix_ms) };
    let mut network = EmbeddedNetwork::<_, _>::new(tcp, clock, board::entropy());
    let mut memory = Memory::<_>::new(bytes);
    let mut outbox = Outbox::open(BlockingFlash::new(driver, 0..flash::LEN), &mut network, &config, &mut memory)?;
    let status = outbox.status();
    print("start", &status);

    for number in u32::try_from(status.accepted).unwrap_or(u32::MAX)..readings.count {
        let (key, value) = readings::measure(number);
        let timestamp = readings.start_unix_ms.saturating_add_unsigned(uptime_ms());
        let record = Record::new(TOPIC, value.as_bytes()).key(key.as_bytes()).timestamp(timestamp);
        match outbox.try_send(&record) {
            Err(OutboxError::Full) => {
                say!("full: waits for the link");
                outbox.send_record(&record)?;
            }
            result => result?,
        }
        outbox.sync()?;
        say!("confirmed {timestamp} {key} {value}");
        outbox.run_for(Duration::from_millis(readings.interval_ms.into()))?;
    }
    outbox.flush()?;
    print("end", &outbox.status());
    Ok(())
}

fn print(moment: &str, status: &Status) {
    let Status { accepted, records, possible_duplicates, refused, damaged, .. } = status;
    say!(
        "{moment}: {accepted} accepted, {records} waiting, {possible_duplicates} possible duplicates, {refused} refused, {damaged} damaged"
    );
}
