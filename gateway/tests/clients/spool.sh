# shellcheck shell=bash
# What `spool` and `spool-faults` share: producers that send lines, and a link that nftables can take down.
#
# A line is "SOURCE NUMBER MILLISECONDS PADDING". Its record has the line as value, NUMBER as key, MILLISECONDS as timestamp, and
# three headers: the source, an empty one and a null one.

# shellcheck source=gateway/tests/harness.sh
source ../harness.sh

# The cluster has the first 20 ports. The gateway reaches it over the link, and everything else over the direct listeners.
port=${PORT:-29400}
link_first=$((port + 10)) link_last=$((port + 14)) spool_port=$((port + 20)) metrics_port=$((port + 21))
# shellcheck disable=SC2034 # for the scripts
spool=127.0.0.1:$spool_port
java=(java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error)

build_producers() {
  javac -d "$out" -cp "$("$cluster" jars)" Lines.java
  go build -C go -o "$out/go-client" .
}

# start_linked_cluster NODES: call it only in a network namespace.
start_linked_cluster() {
  ip link set lo up
  nft 'add table inet faults; add chain inet faults link { type filter hook input priority 0; }'
  start_cluster "$port" "$1" auto.create.topics.enable=false \
    listeners=PLAINTEXT://127.0.0.1:@PORT,LINK://127.0.0.1:@PORT+10,CONTROLLER://127.0.0.1:@CONTROLLER \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LINK:PLAINTEXT,CONTROLLER:PLAINTEXT
}

# configuration NODES FOLDER: prints all but the topics of the spool.
configuration() {
  cat <<END
metrics = "127.0.0.1:$metrics_port"
[upstream]
bootstrap = [$(seq -s , -f '"127.0.0.1:%.0f"' "$link_first" 2 $((link_first + 2 * $1 - 2)))]
[[listener]]
listen = "$spool"
[listener.spool]
dir = "$2"
END
}

link_up() { nft flush chain inet faults link; }

# The link either refuses connections, or swallows packets and delivers some of them when it returns.
link_down() {
  local verdicts=(drop "reject with tcp reset")
  nft "add rule inet faults link tcp dport $link_first-$link_last ${verdicts[RANDOM % 2]}"
  nft "add rule inet faults link tcp sport $link_first-$link_last tcp flags & rst == 0 drop"
}

# metric NAME: prints the sum of a metric of the spool over its topics.
metric() {
  curl --silent --max-time 10 --noproxy '*' "http://127.0.0.1:$metrics_port/metrics" |
    awk -v name="kafka_gateway_spool_$1{" 'index($0, name) == 1 { sum += $2; found = 1 } END { if (found) print sum }'
}

metric_is() { [ "$(metric "$1")" = "$2" ]; }

# A metric is up to a second old.
is_drained() { metric_is backlog_records 0 && sleep 1.5 && metric_is backlog_records 0; }

pause_ms() { sleep "$(($1))e-3"; }

# client CLIENT BOOTSTRAP TOPIC [SETTING...]: sends the lines of its input, and prints those that are confirmed. It says which
# offsets it was told. With the setting `consumer`, `group` or `transaction`, it tries that instead. LIMIT is a time in seconds.
client() {
  local run=(timeout --foreground --kill-after 2 "${LIMIT:-0}")
  case $1:${4-} in
  java:*) "${run[@]}" "${java[@]}" -cp "$("$cluster" jars):$out" Lines "${@:2}" ;;
  franz-go:* | sarama:*) "${run[@]}" "$out/go-client" "$2" "$1" "${@:3}" ;;
  kafkajs:*) KAFKAJS_NO_PARTITIONER_WARNING=1 "${run[@]}" node "$out/node/lines.mjs" "${@:2}" ;;
  ours:*) "${run[@]}" "$out/lines" "${@:2}" ;;
  kcat:consumer) "${run[@]}" kcat -C -b "$2" -t "$3" ;;
  kcat:group) "${run[@]}" kcat -b "$2" -G group "$3" ;;
  kcat:transaction) "${run[@]}" kcat -P -b "$2" -t "$3" -X transactional.id=transaction ;;
  kcat:*) send_with_kcat "${@:2}" ;;
  esac
}

# kcat sets its own timestamps, and does not say which record is confirmed. But it succeeds only if all are.
send_with_kcat() {
  local settings=("${@:3}") lines=$out/kcat-$BASHPID.lines log=$out/kcat-$BASHPID.log status=0
  # Without -E, it exits when it has no connection.
  tee "$lines" | sed -u -E 's/^[^ ]+ ([^ ]+)/\1:&/' |
    "${run[@]}" kcat -P -E -vv -b "$1" -t "$2" -K : -H source=kcat -H empty= -H null "${settings[@]/#/-X}" 2>"$log" || status=$?
  grep -v 'Message delivered' "$log" >&2 || true
  sed -n -E 's/.*Message delivered.*offset (-?[0-9]+).*/\1/p' "$log" | sort -n |
    awk 'NR == 1 { lowest = $1 } END { print "offsets", lowest, "to", $1 }' >&2
  ((status != 0)) || cat "$lines"
  rm "$lines" "$log"
  return "$status"
}
