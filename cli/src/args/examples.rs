//! The examples in the help texts.

/// Joins examples into the last part of a help text.
macro_rules! examples {
    ($($name:ident: $($line:literal)+;)+) => {
        $(pub(crate) const $name: &str = concat!("Examples:", $("\n  kafka-view ", $line),+);)+

        #[cfg(test)]
        const ALL: &[&str] = &[$($name),+];
    };
}

examples! {
    SAMPLE: "sample ShareFetch" "sample Metadata --version 12"
        "sample ShareFetch --html > share-fetch.html";
    SITE: "site protocol";
    EXPLAIN: "explain request.bin"
        "explain --response Fetch --version 12 response.bin"
        "explain --response Fetch --version 12 --body --hex - < body.hex"
        "explain --from base64 request.txt"
        "explain --as ConsumerProtocolSubscription --hex metadata.txt"
        "explain --strict request.bin"
        "explain --html request.bin > request.html";
    CONVERSATION: "conversation client.bin broker.bin" "conversation client.bin broker.bin --timing chunks.json -v";
    PCAP: "pcap capture.pcap"
        "pcap rotated.pcap0.gz rotated.pcap1 --summary"
        "pcap capture.pcap --api Fetch,Produce --slower-than 100ms"
        "pcap capture.pcap --topic orders --errors -v"
        "pcap capture.pcap --json | jq 'select(.api == \"JoinGroup\")'";
    TAP: "tap --upstream broker:9092"
        "tap --upstream broker:9092 --listen 127.0.0.1:19092 --api Produce --slower-than 100ms"
        "tap --upstream broker:9092 --topic orders --lines -v"
        "tap --upstream broker:9092 --json | jq 'select(.api == \"JoinGroup\")'";
    DIFF: "diff Fetch:12 Fetch:17"
        "diff old-request.bin new-request.bin"
        "diff --response Metadata --version 9,12 old.bin new.bin";
    JSON: "json MetadataResponse --version 12 body.bin" "json FetchRequest --version 12 --hex - < body.hex";
    ENCODE: "encode MetadataResponse --version 12 body.json > body.bin";
    RECORDS: "records 00000000000000000000.log"
        "records --verify /var/lib/kafka/orders-0"
        "records 00000000000000000000.index 00000000000000000000.timeindex"
        "records --records --as consumer-offsets 00000000000000000000.log"
        "records --json readings.outbox > rescued.jsonl";
    SCHEMA: "schema FetchRequest" "schema Fetch --version 12";
    APIS: "apis" "apis --json | jq -r .name";
    COMPLETIONS: "completions bash > /usr/share/bash-completion/completions/kafka-view"
        "completions zsh > ~/.zfunc/_kafka-view"
        "completions fish > ~/.config/fish/completions/kafka-view.fish";
    MAN: "man /usr/local/share/man/man1";
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::CommandLine;
    use clap::CommandFactory;

    /// Every example is a valid command line.
    #[test]
    fn examples_are_valid() {
        for line in ALL.iter().flat_map(|examples| examples.lines().skip(1)) {
            let command = line.split([">", "<", "|"].map(|of| of.chars().next().unwrap())).next().unwrap();
            let args = command.split_whitespace();
            assert!(CommandLine::command().try_get_matches_from(args).is_ok(), "{line}");
        }
    }
}
