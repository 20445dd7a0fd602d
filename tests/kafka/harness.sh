# shellcheck shell=bash
# Sourced by the scripts that test against Kafka. It stops their clusters and other processes however they exit.

root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
cluster=$root/tests/kafka/cluster
deferred=()

# shellcheck source=tests/kafka/certificates.sh
source "$root/tests/kafka/certificates.sh"

# defer COMMAND...: schedules a command for clean_up.
defer() { deferred=("${*@Q}" "${deferred[@]}"); }

# Runs the deferred commands in reverse order. Errors are ignored, because a process may have exited already.
clean_up() {
  local command
  for command in "${deferred[@]}"; do eval "$command" 2>/dev/null || true; done
  deferred=()
}
trap clean_up EXIT

# start_cluster PORT [NODES] [KEY=VALUE...]: starts Kafka until clean_up, and exports its address as KAFKA_BROKER.
start_cluster() {
  KAFKA_BROKER=$("$cluster" start "$@") || exit
  export KAFKA_BROKER
  defer "$cluster" stop "$1"
}

# Same as start_cluster, with an authorizer that allows everything on resources without an ACL.
start_cluster_with_acls() {
  start_cluster "$@" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true
}
