# shellcheck shell=bash
# Sourced by `try` and `measure`, in this folder. It sets up what the sensor finds in a hosted cluster: a name in DNS, a chain of
# certificates, and a SASL_SSL listener. The script sets $out to the folder for its files.

# shellcheck source=tests/kafka/harness.sh
source ../../tests/kafka/harness.sh
# shellcheck source=.ci/toolchain
source ../../.ci/toolchain

fail() { echo "$(basename "$0"): $*" >&2; exit 1; }
: "${out:?}"
port=${PORT:-29540}
host=broker.kafka.test
unset KAFKA_BOOTSTRAP KAFKA_ROOT_CA "${!SENSOR_@}"
export KAFKA_MECHANISM=PLAIN KAFKA_USER=sensor KAFKA_PASSWORD=sensor-secret

for tool in dnsmasq ip java openssl python3 qemu-system-arm unshare; do
  command -v $tool >/dev/null || fail "$tool is not installed"
done

# Runs the script again, with a network of its own. QEMU passes DNS queries on to the server in /etc/resolv.conf, which has to be
# on port 53. Nothing can be downloaded from there.
enter_namespace() {
  "$cluster" jars >/dev/null
  IN_NAMESPACE=1 exec unshare --map-root-user --net --mount "./$(basename "$0")"
}

# Resolves all names in kafka.test to 10.0.2.2, the host's address in QEMU's network.
start_dns() {
  ip link set lo up
  echo "nameserver 127.0.0.1" >"$out/resolv.conf"
  mount --bind "$out/resolv.conf" /etc/resolv.conf
  dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --address=/kafka.test/10.0.2.2 2>"$out/dnsmasq.log" &
  defer kill $!
}

# NAME ROOT_KEY INTERMEDIATE_KEY BROKER_KEY: creates a chain. NAME.der is its root, and NAME.pem the broker's key store.
make_chain() {
  local ca=("basicConstraints=critical,CA:TRUE" keyUsage=keyCertSign)
  certify "$out/$1-root" "$2" "$out/$1-root" "${ca[@]}"
  certify "$out/$1-intermediate" "$3" "$out/$1-root" "${ca[@]}"
  certify "$out/$1-broker" "$4" "$out/$1-intermediate" "subjectAltName=DNS:$host" extendedKeyUsage=serverAuth
  write_der "$out/$1-root" "$out/$1.der"
  cat "$out/$1-broker.key" "$out/$1-broker.crt" "$out/$1-intermediate.crt" >"$out/$1.pem"
}

# Creates a chain like a private CA's, two like the RSA and ECDSA chains of Let's Encrypt, and the slowest one to verify.
make_chains() {
  make_chain p256 P-256 P-256 P-256
  make_chain rsa 4096 2048 2048
  make_chain p256_below_p384 P-384 P-384 P-256
  make_chain p384_below_rsa 4096 P-384 P-384
}

# The port of each chain's listener. The listener `relayed` has the chain `p256`, and advertises the port of a relay. The listener
# `mutual` has that chain too, and requires a client certificate.
declare -A ports=(
  [p256]=$((port + 2)) [rsa]=$((port + 3)) [p256_below_p384]=$((port + 4)) [p384_below_rsa]=$((port + 5)) [relayed]=$((port + 6))
  [mutual]=$((port + 8))
)
relay_port=$((port + 7))

# Starts a broker with these listeners, and a plaintext one for the tools.
start_broker() {
  local listeners=PLAINTEXT://127.0.0.1:$port protocols=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT name chain properties=()
  local advertised=$listeners security=org.apache.kafka.common.security
  for name in "${!ports[@]}"; do
    listeners+=,${name^^}://127.0.0.1:${ports[$name]}
    advertised+=,${name^^}://$host:$([ "$name" = relayed ] && echo $relay_port || echo "${ports[$name]}")
    protocols+=,${name^^}:SASL_SSL
    chain=${name/relayed/p256}
    properties+=(
      "listener.name.$name.ssl.keystore.location=$out/${chain/mutual/p256}.pem"
      "listener.name.$name.plain.sasl.jaas.config=$security.plain.PlainLoginModule required user_sensor=\"sensor-secret\";"
      "listener.name.$name.scram-sha-"{256,512}".sasl.jaas.config=$security.scram.ScramLoginModule required;"
    )
  done
  properties+=(listener.name.mutual.ssl.{client.auth=required,truststore.type=PEM,"truststore.location=$out/p256-root.crt"})
  start_cluster "$port" 1 "listeners=$listeners,CONTROLLER://127.0.0.1:@CONTROLLER" "advertised.listeners=$advertised" \
    "listener.security.protocol.map=$protocols" sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 \
    ssl.keystore.type=PEM "${properties[@]}"
  for name in SCRAM-SHA-256 SCRAM-SHA-512; do
    kafka configs --alter --user sensor --add-config "$name=[password=sensor-secret]"
  done
}

# TOOL ARGUMENT...: runs one of Kafka's tools.
kafka() { "$cluster" tool "$1" --bootstrap-server "$KAFKA_BROKER" "${@:2}" >/dev/null; }

# ELF CHAIN [QEMU_OPTION...]: starts the sensor with a blank flash, and stops it after one forward to the topic `dateless`. The
# environment can override the bootstrap list, the root CA, the topic and the number of forwards.
forward_once() {
  rm -f "$out/once.flash"
  KAFKA_BOOTSTRAP=${KAFKA_BOOTSTRAP:-$host:${ports[$2]}} KAFKA_ROOT_CA=${KAFKA_ROOT_CA:-$out/$2.der} \
    SENSOR_FLASH=$out/once.flash SENSOR_TOPIC=${SENSOR_TOPIC:-dateless} SENSOR_FORWARDS=${SENSOR_FORWARDS:-1} \
    timeout 300 qemu/run "$1" "${@:3}" >"$out/printed" || { cat "$out/printed" >&2; fail "the sensor failed"; }
}

# PATTERN: fails unless the sensor has printed a line that matches.
expect_line() { grep -q "$1" "$out/printed" || { cat "$out/printed" >&2; fail "the sensor did not print: $1"; }; }
expect_forwarded() { expect_line ' outbox: .* 0 waiting, 0 possible duplicates, 0 refused, 0 damaged$'; }
