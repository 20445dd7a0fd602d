//! Mistakes in the settings.

use crate::link::{Date, Link, random};
use kafka_view_tls::ConfigError::{self, *};
use kafka_view_tls::{ClientCertificate, MIN_BUFFER_LEN, TlsConfig, TlsConnector};
use test_certificates::{Entity, Key};

fn create(roots: &[&[u8]], buffer_len: usize, random: fn(&mut [u8])) -> Result<(), ConfigError> {
    let link = Link::to(|_: &[u8]| Vec::new());
    TlsConnector::new(link, TlsConfig::new(roots), Date(None), random, [&mut vec![0; buffer_len]]).map(drop)
}

#[test]
fn a_connector_names_each_mistake() {
    let ca = Entity::ca("Root", Key::P256);
    let root = ca.self_signed();
    let pem = ca.params.self_signed(&ca.key).unwrap().pem();
    let with_roots = |roots: &[&[u8]]| create(roots, MIN_BUFFER_LEN, random);
    assert_eq!(with_roots(&[&root]), Ok(()));
    assert_eq!(with_roots(&[]), Err(NoRoots));
    assert_eq!(with_roots(&[pem.as_bytes()]), Err(Pem));
    assert_eq!(with_roots(&[&root, &[]]), Err(InvalidRoot(1)));
    assert_eq!(with_roots(&[&root.repeat(2)]), Err(InvalidRoot(0)));
    assert_eq!(create(&[&root], MIN_BUFFER_LEN - 1, random), Err(BufferTooSmall));
    assert_eq!(create(&[&root], MIN_BUFFER_LEN, |_| ()), Err(NotRandom));
    assert_eq!(create(&[&root], MIN_BUFFER_LEN, |bytes| bytes.fill(4)), Err(NotRandom));
}

#[test]
fn a_client_certificate_names_each_mistake() {
    let device = Entity::leaf(Key::P256, &["sensor-1"]);
    let certificate = device.self_signed();
    let with_key = |key: &[u8]| ClientCertificate::new(&certificate, key).map(drop);
    let pkcs8 = device.key.serialize_der();
    let sec1 = p256::pkcs8::PrivateKeyInfo::try_from(&pkcs8[..]).unwrap().private_key;
    assert_eq!(with_key(&pkcs8), Ok(()));
    assert_eq!(with_key(sec1), Ok(()));
    assert_eq!(with_key(device.key.serialize_pem().as_bytes()), Err(Pem));
    assert_eq!(with_key(&Entity::leaf(Key::P256, &[]).key.serialize_der()), Err(ClientKeyMismatch));
    for key in [Key::P384, Key::Rsa2048(0), Key::Ed25519] {
        assert_eq!(with_key(&Entity::leaf(key, &[]).key.serialize_der()), Err(InvalidClientKey), "{key:?}");
    }
    assert_eq!(
        ClientCertificate::new(&[0; ClientCertificate::MAX_LEN + 1], &pkcs8).err(),
        Some(ClientCertificateTooLong)
    );
}
