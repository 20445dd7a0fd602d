//! Nothing that a server sends may cause a panic. Plain embedded-tls 0.19 panics in the first three tests.

use crate::link::{Device, Link, receive};
use crate::pki::Pki;
use crate::scripted::{ALERT, APPLICATION_DATA, HANDSHAKE, HONEST, Message, Scripted, handshake_message, record};
use kafka_view_client::NetworkError::{self, *};
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;

fn plaintext(content: &[u8], content_type: u8) -> Vec<u8> {
    [content, &[content_type]].concat()
}

/// Returns what the device reads until the connection ends, and why it ends.
fn read_all(pki: &Pki, server: Scripted, injected: &[u8]) -> (Vec<u8>, NetworkError) {
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let link = Link::to(server);
    let mut stream = device.connect(&link).unwrap();
    for byte in injected.iter().rev() {
        link.state().to_device.push_front(*byte);
    }
    let mut received = Vec::new();
    loop {
        match receive(&mut stream) {
            Ok(bytes) => received.extend(bytes),
            Err(cause) => return (received, cause),
        }
    }
}

fn sending(pki: &Pki, afterwards: Vec<Vec<u8>>) -> Scripted {
    let mut server = Scripted::new(pki, HONEST);
    server.afterwards = afterwards;
    server
}

#[test]
fn late_handshake_messages_are_skipped() {
    use Message::*;
    let pki = Pki::private_ca();
    let encode = |message| Scripted::new(&pki, &[]).encode(message, &[0; 32]);
    let mut late: Vec<_> =
        [EncryptedExtensions, CertificateRequest, Certificate, CertificateVerify, Finished].map(encode).into();
    let ticket = [0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 1, 7, 0, 0];
    late.push(handshake_message(4, &[&ticket[..], &encode(Finished)].concat()));

    let mut afterwards: Vec<_> = late.iter().map(|message| plaintext(message, HANDSHAKE)).collect();
    afterwards.push(plaintext(b"data", APPLICATION_DATA));
    assert_eq!(read_all(&pki, sending(&pki, afterwards), &[]), (b"data".to_vec(), Closed));
}

#[test]
fn a_record_without_a_content_type_ends_the_connection() {
    let pki = Pki::private_ca();
    for empty in [vec![], vec![0; 9]] {
        let afterwards = vec![plaintext(b"a", APPLICATION_DATA), empty.clone(), plaintext(b"b", APPLICATION_DATA)];
        assert_eq!(read_all(&pki, sending(&pki, afterwards), &[]), (b"a".to_vec(), Closed));

        let mut server = Scripted::new(&pki, HONEST);
        server.tamper = Box::new(move |record, bytes| {
            if record == 2 {
                bytes.clone_from(&empty);
            }
        });
        assert!(Device::trusting(&[&pki.root()]).connect(&Link::to(server)).is_err());
    }
}

#[test]
fn plaintext_after_the_handshake_ends_the_connection() {
    let pki = Pki::private_ca();
    for injected in [
        record(HANDSHAKE, &handshake_message(20, &[0; 32])),
        record(ALERT, &[2, 42]),
        record(20, &[1]),
        record(APPLICATION_DATA, b"forged, and long enough for a tag"),
        record(APPLICATION_DATA, &[]),
        record(APPLICATION_DATA, &[0; 0xffff]),
    ] {
        let server = sending(&pki, vec![plaintext(b"data", APPLICATION_DATA)]);
        assert_eq!(read_all(&pki, server, &injected), (vec![], Closed), "{:?}", &injected[..5]);
    }
}

#[test]
fn padding_and_empty_records_are_skipped() {
    let pki = Pki::private_ca();
    let afterwards = vec![
        vec![APPLICATION_DATA],
        vec![1, 0, APPLICATION_DATA, 0, 0],
        vec![APPLICATION_DATA, 0],
        vec![2, APPLICATION_DATA],
    ];
    assert_eq!(read_all(&pki, sending(&pki, afterwards), &[]), (vec![1, 0, 2], Closed));
}

#[derive(Clone, Debug)]
enum Damage {
    Flip(Index, u8),
    /// Lengths and types are near the start.
    FlipEarly(usize, u8),
    Truncate(Index),
    Insert(Index, Vec<u8>),
}

impl Damage {
    fn any() -> impl Strategy<Value = Damage> {
        prop_oneof![
            (any::<Index>(), 1..=255_u8).prop_map(|(index, bits)| Damage::Flip(index, bits)),
            (0..16_usize, 1..=255_u8).prop_map(|(index, bits)| Damage::FlipEarly(index, bits)),
            any::<Index>().prop_map(Damage::Truncate),
            (any::<Index>(), prop::collection::vec(1..=255_u8, 1..40))
                .prop_map(|(index, bytes)| Damage::Insert(index, bytes)),
        ]
    }

    fn apply(&self, bytes: &mut Vec<u8>) {
        let len = bytes.len();
        match self {
            Damage::Flip(index, bits) => bytes[index.index(len)] ^= bits,
            Damage::FlipEarly(index, bits) => bytes[index % len] ^= bits,
            Damage::Truncate(index) => bytes.truncate(index.index(len)),
            Damage::Insert(index, inserted) => {
                let at = index.index(len);
                bytes.splice(at..at, inserted.iter().copied());
            }
        }
    }
}

fn seeded(cases: u32) -> ProptestConfig {
    let factor = if std::env::var_os("KAFKA_VIEW_THOROUGH").is_some_and(|value| !value.is_empty()) { 4 } else { 1 };
    ProptestConfig {
        cases: cases * factor,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

/// Runs a handshake with every kind of message, whose records `tamper` may change, and reads once.
fn first_data_after_handshake(tamper: impl Fn(usize, &mut Vec<u8>) + 'static) -> Result<Vec<u8>, NetworkError> {
    use Message::*;
    let pki = Pki::private_ca();
    let mut server =
        Scripted::new(&pki, &[UnknownGroups, CertificateRequest, Certificate, CertificateVerify, Finished]);
    server.tamper = Box::new(tamper);
    server.afterwards = vec![plaintext(b"data", APPLICATION_DATA)];
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut stream = device.connect(&Link::to(server))?;
    receive(&mut stream)
}

/// The control for the next test.
#[test]
fn data_is_accepted_after_an_undamaged_handshake() {
    assert_eq!(first_data_after_handshake(|_, _| {}), Ok(b"data".to_vec()));
}

proptest! {
    #![proptest_config(seeded(64))]

    #[test]
    fn no_data_is_accepted_after_a_damaged_handshake(damaged_record in 0..=5_usize, damage in Damage::any()) {
        let received = first_data_after_handshake(move |record, bytes| {
            if record == damaged_record {
                damage.apply(bytes);
            }
        });
        // The server signs its ServerHello as it has sent it, so a change to the random bytes there is no fault.
        prop_assert!(received.is_err() || damaged_record == 0);
    }
}

proptest! {
    #![proptest_config(seeded(16))]

    #[test]
    fn only_application_data_is_delivered(
        records in prop::collection::vec((prop::collection::vec(any::<u8>(), 0..60), prop_oneof![9 => 22..=23_u8, 1 => 1..=255_u8]), 0..30),
    ) {
        let pki = Pki::private_ca();
        let afterwards = records.iter().map(|(content, content_type)| plaintext(content, *content_type)).collect();
        let before_the_end = records.iter().take_while(|(_, content_type)| [HANDSHAKE, APPLICATION_DATA].contains(content_type));
        let data = before_the_end.filter(|(_, content_type)| *content_type == APPLICATION_DATA);
        let expected: Vec<u8> = data.flat_map(|(content, _)| content.clone()).collect();
        prop_assert_eq!(read_all(&pki, sending(&pki, afterwards), &[]).0, expected);
    }
}
