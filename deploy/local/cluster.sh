#!/usr/bin/env bash
# Three nodes and two simulated clusters on loopback.
#
#   deploy/local/cluster.sh [BINARY]      run them until ^C
#   deploy/local/cluster.sh --start N     have node N, which ended, started again
#                                         (by the run above), and wait until it serves
#
# Environment: DATA_DIR (default data), where cluster-{1,2,3} and cluster-crm keep
# their state and logs; HTTP_PORT (default 8080), the API port of the first node,
# from which all others follow. A node's process id is in DATA_DIR/cluster-N/pid.
set -euo pipefail
# Each child gets a process group of its own: ^C reaches this script alone, which
# then ends its children in order.
set -m

data=${DATA_DIR:-data}
port=${HTTP_PORT:-8080}
binary=bin/oprc-pm

# By default 8080-8082, 7000-7002, 7946-7948; the simulated clusters have their
# CRMs at 8181 and 8182, and share 8180 for their Kubernetes.
http_addr() { echo "127.0.0.1:$((port + $1 - 1))"; }
cluster_addr() { echo "127.0.0.1:$((port - 1080 + $1 - 1))"; }
gossip_addr() { echo "127.0.0.1:$((port - 134 + $1 - 1))"; }
crm_addr() { echo "127.0.0.1:$((port + 100 + $1))"; }

if [ "${1:-}" = --start ]; then
  n=${2:?which node: 1, 2 or 3}
  dir=$data/cluster-$n
  if kill -0 "$(cat "$dir/pid")" 2>/dev/null; then
    echo "node-$n runs"
    exit
  fi
  rm -f "$dir/ready.json"
  touch "$dir/start"
  for _ in {1..300}; do
    if [ -e "$dir/ready.json" ]; then
      echo "node-$n is up"
      exit
    fi
    sleep 0.1
  done
  echo "node-$n did not start within 30 s: the script that runs the others ended, or $dir/log says why" >&2
  exit 1
fi
binary=${1:-$binary}
if [ ! -x "$binary" ]; then
  echo "$binary is not there; run make build" >&2
  exit 2
fi

# Process ids by number. (macOS has bash 3.2, which knows no names as indices.)
nodes=()
simulator=

# The simulator numbers its clusters: oaas-1 calls itself oaas-0001.
cluster_json() {
  printf '"oaas-%s":{"url":"http://%s","cluster_name":"oaas-000%s","kubernetes":{"enabled":true,"kubeconfig":"%s","context":"oaas-000%s"}}' \
    "$1" "$(crm_addr "$1")" "$1" "$data/cluster-crm/kubeconfig" "$1"
}

start_node() {
  local n=$1 dir=$data/cluster-$1
  mkdir -p "$dir"
  rm -f "$dir/ready.json" "$dir/start"
  # A module has one URL at all nodes, so data grids download it from the first.
  CRM_CLUSTERS_JSON="{$(cluster_json 1),$(cluster_json 2)}" \
    OPRC_ARTIFACT_BASE_URL="http://$(http_addr 1)/api/v1/artifacts" \
    "$binary" server --node-name "node-$n" --data-dir "$dir" --bootstrap-expect 3 \
    --http-addr "$(http_addr "$n")" --cluster-addr "$(cluster_addr "$n")" --gossip-addr "$(gossip_addr "$n")" \
    --join "$(gossip_addr 1),$(gossip_addr 2),$(gossip_addr 3)" \
    --ready-file "$dir/ready.json" >>"$dir/log" 2>&1 &
  nodes[n]=$!
  echo $! >"$dir/pid"
}

# One process runs both clusters, because their data grids exchange objects.
start_simulator() {
  local dir=$data/cluster-crm
  mkdir -p "$dir"
  rm -f "$dir/ready.json"
  "$binary" crm-sim --as platform --name oaas --count 2 --second 100ms \
    --listen "$(crm_addr 0)" --grpc-listen "$(crm_addr 1)" --state-dir "$dir" \
    --kubeconfig "$dir/kubeconfig" --ready-file "$dir/ready.json" >>"$dir/log" 2>&1 &
  simulator=$!
  # The nodes need its kubeconfig.
  while [ ! -e "$dir/ready.json" ] && kill -0 "$simulator" 2>/dev/null; do sleep 0.05; done
}

# Only what was started here is ended, by its id; the clusters after the nodes.
finish() {
  trap '' INT TERM
  for n in 1 2 3; do kill -TERM "${nodes[n]:-}" 2>/dev/null || true; done
  for n in 1 2 3; do wait "${nodes[n]:-}" 2>/dev/null || true; done
  kill -TERM "$simulator" 2>/dev/null || true
  wait "$simulator" 2>/dev/null || true
  echo "stopped"
}
trap finish EXIT
trap 'exit 0' INT # the way to stop it
trap 'exit 143' TERM

start_simulator
for n in 1 2 3; do start_node "$n"; done

# What ended at once says why in the last lines of its log: a port that is taken, mostly.
check_child() {
  local name=$1 pid=$2 log=$3
  kill -0 "$pid" 2>/dev/null && return
  echo "$name ended: $(tail -n 3 "$log" | grep -A 2 '^error: ' || tail -n 1 "$log")" >&2
  return 1
}

check_children() {
  local n failed=
  for n in 1 2 3; do check_child "node-$n" "${nodes[n]}" "$data/cluster-$n/log" || failed=1; done
  check_child "the simulator" "$simulator" "$data/cluster-crm/log" || failed=1
  if [ -n "$failed" ]; then
    echo "HTTP_PORT=PORT gives all of them other ports; $port is the first now" >&2
    exit 1
  fi
}

# A linearizable read is answered once there is a leader.
for try in {1..30}; do
  check_children
  "$binary" get packages --timeout 2s --server "$(http_addr 1)" >/dev/null 2>&1 && break
  if [ "$try" = 30 ]; then
    echo "the nodes found no leader within a minute; see $data/cluster-1/log" >&2
    exit 1
  fi
done
"$binary" cluster members --server "$(http_addr 1)"
cat <<TEXT

Three nodes are up; their state and logs are in $data/cluster-{1,2,3}. Any node
takes any request:
  $binary apply -f deploy/examples/echo.yml --wait --server http://$(http_addr 2)
  $binary get deployments --server http://$(http_addr 3)
  $binary cluster members --server http://$(http_addr 1)
To lose a node, and to have it back:
  kill -9 \$(cat $data/cluster-1/pid)
  deploy/local/cluster.sh --start 1
^C stops everything.
TEXT

# Tells of nodes that ended and starts those that are asked for. (What the shell
# says itself about a killed child is dropped.)
while :; do
  for n in 1 2 3; do
    pid=${nodes[n]}
    if [ -n "$pid" ] && ! kill -0 "$pid" 2>/dev/null; then
      echo "node-$n ended"
      nodes[n]=
    fi
    if [ -e "$data/cluster-$n/start" ]; then
      rm -f "$data/cluster-$n/start"
      if [ -z "${nodes[n]}" ]; then
        start_node "$n"
        echo "node-$n started"
      fi
    fi
  done
  sleep 0.3 &
  wait $! || true
done 2>/dev/null
