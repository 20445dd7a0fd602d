//! Which certificates a listener admits, and when their access ends.

use crate::support::pki::{DAY, authority, install_ca, root_ca, subject};
use crate::support::{self, Broker, Client, FixedTimer, Gateway, PATIENCE, Scratch, Wire, eventually, poll};
use rcgen::{DnType, KeyPair, KeyUsagePurpose};
use std::io::{Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use test_certificates::{Entity, Identity};
use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ClientConfig, HandshakeKind, SignatureScheme};

/// The lifetime of a certificate that expires during a test.
const SHORT_LIFETIME: Duration = Duration::from_secs(8);

/// A CA, and its files.
struct Site {
    ca: Identity,
    files: Scratch,
    /// The settings of a listener that admits all of the CA's clients.
    mtls: String,
    /// The setting for the file `crl.pem`.
    crl: String,
}

impl Site {
    fn new() -> Self {
        let (ca, files) = (root_ca("ca"), Scratch::new());
        let mtls = format!("{}client_ca = {:?}\n", install_ca(&ca, &files)[0], files.path("ca.pem"));
        Site { crl: format!("client_crl = {:?}\n", files.path("crl.pem")), ca, files, mtls }
    }

    fn connect(&self, port: u16, identity: &Identity) -> Option<Wire> {
        connect(port, &self.ca.client(&TLS13, Some(identity)))
    }

    /// Whether a client is served that sends exactly these intermediates.
    fn admits(&self, port: u16, identity: &Identity, intermediates: &[&Identity]) -> bool {
        let mut key = CertifiedKey::clone(&identity.certified_key());
        key.cert = [&[identity], intermediates].concat().iter().map(|identity| identity.der().clone()).collect();
        let mut client = self.ca.client(&TLS13, None);
        Arc::make_mut(&mut client).client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(key));
        connect(port, &client).is_some()
    }

    /// The settings of a listener that trusts `file`. An empty list of `subjects` is left out.
    fn listener(&self, rights: &str, file: &str, subjects: &[&str]) -> String {
        let subjects = if subjects.is_empty() { String::new() } else { format!("client_subjects = {subjects:?}\n") };
        format!("{rights}\n{}{subjects}", self.mtls.replace("ca.pem", file))
    }
}

const TENANT_A: &str = "prefix = 'a.'";
const TENANT_B: &str = "prefix = 'b.'";
const ANYONE: &str = "CN=*,O=Acme";

/// The restrictions of a listener, and its subjects.
type Terms = (&'static str, &'static [&'static str]);

/// The settings of two listeners, of which the second is at `port`.
fn pair(first: &str, port: u16, second: &str) -> String {
    format!("{first}[[listener]]\nlisten = {port}\nports = 8\n{second}")
}

/// A CA of this name with the key of another.
fn with_key_of(other: &Identity, name: &str) -> Entity {
    Entity { key: KeyPair::from_pem(&other.key_pem()).unwrap(), ..authority(name, DAY) }
}

/// A new connection, if it is served.
fn connect(port: u16, config: &Arc<ClientConfig>) -> Option<Wire> {
    let mut wire = Wire::client(Client::connect(port).stream, Some(config)).ok()?;
    is_served(&mut wire).then_some(wire)
}

fn is_served(stream: &mut (impl Read + Write)) -> bool {
    let (request, mut len) = (support::framed(&support::content_of(&crate::relay::all_topics(), 4)), [0; 4]);
    let result = stream.write_all(&request).and_then(|()| stream.read_exact(&mut len));
    result.and_then(|()| stream.read_exact(&mut vec![0; u32::from_be_bytes(len) as usize])).is_ok()
}

fn is_resumed(wire: &Wire) -> bool {
    wire.tls.as_ref().unwrap().handshake_kind() == Some(HandshakeKind::Resumed)
}

#[test]
fn tenants_with_one_ca_enter_only_their_own_listeners() {
    let (site, broker, second) = (Site::new(), Broker::start(), support::free_ports());
    let settings = format!(
        "prefix = 'a.'\n{0}client_subjects = 'CN=a,O=Acme'\n\
         [[listener]]\nlisten = {second}\nports = 8\nprefix = 'b.'\n{0}client_subjects = ['CN=*,O=Other', 'CN=b, O=Acme']",
        site.mtls
    );
    let gateway = Gateway::start(&broker.address, &settings);
    assert_eq!(gateway.count("WARN"), 0);
    for (name, expected) in [("a", [true, false]), ("b", [false, true])] {
        for version in [&TLS12, &TLS13] {
            // The client offers each listener the session of the other.
            let client = site.ca.client(version, Some(&site.ca.issue(subject(name, DAY))));
            assert_eq!([gateway.port, second].map(|port| connect(port, &client).is_some()), expected);
        }
    }
    assert!(gateway.line_with("not in listener.tls.client_subjects").contains("subject=\"CN=a,O=Acme\""));
}

#[test]
fn logs_name_the_certificate_as_escaped_text() {
    let (site, broker) = (Site::new(), Broker::start());
    let gateway = Gateway::start(&broker.address, &site.mtls);
    let device = site.ca.issue(subject("device", DAY));
    site.connect(gateway.port, &device).unwrap();
    let serial = hex::encode_upper(device.serial().to_bytes());
    let line = gateway.line_with("requests=1");
    let logged = line.split_once("subject=\"CN=device,O=Acme\" serial=").expect(&line).1.split_once('}').unwrap().0;
    assert_eq!(logged.trim_start_matches('0'), serial.trim_start_matches('0'));

    assert!(site.connect(gateway.port, &root_ca("other").issue(subject("x\"\n\u{1b}\u{202e}", DAY))).is_none());
    let line = gateway.line_with("unknown authority");
    assert!(line.contains(r#"subject="CN=x\\\"\\0a\\1b\u{202e},O=Acme""#), "{line}");
}

#[test]
fn a_shared_ca_is_refused_if_it_lifts_a_restriction() {
    let site = Site::new();
    site.files.write("copy.pem", root_ca("other").pem() + &site.ca.pem());
    site.files.write("namesake.pem", root_ca("ca").pem());
    site.files.write("intermediate.pem", site.ca.issue(authority("plant", DAY)).pem());
    site.files.write("large.pem", root_ca(&"x".repeat(9000)).pem());
    let [a, b] = ["prefix = 'a.'", "prefix = 'b.'"];
    let subjects = "client_subjects = 'CN=b'";
    // The last column has the port that needs `client_subjects`, and the restriction that it would lift.
    for (first, second, files, subjects, refusal) in [
        (a, b, ["ca.pem", "ca.pem"], "", Some((9092, "prefix"))),
        (a, b, ["ca.pem", "copy.pem"], "", Some((9092, "prefix"))),
        (a, b, ["large.pem", "large.pem"], "", Some((9092, "prefix"))),
        (a, b, ["ca.pem", "ca.pem"], subjects, Some((9092, "prefix"))),
        (a, b, ["intermediate.pem", "ca.pem"], "", Some((9200, "prefix"))),
        (a, b, ["intermediate.pem", "ca.pem"], subjects, None),
        (a, b, ["ca.pem", "namesake.pem"], "", None),
        (a, a, ["ca.pem", "ca.pem"], "", None),
        (a, "", ["ca.pem", "ca.pem"], "", Some((9200, "prefix"))),
        (a, "", ["ca.pem", "ca.pem"], subjects, None),
        ("read_only = true", "", ["ca.pem", "ca.pem"], "", Some((9200, "read_only"))),
        ("read_only = true", "", ["ca.pem", "ca.pem"], subjects, None),
        ("apis = 'Fetch'", "apis = 'Fetch, Metadata'", ["ca.pem", "ca.pem"], "", Some((9200, "apis"))),
    ] {
        let [first_tls, second_tls] = files.map(|file| site.mtls.replace("ca.pem", file));
        let settings = format!("{first}\n{first_tls}[[listener]]\nlisten = 9200\n{second}\n{second_tls}{subjects}");
        match (site.files.check(&settings), refusal) {
            (Ok((_, log)), None) => assert!(!log.contains("client_subjects"), "{settings}\n{log}"),
            (Err(error), Some((port, key))) => {
                for part in
                    [&format!(":{port} would admit"), &format!("escape their {key},"), "add `client_subjects = "]
                {
                    assert!(error.contains(part), "{settings}\n{error}");
                }
            }
            (result, _) => panic!("{settings}\n{result:?}"),
        }
    }
}

#[test]
fn a_wildcard_is_refused_if_it_reaches_another_tenants_clients() {
    let site = Site::new();
    site.files.write("renamed.pem", Identity::self_signed(with_key_of(&site.ca, &"x".repeat(9000))).pem());
    site.files.write("cross-signed.pem", root_ca("other").issue(with_key_of(&site.ca, "ca")).pem());
    site.files.write("other.pem", root_ca("ca").pem());
    let check = |(rights, subjects): Terms, file, (their_rights, their_subjects): Terms| {
        let second = site.listener(their_rights, file, their_subjects);
        site.files.check(&pair(&site.listener(rights, "ca.pem", subjects), 9200, &second)).err()
    };
    let change = |entry: &str, port: u16, theirs: &str| {
        Some(format!("change {entry:?} in the client_subjects of 127.0.0.1:{port}, or {theirs:?} in those of"))
    };
    let assert_verdict = |error: Option<String>, remedy: Option<String>| match (&error, &remedy) {
        (Some(error), Some(remedy)) => assert!(error.contains(remedy), "{error}\n{remedy}"),
        _ => assert_eq!(error, remedy),
    };
    for file in ["ca.pem", "renamed.pem", "cross-signed.pem"] {
        assert_verdict(check((TENANT_A, &[ANYONE]), file, (TENANT_B, &[ANYONE])), change(ANYONE, 9092, ANYONE));
    }
    assert_verdict(check((TENANT_A, &[ANYONE]), "other.pem", (TENANT_B, &[ANYONE])), None);

    const ONE: &str = "CN=one,O=Acme";
    let rows: [(Terms, Terms, _); 11] = [
        ((TENANT_A, &[ONE]), (TENANT_B, &["CN=b", ANYONE]), change(ANYONE, 9200, ONE)),
        ((TENANT_A, &["CN=one,O=*"]), (TENANT_B, &[ANYONE]), change("CN=one,O=*", 9092, ANYONE)),
        ((TENANT_A, &[ANYONE, ONE]), (TENANT_B, &[ONE, "CN=two,O=Acme"]), change(ANYONE, 9092, "CN=two,O=Acme")),
        ((TENANT_A, &[ONE]), ("", &[ANYONE]), change(ANYONE, 9200, ONE)),
        ((TENANT_A, &[]), ("", &[ANYONE]), Some("its own clients to the [listener.tls] of 127.0.0.1:9092".into())),
        ((TENANT_A, &[ANYONE]), (TENANT_B, &["CN=*,O=Other", "CN=*"]), None),
        ((TENANT_A, &[ONE]), (TENANT_B, &[ONE]), None),
        ((TENANT_A, &[ANYONE, ONE]), (TENANT_B, &["cn = one, o = Acme"]), None),
        // Only the listener without a prefix lifts a restriction, and it names its client.
        ((TENANT_A, &[ANYONE]), ("", &[ONE]), None),
        ((TENANT_A, &[ANYONE]), ("prefix = 'a.'\nread_only = true", &[ANYONE]), None),
        (("", &[ANYONE]), ("apis = 'Fetch'", &[]), None),
    ];
    for (first, second, remedy) in rows {
        assert_verdict(check(first, "ca.pem", second), remedy);
    }
}

/// A site whose file `plant.pem` has a CA two levels below the root.
struct Hierarchy {
    site: Site,
    middle: Identity,
    plant: Identity,
    /// A client of the plant's CA.
    device: Identity,
}

impl Hierarchy {
    fn new() -> Self {
        let site = Site::new();
        let middle = site.ca.issue(authority("middle", DAY));
        let plant = middle.issue(authority("plant", DAY));
        site.files.write("plant.pem", plant.pem());
        Hierarchy { device: plant.issue(subject("device", DAY)), site, middle, plant }
    }
}

#[test]
fn a_client_belongs_to_the_listener_with_the_nearest_ca() {
    let (Hierarchy { site, middle, device, .. }, broker) = (Hierarchy::new(), Broker::start());
    const DEVICE: &str = "CN=device,O=Acme";
    let office = middle.issue(subject("office", DAY));
    // The rights and subjects with the plant's CA and with the root, and where the device is admitted.
    let rows: [(Terms, Terms, _); 10] = [
        ((TENANT_A, &[]), (TENANT_B, &[]), [true, false]),
        ((TENANT_A, &[]), (TENANT_B, &[ANYONE]), [true, false]),
        ((TENANT_A, &[]), ("", &[ANYONE]), [true, false]),
        ((TENANT_A, &[]), (TENANT_B, &[ANYONE, DEVICE]), [true, true]),
        ((TENANT_A, &["CN=another,O=Acme"]), (TENANT_B, &[ANYONE]), [false, false]),
        ((TENANT_A, &["CN=*,O=Other"]), (TENANT_B, &[ANYONE]), [false, false]),
        ((TENANT_A, &[]), (TENANT_A, &[]), [true, true]),
        (("", &[]), (TENANT_B, &[]), [true, true]),
        (("read_only = true", &[]), ("", &[]), [true, false]),
        (("read_only = true", &[]), ("", &[ANYONE]), [true, true]),
    ];
    for (near, far, expected) in rows {
        let port = support::free_ports();
        let settings = pair(&site.listener(near.0, "plant.pem", near.1), port, &site.listener(far.0, "ca.pem", far.1));
        let gateway = Gateway::start(&broker.address, &settings);
        for version in [&TLS12, &TLS13] {
            // The client offers the second listener its session with the first.
            let client = site.ca.client(version, Some(&device));
            assert_eq!([gateway.port, port].map(|port| connect(port, &client).is_some()), expected, "{settings}");
        }
        assert!(site.connect(port, &office).is_some(), "{settings}");
        if !expected[1] {
            let line = gateway.line_with(&format!("comes from a CA of listener 127.0.0.1:{}", gateway.port));
            assert!(line.contains("list its exact subject in listener.tls.client_subjects"), "{line}");
        }
    }
}

#[test]
fn no_other_chain_takes_a_client_to_the_farther_listener() {
    let (Hierarchy { site, middle, plant, device }, broker) = (Hierarchy::new(), Broker::start());
    let port = support::free_ports();
    site.files.write("crl.pem", plant.crl(2200..2201, &[&device]));
    let near = site.listener(TENANT_A, "plant.pem", &[]) + &site.crl;
    let gateway = Gateway::start(&broker.address, &pair(&near, port, &site.listener(TENANT_B, "ca.pem", &[])));
    assert!(!site.admits(gateway.port, &device, &[]), "it is revoked");
    assert!(!site.admits(port, &device, &[&middle, &plant]));

    let cross_signed = site.ca.issue(with_key_of(&plant, "plant"));
    assert!(!site.admits(port, &device, &[&cross_signed]));
    assert!(!site.admits(port, &device, &[&plant, &cross_signed, &middle]));
    let mut large = with_key_of(&plant, "renamed");
    large.params.distinguished_name.push(DnType::LocalityName, "x".repeat(9000));
    for issuer in [middle.issue(large), plant.issue(authority("line", DAY))] {
        assert!(site.connect(port, &issuer.issue(subject("device", DAY))).is_none());
    }

    // A certificate that the chain does not need changes nothing.
    assert!(site.admits(port, &middle.issue(subject("office", DAY)), &[&plant, &middle]));
    assert!(site.admits(gateway.port, &plant.issue(subject("second", DAY)), &[&plant, &middle, &site.ca]));
}

#[test]
fn a_reload_that_adds_a_nearer_ca_ends_connections_and_sessions() {
    let (Hierarchy { site, device, .. }, broker) = (Hierarchy::new(), Broker::start());
    let far = site.listener(TENANT_B, "ca.pem", &[]);
    let gateway = Gateway::start(&broker.address, &far);
    let clients = [&TLS12, &TLS13].map(|version| site.ca.client(version, Some(&device)));
    let full = clients.each_ref().map(|client| connect(gateway.port, client).unwrap());
    let resumed = clients.each_ref().map(|client| connect(gateway.port, client).unwrap());
    assert!(resumed.iter().all(is_resumed));
    let mut stays = site.connect(gateway.port, &site.ca.issue(subject("office", DAY))).unwrap();

    gateway.reload(&broker.address, &pair(&far, support::free_ports(), &site.listener(TENANT_A, "plant.pem", &[])));
    assert!(full.into_iter().chain(resumed).all(|mut wire| !is_served(&mut wire)));
    gateway.wait_for("would escape its prefix");
    assert!(clients.iter().all(|client| connect(gateway.port, client).is_none()));
    assert!(is_served(&mut stays));
}

#[test]
fn an_intermediate_with_a_key_usage_needs_key_cert_sign() {
    let (site, broker) = (Site::new(), Broker::start());
    let gateway = Gateway::start(&broker.address, &site.mtls);
    let key = root_ca("middle");
    let [allowed, forbidden] = [KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature].map(|usage| {
        let mut middle = with_key_of(&key, "middle");
        middle.params.key_usages = vec![usage];
        site.ca.issue(middle)
    });
    let device = allowed.issue(subject("device", DAY));
    assert!(site.admits(gateway.port, &device, &[&forbidden, &allowed]));
    assert!(!site.admits(gateway.port, &device, &[&forbidden]));
    gateway.wait_for("the client depends on an intermediate certificate that may not sign others");

    let mut server = CertifiedKey::clone(&device.certified_key());
    server.cert[1] = forbidden.der().clone();
    let mut tls = device.server();
    Arc::make_mut(&mut tls).cert_resolver = Arc::new(SingleCertAndKey::from(server));
    broker.state().tls = Some(tls);
    let gateway = Gateway::start(&broker.address, &install_ca(&site.ca, &site.files)[1]);
    gateway.wait_for("the cluster depends on an intermediate certificate that may not sign others");
}

#[test]
fn the_producers_of_a_spool_are_not_admitted_at_an_ordinary_listener_by_default() {
    let site = Site::new();
    let spool = "spool = { dir = 'spool', topics.readings = { size = '16MiB', partitions = 1 } }";
    let settings = format!("{spool}\n{0}[[listener]]\nlisten = 9200\n{0}", site.mtls);
    let error = site.files.check(&settings).unwrap_err();
    assert!(error.contains(":9200 would admit") && error.contains("escape their spool,"), "{error}");
    site.files.check(&format!("{settings}client_subjects = ['CN=*']")).unwrap();
}

/// A client's certificate, which can change while the client keeps its sessions.
#[derive(Debug)]
struct Renewable(Mutex<Arc<CertifiedKey>>);

impl ResolvesClientCert for Renewable {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.0.lock().unwrap().clone())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

#[test]
fn expiry_ends_connections_and_their_sessions() {
    let (site, broker) = (Site::new(), Broker::start());
    let gateway = Gateway::start(&broker.address, &site.mtls);
    let lasting = site.ca.issue(subject("lasting", DAY));
    let mut stays = site.connect(gateway.port, &lasting).unwrap();
    let short_leaf = || site.ca.issue(subject("short", SHORT_LIFETIME));
    let short_issuer = || site.ca.issue(authority("short", SHORT_LIFETIME)).issue(subject("long", DAY));

    // Each client gets a new certificate, so only its own handshakes count against the lifetime. This one expires first.
    let (renewable, renewing) = poll(PATIENCE, || {
        let lifetime = FixedTimer::start(SHORT_LIFETIME);
        let renewable = Arc::new(Renewable(short_leaf().certified_key().into()));
        let mut renewing = site.ca.client(&TLS13, None);
        Arc::make_mut(&mut renewing).client_auth_cert_resolver = renewable.clone();
        let is_admitted = connect(gateway.port, &renewing).is_some();
        lifetime.require(is_admitted, "the client is refused").map(|()| (renewable, renewing))
    });

    let mut clients = Vec::new();
    for has_short_issuer in [false, true] {
        for version in [&TLS12, &TLS13] {
            clients.push(poll(PATIENCE, || {
                let lifetime = FixedTimer::start(SHORT_LIFETIME);
                let identity = if has_short_issuer { short_issuer() } else { short_leaf() };
                let client = site.ca.client(version, Some(&identity));
                let open: Vec<_> = (0..2).filter_map(|_| connect(gateway.port, &client)).collect();
                let resumes = open.iter().map(is_resumed).eq([false, true]);
                lifetime.require(resumes, "the session is not resumed").map(|()| (client, open))
            }));
        }
    }

    for (client, open) in clients {
        for mut wire in open {
            assert!(!matches!(wire.read(&mut [0]), Ok(1)) && !is_served(&mut wire));
        }
        assert!(connect(gateway.port, &client).is_none());
    }
    assert!(gateway.line_with("has expired").contains("subject="));
    assert!(is_served(&mut stays));

    // Its old session must not lock out a client that has a new certificate.
    *renewable.0.lock().unwrap() = lasting.certified_key();
    assert!(!is_resumed(&connect(gateway.port, &renewing).unwrap()));
}

#[test]
fn a_broker_does_not_outlast_its_certificate_by_resumption() {
    let site = Site::new();
    let (node, gateway) = poll(PATIENCE, || {
        let node = Broker::minimal();
        node.state().tls = Some(site.ca.issue(subject("broker", DAY)).server());
        let gateway = Gateway::start(&node.address, &install_ca(&site.ca, &site.files)[1]);
        // A ticket from discovery's connection must not be the newest one: the next server cannot resume it.
        gateway.wait_for("the node has a new address");
        let lifetime = FixedTimer::start(SHORT_LIFETIME);
        node.state().tls = Some(site.ca.issue(subject("broker", SHORT_LIFETIME)).server());
        let has_session = is_served(&mut gateway.client().stream);
        lifetime.require(has_session, "the broker is refused").map(|()| (node, gateway))
    });
    // A certificate is valid through its last second.
    std::thread::sleep(SHORT_LIFETIME + Duration::from_secs(1));
    assert!(!is_served(&mut gateway.client().stream));
    gateway.wait_for("the certificate of the cluster has expired");
    node.state().tls = Some(site.ca.issue(subject("broker", DAY)).server());
    eventually(|| is_served(&mut gateway.client().stream));
}

#[test]
fn a_reload_ends_only_the_connections_whose_certificates_it_refuses() {
    let (site, broker, old_ca) = (Site::new(), Broker::start(), root_ca("old"));
    let [stays, unlisted, revoked] = ["stays", "unlisted", "revoked"].map(|name| site.ca.issue(subject(name, DAY)));
    site.files.write("ca.pem", site.ca.pem() + &old_ca.pem());
    let gateway = Gateway::start(&broker.address, &site.mtls);
    let identities = [&stays, &revoked, &unlisted, &old_ca.issue(subject("stays", DAY))];
    let clients = identities.map(|identity| site.ca.client(&TLS13, Some(identity)));
    let mut open = clients.each_ref().map(|client| connect(gateway.port, client).unwrap());
    let mut reload = |more: &str, admitted: usize, cause: &str| {
        gateway.reload(&broker.address, &format!("{}{more}", site.mtls));
        let expected = [0, 1, 2, 3].map(|index| index < admitted);
        assert_eq!(open.each_mut().map(is_served), expected, "{cause}");
        gateway.wait_for(cause);
        assert_eq!(clients.each_ref().map(|client| connect(gateway.port, client).is_some()), expected, "{cause}");
    };
    reload("", 4, "");
    site.files.write("ca.pem", site.ca.pem());
    reload("", 3, "unknown authority");
    let subjects = "client_subjects = ['CN=stays,O=Acme', 'CN=revoked,O=Acme']\n";
    reload(subjects, 2, "client_subjects");
    // The newest CRL counts, wherever it is in the file.
    site.files.write(
        "crl.pem",
        site.ca.crl(2020..2021, &[]) + &site.ca.crl(2022..2023, &[&revoked]) + &site.ca.crl(2021..2022, &[]),
    );
    reload(&format!("{subjects}{}", site.crl), 1, "is revoked");
    reload("client_subjects = []", 0, "client_subjects");
}

#[test]
fn a_client_ca_that_is_not_a_ca_admits_only_itself() {
    let (site, broker) = (Site::new(), Broker::start());
    for is_ca in [rcgen::IsCa::ExplicitNoCa, rcgen::IsCa::NoCa] {
        let mut device = subject("device", DAY);
        device.params.is_ca = is_ca;
        let device = Identity::self_signed(device);
        let clients = [&device, &device.issue(subject("admin", DAY)), &site.ca.issue(subject("service", DAY))];
        for (trusted, expected) in
            [(device.pem(), [true, false, false]), (device.pem() + &site.ca.pem(), [true, false, true])]
        {
            site.files.write("ca.pem", trusted);
            let gateway = Gateway::start(&broker.address, &site.mtls);
            assert_eq!(clients.map(|client| site.connect(gateway.port, client).is_some()), expected, "{is_ca:?}");
            gateway.wait_for("is not a CA");
        }
    }
}

#[test]
fn a_missing_or_forged_crl_admits_no_client() {
    let (site, broker) = (Site::new(), Broker::start());
    for (signer, cause) in [("other", "cannot be checked for revocation"), ("ca", "is not validly signed")] {
        site.files.write("crl.pem", root_ca(signer).crl(2020..2021, &[]));
        let gateway = Gateway::start(&broker.address, &format!("{}{}", site.mtls, site.crl));
        assert!(site.connect(gateway.port, &site.ca.issue(subject("device", DAY))).is_none());
        gateway.wait_for(cause);
    }
}

#[test]
fn a_check_says_what_is_wrong_with_a_crl() {
    let site = Site::new();
    let check = |content: &str| {
        site.files.write("crl.pem", content);
        site.files.check(&format!("{}{}", site.mtls, site.crl)).map(|(_, log)| log)
    };
    assert_eq!(check(&site.ca.crl(2200..2201, &[])).unwrap(), "");
    assert!(check(&site.ca.crl(2020..2021, &[])).unwrap().contains("was due for an update on 2021-01-01"));
    assert!(check(&root_ca("other").crl(2200..2201, &[])).unwrap().contains("no CRL from CN=ca,O=Acme"));
    assert!(check("").unwrap_err().contains("no CRL in PEM format"));
    assert!(check(&site.ca.pem()).unwrap_err().contains("but a section \"CERTIFICATE\""));
    assert!(check(&site.ca.pem().replace("CERTIFICATE", "X509 CRL")).unwrap_err().contains("a CRL is damaged"));
}
