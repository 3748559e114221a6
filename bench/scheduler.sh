#!/usr/bin/env bash
# crm_simulate -S on groups of two resources, ours and Pacemaker's by turns: the newest one where tests/originals.sh
# has made its root, else the installed one.
#   scheduler.sh [--rounds N] [--limit SECONDS] [NODES,GROUPS,STATE …]   --limit: the original's processor time; 0: ours alone
#   scheduler.sh --cib NODES,GROUPS,STATE                                prints the cluster
# STATE is new (nothing was probed), stopped (probed, nothing runs) or running (and the first node goes into standby).
set -euo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
buoy=${BUOY_PROGRAM:-$root/out/buoy} originals=${BUOY_ORIGINALS:-$root/../sid} rounds=3 limit=60
fail() { echo "buoy bench scheduler: $*" >&2; exit 1; }

cib() {
  [[ $1 =~ ^([1-9][0-9]*),([0-9]+),(new|stopped|running)$ ]] || fail "found '$1', expected NODES,GROUPS,new|stopped|running"
  awk -v nodes="${BASH_REMATCH[1]}" -v groups="${BASH_REMATCH[2]}" -v state="${BASH_REMATCH[3]}" '
    function put(text) { gsub(/\|/, "\"", text); print text }
    function result(r, id, task, ms, rc,   key) {
      key = ++call ":1:" rc ":11111111-1111-1111-1111-111111111111"
      put("<lrm_rsc_op id=|" r "_" id "| operation_key=|" r "_" task "_" ms "| operation=|" task "| transition-key=|" key \
        "| transition-magic=|0:" rc ";" key "| call-id=|" call "| rc-code=|" rc "| op-status=|0| interval=|" ms \
        "| last-rc-change=|1760000000| op-digest=|" \
        (ms ? "4811cef7f7f94e3a35a70be7916cb2fd" : "f2317cad3d54cec5d7d7aa7d0bf35cf8") "|/>")
    }
    BEGIN {
      agent = "class=|ocf| provider=|pacemaker| type=|Dummy|"
      put("<cib crm_feature_set=|3.16.1| validate-with=|pacemaker-3.9| epoch=|1| num_updates=|0| admin_epoch=|0|")
      put("have-quorum=|1| dc-uuid=|1|><configuration><crm_config><cluster_property_set id=|o|>")
      put("<nvpair id=|f| name=|stonith-enabled| value=|false|/></cluster_property_set></crm_config><nodes>")
      standby = "<instance_attributes id=|a|><nvpair id=|s| name=|standby| value=|on|/></instance_attributes>"
      for (n = 1; n <= nodes; n++) put("<node id=|" n "| uname=|n" n "|>" (n == 1 && state == "running" ? standby : "") "</node>")
      put("</nodes><resources>")
      for (r = 0; r < 2 * groups; r++)
        put((r % 2 ? "" : "<group id=|g" r / 2 "|>") "<primitive id=|r" r "| " agent "><operations><op id=|m" r \
          "| name=|monitor| interval=|10s|/></operations></primitive>" (r % 2 ? "</group>" : ""))
      put("</resources><constraints/><rsc_defaults><meta_attributes id=|d|>")
      put("<nvpair id=|k| name=|resource-stickiness| value=|1|/></meta_attributes></rsc_defaults></configuration><status>")
      for (n = 1; n <= nodes; n++) {
        put("<node_state id=|" n "| uname=|n" n "| in_ccm=|true| crmd=|online| join=|member| expected=|member|>")
        put("<lrm id=|" n "|><lrm_resources>")
        for (r = 0; state != "new" && r < 2 * groups; r++) {
          put("<lrm_resource id=|r" r "| " agent ">")
          if (state == "running" && int(r / 2) % nodes == n - 1) {
            result("r" r, "last_0", "start", 0, 0); result("r" r, "monitor_10000", "monitor", 10000, 0)
          } else result("r" r, "last_0", "monitor", 0, 7)
          put("</lrm_resource>")
        }
        put("</lrm_resources></lrm></node_state>")
      }
      put("</status></cib>")
    }'
}

while [[ ${1:-} = --* ]]; do
  case "$1 ${2:-}" in
  --cib\ *) cib "${2:-}"; exit ;;
  --rounds\ [1-9]*) rounds=$2 ;;
  --limit\ [0-9]*) limit=$2 ;;
  *) fail "found '$1 ${2:-}', expected --rounds N, --limit SECONDS or --cib CLUSTER" ;;
  esac
  shift 2
done
[ $# -gt 0 ] || set -- 4,50,stopped 16,250,stopped 16,250,running 16,5000,new 16,5000,running
[ -x /usr/bin/time ] || fail "GNU time is missing (package time)"
enter=(chroot "$originals")
[ -x "$originals/usr/sbin/crm_simulate" ] || { originals= enter=(); command -v crm_simulate >/dev/null || limit=0; }
folder=$(mktemp -d "$originals/tmp/buoy-bench.XXXXXX"); inside=${folder#"$originals"}
trap 'rm -rf "$folder"' EXIT

measure() { local who=$1; shift; /usr/bin/time -a -o "$folder/$who" -f '%e %U %S %M' "$@" >"$folder/$who.out" 2>&1; }
plan() { sed -n '/^Transition Summary/,$p' "$folder/$1.out" | tr -d ' \t\n'; }
tell() {
  [ -z "${BUOY_FIGURES:-}" ] || awk -v cell="scheduler\t$cluster\t${1^}" \
    '{ print cell ", s\t" $2 + $3; print cell ", MB\t" $4 / 1024 }' "$folder/$1" >>"$BUOY_FIGURES"
  awk '{ print $2 + $3, $1, $4 / 1024 }' "$folder/$1" | sort -n | awk -v who="$1" '{ c[NR] = $1; w[NR] = $2; m[NR] = $3 }
    END { i = int((NR + 1) / 2); printf "  %-9s %.2f s of a processor (%.2f to %.2f), %.2f s by the clock, %d MB\n", who, c[i], c[1], c[NR], w[i], m[i] }'
}

[ "$limit" = 0 ] || "${enter[@]}" crm_simulate --version | sed -n 1p
for cluster; do
  cib "$cluster" >"$folder/cib.xml"; rm -f "$folder/buoy" "$folder/pacemaker"; echo "$cluster"
  left=$limit
  for _ in $(seq "$rounds"); do
    measure buoy "$buoy" crm_simulate -S -x "$folder/cib.xml" || fail "$(cat "$folder/buoy.out")"
    [ "$left" = 0 ] || (ulimit -t "$limit"; CIB_shadow_dir=$inside measure pacemaker "${enter[@]}" crm_simulate -S -x "$inside/cib.xml") ||
      { left=0; echo "  pacemaker gave no answer within $limit s: $(head -1 "$folder/pacemaker")"; }
  done
  tell buoy
  [ "$left" = 0 ] || { tell pacemaker; [ "$(plan buoy)" = "$(plan pacemaker)" ] || fail "the two plans for $cluster differ"; }
done
