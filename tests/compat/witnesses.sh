# shellcheck shell=bash
# Functions for `record` and `check`, which set $work to a folder for builds.
export LC_ALL=C

# array NAMES: prints names that are separated by commas as a TOML array.
array() { echo "[${1:+\"${1//,/\", \"}\"}]"; }

# dependant LIBRARY FEATURES: makes a crate that depends on the library in this folder, with features separated by commas.
dependant() {
  mkdir -p "${work:?}/dependant/src"
  cp "$1/Cargo.lock" "$work/dependant"
  cat >"$work/dependant/Cargo.toml" <<END
[package]
name = "dependant"
edition = "2024"

[workspace]

[profile.dev]
debug = false

[dependencies]
defmt = "1"
embedded-io = "0.7"
embedded-io-async = "0.7"
kafka-view = { path = "$1", default-features = false, features = $(array "$2") }
END
}

# add_command LIBRARY: makes that crate depend on the command, too, and on the crates whose types appear in its API.
add_command() {
  cat >>"$work/dependant/Cargo.toml" <<END
anstyle = "1"
clap_builder = "4"
clap_complete = "4"
hdrhistogram = { version = "7", default-features = false }
jiff = { version = "1", default-features = false }
kafka-view-cli = { path = "$1/cli" }
ratatui = { version = "0.30", default-features = false }
serde_json = "1"
END
}

# add_client LIBRARY FEATURES: the same for the client.
add_client() {
  cat >>"$work/dependant/Cargo.toml" <<END
embassy-net = { version = "0.9", features = ["medium-ip", "proto-ipv4", "tcp"] }
embedded-nal-async = "0.9"
embedded-storage = "0.3"
embedded-storage-async = "0.4"
kafka-view-client = { path = "$1/client", default-features = false, features = $(array "$2") }
mio = { version = "1", default-features = false, features = ["net", "os-poll"] }
tokio = { version = "1", default-features = false, features = ["net", "rt", "time"] }
END
}

# add_tls LIBRARY FEATURES: the same for the TLS connector.
add_tls() {
  cat >>"$work/dependant/Cargo.toml" <<END
kafka-view-tls = { path = "$1/tls", features = $(array "$2") }
END
}

# broken <WITNESSES: prints the witnesses that do not compile in that crate. The compiler's errors are in $work/errors.
broken() {
  local source=$work/dependant/src/lib.rs lines
  { echo '#![allow(warnings)]' && cat; } >"$source"
  : >"$work/errors"
  # An unresolved name hides the errors of later phases, so this takes a few rounds.
  until CARGO_INCREMENTAL=0 cargo check --quiet --manifest-path "$work/dependant/Cargo.toml" \
    --target-dir "${CARGO_TARGET_DIR:-$work/target}" --message-format short 2>"$work/round"; do
    lines=$(sed -nE 's/^src\/lib.rs:([0-9]+):[0-9]+: error.*/\1/p' "$work/round" | sort -un)
    [ -n "$lines" ] || { cat "$work/round" >&2; return 1; }
    cat "$work/round" >>"$work/errors"
    awk -v rest="$source.rest" 'NR == FNR { bad[$0]; next } FNR in bad { print; $0 = "" } { print >rest }' - "$source" <<<"$lines"
    mv "$source.rest" "$source"
  done
}

# labels <WITNESSES: prints the items that these witnesses are for.
labels() { sed 's,.* // ,,; s/kafka_view:://g; s/kafka_view_cli::/cli::/g; s/kafka_view_client::/client::/g' | sort -u; }
