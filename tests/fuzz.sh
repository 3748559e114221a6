#!/usr/bin/env bash
# Fuzzes the parsers of protocols and of the extensions' lines, guided by coverage, with spare CPU time.
#   tests/fuzz.sh MINUTES [http1] [hpack] [frames] [http3] [qpack] [hello] [fastcgi] [spop] [lines]    CPU minutes each
# Inputs that take a new branch, or fail, are added to tests/Buoy.Balancer.Tests/Fuzz/seeds, which the tests play.
# It works on a copy of the build. BUOY_FUZZ_BUILD names a folder with built tests to copy instead of building them.
set -euo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
usage() { echo "usage: tests/fuzz.sh MINUTES [http1|hpack|frames|http3|qpack|hello|fastcgi|spop|lines]…" >&2; exit 2; }
[[ "${1:-}" =~ ^[0-9]+(\.[0-9]+)?$ ]] || usage
export BUOY_FUZZ_MINUTES="$1" BUOY_SEED_FROM="${BUOY_SEED_FROM:-$RANDOM$((RANDOM % 10000))}"; shift
[ $# -gt 0 ] || set -- http1 hpack frames http3 qpack hello fastcgi spop lines
for name; do [ -e "$root/tests/Buoy.Balancer.Tests/Fuzz/seeds/$name.txt" ] || usage; done

copy="$(mktemp -d)"
finish() {
  for job in $(jobs -pr); do kill -KILL "$job"; done
  (cd "$copy" && grep -sH . -- *.progress | sed 's/.progress:/: /') || true
  rm -rf "$copy"
}
trap finish EXIT
[ -n "${BUOY_FUZZ_BUILD:-}" ] || dotnet build "$root/tests/Buoy.Balancer.Tests" -c Release -p:RunAnalyzers=false -v q
cp -r "${BUOY_FUZZ_BUILD:-$root/tests/Buoy.Balancer.Tests/bin/Release/net10.0}/." "$copy"
tool="$root/out/sharpfuzz"
[ -x "$tool/sharpfuzz" ] || dotnet tool install SharpFuzz.CommandLine --version 2.3.0 --tool-path "$tool"
export DOTNET_ROLL_FORWARD=Major
"$tool/sharpfuzz" "$copy/Buoy.Http.dll" Buoy.Http
"$tool/sharpfuzz" "$copy/Buoy.Balancer.dll" Buoy.Balancer.Expressions.Samples.{Tls,Hello} Buoy.Balancer.Health.Spop \
  Buoy.Balancer.Extensions.{Spoe,FastCgi,Bandwidth}
"$tool/sharpfuzz" "$copy/Buoy.Tls.dll" Buoy.Tls.{TlsEntrance,TlsNames,TlsConnection,ConnectionFacts,ProtocolList}

echo "How far they are stands in $copy/*.progress"
started=() status=0
for name; do
  nice -n 19 "$copy/Buoy.Balancer.Tests" --filter-method "*.FuzzTests.${name^}_*" &
  started+=($!)
done
for job in "${started[@]}"; do wait "$job" || status=1; done
exit $status
