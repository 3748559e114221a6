#!/usr/bin/env bash
# Builds and runs every test program (or those named: Membership, Shell, Lab …), prints what failed and what was skipped
# with its reason, repeats the failures in short, and ends with the line "N passed, N failed, N skipped".
#   tests/run.sh [ROOM…] [--filter NAME]     NAME: part of a test's full name, in any case
set -uo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 BUOY_PROGRAM="$root/out/buoy"
# A test program finds the runtime by this, wherever the SDK was installed.
export DOTNET_ROOT="${DOTNET_ROOT:-$(dirname "$(readlink -f "$(command -v dotnet)")")}"
# Compilers and tests live for a minute: much of it would go into mapping the code that the JIT writes twice.
export DOTNET_EnableWriteXorExecute=0
work="$(mktemp -d)"; beside=; trap '[ -z "$beside" ] || kill "$beside" 2>/dev/null; rm -rf "$work"' EXIT

rooms=() filter=
while [ $# -gt 0 ]; do
  case "$1" in
  --filter=?*) filter="${1#*=}"; shift ;;
  --filter) filter="${2:-}"; [ -n "$filter" ] || { echo "--filter wants a part of a test's name" >&2; exit 2; }; shift 2 ;;
  -*) echo "unknown option $1; usage: ./buoy test [ROOM…] [--filter NAME]" >&2; exit 2 ;;
  *) rooms+=("$1"); shift ;;
  esac
done

for want in "${rooms[@]}"; do
  compgen -G "$root/tests/*$want*/*.csproj" >/dev/null || { echo "no tests of a room called $want" >&2; exit 2; }
done
projects=()
for p in "$root"/tests/*/*.csproj; do
  grep -q '<IsTestProject>false' "$p" && continue
  [ ${#rooms[@]} -gt 0 ] || projects+=("$p")
  for want in "${rooms[@]}"; do case "$(basename "$p" .csproj)" in *"$want"*) projects+=("$p"); break ;; esac; done
done

# Some rooms test the native program itself: their sources name BUOY_PROGRAM.
if grep -rq BUOY_PROGRAM --include='*.cs' "${projects[@]%/*}"; then "$root/buoy" build --if-older || exit 1; fi
echo "building the tests"
building=("$root/Buoy.slnx"); [ ${#rooms[@]} = 0 ] || building=("${projects[@]}")
for p in "${building[@]}"; do
  dotnet build "$p" --tl:off -v q -clp:ErrorsOnly >"$work/build.log" 2>&1 && continue
  cat "$work/build.log"; echo "0 passed, 1 failed, 0 skipped"; exit 1
done
only=(); [ -z "$filter" ] || only=(--filter-method "*$filter*")

# The original balancer reads all the machine's CA certificates at each start, a tenth of a second, and the balancer's
# tests start it a thousand times. Where a mount namespace can be had they see only one certificate.
few_authorities=()
mkdir "$work/certs"
if cp -L "$(compgen -G '/etc/ssl/certs/*.pem' | head -1)" "$work/certs" 2>/dev/null; then
  few_authorities=(unshare -m sh -c 'mount --bind "$0" /etc/ssl/certs && exec "$@"' "$work/certs")
  "${few_authorities[@]}" true 2>/dev/null || few_authorities=()
fi

run() { # run PROJECT TITLE [FILTER…]: prints its report in one piece, for another suite may run beside it
  local p="$1" name="$2" before=() out start rc p_ f_ s_; shift 2
  case "$name" in Buoy.Balancer.*) before=("${few_authorities[@]}") ;; esac
  out="$work/$name.log"; start=$SECONDS
  # A shell in the background ignores signals and hands that on; tests that send them want them taken.
  env --default-signal=INT,HUP,QUIT,TERM,USR1,USR2 "${before[@]}" "${p%/*}/bin/Debug/net10.0/$(basename "$p" .csproj)" --output Detailed --progress off --no-ansi "${only[@]}" "$@" >"$out" 2>&1; rc=$?
  n() { awk -v k="$1" '$1 == k":" {v = $2} END {print v + 0}' "$out"; }
  p_="$(n succeeded)"; f_="$(n failed)"; s_="$(n skipped)"
  [ $rc = 8 ] && [ -n "$filter" ] && return
  {
    # Exit status 8 is "no tests in this program"; any other failure without a failed test is one itself (a crash, a hang).
    if [ $rc -ne 0 ] && [ $rc -ne 8 ] && [ "$f_" = 0 ]; then f_=1; echo "--- $name ended with status $rc"; tail -40 "$out"; fi
    printf '%-26s %5d passed %3d failed %3d skipped  %4d s\n' "$name" "$p_" "$f_" "$s_" $((SECONDS - start))
    [ "$f_" -gt 0 ] && sed -n '/^failed /,/^\(passed\|skipped\) /p' "$out" | head -120
    [ "$s_" -gt 0 ] && grep -A2 '^skipped ' "$out" | grep -v '^--\|^passed ' | head -30
    echo "$p_ $f_ $s_" >>"$work/counts"
  } >"$work/$name.report"
  cat "$work/$name.report"
  [ "$f_" = 0 ] || in_short "$name" "$rc" <"$out" >"$work/$name.failures"
}
# Of each failure its name, the beginning of its message and where it was thrown: a CI keeps only the end of a log.
in_short() { # in_short TITLE STATUS
  awk -v title="$1" -v status="$2" '
    /^(passed|skipped) |^Test run summary/ { inside = 0 }
    /^failed / { inside = found = 1; lines = frames = 0 }
    inside && /^ +at / { if (/ at Buoy\./ && frames++ < 3) print substr($0, 1, 300); lines = 99; next }
    inside && lines++ < 12 { print substr($0, 1, 300) }
    END { if (!found) print "failed " title ": it ended with status " status }'
}
# The engine's tests once more with the other poller, where the kernel has it.
other_poller() {
  local other=
  case "$("$BUOY_PROGRAM" balancer -vv 2>/dev/null)" in
  *"will use io_uring"*) other=epoll ;;
  *io_uring*"result OK"*epoll*) other=io_uring ;;
  esac
  if [ -n "$other" ]; then BUOY_POLLER=$other BUOY_ODD_PORTS=1 run "$1" "Buoy.Balancer.Tests.$other" --filter-namespace Buoy.Balancer.Tests.Engine
  elif [ -z "$filter" ]; then echo "0 0 1" >>"$work/counts"; echo "skipped the engine's tests with io_uring: this kernel does not allow it"
  fi
}
balancer() {
  for p in "${projects[@]}"; do
    case "$p" in */Buoy.Balancer.Tests.csproj) run "$p" Buoy.Balancer.Tests ;; esac
  done
}
# Rooms that compute come first. Those that mostly wait come last, beside the balancer's last tests, which want calm
# (tests/Buoy.Balancer.Tests/Alone.cs).
others() {
  local waiting=()
  for p in "${projects[@]}"; do
    case "$p" in
    */Buoy.Balancer.Tests.csproj | */Buoy.Lab.csproj) ;;
    */Buoy.Agents.* | */Buoy.Membership.* | */Buoy.Splice.*) waiting+=("$p") ;;
    *) run "$p" "$(basename "$p" .csproj)" ;;
    esac
  done
  for p in "${projects[@]}"; do
    case "$p" in */Buoy.Balancer.Tests.csproj) other_poller "$p" ;; esac
  done
  for p in "${waiting[@]}"; do run "$p" "$(basename "$p" .csproj)"; done
}
# The lanes are those of tests/Buoy.Lab/Calm.cs.
lab() {
  for p in "${projects[@]}"; do
    case "$p" in */Buoy.Lab.csproj)
      run "$p" Buoy.Lab --filter-not-trait Lane=1 Lane=2
      run "$p" Buoy.Lab.lane1 --filter-trait Lane=1 & beside=$!
      run "$p" Buoy.Lab.lane2 --filter-trait Lane=2; wait; beside= ;;
    esac
  done
}

# The balancer's tests take as long as those of all other rooms together, and both mostly wait: side by side.
# The lab last: real processes in namespaces want the machine for themselves.
: >"$work/counts"
balancer & beside=$!
others; wait; beside=; lab
[ -z "$filter" ] || [ -s "$work/counts" ] || { echo "no test's name contains $filter"; echo "0 1 0" >>"$work/counts"; }
read -r passed failed skipped < <(awk '{p += $1; f += $2; s += $3} END {print p + 0, f + 0, s + 0}' "$work/counts")
[ "$failed" = 0 ] || { echo "--- the failures, in short"; cat "$work"/*.failures 2>/dev/null; }
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ]
