//! Certificates and keys as OpenSSL and keytool make them. Each error names its cause, and the command in it works.

use crate::support::{Broker, Gateway, PATIENCE, Scratch, as_editors_save};
use std::net::TcpListener;
use std::sync::mpsc;
use test_certificates::{Entity, Identity, Key, server_config};
use tokio_rustls::rustls::{ALL_VERSIONS, ServerConnection};

const PASSWORD: &str = "key_password_file = 'password'";

/// Since OpenSSL 3.2, version 1 needs an option.
const VERSION_1: &str = "openssl req -x509v1 -config /dev/null -in csr $CA -out broker.pem || openssl x509 -req -in csr $CA -out broker.pem";

/// A folder with a CA, `broker.key`, and `good.pem` for that key.
struct Site(Scratch);

impl Site {
    fn new() -> Self {
        let site = Site(Scratch::new());
        site.sh("echo changeit > password
            openssl req -x509 $NEW_KEY -keyout ca.key -subj /CN=ca -out ca.pem
            openssl req $NEW_KEY -keyout broker.key -subj /O=site/CN=localhost -out csr
            issue $NAME && mv broker.pem good.pem");
        site
    }

    /// A folder with a self-signed `good.pem`, which is also `ca.pem`, and its encrypted `key`.
    fn without_openssl() -> Self {
        let identity = Identity::for_hosts(&["localhost"]);
        let folder = Scratch::new();
        folder.write("key", identity.encrypted_key_pem("changeit"));
        folder.write("password", "changeit\n");
        folder.write("good.pem", identity.pem());
        folder.write("ca.pem", identity.pem());
        Site(folder)
    }

    fn sh(&self, script: &str) {
        self.0.sh(&format!(
            "CA='-CA ca.pem -CAkey ca.key' NAME=subjectAltName=DNS:localhost
            NEW_KEY='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
            issue() {{ printf '%s\\n' $1 > ext; shift; openssl x509 -req -in csr $CA -extfile ext -out broker.pem $@; }}
            {script}"
        ));
    }

    /// Runs the command in a message, with options in place of the prompts for passwords.
    fn repair(&self, message: &str) {
        let mut command = message.split('`').nth(1).expect(message).replace("DNS:HOST", "DNS:localhost");
        for tool in ["openssl ec", "openssl pkcs8", "openssl pkcs12"] {
            command = command.replace(tool, &format!("{tool} -passin pass:changeit -passout pass:changeit"));
        }
        self.0
            .sh(&command.replace("-importkeystore", "-importkeystore -srcstorepass changeit -deststorepass changeit"));
    }

    /// Uses the files on both sides of the gateway. Returns the warnings, or the error.
    fn load(&self, certificate: &str, key: &str, more: &str) -> Result<String, String> {
        let files = format!("certificate = {certificate:?}\nkey = {key:?}\n{more}");
        self.0.check(&format!("[listener.tls]\n{files}\n[upstream.tls]\nca = 'ca.pem'\n{files}")).map(|(_, log)| log)
    }

    /// Starts a gateway for a TLS server with this certificate. The receiver gets a message for each complete handshake.
    fn connect(&self, host: &str, certificate: &str, ca: &str) -> (Gateway, mpsc::Receiver<()>) {
        let read = |name| std::fs::read_to_string(self.0.path(name)).unwrap();
        let config = server_config(&read(certificate), &read("broker.key"), ALL_VERSIONS);
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("{host}:{}", server.local_addr().unwrap().port());
        let (done, handshakes) = mpsc::channel();
        std::thread::spawn(move || {
            for mut stream in server.incoming().flatten() {
                let mut tls = ServerConnection::new(config.clone()).unwrap();
                if tls.complete_io(&mut stream).is_ok() && !tls.is_handshaking() {
                    let _ = done.send(());
                }
            }
        });
        (Gateway::start(&address, &format!("[upstream.tls]\nca = {:?}", self.0.path(ca))), handshakes)
    }
}

#[test]
#[ignore = "needs openssl"]
fn keys_that_openssl_encrypts_can_be_read() {
    let site = Site::new();
    for scheme in ["", "-v2 aes-128-cbc -v2prf hmacWithSHA512", "-v2 des3 -v2prf hmacWithSHA1", "-scrypt -scrypt_N 16"]
    {
        site.sh(&format!("openssl pkcs8 -topk8 {scheme} -in broker.key -out key -passout file:password"));
        assert_eq!(site.load("good.pem", "key", PASSWORD), Ok(String::new()), "{scheme}");
    }
}

#[test]
fn encrypted_keys_need_their_password() {
    let site = Site::without_openssl();
    site.0.write("wrong", "hunter2");
    assert!(site.load("good.pem", "key", "").unwrap_err().contains("encrypted: set key_password_file"));
    let error = site.load("good.pem", "key", "key_password_file = 'wrong'").unwrap_err();
    assert!(error.contains("does not decrypt") && !error.contains("hunter2"), "{error}");
    site.load("good.pem", "key", "key_password_env = 'PASSWORD'").unwrap();
    site.0.write("password", "changeit \r\n");
    site.load("good.pem", "key", PASSWORD).unwrap();
    site.0.write("password", "");
    assert!(site.load("good.pem", "key", PASSWORD).unwrap_err().contains("is empty"));
}

#[test]
fn files_work_however_they_were_saved() {
    let site = Site::without_openssl();
    let [certificate, key] = ["good.pem", "key"].map(|name| std::fs::read_to_string(site.0.path(name)).unwrap());
    for (password, both) in
        as_editors_save("changeit\n").into_iter().zip(as_editors_save(&format!("{key}{certificate}")))
    {
        site.0.write("password", password);
        site.0.write("both", both);
        site.load("both", "both", PASSWORD).unwrap();
    }
    for both in [
        format!("\u{feff}{key}\u{feff}{certificate}"),
        format!("{}{}", key.trim(), certificate.trim()),
        format!("\n{key}{certificate}").replace('\n', " \n    "),
    ] {
        site.0.write("both", both);
        site.load("both", "both", PASSWORD).unwrap();
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_suggested_commands_convert_other_formats() {
    const FILE: &str = "it's a file";
    const STORE: (&str, &str) = ("pkcs12 -export -in good.pem -inkey broker.key -passout file:password", "PKCS#12");
    let site = Site::new();
    let convert = |(make, cause), certificate, key| {
        site.sh(&format!("rm -f it*; openssl {make} -out \"{FILE}\""));
        let error = site.load(certificate, key, PASSWORD).unwrap_err();
        assert!(error.contains(cause), "{make}: {error}");
        site.repair(&error);
    };
    for case in [STORE, ("x509 -in good.pem -outform der", "DER"), ("crl2pkcs7 -nocrl -certfile good.pem", "PKCS#7")] {
        convert(case, FILE, "broker.key");
        site.load(&format!("{FILE}.pem"), "broker.key", "").unwrap();
    }
    for case in [
        STORE,
        ("pkey -in broker.key -outform der", "DER"),
        ("ec -in broker.key -no_public", "include its public key"),
        ("ec -in broker.key -param_enc explicit", "name the curve"),
        ("ec -in broker.key -aes256 -passout file:password", "encrypted with another scheme"),
        ("pkcs8 -topk8 -v1 PBE-SHA1-3DES -in broker.key -passout file:password", "encrypted with another scheme"),
    ] {
        convert(case, "good.pem", FILE);
        site.load("good.pem", &format!("{FILE}.key"), PASSWORD).unwrap();
    }
}

#[test]
#[ignore = "needs keytool and openssl"]
fn the_suggested_commands_convert_a_java_keystore() {
    let site = Site::new();
    site.sh("keytool -genkeypair -keyalg EC -dname CN=gateway -storetype jks -keystore jks -storepass changeit -keypass changeit");
    for certificate in ["jks", "jks.pem"] {
        let error = site.load(certificate, "jks", PASSWORD).unwrap_err();
        assert!(error.contains("Java keystore"), "{error}");
        site.repair(&error);
    }
    site.repair(&site.load("jks.pem", "jks.key", PASSWORD).unwrap_err());
    site.load("jks.pem", "jks.key.key", PASSWORD).unwrap();
}

#[test]
#[ignore = "needs openssl"]
fn errors_name_the_file_and_the_cause() {
    let site = Site::new();
    site.sh("head -n 3 good.pem > cut; sed 3d good.pem > holed; sed '2s/./?/' broker.key > garbled; : > empty
        cat ca.pem good.pem > reversed; openssl genrsa -out short 1024");
    for (certificate, key, expected) in [
        ("broker.key", "good.pem", "broker.key: no certificate in PEM format, but a section \"PRIVATE KEY\""),
        ("csr", "broker.key", "CERTIFICATE REQUEST"),
        ("cut", "broker.key", "cut: a PEM section has no END line"),
        ("holed", "broker.key", "holed: the certificate is damaged"),
        ("good.pem", "garbled", "garbled: a PEM section is damaged"),
        ("good.pem", "empty", "empty: no private key in PEM format"),
        ("good.pem", "absent", "absent: No such file"),
        ("good.pem", "short", "short: the key is damaged, or is not RSA with 2048"),
        ("good.pem", "ca.key", "ca.key: the key does not belong"),
        ("reversed", "broker.key", "the first certificate in reversed"),
    ] {
        let error = site.load(certificate, key, "").unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_suggested_commands_repair_the_gateways_certificate() {
    let site = Site::new();
    for (make, cause, starts) in
        [(VERSION_1, "version 1", false), ("issue basicConstraints=CA:FALSE", "no subjectAltName", true)]
    {
        site.sh(make);
        let result = site.load("broker.pem", "broker.key", "");
        let (Ok(message) | Err(message)) = &result;
        assert!(result.is_ok() == starts && message.contains(cause), "{result:?}");
        site.repair(message);
        assert_eq!(site.load("broker.pem.new", "broker.key", ""), Ok(String::new()));
        site.sh("openssl x509 -in broker.pem.new -noout -subject | grep site");
    }
}

#[test]
fn an_expired_certificate_causes_a_warning() {
    let site = Site(Scratch::new());
    let mut entity = Entity::leaf(Key::P256, &["gateway.test"]);
    entity.expire();
    let expired = Identity::self_signed(entity);
    site.0.write("ca.pem", expired.pem() + &expired.key_pem());
    assert!(site.load("ca.pem", "ca.pem", "").unwrap().contains("WARN ca.pem: the certificate has expired"));
}

#[test]
#[ignore = "needs openssl"]
fn the_suggested_commands_repair_the_brokers_certificate() {
    let site = Site::new();
    let self_signed = "openssl req -x509 -key broker.key -subj /CN=elsewhere -out broker.pem";
    for (make, host, ca, cause) in [
        (VERSION_1, "localhost", "ca.pem", "version 1"),
        ("issue basicConstraints=CA:FALSE", "localhost", "ca.pem", "no subjectAltName"),
        ("issue basicConstraints=CA:FALSE", "127.0.0.1", "ca.pem", "no subjectAltName"),
        ("issue $NAME -sha1", "localhost", "ca.pem", "SHA-1"),
        ("issue \"$NAME extendedKeyUsage=clientAuth\"", "localhost", "ca.pem", "without serverAuth"),
        (self_signed, "localhost", "broker.pem", "lacks CN=localhost"),
    ] {
        site.sh(make);
        site.repair(&site.connect(host, "broker.pem", ca).0.line_with(cause));
        site.sh("mv broker.pem.new broker.pem");
        let (_gateway, handshakes) = site.connect(host, "broker.pem", ca);
        handshakes.recv_timeout(PATIENCE).expect(make);
    }
}

#[test]
#[ignore = "needs openssl"]
fn a_good_certificate_can_be_the_wrong_one() {
    let site = Site::new();
    site.sh("for name in ca other; do openssl req -x509 $NEW_KEY -keyout key -subj /CN=$name -out new-$name.pem; done");
    for (host, ca, cause) in [
        (
            "127.0.0.1",
            "ca.pem",
            "has localhost, but not 127.0.0.1; connect by one of its names, or set upstream.tls.server_name",
        ),
        ("localhost", "new-other.pem", "unknown authority"),
        ("localhost", "new-ca.pem", "another authority of the same name"),
    ] {
        site.connect(host, "good.pem", ca).0.wait_for(cause);
    }
}

#[test]
fn a_trusted_certificate_with_ca_false_vouches_for_no_other_broker() {
    let site = Site(Scratch::new());
    let mut entity = Entity::new("pinned", Key::P256, &["localhost"]);
    entity.params.is_ca = rcgen::IsCa::ExplicitNoCa;
    let pinned = Identity::self_signed(entity);
    site.0.write("pinned.pem", pinned.pem());
    site.0.write("broker.key", pinned.key_pem());
    let (_gateway, handshakes) = site.connect("localhost", "pinned.pem", "pinned.pem");
    handshakes.recv_timeout(PATIENCE).unwrap();

    let issued = pinned.issue(Entity::leaf(Key::P256, &["localhost"]));
    site.0.write("issued.pem", issued.pem());
    site.0.write("broker.key", issued.key_pem());
    site.connect("localhost", "issued.pem", "pinned.pem").0.wait_for("is not a CA");
}

#[test]
fn a_self_signed_broker_is_trusted_if_it_is_configured_current_and_has_the_right_name() {
    let site = Site(Scratch::new());
    let install = |file, entity| {
        let identity = Identity::self_signed(entity);
        site.0.write(file, identity.pem());
        site.0.write("broker.key", identity.key_pem());
    };
    // As from `openssl req -x509`, it has CA:TRUE and no subjectAltName.
    let self_signed = || Entity::ca("localhost", Key::P256);
    install("other.pem", self_signed());
    install("broker.pem", self_signed());
    let (_gateway, handshakes) = site.connect("localhost", "broker.pem", "broker.pem");
    handshakes.recv_timeout(PATIENCE).unwrap();
    site.connect("localhost", "broker.pem", "other.pem").0.wait_for("authority");
    site.connect("127.0.0.1", "broker.pem", "broker.pem").0.wait_for("lacks CN=127.0.0.1");
    let mut expired = self_signed();
    expired.expire();
    install("broker.pem", expired);
    site.connect("localhost", "broker.pem", "broker.pem").0.wait_for("has expired");
}

#[test]
fn mtls_works_with_encrypted_keys_and_both_sides_report_a_missing_certificate() {
    let (site, broker) = (Site::without_openssl(), Broker::start());
    let [ca, certificate, key, password] = ["ca.pem", "good.pem", "key", "password"].map(|name| site.0.path(name));
    let identity = format!("certificate = {certificate:?}\nkey = {key:?}\nkey_password_file = {password:?}");
    let far = Gateway::start(&broker.address, &format!("[listener.tls]\nclient_ca = {ca:?}\n{identity}"));
    let near = |identity: &str| {
        let tls = format!("[upstream.tls]\nca = {ca:?}\nserver_name = 'localhost'\n{identity}");
        Gateway::start(&format!("127.0.0.1:{}", far.port), &tls)
    };
    near(&identity).client().call(&crate::relay::all_topics(), 12, |response| assert_eq!(response.brokers.len(), 1));
    near("").wait_for("set upstream.tls.certificate and key");
    far.wait_for("the client has no certificate");
}
