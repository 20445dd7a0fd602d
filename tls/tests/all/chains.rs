//! Which certificates the device accepts. rustls has to reach the same verdicts.

use crate::link::{Date, Device, Link};
use crate::pki::{HOST, Pki};
use crate::scripted::Message::{Certificate, CertificateVerify, EmptyCertificate, EncryptedExtensions, Finished};
use crate::scripted::{Framing, HONEST, Scripted};
use crate::server::{Echo, Server, rustls_verdict};
use kafka_view_client::NetworkError::{self, *};
use rcgen::{
    BasicConstraints, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, KeyUsagePurpose, NameConstraints, date_time_ymd,
};
use rustls::{CertificateError, Error};
use test_certificates::{Entity, Key};

/// The verdict of both clients.
#[track_caller]
fn verdict<S: Server + 'static>(root: &[u8], host: &str, server: impl Fn() -> S) -> Result<(), NetworkError> {
    let roots = [root];
    let mut device = Device { host, ..Device::trusting(&roots) };
    let ours = device.connect(&Link::to(server())).map(drop);
    let theirs = rustls_verdict(root, host, server());
    let their_cause = theirs.clone().map_err(|error| match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => TlsUnknownCa,
        Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. }) => TlsWrongName,
        Error::InvalidCertificate(CertificateError::ExpiredContext { .. }) => TlsExpired,
        Error::InvalidCertificate(CertificateError::NotValidYetContext { .. }) => TlsNotYetValid,
        // rustls does not say whether the bad signature is that of a certificate or of the handshake.
        Error::InvalidCertificate(CertificateError::BadSignature) if ours == Err(TlsUnauthenticated) => {
            TlsUnauthenticated
        }
        Error::InvalidCertificate(_) => TlsInvalidCertificate,
        Error::InappropriateHandshakeMessage { .. } | Error::NoCertificatesPresented => TlsUnauthenticated,
        _ => Tls,
    });
    assert_eq!(ours, their_cause, "rustls says {theirs:?}");
    ours
}

#[track_caller]
fn verdict_on(pki: &Pki) -> Result<(), NetworkError> {
    verdict(&pki.root(), HOST, || Echo::new(pki))
}

/// Changes each shape of chain, and expects this verdict.
#[track_caller]
fn with_every_shape(change: impl Fn(&mut Pki), expected: Result<(), NetworkError>) {
    for (shape, mut pki) in Pki::shapes() {
        change(&mut pki);
        assert_eq!(verdict_on(&pki), expected, "{shape}");
    }
}

#[test]
fn valid_chains_are_accepted() {
    with_every_shape(|_| (), Ok(()));
}

#[test]
fn a_wrong_name_is_refused() {
    for (shape, pki) in Pki::shapes() {
        assert_eq!(verdict(&pki.root(), "b2.kafka.example.com", || Echo::new(&pki)), Err(TlsWrongName), "{shape}");
    }
}

#[test]
fn a_wrong_ca_is_refused() {
    let stranger = Entity::ca("Another Root", Key::P256).self_signed();
    for (shape, pki) in Pki::shapes() {
        assert_eq!(verdict(&stranger, HOST, || Echo::new(&pki)), Err(TlsUnknownCa), "{shape}");
    }
}

#[test]
fn a_ca_with_the_right_name_and_another_key_is_refused() {
    for key in [[Key::P256; 2], [Key::P384; 2], [Key::Rsa2048(1), Key::Rsa2048(2)]] {
        let forged = Pki::new(Key::P256, vec![Entity::ca("Root", key[0])]);
        let root = Entity::ca("Root", key[1]).self_signed();
        assert_eq!(verdict(&root, HOST, || Echo::new(&forged)), Err(TlsInvalidCertificate), "{key:?}");
    }
}

#[test]
fn an_expired_leaf_is_refused() {
    with_every_shape(|pki| pki.entities[0].expire(), Err(TlsExpired));
}

#[test]
fn an_expired_intermediate_is_refused() {
    with_every_shape(|pki| pki.entities[1].expire(), Err(TlsExpired));
}

#[test]
fn a_certificate_from_the_future_is_refused() {
    with_every_shape(|pki| pki.entities[0].params.not_before = date_time_ymd(2119, 1, 1), Err(TlsNotYetValid));
}

#[test]
fn an_issuer_that_is_not_a_ca_is_refused() {
    with_every_shape(|pki| pki.entities[1].params.is_ca = IsCa::ExplicitNoCa, Err(TlsInvalidCertificate));
    with_every_shape(|pki| pki.entities[1].params.is_ca = IsCa::NoCa, Err(TlsInvalidCertificate));
}

#[test]
fn a_server_that_skips_authentication_is_refused() {
    for (shape, pki) in Pki::shapes() {
        let verdict_after = |messages| verdict(&pki.root(), HOST, || Scripted::new(&pki, messages));
        assert_eq!(verdict_after(HONEST), Ok(()), "{shape}");
        assert_eq!(verdict_after(&[EncryptedExtensions, Finished]), Err(TlsUnauthenticated), "{shape}");
        assert_eq!(verdict_after(&[EncryptedExtensions, Certificate, Finished]), Err(TlsUnauthenticated), "{shape}");
    }
}

#[test]
fn authentication_out_of_order_is_refused() {
    let pki = Pki::private_ca();
    for messages in [
        &[EncryptedExtensions, CertificateVerify, Finished][..],
        &[EncryptedExtensions, CertificateVerify, Certificate, Finished],
        &[EncryptedExtensions, EmptyCertificate, CertificateVerify, Finished],
        &[EncryptedExtensions, Certificate, Certificate, CertificateVerify, Finished],
        &[EncryptedExtensions, Certificate, CertificateVerify, Certificate, Finished],
    ] {
        assert_eq!(
            verdict(&pki.root(), HOST, || Scripted::new(&pki, messages)),
            Err(TlsUnauthenticated),
            "{messages:?}"
        );
    }
}

/// embedded-tls reads on after Finished, to the end of the record.
#[test]
fn messages_in_one_record_need_authentication_too() {
    let pki = Pki::private_ca();
    for messages in [
        &[EncryptedExtensions, Finished, Certificate][..],
        &[EncryptedExtensions, Certificate, CertificateVerify, Finished, Certificate],
    ] {
        let mut server = Scripted::new(&pki, messages);
        server.framing = Framing::Coalesced;
        assert_eq!(Device::trusting(&[&pki.root()]).ping(server), Err(TlsUnauthenticated), "{messages:?}");
    }
}

#[test]
fn a_server_without_the_certificates_key_is_refused() {
    for key in [[Key::P256; 2], [Key::P384; 2], [Key::Rsa2048(0), Key::Rsa2048(1)]] {
        let pki = Pki::new(key[0], vec![Entity::ca("Root", Key::P256)]);
        let thief = Entity::leaf(key[1], &[HOST]);
        assert_eq!(
            verdict(&pki.root(), HOST, || Echo::presenting(pki.chain(), &thief)),
            Err(TlsUnauthenticated),
            "{key:?}"
        );
    }
}

#[test]
fn names_match_as_in_rustls() {
    let long = "b-1.a-cluster-with-a-long-name.abc123.c20.kafka.ap-southeast-2.example.com";
    let mut pki = Pki::private_ca();
    pki.entities[0] =
        Entity::leaf(Key::P256, &["a.test", "b.test", "c.test", "*.kafka.test", long, "10.0.2.2", "fd00::2"]);
    let verdict_for = |host| verdict(&pki.root(), host, || Echo::new(&pki));
    for host in ["a.test", "A.Test", "a.test.", "b1.kafka.test", long, "10.0.2.2", "fd00::2"] {
        assert_eq!(verdict_for(host), Ok(()), "{host}");
    }
    for host in ["kafka.test", "a.b1.kafka.test", "xa.test", "broker", "10.0.2.3", "fd00::3"] {
        assert_eq!(verdict_for(host), Err(TlsWrongName), "{host}");
    }
}

#[test]
fn the_constraints_of_a_chain_apply() {
    let mut for_clients = Pki::private_ca();
    for_clients.entities[0].params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    assert_eq!(verdict_on(&for_clients), Err(TlsInvalidCertificate));

    let mut for_other_names = Pki::private_ca();
    let permitted_subtrees = vec![GeneralSubtree::DnsName("example.org".into())];
    for_other_names.entities[2].params.name_constraints =
        Some(NameConstraints { permitted_subtrees, excluded_subtrees: vec![] });
    assert_eq!(verdict_on(&for_other_names), Err(TlsInvalidCertificate));

    let mut too_long = Pki::new(Key::P256, ["C", "B", "A"].map(|name| Entity::ca(name, Key::P256)).into());
    too_long.entities[2].params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    assert_eq!(verdict_on(&too_long), Err(TlsInvalidCertificate));
}

#[test]
fn rsa_works_with_each_hash_and_with_the_longest_key() {
    for algorithm in [&rcgen::PKCS_RSA_SHA384, &rcgen::PKCS_RSA_SHA512] {
        let pki = Pki::new(Key::Rsa4096, vec![Entity::ca("Root", Key::Rsa2048(0)).signing_with(algorithm)]);
        assert_eq!(verdict_on(&pki), Ok(()), "{algorithm:?}");
    }
}

/// ring cannot sign in this way, so the chains come from `openssl req -x509 -sha512`.
#[test]
fn ecdsa_works_with_sha_512() {
    let mut broker = Entity::leaf(Key::P256, &[HOST]);
    broker.key = rcgen::KeyPair::try_from(&include_bytes!("sha512/broker-key.der")[..]).unwrap();
    for (root, leaf) in [
        (&include_bytes!("sha512/p256-root.der")[..], &include_bytes!("sha512/p256-broker.der")[..]),
        (include_bytes!("sha512/p384-root.der"), include_bytes!("sha512/p384-broker.der")),
    ] {
        let date = Date(Some(date_time_ymd(2030, 1, 1).unix_timestamp() * 1000));
        let ping = |leaf: Vec<u8>| {
            Device { date, ..Device::trusting(&[root]) }.ping(Echo::presenting(vec![leaf.into()], &broker))
        };
        assert_eq!(ping(leaf.to_vec()), Ok(()));
        let mut forged = leaf.to_vec();
        *forged.last_mut().unwrap() ^= 1;
        assert_eq!(ping(forged), Err(TlsInvalidCertificate));
    }
}

#[test]
fn an_unsupported_algorithm_is_named() {
    for (leaf, ca) in [(Key::Ed25519, Key::P256), (Key::P256, Key::Ed25519)] {
        let pki = Pki::new(leaf, vec![Entity::ca("Root", ca)]);
        assert_eq!(Device::trusting(&[&pki.root()]).ping(Echo::new(&pki)), Err(TlsAlgorithm));
    }
}

/// Without a limit, the search would exhaust the budget of rustls-webpki, and the cause would be `TlsInvalidCertificate`.
#[test]
fn intermediates_that_all_name_each_other_end_the_search_early() {
    let pki = Pki::new(Key::P256, (0..16).map(|_| Entity::ca("Tangle", Key::P256)).collect());
    let stranger = Entity::ca("Another Root", Key::P256).self_signed();
    assert_eq!(Device::trusting(&[&stranger]).ping(Echo::new(&pki)), Err(TlsUnknownCa));
}

#[test]
fn copies_and_outdated_intermediates_do_not_hide_the_valid_one() {
    let mut pki = Pki::private_ca();
    let mut chain = pki.chain();
    pki.entities[1].expire();
    for _ in 0..2 {
        let expired = pki.entities[1].issued_by(&pki.entities[2]);
        chain.splice(1..1, vec![expired; 3]);
    }
    assert_eq!(verdict(&pki.root(), HOST, || Echo::presenting(chain.clone(), pki.leaf())), Ok(()));
}

#[test]
fn any_of_several_roots_suffices() {
    let mut pki = Pki::private_ca();
    let stranger = Entity::ca("Another Root", Key::P256).self_signed();
    let namesake = Entity::ca("Root CA", Key::P256).self_signed();
    let root = pki.root();
    assert_eq!(Device::trusting(&[&stranger, &namesake, &root, &stranger]).ping(Echo::new(&pki)), Ok(()));
    pki.entities[1].expire();
    assert_eq!(Device::trusting(&[&root, &stranger]).ping(Echo::new(&pki)), Err(TlsExpired));
}

/// rustls refuses such a certificate if it is marked as a CA, which is the default of `openssl req -x509`.
#[test]
fn a_self_signed_certificate_can_be_its_own_root() {
    for is_ca in [IsCa::NoCa, IsCa::ExplicitNoCa, IsCa::Ca(BasicConstraints::Unconstrained)] {
        let self_signed = || {
            let mut broker = Entity::leaf(Key::P256, &[HOST]);
            broker.params.is_ca = is_ca;
            broker
        };
        let ping = |root: &[u8], host, certificate, signer: &Entity| {
            Device { host, ..Device::trusting(&[root]) }.ping(Echo::presenting(vec![certificate], signer))
        };
        let mut broker = self_signed();
        let root = broker.self_signed();
        assert_eq!(ping(&root, HOST, root.clone(), &broker), Ok(()));
        assert_eq!(ping(&root, "other.test", root.clone(), &broker), Err(TlsWrongName));

        let impostor = self_signed();
        assert!(ping(&root, HOST, impostor.self_signed(), &impostor).is_err());
        assert_eq!(ping(&root, HOST, root.clone(), &impostor), Err(TlsUnauthenticated));

        broker.expire();
        let root = broker.self_signed();
        assert_eq!(ping(&root, HOST, root.clone(), &broker), Err(TlsExpired));
    }
}

/// rustls takes every root for a CA.
#[test]
fn a_root_that_is_not_a_ca_vouches_for_no_other_certificate() {
    for mut pki in [Pki::new(Key::P256, vec![Entity::ca("Root", Key::P256)]), Pki::private_ca()] {
        let authority = pki.root();
        for (is_ca, key_usages) in [
            (IsCa::NoCa, vec![]),
            (IsCa::ExplicitNoCa, vec![KeyUsagePurpose::KeyCertSign]),
            (IsCa::Ca(BasicConstraints::Unconstrained), vec![KeyUsagePurpose::DigitalSignature]),
        ] {
            pki.entities[pki.trusted].params.is_ca = is_ca;
            pki.entities[pki.trusted].params.key_usages = key_usages;
            assert_eq!(Device::trusting(&[&pki.root()]).ping(Echo::new(&pki)), Err(TlsInvalidCertificate), "{is_ca:?}");
            assert_eq!(Device::trusting(&[&pki.root(), &authority]).ping(Echo::new(&pki)), Ok(()));
        }
    }
}

/// rustls ignores the key usage of intermediates.
#[test]
fn an_intermediate_with_a_key_usage_needs_key_cert_sign() {
    for (usage, expected) in
        [(KeyUsagePurpose::KeyCertSign, Ok(())), (KeyUsagePurpose::DigitalSignature, Err(TlsInvalidCertificate))]
    {
        let mut pki = Pki::private_ca();
        pki.entities[1].params.key_usages = vec![KeyUsagePurpose::CrlSign, usage];
        assert_eq!(Device::trusting(&[&pki.root()]).ping(Echo::new(&pki)), expected, "{usage:?}");
    }
}

#[test]
fn without_a_date_nothing_is_sent() {
    let pki = Pki::private_ca();
    let link = Link::to(Echo::new(&pki));
    let root = pki.root();
    let roots = [&root[..]];
    assert_eq!(Device { date: Date(None), ..Device::trusting(&roots) }.connect(&link).err(), Some(TlsNoDate));
    assert_eq!(link.state().from_device, []);
}

#[test]
fn ignoring_the_expiry_ignores_nothing_else() {
    let ping = |pki: &Pki, date, host| {
        let root = pki.root();
        let roots = [&root[..]];
        let mut device = Device { date, host, ..Device::trusting(&roots) };
        device.config = device.config.ignore_expiry_without_date();
        device.ping(Echo::new(pki))
    };
    let mut pki = Pki::private_ca();
    pki.entities[0].expire();
    pki.entities[1].params.not_before = date_time_ymd(2020, 6, 1);
    assert_eq!(ping(&pki, Date(None), HOST), Ok(()));
    assert_eq!(ping(&pki, Date::today(), HOST), Err(TlsExpired));
    assert_eq!(ping(&pki, Date(Some(-1)), HOST), Err(TlsNotYetValid));
    assert_eq!(ping(&pki, Date(None), "other.test"), Err(TlsWrongName));

    pki.entities[1].params.is_ca = IsCa::NoCa;
    assert_eq!(ping(&pki, Date(None), HOST), Err(TlsInvalidCertificate));
}
