//! Certificates as OpenSSL and keytool make them. Each one is accepted, or its error has a command that repairs it.

use super::{Folder, on_both_at, serve_identity};
use kafka_view_client::{Address, adapters::Tls};
use rustls::version::TLS13;
use std::process::Command;

/// Since OpenSSL 3.2, version 1 needs an option.
const VERSION_1: &str = "openssl req -x509v1 -config /dev/null -in csr -CA ca.pem -CAkey ca.key -out broker.pem \
    || openssl x509 -req -in csr -CA ca.pem -CAkey ca.key -out broker.pem";

/// A folder with a CA, `broker.key`, and a signing request for `localhost`.
struct Site(Folder);

impl Site {
    fn new(name: &str) -> Self {
        let site = Site(Folder::new(name));
        site.sh("new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
            openssl req -x509 $new_key -keyout ca.key -subj /CN=ca -out ca.pem
            openssl req $new_key -keyout broker.key -subj /CN=localhost -out csr");
        site
    }

    fn sh(&self, script: &str) {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.0.0).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Checks the cause in an error, and runs its command.
    fn repair(&self, error: &str, cause: &str) {
        assert!(error.contains(cause), "{error}");
        let command = error.split('`').nth(1).expect(error).replace("DNS:HOST", "DNS:localhost");
        self.sh(&command.replace("openssl pkcs12", "openssl pkcs12 -passin pass:changeit -nodes"));
    }

    /// Connects to a server with `broker.pem` and `broker.key`.
    fn connect(&self, ca: &str) -> Result<(), String> {
        let read = |name| std::fs::read_to_string(self.0.0.join(name)).unwrap();
        let port = serve_identity(&read("broker.pem"), &read("broker.key"), &TLS13);
        on_both_at(&self.trust(ca).unwrap(), Address { host: "localhost", port }, 1)
    }

    fn trust(&self, ca: &str) -> Result<Tls, String> {
        Tls::from_ca_file(self.0.0.join(ca)).map_err(|error| error.to_string())
    }

    fn load_identity(&self, certificate: &str, key: &str) -> Result<Tls, String> {
        let tls = self.trust("ca.pem")?.with_identity_files(self.0.0.join(certificate), self.0.0.join(key));
        tls.map_err(|error| error.to_string())
    }
}

#[test]
#[ignore = "needs openssl"]
fn openssls_default_self_signed_certificate_is_accepted() {
    let site = Site::new("openssl");
    for options in ["", "-addext subjectAltName=DNS:localhost", "-sha1"] {
        site.sh(&format!(
            "openssl req -x509 -newkey rsa:2048 -nodes -keyout broker.key -subj /CN=localhost {options} -out broker.pem"
        ));
        assert_eq!(site.connect("broker.pem"), Ok(()), "{options}");
    }
}

#[test]
#[ignore = "needs keytool and openssl"]
fn keytools_default_self_signed_certificate_is_accepted() {
    let site = Site::new("keytool");
    site.sh("keytool -genkeypair -keyalg RSA -dname CN=localhost,O=site -keystore store -storepass changeit");
    site.repair(&site.trust("store").unwrap_err(), "PKCS#12");
    site.repair(&site.load_identity("store.pem", "store").unwrap_err(), "PKCS#12");
    site.load_identity("store.pem", "store.key").unwrap();
    site.sh("cp store.pem broker.pem; cp store.key broker.key");
    assert_eq!(site.connect("store.pem"), Ok(()));

    site.sh("openssl req -new -key ca.key -subj /CN=other -out csr; cp ca.key broker.key");
    site.sh(&issue_for_localhost("store"));
    let error = site.connect("store.pem").unwrap_err();
    assert!(error.contains("is not a CA"), "{error}");
}

#[test]
#[ignore = "needs openssl"]
fn a_trusted_certificate_may_issue_exactly_if_openssl_lets_it() {
    let site = Site::new("issuers");
    site.sh("openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout signer.key -subj /CN=signer -out signer.csr");
    for issuer in ["-key signer.key", "-CA ca.pem -CAkey ca.key"] {
        let request = format!("-in signer.csr {issuer} -out signer.pem");
        let version_1 = format!("openssl req -x509v1 -config /dev/null {request} || openssl x509 -req {request}");
        let version_3 = [
            "subjectKeyIdentifier=hash",
            "keyUsage=keyCertSign",
            "keyUsage=digitalSignature",
            "basicConstraints=CA:TRUE",
            "basicConstraints=CA:TRUE keyUsage=digitalSignature,keyCertSign",
            "basicConstraints=CA:TRUE keyUsage=digitalSignature,cRLSign",
            "basicConstraints=CA:FALSE keyUsage=keyCertSign",
        ]
        .map(|extensions| format!("printf '%s\\n' {extensions} > ext; openssl x509 -req {request} -extfile ext"));
        for make in version_3.iter().chain([&version_1]) {
            site.sh(make);
            site.sh(&issue_for_localhost("signer"));
            let verify = "openssl verify -partial_chain -CAfile signer.pem broker.pem";
            match site.connect("signer.pem") {
                Ok(()) => site.sh(verify),
                Err(error) => {
                    assert!(error.contains("is not a CA"), "{make}: {error}");
                    site.sh(&format!("{verify} 2>&1 | grep 'invalid CA certificate'"));
                }
            }
        }
    }
}

/// The script with which `SIGNER.pem` and `SIGNER.key` issue `broker.pem`.
fn issue_for_localhost(signer: &str) -> String {
    format!(
        "echo subjectAltName=DNS:localhost > ext
        openssl x509 -req -in csr -CA {signer}.pem -CAkey {signer}.key -extfile ext -out broker.pem"
    )
}

#[test]
#[ignore = "needs openssl"]
fn the_suggested_commands_repair_the_brokers_certificate() {
    let site = Site::new("broker");
    let issue = |extensions: &str, options: &str| {
        format!(
            "printf '%s\\n' {extensions} > ext
            openssl x509 -req -in csr -CA ca.pem -CAkey ca.key -extfile ext {options} -out broker.pem"
        )
    };
    let self_sign = |options: &str| format!("openssl req -x509 -key broker.key {options} -out broker.pem");
    let self_signed_version_1 = "openssl req -x509v1 -config /dev/null -in csr -key broker.key -out broker.pem \
        || openssl x509 -req -in csr -signkey broker.key -out broker.pem";
    for (make, ca, cause) in [
        (VERSION_1.into(), "ca.pem", "is X.509 version 1, but the client needs version 3"),
        (issue("extendedKeyUsage=serverAuth", ""), "ca.pem", "has no subjectAltName"),
        (issue("subjectAltName=DNS:localhost", "-sha1"), "ca.pem", "SHA-1"),
        (issue("subjectAltName=DNS:localhost extendedKeyUsage=clientAuth", ""), "ca.pem", "without serverAuth"),
        (self_signed_version_1.into(), "broker.pem", "version 1"),
        (self_sign("-subj /CN=Unknown"), "broker.pem", "\"CN=Unknown\" lacks CN=localhost"),
        (self_sign("-subj /CN=localhost -addext extendedKeyUsage=clientAuth"), "broker.pem", "without serverAuth"),
    ] {
        site.sh(&make);
        site.repair(&site.connect(ca).unwrap_err(), cause);
        site.sh("mv broker.pem.new broker.pem");
        assert_eq!(site.connect(ca), Ok(()), "{make}");
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_suggested_commands_repair_the_clients_files() {
    let site = Site::new("client");
    site.sh(VERSION_1);
    let error = site.load_identity("broker.pem", "broker.key").unwrap_err();
    site.repair(&error, "broker.pem: the certificate is X.509 version 1");
    site.load_identity("broker.pem.new", "broker.key").unwrap();
    for (make, cause) in [("pkey -outform der", "DER"), ("ec -no_public", "include its public key")] {
        site.sh(&format!("rm -f own*; openssl {make} -in broker.key -out own"));
        site.repair(&site.load_identity("broker.pem.new", "own").unwrap_err(), cause);
        site.load_identity("broker.pem.new", "own.key").unwrap();
    }
    for (make, cause) in [("x509 -outform der -in", "DER"), ("crl2pkcs7 -nocrl -certfile", "PKCS#7")] {
        site.sh(&format!("rm -f roots*; openssl {make} ca.pem -out roots"));
        site.repair(&site.trust("roots").unwrap_err(), cause);
        site.trust("roots.pem").unwrap();
    }
}
