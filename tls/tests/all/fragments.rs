//! A verdict must not depend on where the server splits its handshake into records.

use crate::link::{Device, Link, receive};
use crate::pki::{HOST, Pki};
use crate::scripted::Message::{self, *};
use crate::scripted::{ALERT, APPLICATION_DATA, Framing, HANDSHAKE, HONEST, Scripted, record};
use crate::server::{Echo, Server, builder, rustls_verdict};
use kafka_view_client::NetworkError::{self, *};
use kafka_view_tls::{BUFFER_LEN, MIN_BUFFER_LEN};
use rcgen::{CustomExtension, ExtendedKeyUsagePurpose, IsCa, date_time_ymd};
use test_certificates::{Entity, Key, provider};

const EVERY_MESSAGE: &[Message] = &[UnknownGroups, UnknownSchemes, Certificate, CertificateVerify, Finished];

/// A server that ends a record at each of these positions in its handshake, and then sends data.
fn splitting(mut server: Scripted, positions: impl IntoIterator<Item = usize>) -> Scripted {
    server.framing = Framing::SplitAt(positions.into_iter().collect());
    server.afterwards = vec![vec![7, APPLICATION_DATA]];
    server
}

fn verdict(root: &[u8], server: impl Server + 'static) -> Result<(), NetworkError> {
    let roots = [root];
    let mut device = Device::trusting(&roots);
    let mut stream = device.connect(&Link::to(server))?;
    assert_eq!(receive(&mut stream), Ok(vec![7]));
    Ok(())
}

/// Splits the handshake at all positions at once, and then at single ones: at a sample, or with `KAFKA_VIEW_EVERY_SPLIT` at each.
#[track_caller]
fn expect_with_any_split(root: &[u8], server: impl Fn() -> Scripted, expected: Result<(), NetworkError>) {
    let len = server().max_handshake_len();
    assert_eq!(verdict(root, splitting(server(), 1..len)), expected, "one byte per record");
    let step = if std::env::var_os("KAFKA_VIEW_EVERY_SPLIT").is_some() { 1 } else { 211 };
    for position in (1..len).step_by(step) {
        assert_eq!(verdict(root, splitting(server(), [position])), expected, "split at {position}");
    }
}

#[track_caller]
fn expect_refused_chain(change: impl Fn(&mut Pki), cause: NetworkError) {
    let mut pki = Pki::private_ca();
    let root = pki.root();
    change(&mut pki);
    expect_with_any_split(&root, || Scripted::new(&pki, HONEST), Err(cause));
}

/// Without an intermediate CA, a handshake has fewer positions.
fn short_chain() -> Pki {
    Pki::new(Key::P256, vec![Entity::ca("Root", Key::P256)])
}

#[test]
fn an_honest_server_is_accepted() {
    let pki = short_chain();
    expect_with_any_split(&pki.root(), || Scripted::new(&pki, EVERY_MESSAGE), Ok(()));
    let server = splitting(Scripted::new(&pki, HONEST), (1..1000).step_by(7));
    assert_eq!(rustls_verdict(&pki.root(), HOST, server), Ok(()));
}

#[test]
fn a_wrong_name_or_ca_is_refused() {
    expect_refused_chain(|pki| pki.entities[0] = Entity::leaf(Key::P256, &["other.test"]), TlsWrongName);
    expect_refused_chain(|pki| pki.entities[2] = Entity::ca("Another Root", Key::P256), TlsUnknownCa);
    expect_refused_chain(|pki| pki.entities[2] = Entity::ca("Root CA", Key::P256), TlsInvalidCertificate);
}

#[test]
fn wrong_dates_are_refused() {
    expect_refused_chain(|pki| pki.entities[0].expire(), TlsExpired);
    expect_refused_chain(|pki| pki.entities[1].expire(), TlsExpired);
    expect_refused_chain(|pki| pki.entities[0].params.not_before = date_time_ymd(2119, 1, 1), TlsNotYetValid);
}

#[test]
fn a_misused_certificate_is_refused() {
    expect_refused_chain(|pki| pki.entities[1].params.is_ca = IsCa::ExplicitNoCa, TlsInvalidCertificate);
    expect_refused_chain(
        |pki| pki.entities[0].params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth],
        TlsInvalidCertificate,
    );
}

#[test]
fn skipped_or_reordered_authentication_is_refused() {
    let pki = short_chain();
    for messages in [
        &[EncryptedExtensions, Finished][..],
        &[EncryptedExtensions, Certificate, Finished],
        &[EncryptedExtensions, CertificateVerify, Finished],
        &[EncryptedExtensions, CertificateVerify, Certificate, Finished],
        &[EncryptedExtensions, EmptyCertificate, CertificateVerify, Finished],
        &[EncryptedExtensions, Certificate, Certificate, CertificateVerify, Finished],
        &[EncryptedExtensions, Certificate, CertificateVerify, Certificate, Finished],
        &[EncryptedExtensions, Finished, Certificate],
    ] {
        expect_with_any_split(&pki.root(), || Scripted::new(&pki, messages), Err(TlsUnauthenticated));
    }
}

#[test]
fn a_server_without_the_certificates_key_is_refused() {
    let pki = short_chain();
    let thief = Entity::leaf(Key::P256, &[HOST]);
    expect_with_any_split(&pki.root(), || Scripted::new(&pki, HONEST).signing_as(&thief), Err(TlsUnauthenticated));
}

#[test]
fn a_message_cannot_span_a_change_of_keys() {
    let pki = short_chain();
    let mut after_hello = splitting(Scripted::new(&pki, HONEST), []);
    after_hello.tamper = Box::new(|record, bytes| {
        if record == 0 {
            bytes.push(8);
        }
    });
    assert_eq!(verdict(&pki.root(), after_hello), Err(Tls));

    let mut after_finished = splitting(Scripted::new(&pki, HONEST), []);
    after_finished.tamper = Box::new(|record, bytes| {
        if record == 1 {
            bytes.insert(bytes.len() - 1, 4);
        }
    });
    assert_eq!(verdict(&pki.root(), after_finished), Err(TlsInterrupted));
}

#[test]
fn only_a_fragment_continues_a_message() {
    let pki = short_chain();
    let with_second_record = |change: fn(&mut Vec<u8>)| {
        let mut server = splitting(Scripted::new(&pki, HONEST), [200, 300]);
        server.tamper = Box::new(move |record, bytes| {
            if record == 2 {
                change(bytes);
            }
        });
        verdict(&pki.root(), server)
    };
    assert_eq!(with_second_record(|bytes| bytes.extend([0; 500])), Ok(()), "padding");
    assert_eq!(with_second_record(|bytes| bytes[100] = APPLICATION_DATA), Err(TlsInterrupted));
    assert_eq!(with_second_record(|bytes| *bytes = vec![2, 40, ALERT]), Err(TlsAlgorithm));
}

#[test]
fn fragments_cannot_be_changed_on_the_way() {
    let pki = short_chain();
    // The first two records are the ServerHello, and the other three are encrypted.
    let with_records = |change: fn(&mut Vec<Vec<u8>>)| {
        let mut server = splitting(Scripted::new(&pki, HONEST), [50, 200, 300]);
        verdict(&pki.root(), move |bytes: &[u8]| {
            let mut answer = server.answer(bytes);
            let mut records = Vec::new();
            while let [_, _, _, high, low, ..] = answer[..] {
                records.push(answer.drain(..5 + usize::from(u16::from_be_bytes([high, low]))).collect());
            }
            if !records.is_empty() {
                change(&mut records);
            }
            records.concat()
        })
    };
    assert_eq!(with_records(|records| records.insert(3, record(20, &[1]))), Ok(()), "ChangeCipherSpec");
    assert_eq!(with_records(|records| records.insert(3, record(20, &[2]))), Err(Tls));
    assert_eq!(with_records(|records| records.insert(3, record(HANDSHAKE, &[0]))), Err(Tls));
    assert_eq!(with_records(|records| records[1][0] = ALERT), Err(Tls));
    assert_eq!(with_records(|records| records[0][6] = 1), Err(TlsBufferTooSmall));
    assert_eq!(with_records(|records| records.insert(3, record(APPLICATION_DATA, &[0]))), Err(TlsInterrupted));
    assert_eq!(with_records(|records| records.insert(3, records[2].clone())), Err(TlsInterrupted));
    assert_eq!(with_records(|records| records.swap(2, 3)), Err(TlsInterrupted));
    assert_eq!(with_records(|records| *records[3].last_mut().unwrap() ^= 1), Err(TlsInterrupted));
}

#[test]
fn a_broken_handshake_leaves_no_fragment_for_the_next() {
    let pki = short_chain();
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut server = splitting(Scripted::new(&pki, HONEST), [200]);
    assert_eq!(device.ping(move |bytes: &[u8]| server.answer(bytes)[..300].to_vec()), Err(TlsInterrupted));
    assert_eq!(device.ping(Echo::new(&pki)), Ok(()));
}

/// The gateway's `max_record_size` has this effect.
#[test]
fn rustls_may_limit_the_size_of_its_records() {
    for (shape, pki) in Pki::shapes() {
        for size in [32, 512, 2048] {
            let builder = builder(provider(), rustls::ALL_VERSIONS).with_no_client_auth();
            let mut config = builder.with_single_cert(pki.chain(), pki.leaf().private_key()).unwrap();
            config.max_fragment_size = Some(size);
            assert_eq!(Device::trusting(&[&pki.root()]).ping(Echo::with_config(config)), Ok(()), "{shape}, {size}");
        }
    }
}

#[test]
fn only_the_buffer_limits_the_length_of_a_handshake() {
    let mut pki = short_chain();
    pki.entities[0].params.custom_extensions.push(CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![0; 20_000]));
    let root = pki.root();
    let ping = |len| Device { buffer: vec![0; len], ..Device::trusting(&[&root]) }.ping(Echo::new(&pki));
    assert_eq!(ping(MIN_BUFFER_LEN), Err(TlsBufferTooSmall));
    assert_eq!(ping(BUFFER_LEN), Err(TlsBufferTooSmall));
    assert_eq!(ping(24_000), Ok(()));
    assert_eq!(ping(100_000), Ok(()));
}
