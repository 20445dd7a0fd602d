# shellcheck shell=bash disable=SC2034,SC2154
# What `backlog` and `topics` share. Source it after harness.sh.

port=${PORT:-24000} partitions=${PARTITIONS:-12}
spool=127.0.0.1:$((port + 10)) metrics=127.0.0.1:$((port + 11))

# The spools. They are large, so they do not outlast the script.
data=$out/data
rm -rf "$data"
mkdir "$data"
defer rm -rf "$data"

classpath=$("$cluster" jars)
javac -proc:none -d "$out/classes" -cp "$classpath" Readings.java
readings=(java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error
  -cp "$classpath:$out/classes" Readings)

# start_linked_cluster PROPERTY...: starts a broker that a gateway can reach only while a relay listens at `link`. Other clients
# connect to `direct`.
start_linked_cluster() {
  link=127.0.0.1:$((port + 2)) direct=127.0.0.1:$((port + 3))
  start_cluster "$port" "advertised.listeners=PLAINTEXT://$link,DIRECT://$direct" \
    "listeners=PLAINTEXT://127.0.0.1:@PORT,DIRECT://$direct,CONTROLLER://127.0.0.1:@CONTROLLER" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,DIRECT:PLAINTEXT,CONTROLLER:PLAINTEXT inter.broker.listener.name=DIRECT "$@"
}

# start_spool UPSTREAM CODEC SIZE TOPIC...: starts a gateway that listens at `spool`, and waits until all topics take records.
start_spool() {
  local topics=("${@:4}")
  start_gateway gateway <<END
metrics = "$metrics"
upstream.bootstrap = ["$1"]
[[listener]]
listen = "$spool"
compress = "$2"
[listener.spool]
dir = "$data/spool"
$(printf "topics.%s = { size = '$3', partitions = $partitions }\n" "${topics[@]}")
END
  wait_for gateway is_taking ${#topics[@]}
}

# peak PID: prints the process's peak resident memory in MB.
peak() { awk '/^VmHWM:/ { printf "%.1f\n", $2 * 1024 / 1e6 }' "/proc/$1/status"; }

# metric NAME: prints the sum of kafka_gateway_spool_NAME over all topics.
metric() {
  curl -fsS "http://$metrics/metrics" |
    awk -v name="kafka_gateway_spool_$1{" 'index($0, name) == 1 { sum += $NF; found = 1 } END { printf "%.0f\n", sum; exit !found }'
}

# is_taking COUNT: whether this many topics take records.
is_taking() { [ "$(metric taking_records 2>/dev/null)" = "$1" ]; }

is_empty() { [ "$(metric backlog_records)" = 0 ]; }

# is_open HOST:PORT
is_open() { (: <>"/dev/tcp/${1/://}") 2>/dev/null; }

machine() { echo "Kafka $("$cluster" version), $(nproc) cores, $(df --output=fstype "$data" | tail -n 1), load average $(cut -d ' ' -f 2 /proc/loadavg)"; }
