//! Media that stay busy, return a wrong read, or erase to zero.

use super::{CONFIG, DISK, FLASH, ROOMY, Rig, on_both_media};
use client_simulation::storage::{Drive, Mishap, Misread};
use kafka_view_client::Time;
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Geometry, Medium, Outbox, OutboxError};
use kafka_view_client::producer::{Memory, Record};
use std::pin::pin;
use std::task::{Context, Waker};
use test_support::cases::one_of;

/// Returns whether the call was canceled, because it had to wait.
fn is_canceled(call: impl Future) -> bool {
    pin!(call).poll(&mut Context::from_waker(Waker::noop())).is_pending()
}

#[test]
fn a_call_that_is_canceled_while_the_flash_is_busy_loses_nothing() {
    // The first record claims the blank flash, and the others fill a sector or open one.
    for confirmed in [0, 20, 28] {
        for stays_busy_for in [1, 3, 6, 9, 15, 40, 500].into_iter().step_by(one_of(3)) {
            let cancellations = (0..).take_while(|operation| cancel(confirmed, *operation, stays_busy_for)).count();
            assert!(cancellations > 0);
        }
    }
}

/// Cancels the storing of a record at an operation, and goes on. Returns whether there is such an operation.
fn cancel(confirmed: usize, operation: usize, stays_busy_for: usize) -> bool {
    let mut rig = Rig::new(Geometry::new(Medium::Flash, 6, 1024, 8));
    let is_canceled = rig.boot(|app| {
        (0..confirmed).for_each(|_| app.store(0, 1));
        app.site.drive.chip().stays_busy_for = stays_busy_for;
        app.site.drive.chip().plan = Some((operation, Mishap::Hang));
        let result = app.send(&app.record(0, 20)).and_then(|()| app.sync());
        app.site.drive.chip().plan = None;
        assert!(matches!(app.sync(), Ok(()) | Err(OutboxError::Unconfirmed { .. })));
        app.store(0, 1);
        result.is_err()
    });
    let waiting = rig.site.waiting();
    assert!(waiting.starts_with(&Vec::from_iter(0..confirmed)), "{waiting:?} of {confirmed}");
    assert_eq!(waiting.last(), Some(&(rig.site.records.len() - 1)));
    is_canceled
}

/// After a power cut in another erase, the sector could look intact and get records.
#[test]
fn a_new_outbox_keeps_its_first_checkpoint_although_busy_flash_reads_as_blank() {
    // The outbox syncs before it reads, after the headers, and after the checkpoint.
    const SYNCS_UNTIL_CHECKPOINT: usize = 3;
    let erases = (0..).find_map(|operation| {
        Rig::new(FLASH).boot(|app| {
            app.site.drive.chip().plan = Some((operation, Mishap::Hang));
            app.sync().unwrap_err();
            if app.site.drive.chip().syncs < SYNCS_UNTIL_CHECKPOINT {
                return None;
            }
            app.site.drive.chip().busy_for = 100;
            app.sync().unwrap();
            Some(app.site.drive.chip().erases.iter().sum::<usize>())
        })
    });
    assert_eq!(erases, Some(1));
}

#[test]
fn a_start_finds_all_records_if_the_flash_becomes_idle_during_it() {
    for busy_for in 0..25 {
        let mut rig = Rig::new(FLASH);
        rig.boot(|app| app.store(0, 40));
        rig.boot(|app| {
            app.site.drive.chip().busy_for = busy_for;
            app.store(0, 1);
        });
        assert_eq!(rig.site.waiting(), Vec::from_iter(0..41), "busy for {busy_for} reads");
    }
}

#[test]
fn a_format_that_is_canceled_can_be_repeated_at_once() {
    let mut rig = Rig::new(FLASH);
    rig.load(FLASH, vec![7; 5120]);
    rig.boot(|app| {
        app.site.drive.chip().stays_busy_for = 100;
        app.site.drive.chip().plan = Some((0, Mishap::Hang));
        assert!(is_canceled(app.outbox.format()));
        block_on(app.outbox.format()).unwrap();
        app.store(0, 3);
    });
    assert_eq!(rig.finish(), 3);
}

#[test]
fn records_after_a_canceled_format_are_not_hidden_by_the_old_log() {
    let mut drive = Drive::new(FLASH, 0);
    let handle = drive.clone();
    let mut memory = Memory::on_heap(100_000);
    let mut outbox = Outbox::new(&mut drive, &CONFIG, &mut memory, [0; 32]).unwrap();
    let now = Time::new(0, None);
    for _ in 0..40 {
        block_on(outbox.send(&Record::new("t", &[0; 20]), now)).unwrap();
    }
    block_on(outbox.sync()).unwrap();
    handle.chip().plan = Some((0, Mishap::Hang));
    assert!(is_canceled(outbox.format()));
    block_on(outbox.send(&Record::new("t", b"new"), now)).unwrap();
    block_on(outbox.sync()).unwrap();

    let mut memory = Memory::on_heap(100_000);
    let mut outbox = Outbox::new(handle, &CONFIG, &mut memory, [1; 32]).unwrap();
    block_on(outbox.sync()).unwrap();
    assert_eq!(outbox.status(now).records, 1);
}

#[test]
fn a_canceled_copy_within_one_chip_loses_nothing() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 40);
        let target = Drive::new(FLASH, 0);
        target.chip().plan = Some((0, Mishap::Hang));
        assert!(is_canceled(app.outbox.copy_to(target, &mut [0; 300])));
        app.site.drive.chip().busy_for = 100;
        app.drain();
    });
    assert_eq!(rig.finish(), 40);
}

#[test]
fn a_log_that_ends_before_a_known_sync_is_refused_and_left_unchanged() {
    // The storage goes back to being blank, to an earlier sector, or to an earlier entry.
    for (geometry, kept) in [FLASH, DISK].into_iter().flat_map(|geometry| [0, 1, 24].map(|kept| (geometry, kept))) {
        let mut drive = Drive::new(geometry, 0);
        let handle = drive.clone();
        let mut memory = Memory::on_heap(100_000);
        let mut outbox = Outbox::new(&mut drive, &CONFIG, &mut memory, [0; 32]).unwrap();
        let mut earlier = Vec::new();
        for number in 0..25 {
            if number == kept {
                earlier = handle.chip().bytes.clone();
            }
            block_on(outbox.send(&Record::new("t", &[0; 20]), Time::new(0, None))).unwrap();
            block_on(outbox.sync()).unwrap();
        }
        handle.chip().plan = Some((0, Mishap::Hang));
        assert!(is_canceled(outbox.bind(Some("cluster"))));
        let latest = handle.chip().bytes.clone();

        handle.chip().replace(&earlier);
        assert_eq!(block_on(outbox.sync()), Err(OutboxError::RolledBack));
        assert!(handle.chip().bytes == earlier);
        handle.chip().replace(&latest);
        assert_eq!(block_on(outbox.sync()), Ok(()));
        assert_eq!(outbox.status(Time::new(0, None)).records, 25);
    }
}

/// Runs a case with each of its reads wrong in turn, in several ways.
fn with_each_read_wrong(case: impl Fn(Geometry, (usize, Misread)) -> Drive) {
    for geometry in [FLASH, DISK] {
        for misread in [Misread::Bit(5), Misread::Bit(11), Misread::Bit(300), Misread::Fill(0x55), Misread::Fill(0xff)]
        {
            let mut reads = (0..).step_by(one_of(5));
            let unreached = reads.find(|read| case(geometry, (*read, misread)).chip().misread.is_some());
            assert!(unreached > Some(10));
        }
    }
}

#[test]
fn one_wrong_read_while_opening_or_forwarding_loses_nothing() {
    with_each_read_wrong(|geometry, misread| {
        let mut rig = Rig::new(geometry);
        rig.boot(|app| (0..10).for_each(|_| app.store(0, 4)));
        rig.site.drive.chip().misread = Some(misread);
        assert_eq!(rig.finish(), 40, "{misread:?}");
        let status = rig.site.status;
        assert_eq!([status.damaged, status.discarded, status.possible_duplicates], [0; 3], "{misread:?}");
        rig.site.drive
    });
}

#[test]
fn one_wrong_read_does_not_make_a_blank_storage_foreign() {
    with_each_read_wrong(|geometry, misread| {
        let mut rig = Rig::new(geometry);
        rig.site.drive.chip().misread = Some(misread);
        rig.boot(|app| app.store(0, 1));
        rig.site.drive
    });
}

#[test]
fn one_wrong_read_does_not_reach_a_copy() {
    with_each_read_wrong(|geometry, misread| {
        let mut rig = Rig::new(geometry);
        let target = Drive::new(geometry, 0);
        rig.boot(|app| {
            app.store(0, 40);
            app.site.drive.chip().misread = Some(misread);
            block_on(app.outbox.copy_to(target.clone(), &mut [0; 300])).unwrap();
        });
        let source = std::mem::replace(&mut rig.site.drive, target);
        assert_eq!(rig.site.waiting(), Vec::from_iter(0..40), "{misread:?}");
        source
    });
}

#[test]
fn one_wrong_read_of_the_only_intact_header_loses_nothing() {
    on_both_media(|rig| {
        rig.boot(|app| app.store(0, 3));
        assert_eq!(rig.site.damage(1030..1031), 0);
        for read in 0..30 {
            rig.site.drive.chip().misread = Some((read, Misread::Bit(5)));
            rig.boot(|app| app.sync().unwrap());
            assert_eq!(rig.site.status.records, 3, "read {read}");
        }
    });
}

#[test]
fn a_start_reads_the_unused_rest_of_the_head_once() {
    const SECTOR_LEN: usize = 64 << 10;
    for (medium, stale) in [(Medium::Flash, 0xff), (Medium::Disk, 0), (Medium::Disk, 0x55)] {
        let mut rig = Rig::new(Geometry::new(medium, 4, SECTOR_LEN as u32, 1));
        let mut image = rig.image();
        image[SECTOR_LEN..2 * SECTOR_LEN].fill(stale);
        rig.site.drive.chip().replace(&image);
        rig.boot(|app| app.store(0, 3));
        rig.site.drive.chip().bytes_read = 0;
        rig.site.boot(&mut rig.world, &CONFIG, Some(ROOMY), |app| app.sync().unwrap());
        let bytes_read = rig.site.drive.chip().bytes_read;
        assert!(bytes_read < SECTOR_LEN * 6 / 5, "{bytes_read} bytes");
    }
}

#[test]
fn flash_that_erases_to_zero_takes_as_many_starts() {
    let [usual, zero] = [false, true].map(|erases_to_zero| {
        let mut rig = Rig::new(FLASH);
        rig.site.drive.chip().erases_to_zero = erases_to_zero;
        let store = |rig: &mut Rig| rig.boot(|app| app.send(&app.record(0, 20)).and_then(|()| app.sync()));
        let starts = (0..).take_while(|_| store(&mut rig).is_ok()).count();
        assert_eq!(rig.finish(), starts);
        starts
    });
    assert!(usual > 30 && zero == usual, "{zero} of {usual}");
}
