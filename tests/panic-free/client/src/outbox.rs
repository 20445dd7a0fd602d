//! `Outbox`, `Appender` and `Contents`, on a storage that may return anything and may keep any call waiting.

use crate::{display, drive, now, unknown};
use core::future::poll_fn;
use core::hint::black_box;
use core::pin::pin;
use core::task::{Context, Poll, Waker};
use kafka_view_client::Error;
use kafka_view_client::outbox::{
    Appender, Contents, Geometry, Handler, Logged, Medium, Obstacle, Outbox, OutboxConfig, OutboxError, Storage,
    StoredRecord,
};
use kafka_view_client::producer::{Memory, Record};

pub fn outbox() {
    black_box(Geometry::from_header(unknown()));
    display(OutboxError::<u8>::from(Error::Full));
    display(Obstacle::OtherCluster);

    let config = black_box(OutboxConfig::new(unknown()));
    black_box(config.memory_len(unknown(), unknown(), unknown()));
    let mut memory = Memory::<&mut [u8], 3>::new(unknown());
    let Ok(outbox) = Outbox::new(Any, &config, &mut memory, unknown()) else { return };
    let mut outbox = outbox.with_handler(Any);
    drive(&mut outbox);
    let record = Record::new(unknown(), unknown()).without_value();
    let _ = finish(black_box(&mut outbox).send(black_box(&record), now()));
    let _ = finish(black_box(&mut outbox).note(unknown()));
    let _ = finish(black_box(&mut outbox).sync());
    let _ = finish(black_box(&mut outbox).work(now()));
    let _ = finish(black_box(&mut outbox).bind(unknown()));
    let _ = finish(black_box(&mut outbox).format());
    let _ = finish(black_box(&mut outbox).copy_to(Any, unknown()));
    black_box(&mut outbox).flush();
    black_box(&mut outbox).disconnect();
    black_box(&mut outbox).set_paused(unknown());
    black_box(&mut outbox).set_settling(unknown());
    black_box(&mut outbox).repartition();
    black_box((outbox.is_due(now()), outbox.is_empty(), outbox.is_settled(), outbox.status(now())));
    black_box((outbox.take_refused(), outbox.take_damaged(), outbox.take_warning(), outbox.refuse_next()));
    black_box((outbox.storage(), outbox.error_message(), outbox.login_failure()));
    black_box((outbox.handler(), outbox.accepts_cluster(unknown())));
    black_box(outbox.handler_mut());
}

pub fn appender() {
    let Ok(mut appender) = Appender::new(Any, unknown(), unknown()) else { return };
    let record = Record::new(unknown(), unknown());
    let _ = finish(black_box(&mut appender).append(black_box(&record), unknown()));
    let _ = finish(black_box(&mut appender).sync());
}

pub fn contents() {
    let Ok(mut contents) = finish(Contents::open(Any, unknown())) else { return };
    black_box(&mut contents);
    black_box((contents.status(), contents.in_flight()));
    let _ = finish(contents.next_record());
}

/// Polls a future in any state, so that the code after each `await` is part of the proof.
pub fn finish<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = black_box(future.as_mut()).poll(&mut Context::from_waker(Waker::noop())) {
            return black_box(output);
        }
    }
}

/// Any storage, and any handler.
struct Any;

fn outcome() -> impl Future<Output = Result<(), u8>> {
    poll_fn(|_| black_box(Poll::Ready(Ok(()))))
}

impl Storage for Any {
    type Error = u8;

    fn geometry(&self) -> Geometry {
        black_box(Geometry::new(Medium::Flash, unknown(), unknown(), unknown()))
    }

    fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> impl Future<Output = Result<(), u8>> {
        black_box((sector, offset, bytes));
        outcome()
    }

    fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> impl Future<Output = Result<(), u8>> {
        black_box((sector, offset, bytes));
        outcome()
    }

    fn erase(&mut self, sector: u32) -> impl Future<Output = Result<(), u8>> {
        black_box(sector);
        outcome()
    }

    fn sync(&mut self) -> impl Future<Output = Result<(), u8>> {
        outcome()
    }
}

impl Handler for Any {
    const KEEPS_NOTES: bool = true;

    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        black_box((record, cause));
        unknown()
    }

    fn apply(&mut self, logged: Logged<'_>) {
        black_box(logged);
    }

    fn summary(&mut self) -> &[u8] {
        unknown()
    }
}
