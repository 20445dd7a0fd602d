//! SNI, client certificates, and servers that do not fit.

use crate::link::{Device, Link, receive, send};
use crate::pki::{HOST, Pki};
use crate::scripted::{ALERT, APPLICATION_DATA, Framing, HANDSHAKE, HONEST, Message, Scripted};
use crate::server::{Echo, Server, builder};
use kafka_view_client::Error;
use kafka_view_client::NetworkError::{self, *};
use kafka_view_tls::{ClientCertificate, MIN_BUFFER_LEN};
use rustls::ALL_VERSIONS;
use rustls::crypto::{CryptoProvider, ring::kx_group};
use rustls::server::WebPkiClientVerifier;
use std::sync::Arc;
use test_certificates::{Entity, Key, provider, root_store};

#[test]
fn sni_has_the_name_and_never_an_ip_address() {
    let mut pki = Pki::private_ca();
    pki.entities[0] = Entity::leaf(Key::P256, &[HOST, "10.0.2.2"]);
    for (host, sni) in [(HOST, Some(HOST)), (&format!("{HOST}."), Some(HOST)), ("10.0.2.2", None)] {
        let server = Echo::new(&pki);
        let link = Link::to(server.clone());
        Device { host, ..Device::trusting(&[&pki.root()]) }.connect(&link).unwrap();
        assert_eq!(server.0.borrow().server_name(), sni);
        // rustls ignores an IP address in SNI, so look at the bytes too.
        assert!(!link.state().from_device.windows(8).any(|bytes| bytes == b"10.0.2.2"));
    }
}

/// Pings a server that trusts the clients of `ca`.
fn ping_as(client: Option<&ClientCertificate<'_>>, ca: &Entity) -> Result<(), NetworkError> {
    let pki = Pki::private_ca();
    let verifier = WebPkiClientVerifier::builder_with_provider(root_store(&ca.self_signed()), Arc::new(provider()))
        .build()
        .unwrap();
    let server = Echo::configured(
        builder(provider(), ALL_VERSIONS).with_client_cert_verifier(verifier),
        pki.chain(),
        pki.leaf(),
    );
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    if let Some(client) = client {
        device.config = device.config.with_client_certificate(client);
    }
    device.ping(server)
}

#[test]
fn a_client_certificate_is_presented_and_a_refusal_is_named() {
    let ca = Entity::ca("Devices", Key::Rsa4096);
    let device = Entity::leaf(Key::P256, &["sensor-1"]);
    let certificate = device.issued_by(&ca);
    let client = ClientCertificate::new(&certificate, &device.key.serialize_der()).unwrap();
    assert_eq!(ping_as(Some(&client), &ca), Ok(()));
    assert_eq!(ping_as(Some(&client), &Entity::ca("Other devices", Key::P256)), Err(TlsClientCertificate));
    assert_eq!(ping_as(None, &ca), Err(TlsClientCertificate));
}

/// Java closes the connection as soon as it has the certificate, while a device is still signing the handshake.
#[test]
fn a_refusal_whose_alert_is_lost_points_to_the_client_certificate() {
    use Message::*;
    let pki = Pki::private_ca();
    let entity = Entity::leaf(Key::P256, &["sensor-1"]);
    let certificate = entity.self_signed();
    let client = ClientCertificate::new(&certificate, &entity.key.serialize_der()).unwrap();
    let root = pki.root();
    let roots = [&root[..]];
    let exchange = |server: Scripted, writes| {
        let mut device = Device::trusting(&roots);
        device.config = device.config.with_client_certificate(&client);
        let link = Link::to(server);
        link.state().writes_until_reset = writes;
        let mut stream = device.connect(&link)?;
        send(&mut stream, b"ping")?;
        receive(&mut stream)
    };
    let asking =
        || Scripted::new(&pki, &[EncryptedExtensions, CertificateRequest, Certificate, CertificateVerify, Finished]);
    // The device writes ClientHello, Certificate, CertificateVerify, Finished and its data.
    for writes in 1..=5 {
        assert_eq!(exchange(asking(), writes), Err(TlsClientAuthInterrupted), "{writes}");
    }
    assert!(Error::Network(TlsClientAuthInterrupted).is_retriable());

    let mut with_ticket = asking();
    with_ticket.afterwards = vec![vec![4, 0, 0, 0, HANDSHAKE]];
    assert_eq!(exchange(with_ticket, 5), Err(Closed));
    assert_eq!(exchange(Scripted::new(&pki, HONEST), 1), Err(TlsInterrupted));
    assert_eq!(exchange(Scripted::new(&pki, HONEST), 2), Err(Closed));
}

#[test]
fn the_longest_client_certificate_fits() {
    let ca = Entity::ca("Devices", Key::Rsa2048(0));
    let padded = |len| {
        let mut device = Entity::leaf(Key::P256, &["sensor-1"]);
        device.params.serial_number = Some(1.into());
        device.params.custom_extensions.push(rcgen::CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![0; len]));
        (device.issued_by(&ca), device.key.serialize_der())
    };
    let (certificate, key) = padded(500 + ClientCertificate::MAX_LEN - padded(500).0.len());
    assert_eq!(certificate.len(), ClientCertificate::MAX_LEN);
    assert_eq!(ping_as(Some(&ClientCertificate::new(&certificate, &key).unwrap()), &ca), Ok(()));
}

#[test]
fn an_unauthenticated_server_does_not_get_the_client_certificate() {
    use Message::*;
    let pki = Pki::private_ca();
    let entity = Entity::leaf(Key::P256, &["sensor-1"]);
    let certificate = entity.self_signed();
    let client = ClientCertificate::new(&certificate, &entity.key.serialize_der()).unwrap();
    let bytes_after_hello = |messages: &[Message]| {
        let root = pki.root();
        let roots = [&root[..]];
        let mut device = Device::trusting(&roots);
        device.config = device.config.with_client_certificate(&client);
        let link = Link::to(Scripted::new(&pki, messages));
        drop(device.connect(&link));
        let sent = &link.state().from_device;
        sent.len() - usize::from(u16::from_be_bytes([sent[3], sent[4]]))
    };
    let honest = [EncryptedExtensions, CertificateRequest, Certificate, CertificateVerify, Finished];
    assert!(bytes_after_hello(&honest) > certificate.len());
    assert!(bytes_after_hello(&[EncryptedExtensions, CertificateRequest, Finished]) < certificate.len() / 2);
}

#[test]
fn a_server_with_only_tls_1_2_is_named() {
    let pki = Pki::private_ca();
    let builder = builder(provider(), &[&rustls::version::TLS12]).with_no_client_auth();
    assert_eq!(
        Device::trusting(&[&pki.root()]).ping(Echo::configured(builder, pki.chain(), pki.leaf())),
        Err(TlsVersion)
    );
}

#[test]
fn a_server_without_our_key_exchange_is_named() {
    let pki = Pki::private_ca();
    let provider = CryptoProvider { kx_groups: vec![kx_group::X25519], ..provider() };
    let builder = builder(provider, ALL_VERSIONS);
    let server = Echo::configured(builder.with_no_client_auth(), pki.chain(), pki.leaf());
    assert_eq!(Device::trusting(&[&pki.root()]).ping(server), Err(TlsAlgorithm));
}

/// OpenSSL 4 lists such groups and schemes by default.
#[test]
fn unknown_groups_and_signature_schemes_are_ignored() {
    use Message::*;
    let pki = Pki::private_ca();
    let root = pki.root();
    let roots = [&root[..]];
    for messages in [
        &[UnknownGroups, Certificate, CertificateVerify, Finished][..],
        &[EncryptedExtensions, UnknownSchemes, Certificate, CertificateVerify, Finished],
        &[UnknownGroups, UnknownSchemes, Certificate, CertificateVerify, Finished],
    ] {
        for framing in [Framing::RecordPerMessage, Framing::Coalesced] {
            let mut server = Scripted::new(&pki, messages);
            server.framing = framing.clone();
            server.afterwards = vec![vec![7, APPLICATION_DATA]];
            let mut device = Device::trusting(&roots);
            let received = device.connect(&Link::to(server)).and_then(|mut stream| receive(&mut stream));
            assert_eq!(received, Ok(vec![7]), "{messages:?}, {framing:?}");
        }
    }
}

/// Java refuses a client without RSA in this way, and also says in this way that it is shutting down.
#[test]
fn an_encrypted_alert_during_the_handshake_is_named() {
    const CLOSE_NOTIFY: u8 = 0;
    const HANDSHAKE_FAILURE: u8 = 40;
    const USER_CANCELED: u8 = 90;
    let pki = Pki::private_ca();
    for (description, cause) in
        [(HANDSHAKE_FAILURE, TlsAlgorithm), (CLOSE_NOTIFY, TlsInterrupted), (USER_CANCELED, TlsInterrupted)]
    {
        let mut server = Scripted::new(&pki, HONEST);
        server.tamper = Box::new(move |record, bytes| {
            if record == 2 {
                *bytes = vec![2, description, ALERT, 0];
            }
        });
        assert_eq!(Device::trusting(&[&pki.root()]).ping(server), Err(cause), "{description}");
    }
}

#[test]
fn a_port_without_tls_is_named() {
    let root = Pki::private_ca().root();
    // Kafka's PLAINTEXT listener closes the connection.
    assert_eq!(Device::trusting(&[&root]).ping(|_: &[u8]| Vec::new()), Err(TlsInterrupted));
    assert_eq!(Device::trusting(&[&root]).ping(|_: &[u8]| b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec()), Err(Tls));
}

#[test]
fn a_chain_that_is_longer_than_the_buffer_is_named() {
    let (_, pki) = Pki::shapes().pop().unwrap();
    let root = pki.root();
    let ping = |len| Device { buffer: vec![0; len], ..Device::trusting(&[&root]) }.ping(Echo::new(&pki));
    assert_eq!(ping(MIN_BUFFER_LEN), Err(TlsBufferTooSmall));
    assert_eq!(ping(8 << 10), Ok(()));
}

#[test]
fn a_link_that_breaks_during_the_handshake_is_retriable() {
    let pki = Pki::private_ca();
    for len in [3, 5, 60, 140, 400] {
        let mut server = Echo::new(&pki);
        let cut = move |bytes: &[u8]| server.answer(bytes)[..len].to_vec();
        assert_eq!(Device::trusting(&[&pki.root()]).ping(cut), Err(TlsInterrupted), "{len}");
    }
    assert!(Error::Network(TlsInterrupted).is_retriable());
    assert!(!Error::Network(TlsUnknownCa).is_retriable());
}
