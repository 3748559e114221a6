#!/usr/bin/env bash
# Benchmarks, each against the original in one interleaved run where that is installed (bench/README.md tells how to read them).
#   run.sh [--workloads NAME,…] [--rounds N] [--seconds S] [--threads N] …   the balancer and HAProxy (which runs twice, for the noise)
#   run.sh figures [NAME…]                                                    writes the tables of docs/dev/figures.md
#   run.sh outages | chart                                                    outages of booted pairs; beside the rivals
#   run.sh site [--workloads NAME,…] [--rate N] …                             the same with logs, rules, TLS and gzip
#   run.sh site --lasting [ROW…] [--before PROGRAM]                           only its rows with 70 s of load over real links
#   run.sh pair [--rounds N] [--only TEXT] …                                  a whole pair, and HAProxy with keepalived
#   run.sh large [--before PROGRAM] [--only TEXT] …                           large maps, many certificates and servers
#   run.sh costs [--before PROGRAM] [CASE…]                                   rest, applies and checks, beside the last release
#   run.sh control [--rounds N] [--only TEXT] [--threads N] [--before PROGRAM] listings, pages, changes and DNS beside HAProxy 3.4
#   run.sh active                                                             a request's cost with 1 to 8 active nodes
#   run.sh blocks                                                             CPU time of a request with 100,000 blocks
#   run.sh history                                                            buoy traffic with a large site's full history
#   run.sh extensions [--rounds N] [--requests N]                             Lua, SPOE and FastCGI beside HAProxy 3.4
#   run.sh http3 [--rounds N] [--same-libraries]                              HTTP/3 beside HAProxy 3.4
#   run.sh udp [--rounds N] [--requests N]                                    udp-lb beside nginx's stream module
#   run.sh table                                                              the same for the table in docs/dev/figures.md
#   run.sh ring [--nodes 2,3,5] [--sizes 100,1000,8000,64000] [--seconds 3] [--rounds 3]   process groups and Corosync's
#   run.sh ring-crash …                                                       from a crash to the new view
#   run.sh ring-loaded …                                                      no view may change while all processors are busy
#   run.sh failover [--list] [--filter NAME]                                  what clients notice: tests/cluster/e2e/failover
#   run.sh move|guard|splice|early …                                          one file of those scenarios
#   run.sh splice-cost [--rounds N] [--seconds S]                             connections that the kernel passes on, and HAProxy's
#   run.sh scheduler …                                                        crm_simulate on large clusters, and Pacemaker's
# BUOY_BENCH=FILE runs a bench-lb.sh of one's own instead of the first, with the same two comparisons.
set -euo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
export BUOY_PROGRAM="${BUOY_PROGRAM:-$root/out/buoy}" BUOY_LAB="${BUOY_LAB:-$root/out/lab/buoy-lab}"
export BUOY_DEPLOYED="$root/tests/tools/deployed.sh" PYTHONPATH="$root/tests/cluster"
# A machine's own openssl.cnf can change a handshake's cost by 70 %.
export OPENSSL_CONF=/dev/null
newest=()
! "$root/tests/tools/haproxy-3.4.sh" -v >/dev/null 2>&1 || newest=(--newest "$root/tests/tools/haproxy-3.4.sh")
case "${1:-}" in
figures) BUOY="$BUOY_PROGRAM" exec python3 -B -m lab.figures "${@:2}" ;;
outages) BUOY="$BUOY_PROGRAM" exec /usr/bin/python3 -B -m lab times --filter median "${@:2}" ;;
active) BUOY="$BUOY_PROGRAM" exec /usr/bin/python3 -B -m lab routed --filter cost --full -rP "${@:2}" ;;
history) BUOY="$BUOY_PROGRAM" exec /usr/bin/python3 -B -m lab serving --filter large_history -rP "${@:2}" ;;
blocks) BUOY="$BUOY_PROGRAM" exec /usr/bin/python3 -B -m lab serving --filter cost_of_blocks -rP "${@:2}" ;;
chart) BUOY="$BUOY_PROGRAM" exec "$root/bench/pictures.py" measure chart ;;
failover) BUOY="${BUOY:-$BUOY_PROGRAM}" exec "$root/buoy" test --long "$@" ;;
move|guard|splice|early) exec bash "$0" failover -k "test_$1.py" "${@:2}" ;;
splice-cost)
  [[ ${#newest[@]} = 0 || "$*" = *--other* ]] || set -- "$@" --other "${newest[1]} -db -f {cfg}"
  exec "$BUOY_LAB" splicebench "${@:2}" ;;
ring-crash|ring-loaded)
  BUOY="$BUOY_PROGRAM" exec python3 -B "$root/bench/${1/-/_}.py" "${@:2}" ;;
large|costs|control) BUOY="$BUOY_PROGRAM" exec python3 -B "$root/bench/$1.py" "${@:2}" ;;
pair) BUOY="$BUOY_PROGRAM" exec python3 -B -m lab.scale.cost "${@:2}" ;;
extensions|udp) exec unshare --net --pid --fork --kill-child --mount-proc python3 -B "$root/bench/$1.py" "${@:2}" ;;
http3)
  BUOY="$BUOY_PROGRAM" exec unshare --net --pid --fork --kill-child --mount-proc \
    python3 -B "$root/bench/http3.py" "${@:2}" ;;
scheduler) shift; exec bash "$root/bench/scheduler.sh" "$@" ;;
ring)
  shift
  command -v corosync >/dev/null 2>&1 || { echo "buoy bench: corosync, which is compared with, is not installed" >&2; exit 1; }
  exec "$BUOY_LAB" ringbench "$@" ;;
esac
if [ "${1:-}" = table ]; then
  shift
  set -- -w conn,down,h100,h10k,h1m,handshake,tls100,tls1m,h2x10,h2x1,h2-10k,h2-1m,h2-h2,rate100,rate10k \
    -t 1 -t 2 -r 5 -s 0.6 "$@"
fi
if [ "$*" = site ]; then "$BUOY_LAB" bench site "${newest[@]}"; set -- site --lasting; fi
[ "${1:-} ${2:-}" != "site --lasting" ] || BUOY="$BUOY_PROGRAM" exec python3 -B -m lab.busy.bench "${@:3}"
[ "${1:-}" != site ] || exec "$BUOY_LAB" bench "$@" "${newest[@]}"
[ $# != 0 ] || [ -n "${BUOY_BENCH:-}" ] || "$BUOY_LAB" bench site "${newest[@]}"
[ -n "${BUOY_BENCH:-}" ] || exec "$BUOY_LAB" bench "${newest[@]}" "$@"
[ -r "$BUOY_BENCH" ] || { echo "buoy bench: cannot read $BUOY_BENCH" >&2; exit 1; }
[ $# -gt 0 ] || set -- -w crr,echo,bulk -r 5 -s 2
splice='option splice-request;option splice-response'
peer="$BUOY_DEPLOYED $root/tests/tools/haproxy-3.4.sh -db -f {cfg}"
echo "== noise: haproxy against itself"
bash "$BUOY_BENCH" "$@" --defaults "$splice" "$peer" "$peer"
echo "== haproxy (A) against buoy (B)"
bash "$BUOY_BENCH" "$@" --defaults "$splice" "$peer" "$BUOY_DEPLOYED $root/out/buoy balancer -db -f {cfg}"
