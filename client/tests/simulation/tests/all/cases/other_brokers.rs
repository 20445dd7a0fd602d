//! A producer with brokers that are not Apache's.

#![cfg(not(kafka_view_small))]

use super::narrow_links::{self, produce, warm_up};
use super::producer::{established, outcomes, send, wire};
use super::{ROOMY, world};
use client_simulation::app::ProducerApp;
use client_simulation::model::{Fault, Quirk};
use client_simulation::{BOOTSTRAP, Bottleneck, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::producer::{Compression, ProducerConfig};

#[test]
fn a_refused_codec_is_left_out_and_the_batch_keeps_its_numbers() {
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.compression = Some(Compression::LZ4);
    for code in [ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE] {
        for (bytes, expected) in [(1000, "S"), (500, "R")] {
            ProducerApp::with(&mut world(1), &config, ROOMY, |app| {
                app.world.cluster.quirk = Some(Quirk::RefusesCodecs(code));
                app.world.cause(Incident::Limit { partition: 0, bytes });
                let record = app.compressible_record(0, 500);
                app.try_send(&record).unwrap();
                assert_eq!(outcomes(app), expected);
                assert_eq!(wire(app, 0), [(0, 0, 1); 2]);
            });
        }
    }
}

#[test]
fn an_expired_producer_id_is_replaced() {
    for (fault, expected) in [(Fault::None, "SSS"), (Fault::LoseResponse, "SUS")] {
        established(&[fault], |app| {
            app.world.cluster.quirk = Some(Quirk::ExpiresProducerId);
            send(app, 0, 1);
            app.settle();
            send(app, 0, 1);
            assert_eq!(outcomes(app), expected);
        });
    }
}

#[test]
fn a_fenced_epoch_is_followed_by_a_new_producer_id() {
    established(&[Fault::Error(ErrorCode::INVALID_RECORD)], |app| {
        app.world.cluster.quirk = Some(Quirk::FencesRaisedEpochs);
        send(app, 0, 1);
        app.settle();
        send(app, 0, 1);
        assert_eq!(outcomes(app), "SRS");
    });
}

#[test]
fn a_duplicate_probe_restores_the_original_unless_the_probe_itself_may_be_stored() {
    use Fault::{LoseRequest, LoseResponse};
    for (faults, outcome) in [(&[LoseResponse; 2][..], "S"), (&[LoseRequest, LoseRequest, LoseResponse], "U")] {
        produce(Bottleneck::FAST, 1, |app| {
            app.world.cluster.quirk = Some(Quirk::KeepsOnlyNextSequence);
            warm_up(app);
            app.world.cluster.faults.script(ApiKey::PRODUCE, faults.iter().copied());
            narrow_links::send(app, 300, 1000);
            assert_eq!(outcomes(app)[100..], outcome.repeat(300));
        });
    }
}
