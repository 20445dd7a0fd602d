# shellcheck shell=bash disable=SC2034,SC2154
# How `run` builds and starts each proxy. Source it after harness.sh.

# The listeners that each proxy is measured with. Shotover has no tenants.
declare -A port modes=(
  [gateway]="plain tls tenant" [baseline]="plain tls tenant" [shotover]="plain tls"
  [direct]=plain [relay]=plain [tap]=plain [kroxylicious]=plain
)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/kafka-view/peers prefix=tenant.
broker_port=28100 relayed_port=28110 relay_port=28120 next_port=28200

build_proxy() {
  case $1 in
  gateway) build_gateway small ;;
  baseline) [ -x "${BASELINE-}" ] || fail "BASELINE is not the absolute path of a program" ;;
  tap) [ -n "${TAP-}" ] || cargo build --quiet --release -p kafka-view-cli ;;
  shotover)
    [ -n "${SHOTOVER-}" ] ||
      cargo build --quiet --release --manifest-path "$root/benches/peers/shotover/Cargo.toml" --target-dir "$cache/shotover"
    ;;
  kroxylicious)
    [ -d "$cache/kroxylicious/libs" ] ||
      mvn -q -B -Dstyle.color=never -f kroxylicious.xml dependency:copy-dependencies -DoutputDirectory="$cache/kroxylicious/libs"
    javac -d "$cache/kroxylicious" -cp "$cache/kroxylicious/libs/*" Kroxylicious.java
    ;;
  esac
}

# The relay rewrites no addresses, so the broker has a listener that advertises it.
start_broker() {
  start_cluster $broker_port log.segment.delete.delay.ms=1000 log.initial.task.delay.ms=0 \
    "listeners=PLAINTEXT://127.0.0.1:@PORT,RELAY://127.0.0.1:$relayed_port,CONTROLLER://127.0.0.1:@CONTROLLER" \
    "advertised.listeners=PLAINTEXT://127.0.0.1:@PORT,RELAY://127.0.0.1:$relay_port" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,RELAY:PLAINTEXT,CONTROLLER:PLAINTEXT
}

is_listening() { [ -n "$(ss -Hltn "sport = $1")" ]; }

# start_proxy PROXY MODE: starts the process PROXY-MODE, and sets its entry in `port`.
start_proxy() {
  local name=$1-$2 mode=$2 at=127.0.0.1:$next_port
  port[$name]=$next_port
  next_port=$((next_port + 20))
  case $1 in
  direct) port[$name]=$broker_port; return ;;
  relay) port[$name]=$relay_port; start "$name" "$TOOLS/relay" 127.0.0.1:$relay_port 127.0.0.1:$relayed_port ;;
  gateway) start_gateway "$name" < <(gateway_configuration) ;;
  baseline) start_gateway "$name" "$BASELINE" < <(gateway_configuration) ;;
  tap) start "$name" "${TAP:-$root/target/release/kafka-view}" tap --upstream "$KAFKA_BROKER" --listen "$at" --summary ;;
  *) "start_$1" ;;
  esac
  wait_for "$name" is_listening "${port[$name]}"
}

gateway_configuration() {
  printf 'upstream.bootstrap = ["%s"]\nlimits.connections = 2000\n[[listener]]\nlisten = "%s"\nports = 9\n' "$KAFKA_BROKER" "$at"
  case $mode in
  tls) echo "tls = { certificate = '$out/gateway.crt', key = '$out/gateway.key' }" ;;
  tenant) echo "prefix = '$prefix'" ;;
  esac
}

start_shotover() {
  local tls=null
  [ "$mode" != tls ] || tls="{ certificate_path: '$out/gateway.crt', private_key_path: '$out/gateway.key' }"
  printf 'main_log_level: "warn"\nobservability_interface: "127.0.0.1:%s"\n' $((port[$name] + 1)) >"$out/$name.yaml"
  cat >"$out/$name-topology.yaml" <<END
sources:
  - Kafka:
      name: "kafka"
      listen_addr: "$at"
      connection_limit: 2000
      tls: $tls
      chain:
        - KafkaSinkCluster:
            shotover_nodes:
              - { address_for_clients: "$at", address_for_peers: "$at", rack: "r", broker_id: 0 }
            local_shotover_broker_id: 0
            first_contact_points: ["$KAFKA_BROKER"]
            connect_timeout_ms: 3000
END
  start "$name" "${SHOTOVER:-$cache/shotover/release/shot}" -c "$out/$name.yaml" -t "$out/$name-topology.yaml"
}

start_kroxylicious() {
  cat >"$out/$name.yaml" <<END
virtualClusters:
- name: compare
  targetCluster: { bootstrapServers: "$KAFKA_BROKER" }
  gateways:
  - name: plain
    portIdentifiesNode: { bootstrapAddress: "$at" }
END
  start "$name" java -Xmx128m -cp "$cache/kroxylicious/libs/*:$cache/kroxylicious" Kroxylicious "$out/$name.yaml"
}
