//! Fuzzes captures: the decoder accounts for every byte that TCP counts, and text and JSON are printable.
#![no_main]

use kafka_view_cli::testing::{Command, Error, Text};
use kafka_view_fuzz_command::assert_printable;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    test_support::any_capture::check(data, pcap);
});

fn pcap(flags: &[&str], mut file: &[u8]) -> Vec<u8> {
    let command = Command::parse([&["pcap", "-"], flags].concat()).expect("the flags are valid");
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    let result = command.execute(&mut file, &mut text, &mut std::io::sink());
    assert!(matches!(result, Ok(()) | Err(Error::Input(_))));
    assert_printable(out.clone());
    out
}
