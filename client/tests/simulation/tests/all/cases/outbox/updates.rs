//! Firmware updates that change the buffer or the flash driver.

use super::{FLASH, Rig};
use client_simulation::storage::Drive;
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Geometry, Medium, OutboxError};
use kafka_view_client::{Error, Resource};

/// An outbox whose head has a record of 1,500 bytes.
fn with_large_record(medium: Medium) -> Rig {
    let mut rig = Rig::new(Geometry::new(medium, 5, 4096, 4));
    rig.config.buffer_len = 2000;
    rig.site.boot(&mut rig.world, &rig.config, None, |app| {
        app.send(&app.record(0, 1500)).unwrap();
        app.store(0, 2);
    });
    rig
}

#[test]
fn a_smaller_buffer_opens_an_outbox_whose_large_records_have_left() {
    for medium in [Medium::Flash, Medium::Disk] {
        let mut rig = with_large_record(medium);
        rig.site.boot(&mut rig.world, &rig.config, None, |app| {
            app.drain();
            app.store(0, 2);
        });
        rig.config.buffer_len = 516;
        rig.boot(|app| app.store(0, 100));
        assert_eq!(rig.finish(), 105);
        let status = rig.site.status;
        assert_eq!([status.damaged, status.discarded, status.possible_duplicates], [0; 3]);
    }
}

#[test]
fn a_buffer_that_is_too_small_for_a_waiting_record_is_named() {
    let mut rig = with_large_record(Medium::Flash);
    rig.config.buffer_len = 516;
    let result = rig.boot(|app| app.sync());
    let Err(OutboxError::Client(Error::TooSmall { resource: Resource::OutboxBuffer, needed, .. })) = result else {
        panic!("{result:?}")
    };
    rig.config.buffer_len = needed;
    rig.site.boot(&mut rig.world, &rig.config, None, |app| app.drain());
    assert_eq!(rig.stored(), 3);
}

fn flash(unit_len: u32) -> Geometry {
    Geometry::new(Medium::Flash, 5, 1024, unit_len)
}

#[test]
fn drivers_with_other_units_take_turns_and_the_headers_keep_the_first() {
    for units in [[4, 1], [1, 4], [32, 2]] {
        let mut rig = Rig::new(flash(units[0]));
        for unit_len in units.repeat(12) {
            rig.load(flash(unit_len), rig.image());
            rig.boot(|app| {
                app.drain();
                app.store(0, 5);
            });
            let image = rig.image();
            let mut headers = image.chunks(64).filter_map(Geometry::from_header);
            assert!(headers.all(|header| header.unwrap().0 == flash(units[0])));
        }
        let target = Drive::new(flash(units[1]), 0);
        rig.boot(|app| block_on(app.outbox.copy_to(target.clone(), &mut [0; 300])).unwrap());
        rig.site.drive = target;
        assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (120, 0));
    }
}

#[test]
fn a_driver_with_a_smaller_unit_continues_a_released_image_after_its_padding() {
    let mut rig = Rig::new(FLASH);
    let image = include_bytes!("flash-1.bin");
    rig.load(flash(1), image.into());
    rig.boot(|app| app.store(0, 1));
    assert_eq!(rig.site.waiting(), Vec::from_iter((100..115).chain([0])));
    for (old, new) in image.chunks(8).zip(rig.image().chunks(8)) {
        assert!(old == new || old == [0xff; 8], "a unit is written twice");
    }
}

#[test]
fn a_unit_that_moves_the_headers_is_refused() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| app.store(0, 1));
    rig.load(flash(128), rig.image());
    rig.config.buffer_len = 1028;
    assert_eq!(rig.boot(|app| app.sync()), Err(OutboxError::OtherGeometry));
}
