//! A self-signed certificate that is named as the CA is accepted, and nothing else is accepted because of it.

use super::{Authority, Folder, HOST, from_properties, on_both, on_both_at, serve_identity};
use kafka_view_client::{Address, adapters::Tls};
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, date_time_ymd,
};
use rustls::version::{TLS12, TLS13};
use test_certificates::{Entity, Identity, Key};

/// A self-signed certificate and its key, in PEM format.
struct SelfSigned {
    certificate: String,
    key: String,
}

impl SelfSigned {
    fn new(params: &CertificateParams) -> Self {
        let identity = Identity::self_signed(with_new_key(params));
        SelfSigned { certificate: identity.pem(), key: identity.key_pem() }
    }

    fn trusted(&self) -> Tls {
        Tls::from_ca_pem(self.certificate.as_bytes()).unwrap()
    }

    /// Connects to a server with this certificate, by both versions of TLS. Returns both results.
    fn connect(&self, tls: &Tls) -> [Result<(), String>; 2] {
        [&TLS12, &TLS13].map(|version| on_both(tls, serve_identity(&self.certificate, &self.key, version), 1))
    }

    #[track_caller]
    fn assert_refused(&self, tls: &Tls, cause: &str) {
        for result in self.connect(tls) {
            let error = result.unwrap_err();
            assert!(error.starts_with("TLS failed") && error.contains(cause), "{error}");
        }
    }
}

fn with_new_key(params: &CertificateParams) -> Entity {
    Entity { params: params.clone(), key: KeyPair::generate().unwrap() }
}

/// Parameters with CA:TRUE, CA:FALSE or neither, and with and without a subjectAltName.
fn kinds(host: &str) -> Vec<CertificateParams> {
    let mut kinds = Vec::new();
    for is_ca in [IsCa::Ca(BasicConstraints::Unconstrained), IsCa::NoCa, IsCa::ExplicitNoCa] {
        for alt_names in [vec![host.to_owned()], vec![]] {
            let mut params = CertificateParams::new(alt_names).unwrap();
            params.is_ca = is_ca;
            params.distinguished_name = DistinguishedName::new();
            params.distinguished_name.push(DnType::CommonName, host);
            kinds.push(params);
        }
    }
    kinds
}

/// Checks that each kind of certificate is refused after this change, although it is trusted.
#[track_caller]
fn assert_each_kind_is_refused(cause: &str, change: impl Fn(&mut CertificateParams)) {
    for mut params in kinds(HOST) {
        change(&mut params);
        let broker = SelfSigned::new(&params);
        broker.assert_refused(&broker.trusted(), cause);
    }
}

#[test]
fn each_kind_is_accepted_however_it_is_named() {
    let folder = Folder::new("self-signed");
    for params in kinds(HOST) {
        let broker = SelfSigned::new(&params);
        let bundle = Authority::new().0.pem() + &broker.certificate;
        let file = folder.file("bundle.pem", &bundle);
        let text = bundle.replace('\n', "\\n");
        let settings = [
            broker.trusted(),
            Tls::from_ca_file(&file).unwrap(),
            Tls::from_ca_file(&folder.0).unwrap(),
            from_properties(&format!("ssl.ca.location={file}")).unwrap(),
            from_properties(&format!("ssl.ca.pem={text}")).unwrap(),
            from_properties(&format!("ssl.truststore.type=PEM\nssl.truststore.location={file}")).unwrap(),
            from_properties(&format!("ssl.truststore.certificates={text}")).unwrap(),
            broker.trusted().with_identity_pem(broker.certificate.as_bytes(), broker.key.as_bytes()).unwrap(),
        ];
        for tls in settings {
            assert_eq!(broker.connect(&tls), [Ok(()), Ok(())], "{params:?}");
        }
    }
}

#[test]
fn a_host_name_matches_in_any_case() {
    for params in kinds("LocalHost") {
        let broker = SelfSigned::new(&params);
        let port = serve_identity(&broker.certificate, &broker.key, &TLS13);
        assert_eq!(on_both_at(&broker.trusted(), Address { host: "localhost", port }, 1), Ok(()), "{params:?}");
    }
}

#[test]
fn another_name_is_refused() {
    for params in ["other.example", "127.0.0.11", "*.0.0.1"].into_iter().flat_map(kinds) {
        let broker = SelfSigned::new(&params);
        broker.assert_refused(&broker.trusted(), "is for another host");
    }
}

#[test]
fn only_a_common_name_without_a_subject_alt_name_counts() {
    let other_names = CertificateParams::new(["other.example".to_owned()]).unwrap().subject_alt_names;
    assert_each_kind_is_refused("has other.example, but not 127.0.0.1", |params| {
        params.subject_alt_names.clone_from(&other_names);
    });
    assert_each_kind_is_refused("its subject \"O=127.0.0.1\" lacks CN=127.0.0.1", |params| {
        params.subject_alt_names.clear();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, HOST);
    });
}

#[test]
fn the_dates_are_verified() {
    assert_each_kind_is_refused("has expired", |params| params.not_after = date_time_ymd(2001, 1, 1));
    assert_each_kind_is_refused("is not valid yet", |params| params.not_before = date_time_ymd(4000, 1, 1));
}

#[test]
fn the_purpose_and_critical_extensions_are_verified() {
    assert_each_kind_is_refused("without serverAuth", |params| {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    });
    let mut unknown = CustomExtension::from_oid_content(&[1, 3, 6, 1, 4, 1, 32473, 1], vec![5, 0]);
    unknown.set_criticality(true);
    assert_each_kind_is_refused("CriticalExtension", |params| params.custom_extensions = vec![unknown.clone()]);
    for mut params in kinds(HOST) {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth];
        let broker = SelfSigned::new(&params);
        assert_eq!(broker.connect(&broker.trusted()), [Ok(()), Ok(())], "{params:?}");
    }
}

#[test]
fn another_certificate_with_the_same_subject_is_refused() {
    for params in kinds(HOST) {
        let cause = if matches!(params.is_ca, IsCa::Ca(_)) {
            "unknown authority"
        } else {
            "another authority of the same name"
        };
        SelfSigned::new(&params).assert_refused(&SelfSigned::new(&params).trusted(), cause);
    }
}

#[test]
fn a_certificate_that_is_not_named_is_refused_with_the_remedy() {
    for params in kinds(HOST) {
        let remedy = "or the certificate itself if it is self-signed, in ssl.ca.location";
        SelfSigned::new(&params).assert_refused(&Authority::new().trusted(), remedy);
    }
}

#[test]
fn a_handshake_that_another_key_has_signed_is_refused() {
    for params in kinds(HOST) {
        let mut impostor = SelfSigned::new(&params);
        impostor.key = KeyPair::generate().unwrap().serialize_pem();
        impostor.assert_refused(&impostor.trusted(), "does not belong to the key that signed the handshake");
    }
}

#[test]
fn a_certificate_from_a_ca_cannot_be_named_in_place_of_its_ca() {
    let broker = Authority::new().issue(HOST);
    let port = serve_identity(&broker.pem(), &broker.key_pem(), &TLS13);
    let error = on_both(&Tls::from_ca_pem(broker.pem().as_bytes()).unwrap(), port, 1).unwrap_err();
    assert!(error.contains("unknown authority"), "{error}");
}

#[test]
fn a_certificate_from_a_ca_with_ca_true_is_to_be_reissued_by_that_ca() {
    let authority = Authority::new();
    let broker = authority.0.issue(with_new_key(&kinds(HOST)[0]));
    let port = serve_identity(&broker.pem(), &broker.key_pem(), &TLS13);
    let error = on_both(&authority.trusted(), port, 1).unwrap_err();
    assert!(error.contains("CA:TRUE") && error.contains("has your CA reissue it"), "{error}");
}

#[test]
fn a_trusted_certificate_that_is_not_a_ca_vouches_for_no_other() {
    let authority = Authority::new();
    let connect = |trusted: &str, broker: &Identity| {
        let port = serve_identity(&broker.pem(), &broker.key_pem(), &TLS13);
        on_both(&Tls::from_ca_pem(trusted.as_bytes()).unwrap(), port, 1)
    };
    for params in kinds("other.example") {
        let is_ca = matches!(params.is_ca, IsCa::Ca(_));
        for signer in [Identity::self_signed(with_new_key(&params)), authority.0.issue(with_new_key(&params))] {
            let issued = signer.issue(Entity::new("leaf", Key::P256, &[HOST]));
            let bundle = signer.pem() + &authority.0.pem();
            for trusted in [&signer.pem(), &bundle] {
                match connect(trusted, &issued) {
                    Ok(()) => assert!(is_ca, "{:?}", params.is_ca),
                    Err(error) => assert!(!is_ca && error.contains("is not a CA"), "{error}"),
                }
            }
            assert_eq!(connect(&bundle, &authority.issue(HOST)), Ok(()));
        }
    }
}
