#!/usr/bin/env bash
# Boots Debian in two systemd containers, installs the package there as the manual says, and serves a floating address through
# reboots and a power-off. Prints each command that a person would type, with its node.
#   tests/boot/run.sh PACKAGE.deb WAY [KIND]
# WAY is a file here. files, init, cloud and tutorial lead to a cluster; operate, manual, third and upgrade go on from
# there; balancer, mistakes, originals, archive and pod need one machine.
# KIND is the installation that operate and manual begin with: files (the example's; the default) or init (buoy init).
# BUOY_BOOT_SUITE names another Debian than bookworm; BUOY_BOOT_FROM an older package that upgrade begins with.
# Status 77: this machine cannot boot containers; the last line says why.
set -euo pipefail
package="$(realpath "$1")"; way="${2:-files}"; kind="${3:-files}"
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"; example="$root/examples/seed"
cannot() { echo "cannot boot: $*"; exit 77; }
[ "$(id -u)" = 0 ] || cannot "needs root"
for tool in systemd-nspawn debootstrap ip curl nsenter; do command -v $tool >/dev/null || cannot "$tool is not installed"; done

# A plain Debian, made once: what a cloud image has, and nothing of a cluster.
suite="${BUOY_BOOT_SUITE:-bookworm}"; base="${BUOY_BOOT_ROOT:-/var/cache/buoy/$suite}"
if [ ! -e "$base/complete" ]; then
  rm -rf "$base"; mkdir -p "$base"
  debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,iproute2,ca-certificates,curl,kmod,logrotate,python3-cffi-backend,cloud-init "$suite" "$base/root" \
    >"$base/log" 2>&1 || cannot "debootstrap failed, see $base/log"
  touch "$base/complete"
fi

id="buoy-boot-$$"; work="$(mktemp -d /var/tmp/$id.XXXX)"; lan="$id-lan"; nodes=(hapx-node01 hapx-node02)
# Each machine gets a control group below ours: in a shared one their systemds take each other's services for their own.
groups="$(findmnt -nft cgroup2 -o TARGET)" || cannot "cgroup2 is not mounted"
own="$(sed -n 's/^0:://p' /proc/self/cgroup)/$id"
declare -A keeper=(); servers=(); client=
say() { printf '%s\n' "$*"; }
clean() {
  local status=$? n first
  for n in "${nodes[@]}"; do
    touch "$work/$n.stop" 2>/dev/null || true
    # systemd-nspawn that is killed leaves its machine running: the machine's first process is ended too, and all others with it.
    [ -z "${keeper[$n]:-}" ] || {
      first="$(leader "$n" 2>/dev/null)" || first=
      kill -KILL -- "-${keeper[$n]}" 2>/dev/null; wait "${keeper[$n]}" 2>/dev/null
      [ -z "$first" ] || kill -KILL "$first" 2>/dev/null
    } || true
    umount -l "$work/$n/root" 2>/dev/null || true
    ip netns del "$id-$n" 2>/dev/null || true
  done
  kill "${servers[@]}" $client 2>/dev/null || true
  ip netns del "$lan" 2>/dev/null || true
  for n in "$groups$own" "/sys/fs/cgroup/systemd$own"; do
    for _ in {1..50}; do [ -d "$n" ] && ! find "$n" -depth -type d -delete 2>/dev/null && sleep 0.1 || break; done
  done
  [ -n "${KEEP:-}" ] || rm -rf "$work"
  exit $status
}
trap clean EXIT

# One segment, 192.168.4.0/27, with the client at .1.
# The bridge gets a MAC address of its own: one that it takes from a port would change with that port.
ip netns add "$lan"; ip -n "$lan" link set lo up
ip -n "$lan" link add lan address 02:00:00:00:04:fe type bridge; ip -n "$lan" link set lan up
ip -n "$lan" addr add 192.168.4.1/27 dev lan
network() { # network NAME NUMBER
  local n="$1"
  ip netns add "$id-$n"; ip -n "$id-$n" link set lo up
  ip -n "$lan" link add "port$2" type veth peer name enp0s3.41 address "02:00:00:00:04:0$2" netns "$id-$n"
  ip -n "$lan" link set "port$2" master lan up
  ip -n "$id-$n" addr add "192.168.4.1$2/27" dev enp0s3.41; ip -n "$id-$n" link set enp0s3.41 up
}
machine() { # machine NAME NUMBER: its disk and network, both of which outlive a boot
  local n="$1" d="$work/$1"; network "$@"
  mkdir -p "$d/upper" "$d/work" "$d/root"
  mount -t overlay overlay -o "lowerdir=$base/root,upperdir=$d/upper,workdir=$d/work" "$d/root" || cannot "no overlayfs"
  echo "$n" >"$d/root/etc/hostname"; : >"$d/root/etc/machine-id"
  printf '127.0.0.1 localhost\n192.168.4.11 hapx-node01\n192.168.4.12 hapx-node02\n' >"$d/root/etc/hosts"
  cp "$package" "$d/root/root/"
  [ "$way" = cloud ] || touch "$d/root/etc/cloud/cloud-init.disabled"
}
power() { # power NAME: on, again after each reboot, until it is switched off
  local n="$1"; rm -f "$work/$n.off"
  mkdir -p "$groups$own/$n" || cannot "no control group can be made"
  setsid bash -c 'until [ -e "$1.stop" ]; do
    group="$4/boot-$$-$((boots += 1))"; mkdir "$group"; echo $$ >"$group/cgroup.procs"
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 systemd-nspawn -q -D "$1/root" -M "$2" --register=no --keep-unit --capability=CAP_NET_ADMIN,CAP_NET_RAW \
      --network-namespace-path="/run/netns/$3" --system-call-filter=bpf --resolv-conf=off \
      --timezone=off --console=pipe --boot </dev/null >>"$1.console" 2>&1
    [ $? = 133 ] || break
  done; touch "$1.off"' power "$work/$n" "$n" "$id-$n" "$groups$own/$n" &
  keeper[$n]=$!
}
leader() { local p; p="$(pgrep -P "${keeper[$1]}" systemd-nspawn)" && pgrep -P "$p" | head -1; }
cut_power() { # cut_power NAME: the link goes first, so that the dying machine sends nothing
  ip -n "$lan" link set "port${1: -1}" down; kill -KILL "$(leader "$1")"; say "$1: the power is cut"
}
restore_power() { # restore_power NAME: the network namespace outlives the machine, so its state is removed
  until_true 60 "$1 is off" test -e "$work/$1.off"
  ip netns del "$id-$1"; ip -n "$lan" link del "port${1: -1}" 2>/dev/null || true
  network "$1" "${1: -1}"; power "$1"
}
inside() { # inside NAME COMMAND…
  local n="$1" p; shift; p="$(leader "$n")" || return 1
  nsenter -t "$p" -m -u -i -n -p -- env -i HOME=/root TERM=dumb LC_ALL=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -c "cd; $*"
}
on() { local n="$1"; shift; say "$n# $*"; inside "$n" "$*" </dev/null 2>&1 | sed -u 's/^/    /'; }
until_true() { # until_true SECONDS WHAT COMMAND…
  local seconds="$1" what="$2" begin=$SECONDS; shift 2
  until "$@" >/dev/null 2>&1; do
    if [ $((SECONDS - begin)) -ge "$seconds" ]; then
      say "not within $seconds s: $what"
      for n in "${nodes[@]}"; do say "--- $n"; inside "$n" "crm status; journalctl -b -n 25 --no-pager" 2>&1 || tail "$work/$n.console"; done
      exit 1
    fi
    sleep 0.2
  done
  say "$what: after $((SECONDS - begin)) s"
}
booted() { case "$(inside "$1" systemctl is-system-running)" in running | degraded) ;; *) return 1 ;; esac; }
answers() { ip netns exec "$lan" curl -kfsS -m 2 -o "$work/answer" "$url"; }
online() { [[ "$(inside "${nodes[0]}" "crm_mon -1")" == *"Online: [ hapx-node01 hapx-node02 ]"* ]]; }
idle() { inside "$1" "crm_resource --wait --timeout=30"; }
holder() { local n; for n in "${nodes[@]}"; do [[ "$(ip -n "$id-$n" addr)" != *192.168.4.20/* ]] || echo "$n"; done; }
one_holder() { [ "$(holder | wc -l)" = 1 ]; }
install_package() { on "$1" "apt install ./buoy_*.deb"; }
put() { cp "$2" "$work/$1/root$3"; say "$1: $(basename "$2") -> $3"; }
says() { # says NAME TEXT COMMAND: the command's output has the text, whatever its status
  local output; output="$(on "$1" "$3" || true)"; say "$output"
  grep -qF -- "$2" <<<"$(tail -n +2 <<<"$output")" || { say "expected: $2"; exit 1; }
}
fill() { # fill COMMAND PLACEHOLDER=VALUE…: a command of the manual with its placeholders replaced
  local command="$1" pair; shift
  for pair; do command="${command//"${pair%%=*}"/"${pair#*=}"}"; done; say "$command"
}
fetch() { # fetch NAME PACKAGE…: into apt's cache before the machine boots, since it reaches no mirror then
  chroot "$work/$1/root" sh -c 'echo "APT::Install-Recommends false;" >/etc/apt/apt.conf.d/50here && apt-get update &&
    apt-get install -y --download-only "$@"' fetch "${@:2}" >"$work/fetch" 2>&1 || cannot "apt-get: $(tail -1 "$work/fetch")"
}
load() { # load [ADDRESS]: a client asks from now on
  rm -f "$work/client"
  ip netns exec "$lan" python3 "$root/tests/boot/client.py" "${1:-192.168.4.20}" 6443 >"$work/client" & client=$!
  until_true 30 "the client's watches are open" grep -q watching "$work/client"
}
unload() { # prints what the client noticed; fails if that is anything
  local status=0; kill -TERM "$client"; wait "$client" || status=$?
  client=; tail -n +2 "$work/client"; return $status
}

machine hapx-node01 1; machine hapx-node02 2

# The example's API servers and its name server, all at .1: they come with the program that is tested.
dpkg-deb -x "$package" "$work/package"; program="$work/package/usr/bin/buoy"
serve() { ip netns exec "$lan" "$program" lab "$@" >>"$work/servers" 2>&1 & servers+=($!); }
serve apiserver kube-mast01 192.168.4.1:6443
serve dns 192.168.4.1:53 kube-mast01=192.168.4.1 kube-mast02=192.168.4.1 kube-mast03=192.168.4.1
url=https://192.168.4.20:6443/readyz
. "$(dirname "${BASH_SOURCE[0]}")/$way.sh"

until_true 60 "both nodes are online" online
until_true 60 "the address answers" answers
idle hapx-node01
until_true 10 "one node holds the address" one_holder

say "--- both nodes reboot"
for n in "${nodes[@]}"; do on "$n" "systemctl reboot" || true; done
sleep 2
for n in "${nodes[@]}"; do until_true 120 "$n has booted" booted "$n"; done
until_true 60 "both nodes are online" online
until_true 60 "the address answers" answers
idle hapx-node01
until_true 10 "one node holds the address" one_holder

active="$(holder)"
say "--- $active, which holds the address, is powered off"
[ "$way" = init ] || load
[ "$way" = init ] || until_true 20 "the watches are protected" inside "$active" "buoy metrics | grep -E '^buoy_protected_connections.* [0-9]{2}'"
on "$active" "systemctl poweroff" || true
until_true 60 "$active is off" test -e "$work/$active.off"
until_true 30 "the address answers" answers
other=hapx-node01; [ "$active" = hapx-node01 ] && other=hapx-node02
[ "$(holder)" = "$other" ] || { say "the address is held by '$(holder)', expected $other"; exit 1; }
# No request may fail, and no connection may end.
[ "$way" = init ] || unload || exit 1

say "--- and on again"
power "$active"
until_true 120 "$active has booted" booted "$active"
until_true 60 "both nodes are online" online
until_true 30 "the address answers" answers

say "--- the package is removed"
on "$other" "yes | apt remove buoy"
until_true 30 "the address answers" answers
[ "$(holder)" = "$active" ] || { say "the address is held by '$(holder)', expected $active"; exit 1; }
inside "$other" "! pgrep -a 'buoy|haproxy'" || { say "processes are left"; exit 1; }
inside "$other" "test -s /etc/haproxy/haproxy.cfg -a -s /etc/corosync/authkey" || { say "the user's files are gone"; exit 1; }
say "all went well"
