# shellcheck shell=bash
# The part of firmware/try that tests the program `relay`. Clients reach the broker through a port that QEMU forwards to it.
# shellcheck disable=SC2154 # firmware/try sets the variables

gateway_port=$((host + 8))
gateway=127.0.0.1:$gateway_port
silent_port=$((host + 9))
job_count=10000
boots=0

relay() {
  install_librdkafka
  # No lock or session may expire, even on a slow machine.
  start_cluster "$host" 1 group.share.partition.max.record.locks=4000 \
    group.share.{,max.}record.lock.duration.ms=600000 group.share.min.record.lock.duration.ms=1000 \
    group.share.{,max.}session.timeout.ms=600000
  create_jobs
  build_java_worker

  boot 1 "$host"
  serves_three_java_workers
  serves_librdkafka_worker
  survives_killed_worker
  logs_refused_acknowledgements
  reports_offsets
  answers_after_half_close
  grep '^stack: ' "$printed" | tail -n 1

  validates_batches
  logs_other_broker_once
  logs_unreachable_broker
  frees_slot_of_silent_broker
}

install_librdkafka() {
  if [ -z "${PYTHON-}" ]; then
    PYTHON=$PWD/target/try/python/bin/python
    [ -x "$PYTHON" ] || python3 -m venv target/try/python
    "$PYTHON" -m pip --quiet --disable-pip-version-check install confluent-kafka==2.16.0
  fi
  librdkafka=("$PYTHON" relay/clients.py)
}

build_java_worker() {
  local jars
  jars=$("$cluster" jars)
  javac -proc:none -cp "$jars" -d "$out" relay/Worker.java
  java_worker=(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$jars:$out" Worker)
}

create_jobs() {
  local segment batch_len
  tool topics --create --topic jobs --partitions 1
  client produce "$KAFKA_BROKER" $job_count
  segment=$("$cluster" dir "$host")/1/data/jobs-0/00000000000000000000.log
  batch_len=$(od -An -j 8 -N 4 -t u4 --endian=big "$segment")
  ((batch_len > 1000000)) || fail "the first batch has only $batch_len bytes"
}

tool() { "$cluster" tool "$1" --bootstrap-server "$KAFKA_BROKER" "${@:2}" >>"$out/tools.log" 2>&1 || fail "see $out/tools.log"; }

# GROUP [KEY=VALUE]
create_group() { tool configs --alter --group "$1" --add-config "share.auto.offset.reset=earliest${2:+,$2}"; }

# COMMAND ARGUMENT..: runs a command of clients.py.
client() {
  timeout 900 "${librdkafka[@]}" "$@" 2>>"$out/clients.log" || { tail -n 20 "$out/clients.log" >&2; fail "clients.py $1 has failed"; }
}

declare -A running=()

# NAME COMMAND..: runs a command in the background, with its output in $out/NAME.
spawn() {
  : >"$out/$1"
  "${@:2}" >>"$out/$1" 2>"$out/$1.log" &
  running[$1]=$!
  defer kill $!
}

# NAME [SIGNAL]
kill_spawned() {
  kill -s "${2:-TERM}" "${running[$1]}"
  wait "${running[$1]}" 2>/dev/null || true
  unset "running[$1]"
}

# NAME GROUP COMMAND..: starts a worker that connects to the firmware.
start_worker() { spawn "$1" "${@:3}" "$gateway" "$2" "$out/$1.stop"; }

# NAME..
stop_workers() {
  local name pid
  for name; do
    pid=${running[$name]}
    unset "running[$name]"
    touch "$out/$name.stop"
    wait_for "the end of $name" has_ended "$pid"
    wait "$pid" || fail "$name has failed: see $out/$name.log"
  done
}

has_ended() { ! kill -0 "$1" 2>/dev/null; }

# WHAT COMMAND..: waits until the command succeeds. Fails at once if a background process ends.
wait_for() {
  local deadline=$((SECONDS + 900)) name
  until "${@:2}"; do
    for name in "${!running[@]}"; do
      if has_ended "${running[$name]}"; then
        tail -n 10 "$out/$name" "$out/$name.log" >&2
        fail "$name has ended before $1"
      fi
    done
    ((SECONDS < deadline)) || fail "timed out while waiting for $1"
    sleep 0.3
  done
}

# BROKER_ID BROKER_PORT: starts or restarts the firmware.
boot() {
  [ -z "${running[${firmware-none}]-}" ] || kill_spawned "$firmware"
  boots=$((boots + 1))
  firmware=firmware-$boots
  printed=$out/$firmware
  spawn "$firmware" relay/qemu/run "$built/relay" "$gateway_port" "$1" "$2"
  wait_until_idle
}

# Waits until all slots are free, and the firmware has printed its summary.
wait_until_idle() { wait_for "all slots are free" is_last_line "connections: 0"; }
is_last_line() { [ "$(tail -n 1 "$printed")" = "$1" ]; }

# COUNT: whether the firmware has accepted that many connections.
has_opened() { [ "$(grep -c ': opened$' "$printed")" = "$1" ]; }

# NAME..: whether these workers together have accepted or rejected every job.
have_finished() {
  local files=("${@/#/$out/}")
  [ "$(awk '$3 == "ACCEPT" || $3 == "REJECT" { print $1 }' "${files[@]}" | sort -u | wc -l)" = $job_count ]
}

# START: prints the rest of the summary's line with this start.
summary() { sed -n "s/^$1: //p" "$printed" | tail -n 1; }

# GROUP UNFINISHED NAME..: compares the firmware's counts with those of these workers. Others have acquired UNFINISHED jobs.
expect_same_counts() {
  local group=$1 unfinished=$2 counted reported
  shift 2
  counted=$(awk -v unfinished="$unfinished" '
    { n[$3]++ }
    END { printf "%d acquired, %d accepted, %d released, %d rejected", NR + unfinished, n["ACCEPT"], n["RELEASE"], n["REJECT"] }' \
    "${@/#/$out/}")
  reported=$(summary "jobs of $group")
  [ "$reported" = "$counted, 0 in doubt" ] || fail "$group has counted $counted, but the firmware $reported"
  [[ $counted != *" 0 "* ]] || fail "$group has not used every type of acknowledgement: $counted"
  ! grep '^missed: ' "$printed" || fail "the firmware has missed a message"
  echo "$group and the firmware agree: $reported"
}

# Each worker has its own group, so each has to get every job. None stops before all have finished.
serves_three_java_workers() {
  local name names=(java-1 java-2 java-3)
  for name in "${names[@]}"; do create_group "$name"; done
  for name in "${names[@]}"; do start_worker "$name" "$name" "${java_worker[@]}"; done
  for name in "${names[@]}"; do wait_for "$name has finished every job" have_finished "$name"; done
  stop_workers "${names[@]}"
  wait_until_idle
  for name in "${names[@]}"; do expect_same_counts "$name" 0 "$name"; done
  grep -m 1 '^full: ' "$printed" || fail "three Java workers have not taken every slot"
}

serves_librdkafka_worker() {
  create_group librdkafka
  start_worker librdkafka librdkafka "${librdkafka[@]}" work
  wait_for "librdkafka has finished every job" have_finished librdkafka
  stop_workers librdkafka
  wait_until_idle
  expect_same_counts librdkafka 0 librdkafka
}

# A worker is killed while it holds jobs. Its successor needs some of its slots, because the two survivors hold six. The broker
# releases the jobs when the firmware closes the connection.
survives_killed_worker() {
  local others=(survivor-1 survivor-2 successor)
  create_group killed
  start_worker victim killed "${librdkafka[@]}" hold
  wait_for "the victim holds jobs" test -s "$out/victim"
  start_worker survivor-1 killed "${java_worker[@]}"
  start_worker survivor-2 killed "${java_worker[@]}"
  wait_for "a survivor works" grep -q . "$out"/survivor-{1,2}
  kill_spawned victim KILL
  start_worker successor killed "${librdkafka[@]}" work
  wait_for "every job is finished" have_finished "${others[@]}"
  stop_workers "${others[@]}"
  wait_until_idle
  expect_same_counts killed "$(wc -l <"$out/victim")" "${others[@]}"
  echo "a worker was killed with $(wc -l <"$out/victim") jobs; all $job_count were finished;" \
    "the slots have served $(grep -c ': opened$' "$printed") connections"
}

# A worker acknowledges jobs after their locks have expired, and another worker has acquired them.
logs_refused_acknowledgements() {
  create_group late share.record.lock.duration.ms=5000
  start_worker late late "${librdkafka[@]}" hold
  wait_for "the late worker holds jobs" test -s "$out/late"
  spawn direct "${librdkafka[@]}" hold "$KAFKA_BROKER" late "$out/direct.stop" 2
  wait_for "another worker holds them" test -s "$out/direct"
  stop_workers late direct
  wait_until_idle
  grep -m 1 '^refused: acknowledgements of late .*INVALID_RECORD_STATE' "$printed" || fail "the refusal was not logged"
  [ "$(summary "jobs of late" | cut -d , -f 2,5)" = " 0 accepted, $(wc -l <"$out/late") in doubt" ] ||
    fail "the refused jobs are not in doubt: $(summary "jobs of late")"
}

# A batch without a codec, and one in each of the four codecs, pass in both directions. The first is damaged on the broker's disk.
validates_batches() {
  local segment
  segment=$("$cluster" dir "$host")/1/data/codecs-0/00000000000000000000.log
  tool topics --create --topic codecs --partitions 1
  create_group codecs
  boot 1 "$host"
  client produce_in_all_codecs "$gateway" codecs
  (($(wc -c <"$segment") < 75000)) || fail "librdkafka has not compressed four of five batches of 50 KB"
  printf damaged | dd of="$segment" bs=1 seek=200 conv=notrunc status=none
  client accept "$gateway" codecs codecs 500
  wait_until_idle
  [ "$(summary Produce)" = "5 batches, 500 records, 0 damaged batches" ] || fail "Produce: $(summary Produce)"
  [ "$(summary ShareFetch)" = "5 batches, 400 records, 1 damaged batches" ] || fail "ShareFetch: $(summary ShareFetch)"
  echo "the firmware has validated batches in all codecs, and found the damaged one"
}

reports_offsets() {
  client consume "$gateway" $job_count
  wait_until_idle
  grep -m 1 "^offset classic .* 0: $job_count$" "$printed" || fail "the classic consumer's offset was not reported"
  client long_metadata "$gateway"
  grep -m 1 '^missed: OffsetFetch' "$printed" || fail "an offset with long metadata was not logged as missed"
}

# A client sends more requests than may be in flight. It gets every response, even if its last request is cut off.
answers_after_half_close() {
  client pipeline "$gateway" 300 ""
  client pipeline "$gateway" 300 0000000a0012
  wait_until_idle
  echo "a client has half-closed, and got all responses"
}

logs_other_broker_once() {
  boot 2 "$host"
  client brokers "$gateway" >"$out/brokers"
  client brokers "$gateway" >>"$out/brokers"
  [ "$(grep -c '^invalid:0' "$out/brokers")" = 2 ] || fail "clients got an address for a broker that is not served"
  [ "$(grep '^not served: ' "$printed")" = "not served: broker 1 at $KAFKA_BROKER" ] || fail "the broker was not logged once"
  grep '^not served: ' "$printed"
}

logs_unreachable_broker() {
  boot 1 $silent_port
  client pipeline "$gateway" 0 ""
  wait_for "the unreachable broker is logged" grep -m 1 'the broker is unreachable' "$printed"
  wait_until_idle
}

# A client closes, and the broker neither answers nor closes. The timeout frees that slot, but spares an older, idle connection.
frees_slot_of_silent_broker() {
  local idle
  spawn silent "${librdkafka[@]}" silent_broker 127.0.0.1:$silent_port
  wait_for "the silent broker listens" test -s "$out/silent"
  exec {idle}<>/dev/tcp/127.0.0.1/$gateway_port
  wait_for "the idle connection has a slot" has_opened 2
  client pipeline "$gateway" 0 0000000a0012000000000001ffff
  wait_for "the second slot is free" grep -q '^slot 1: closed' "$printed"
  ! read -r -t 0 -u "$idle" || fail "the firmware has closed an idle connection"
  exec {idle}>&-
  echo "a silent broker's slot was freed, and an idle connection was kept"
}
