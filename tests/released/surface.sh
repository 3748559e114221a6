#!/usr/bin/env bash
# surface.sh PROGRAM: what other people's programs rely on, one fact a line: commands, options, exit codes, texts that scripts
# read, the runtime API, statistics and metrics. surface.txt is what the last release printed; a newer one may print more.
# Needs root: the balancer runs in a network of its own.
set -u
program="$(realpath "$1")"; here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT; cd "$work"
cp "$here/cib.xml" "$here/haproxy.cfg" "$here/corosync.conf" "$here/failed.xml" .; head -c 256 /dev/zero >authkey
export TZ=UTC LC_ALL=C BUOY_RUN="$work/run"

"$program" --help | sed -n 's/^  buoy \([a-z-]*\).*/command buoy \1/p'
tools="$("$program" --help | tail -1)"
for tool in $tools; do
  echo "command $tool"
  "$program" "$tool" --help 2>&1 | grep -oE '^ +(-[A-Za-z0-9]+(, )?)?(--[a-z0-9-]+)?' | grep -oE -- '--?[A-Za-z0-9][A-Za-z0-9-]*' \
    | sort -u | sed "s/^/option $tool /"
done
options() { # options COMMAND [SUBCOMMAND]: its options, and its subcommands with theirs
  local help sub; help="$("$program" "$@" --help 2>&1)"
  grep -oE -- '(^| )--?[a-z0-9][a-z0-9-]*' <<<"$help" | tr -d ' ' | sort -u | sed "s/^/option buoy $* /"
  sed -n '/^Commands:/,$s/^  \([a-z][a-z-]*\) .*/\1/p' <<<"$help" | while read -r sub; do
    [ $# = 1 ] && echo "command buoy $1 $sub" && options "$1" "$sub"
  done
}
for command in $("$program" --help | sed -n 's/^  buoy \([a-z-]*\).*/\1/p' | grep -vxE 'balancer|crm|help'); do
  options "$command"
done
for level in '' assist cib cibstatus cluster configure corosync history maintenance node options ra report resource \
  sbd script site template; do
  "$program" crm help $level 2>/dev/null | sed -n 's/^\t\([a-z][a-z_-]*\) .*/crm '"$level"' \1/p'
done

# Each line that a command printed, and its exit code.
say() { local out rc; out="$("$program" "$@" 2>/dev/null)"; rc=$?; printf '%s\n' "$out" | sed "s|^|out $* : |"; echo "exit $rc $*"; }
export CIB_file="$work/cib.xml"
say crm configure show
say crm configure show xml
say crm resource list
say crm node attribute lb1 show site
say crm configure verify
say crm_mon -1 -n --exclude=summary
say crm_mon -1 --output-as=xml --exclude=summary
say crm_resource --list
say crm_resource -r vip --locate
say crm_resource -r vip -g ip
say crm_resource -r nothing -g ip
say crm_attribute -n stonith-enabled -G
say crm_attribute -n nothing -G
say crm_attribute -N lb1 -n site -G
say cibadmin -Q -A '//primitive[@id="vip"]'
say cibadmin -Q -A '//nothing'
say crm_verify -x cib.xml
say crm_verify -x missing.xml
say crm_simulate -x cib.xml -S
say crm_simulate -x failed.xml -S
say crm_simulate -x cib.xml -s
say crm_error 105
say iso8601 -d '2026-12-22 10:00:00Z'
say explain vip --json
unset CIB_file
say crm status
say crm_mon -1
say crm_node -l
say balancer -c -f haproxy.cfg
say balancer -c -f missing.cfg
say balancer -cc 'version_atleast(2.4)'
say cluster -t -c corosync.conf
say cluster -t -c missing.conf
say nonsense
say metrics

# The balancer at work.
unshare --net --pid --fork --kill-child --mount-proc bash -c '
  ip link set lo up
  "$0" balancer -f haproxy.cfg -db 2>/dev/null &
  for _ in $(seq 1200); do curl -s -o /dev/null 127.0.0.1:8001/metrics && break; sleep 0.05; done
  ask() { echo "$1" | socat -t60 - UNIX-CONNECT:stats.sock; }
  ask help | sed -n "s/^  \([^:]*[^ :]\) *:.*/runtime \1/p"
  ask "show info" | sed -n "s/^\([^:]*\):.*/info \1/p"
  ask "show stat" | head -1 | tr , "\n" | grep -n . | sed "s/^/stat column /"
  ask "show servers state" | head -2 | sed "s/^/servers state /"
  ask "show stat" | cut -d, -f1,2,18 | sed "s/^/stat row /"
  ask "show table t" | sed "s/0x[0-9a-f]*/0x/; s/^/table /"
  for c in "disable server b/s" "show servers state b" "enable server b/s" "set weight b/s 5" "get weight b/s" "set server b/none state ready" "nothing"; do
    ask "$c" | grep . | head -3 | cut -d" " -f1-9 | sed "s|^|runtime answer to $c : |"
  done
  curl -s 127.0.0.1:8001/metrics | sed -n "s/^# TYPE /metric /p"
  curl -s "127.0.0.1:8001/metrics?scope=buoy" | sed -n "s/^# TYPE /metric /p"
  curl -s -o /dev/null -w "http %{http_code}\n" 127.0.0.1:8001/stats
' "$program"
