//! The command line.

use crate::support::{Scratch, as_editors_save};
use std::process::Command;

#[test]
fn the_command_line_is_enough_for_all_addresses() {
    let check = |more: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
        command
            .args(["--check", "--upstream", "broker:9092,other:9092", "--listen", "0.0.0.0:9092"])
            .args(more)
            .output()
            .unwrap()
    };
    assert!(String::from_utf8_lossy(&check(&[]).stderr).contains("needs advertise"));
    assert!(check(&["--advertise", "gateway.local"]).status.success());
}

#[test]
fn it_writes_its_man_page_and_completions() {
    let run = |args: [&str; 2]| {
        let output = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway")).args(args).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for shell in ["bash", "zsh", "fish"] {
        assert!(run(["completions", shell]).contains("advertise"));
    }
    let dir = concat!(env!("CARGO_TARGET_TMPDIR"), "/gateway-man");
    run(["man", dir]);
    assert!(std::fs::read_to_string(format!("{dir}/kafka-view-gateway.1")).unwrap().contains("advertise"));
    std::fs::remove_dir_all(dir).unwrap();
}

#[test]
fn flags_take_what_people_type() {
    let scratch = Scratch::new();
    let check = |flags: &str| scratch.sh(&format!("gateway --check {flags}")).0;
    let expected = check("--upstream a:9092,b:9092 --listen 127.0.0.1:9000");
    assert!(expected.contains("bootstrap = [\"a:9092\", \"b:9092\"]") && !expected.contains("tls"), "{expected}");
    for flags in [
        "--upstream 'a:9092, b:9092' --listen localhost:9000",
        "--upstream a:9092, b:9092 --listen 9000 --log INFO",
        "--upstream PLAINTEXT://a:9092 --upstream b --listen PLAINTEXT://127.0.0.1:9000 --advertise 127.0.0.1:9000",
    ] {
        assert_eq!(check(flags), expected, "{flags}");
    }
    assert!(check("--upstream SASL_SSL://a:9093").contains("[upstream.tls]"));
}

#[test]
fn a_file_means_the_same_however_it_was_saved() {
    let scratch = Scratch::new();
    let check = |bytes: Vec<u8>| {
        scratch.write("file", bytes);
        scratch.try_sh("gateway --check --config file").map(|(settings, _)| settings)
    };
    let text = format!(
        "# Zürich\n{}stall_seconds = 1 # Genève",
        include_str!("../../example.toml").replace("\nstall_", "\n#")
    );
    let expected = check(text.clone().into()).unwrap();
    for bytes in as_editors_save(&text).into_iter().chain([latin1(&text)]) {
        assert_eq!(check(bytes).unwrap(), expected);
    }
}

fn latin1(text: &str) -> Vec<u8> {
    text.chars().map(|char| u8::try_from(char).unwrap()).collect()
}

#[test]
fn undecodable_text_is_an_error_that_names_its_line() {
    let scratch = Scratch::new();
    let fails = |file: &str, line: usize| {
        let error = scratch.try_sh("gateway --check --config settings").unwrap_err();
        assert!(error.contains(&format!("{file}: line {line} cannot be decoded: save the file as UTF-8")), "{error}");
    };
    let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<_>>();
    let start =
        "# Zürich\nupstream.bootstrap = 'a'\nlistener.listen = 9092\n[upstream.login]\nmechanism = 'SCRAM-SHA-256'\n";
    for (setting, line) in
        [("user = 'jörg'", 6), ("user = '#ö'", 6), ("üser = 'a'", 6), ("'ü' = 'a'", 6), ("user = \"\"\"\n# ö\"\"\"", 7)]
    {
        scratch.write("settings", latin1(&format!("{start}{setting}\npassword_env = 'PASSWORD'")));
        fails("settings", line);
    }
    let settings = format!("{start}user = 'a'\npassword_file = 'password'");
    for unit in [u16::to_le_bytes, u16::to_be_bytes] {
        scratch.write("settings", utf16(&settings, unit));
        fails("settings", 1);
        scratch.write("settings", &settings);
        scratch.write("password", utf16("secret", unit));
        fails("password", 1);
    }
    let lone_surrogate = [utf16("\u{feff}a\n", u16::to_le_bytes), vec![0, 0xd8]].concat();
    for (password, line) in [(latin1("grün"), 1), (latin1("#\n#ü"), 2), (lone_surrogate, 2)] {
        scratch.write("password", password);
        fails("password", line);
    }
}

#[test]
fn check_warns_of_odd_passwords_and_prints_none() {
    let scratch = Scratch::new();
    let check = |password: &[u8]| {
        scratch.write("password", password);
        scratch.check("[upstream.login]\nmechanism = 'scram-sha-512'\nuser = 'u'\npassword_file = 'password'")
    };
    for (password, warning) in
        [("hunter2\r\n", None), ("\u{feff}\r\n", Some("is empty")), ("hunter2 \n", Some("whitespace"))]
    {
        let (settings, log) = check(password.as_bytes()).unwrap();
        assert!(warning.map_or(log.is_empty(), |warning| log.contains(warning)), "{log}");
        assert!(settings.contains("SCRAM-SHA-512") && !(settings + &log).contains("hunter2"));
    }
}

#[test]
fn errors_show_no_credentials_that_were_typed_in_the_wrong_place() {
    let scratch = Scratch::new();
    let fails = |flags: &str, expected: &str| {
        let error = scratch.try_sh(&format!("gateway --check {flags}")).unwrap_err();
        assert!(error.contains(expected) && !error.to_lowercase().contains("hunter"), "{error}");
    };
    let in_file = |upstream: &str, listener: &str, expected| {
        scratch.write("file", format!("[upstream]\n{upstream}\n[listener]\nlisten = 9092\n{listener}"));
        fails("--config file", expected);
    };
    for (typed, shown) in [
        ("user:hunter2@broker:9092", "***@broker:9092"),
        ("SASL_SSL://user:hunter,hunter hunter@hunter/@broker", "***@broker"),
        ("https://user:hunter=hunter@broker", "***"),
        ("broker:9092?password=hunter2", "broker:9092?password=***"),
    ] {
        for flags in ["--upstream", "--upstream a --listen", "--upstream a --advertise", ""] {
            fails(&format!("{flags} '{typed}'"), shown);
        }
        in_file(&format!("bootstrap = '{typed}'"), "", shown);
        in_file(&format!("bootstrap = ['a', '{typed}']"), "", shown);
        in_file("bootstrap = 'a'", &format!("advertise = '{typed}'"), shown);
        for setting in
            ["addresses.'a:1' = '#'", "addresses.'#' = 'a:1'", "tls.server_name = '#'", "login.mechanism = '#'"]
        {
            in_file(&format!("bootstrap = 'a'\n{}", setting.replace('#', typed)), "", shown);
        }
    }
    let plain = |password| format!("login = {{ mechanism = 'PLAIN', user = 'u', {password} }}");
    for (setting, expected) in [
        ("login = 'user:hunter2'", "invalid type: string, expected the table [upstream.login]"),
        (&plain("password = 'hunter2'"), "unknown field `password`"),
        (&plain("password_env = 'hunter2'"), "variable *** with"),
        (&plain("password_env = 'ABSENT_2'"), "variable ABSENT_2 with"),
        (&plain("password_file = 'hunter2'"), "password_file: No such file"),
        (&plain("password_file = '/absent/password'"), "/absent/password: No such file"),
        ("login = { mechanism = 'OAUTHBEARER', token_file = 'a.hunter2.c' }", "token_file: No such file"),
        ("tls.ca = \"-----BEGIN PRIVATE KEY-----\\nhunter2\"", "PEM text instead of a path"),
    ] {
        in_file(&format!("bootstrap = 'localhost'\n{setting}"), "", expected);
    }
}

#[test]
fn a_token_file_holds_only_the_token() {
    let scratch = Scratch::new();
    let check = |token: &str| {
        scratch.write("token", token);
        scratch.check("[upstream.login]\nmechanism = 'oauthbearer'\ntoken_file = 'token'")
    };
    let (settings, log) = check("\u{feff}Bearer a.b.c\r\n").unwrap();
    assert!(log.is_empty() && !settings.contains("a.b.c"));
    assert!(check("\n").unwrap_err().contains("is empty"));
    assert!(check(r#"{"access_token":"a.b.c"}"#).unwrap_err().contains("only the token"));
}

#[test]
fn a_low_limit_of_open_files_is_raised_or_reported() {
    let log = |limits: &str| Scratch::new().sh(&format!("{limits}; gateway --check --upstream a")).1;
    assert_eq!(log("ulimit -Sn 100"), "");
    assert!(log("ulimit -n 256; ulimit -Sn 100").contains("may open 256 files"));
}
