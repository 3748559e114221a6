#!/usr/bin/env bash
# Fuzzes the parsers of protocols and the rules, guided by coverage, with guard pages and spare CPU time.
#   tests/tools/fuzz.sh MINUTES [TARGET]...    CPU minutes each; a target is named like its file of seeds
# Inputs that take a new branch, or fail, are added to tests/projects/Buoy.Balancer.Tests/Fuzz/seeds, which the tests play.
# It works on a copy of the build. BUOY_FUZZ_BUILD names a folder with built tests to copy instead of building them.
set -euo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
seeds="$root/tests/projects/Buoy.Balancer.Tests/Fuzz/seeds"
mapfile -t targets < <(basename -s .txt "$seeds"/*.txt)
usage() { echo "usage: tests/tools/fuzz.sh MINUTES [TARGET]...; the targets are ${targets[*]}" >&2; exit 2; }
[[ "${1:-}" =~ ^[0-9]+(\.[0-9]+)?$ ]] || usage
export BUOY_FUZZ_MINUTES="$1" BUOY_SEED_FROM="${BUOY_SEED_FROM:-$RANDOM$((RANDOM % 10000))}"; shift
[ $# -gt 0 ] || set -- "${targets[@]}"
for name; do [ -e "$seeds/$name.txt" ] || usage; done

# Inside the checkout, where the tests look for their files.
mkdir -p "$root/out"; copy="$(mktemp -d -p "$root/out")"
finish() {
  for job in $(jobs -pr); do kill -KILL "$job"; done
  (cd "$copy" && grep -sH . -- *.progress | sed 's/.progress:/: /') || true
  rm -rf "$copy"
}
trap finish EXIT
[ -n "${BUOY_FUZZ_BUILD:-}" ] || dotnet build "$root/tests/projects/Buoy.Balancer.Tests" -c Release -v q
cp -r "${BUOY_FUZZ_BUILD:-$root/tests/projects/Buoy.Balancer.Tests/bin/Release/net11.0}/." "$copy"
tool="$root/out/sharpfuzz"
[ -x "$tool/sharpfuzz" ] || dotnet tool install SharpFuzz.CommandLine --version 2.3.0 --tool-path "$tool"
export DOTNET_ROLL_FORWARD=Major
"$tool/sharpfuzz" "$copy/Buoy.Http.dll" Buoy.Http
"$tool/sharpfuzz" "$copy/Buoy.Balancer.dll" Buoy.Balancer.Expressions.Samples Buoy.Balancer.Health.Spop \
  Buoy.Balancer.Extensions.{Spoe,FastCgi,Bandwidth} Buoy.Balancer.{Rules,Peers,Resolvers.Dns,Engine.ProxyProtocol}
"$tool/sharpfuzz" "$copy/Buoy.Membership.dll" Buoy.Membership.{Totem.Message,Transport,Links,Witness,Qnetd}
"$tool/sharpfuzz" "$copy/Buoy.Network.dll" Buoy.Network.Floating.{Heartbeats,NewClients,AddressStatus,Status,Handover}
"$tool/sharpfuzz" "$copy/Buoy.Tls.dll" Buoy.Tls.{ListenerTlsContext,SniTable,TlsConnection,TlsConnectionInfo,ProtocolList}

echo "How far they are stands in $copy/*.progress"
started=() status=0
for name; do
  nice -n 19 "$copy/Buoy.Balancer.Tests" --filter-method "*.FuzzTests.${name^}_*" &
  started+=($!)
done
for job in "${started[@]}"; do
  wait "$job" || {
    # After a signal the test has not kept the input itself.
    [ $? -lt 128 ] || head -n 1 "$copy/$1.input" >>"$seeds/$1.txt" || true
    status=1
  }
  shift
done
exit $status
