# shellcheck shell=bash
# The cluster for the client's tests. Source it after harness.sh, from the root of the repository.

# start_client_cluster PORT: starts three nodes until clean_up, and exports the path of their KAFKA_CERTIFICATE.
# They offer plaintext from PORT, every SASL mechanism from PORT + 10, and PLAIN over TLS from PORT + 20. kfake has only
# plaintext.
start_client_cluster() {
  if [ "$(tests/kafka/cluster version)" = kfake ]; then
    start_cluster "$1" 3
    return
  fi
  local keys mechanism security=org.apache.kafka.common.security host=127.0.0.1
  local plain="$security.plain.PlainLoginModule required user_device=\"device-secret\";"
  keys=$(mktemp -d)
  defer rm -r "$keys"
  certify_loopback "$keys/broker"
  export KAFKA_CERTIFICATE=$keys/broker.crt

  local properties=(
    "listeners=PLAINTEXT://$host:@PORT,CONTROLLER://$host:@CONTROLLER,SASL://$host:@PORT+10,TLS://$host:@PORT+20"
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT,TLS:SASL_SSL"
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"
    "listener.name.tls.sasl.enabled.mechanisms=PLAIN"
    listener.name.{sasl,tls}".plain.sasl.jaas.config=$plain"
    listener.name.sasl.scram-sha-{256,512}".sasl.jaas.config=$security.scram.ScramLoginModule required;"
    "listener.name.sasl.oauthbearer.sasl.jaas.config=$security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"broker\";"
    "ssl.keystore.type=PEM" "ssl.keystore.location=$keys/broker.pem"
    "connections.max.reauth.ms=4000"
    "min.insync.replicas=2"
    "group.consumer.min.session.timeout.ms=10000" "group.consumer.min.heartbeat.interval.ms=500"
    "producer.id.expiration.check.interval.ms=1000"
  )
  # Kafka 4 has this limit by default.
  [[ $(tests/kafka/cluster version) != 3.* ]] || properties+=("log.message.timestamp.after.max.ms=3600000")
  start_cluster "$1" 3 "${properties[@]}"
  for mechanism in SCRAM-SHA-256 SCRAM-SHA-512; do
    tests/kafka/cluster tool configs --bootstrap-server "$KAFKA_BROKER" --alter --user device \
      --add-config "$mechanism=[password=device-secret]"
  done
}
