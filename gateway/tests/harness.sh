# shellcheck shell=bash
# Sourced by the scripts that run the gateway. They build what they need, unless these variables name it:
#
#   GATEWAY   the absolute path of the gateway
#   TOOLS     the absolute path of a folder with `compare` and `relay`, the programs of gateway/tests/compare

# shellcheck source=tests/kafka/harness.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../tests/kafka/harness.sh"

# The scripts leave their configurations and logs here.
out=$root/target/gateway/$(basename "$PWD")-${0##*/}
mkdir -p "$out"
declare -A pid

fail() { echo "${0##*/}: $*" >&2; exit 1; }

# build PROFILE PACKAGE PROGRAM...: the profile dev takes the features of the whole workspace, to reuse the build of its tests.
build() {
  local packages=--package=$2 programs=("${@:3}")
  [ "$1" != dev ] || packages=--workspace
  cargo build --quiet --profile "$1" "$packages" "${programs[@]/#/--bin=}"
}

# build_gateway PROFILE
build_gateway() {
  [ -n "${GATEWAY-}" ] || build "$1" kafka-view-gateway kafka-view-gateway
  export GATEWAY=${GATEWAY:-$root/target/${1/#dev/debug}/kafka-view-gateway}
  [ -x "$GATEWAY" ] || fail "GATEWAY is not the absolute path of a program: $GATEWAY"
}

# build_tools PROFILE
build_tools() {
  [ -n "${TOOLS-}" ] || build "$1" compare compare relay
  export TOOLS=${TOOLS:-$root/target/${1/#dev/debug}}
}

# compile NAME SOURCE CRATE...: compiles a program that depends on these crates. $out/build.json must contain the JSON messages of the
# `cargo build` that built them. The paths come from there, because the layout of the target folder depends on Cargo's version.
compile() {
  local libraries crate file folder options=()
  libraries=$(grep -oE '[^"]*/lib[^"/]*\.(rlib|rmeta|so|dylib)"' "$out/build.json" | tr -d '"') || fail "Cargo has built no library"
  for crate in "${@:3}"; do
    file=$(grep -m 1 -E "/lib$crate(-[0-9a-f]+)?\.rlib$" <<<"$libraries") || fail "Cargo has not built $crate"
    options+=(--extern "$crate=$file")
  done
  while read -r folder; do
    options+=(-L "dependency=$folder")
  done < <(xargs -d '\n' dirname <<<"$libraries" | sort -u)
  rustc --edition 2024 "${options[@]}" -o "$out/$1" "$2"
}

# start NAME COMMAND...: runs a command until clean_up, with its output in NAME.log and its process ID in pid[NAME].
start() {
  : >"$out/$1.log"
  "${@:2}" >>"$out/$1.log" 2>&1 </dev/null &
  pid[$1]=$!
  defer kill $!
}

# stop NAME [SIGNAL]: ends the process NAME, and waits for it.
stop() {
  kill "-${2-TERM}" "${pid[$1]}"
  wait "${pid[$1]}" 2>/dev/null || true
}

# wait_for NAME COMMAND...: repeats a command until it succeeds. Fails if the process NAME exits, or after two minutes.
wait_for() {
  local deadline=$((SECONDS + 120))
  until "${@:2}"; do
    if ((SECONDS > deadline)) || ! kill -0 "${pid[$1]}" 2>/dev/null; then
      tail "$out/$1.log" >&2
      fail "$1: gave up waiting for: ${*:2}"
    fi
    sleep 0.2
  done
}

# start_gateway NAME [COMMAND...]: starts a gateway with the configuration on standard input, and waits until it listens.
start_gateway() {
  local name=$1
  shift
  cat >"$out/$name.toml"
  start "$name" "${@:-$GATEWAY}" --config "$out/$name.toml"
  wait_for "$name" grep -q "clients connect to" "$out/$name.log"
}

# publish MARKER FILE: puts a file between the markers of this name in docs/performance/gateway.md.
publish() {
  sed -i -e "/<!-- $1 -->/,/<!-- \/$1 -->/{/<!--/!d}" -e "/<!-- $1 -->/r $2" "$root/docs/performance/gateway.md"
}
