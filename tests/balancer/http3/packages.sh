#!/usr/bin/env bash
# Installs what the tests of HTTP/3 need and Debian 12 itself lacks: ngtcp2 1.x and aioquic. Needs root.
# With --check it installs nothing, and fails if something is missing.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
packages=(libngtcp2-16 ngtcp2-client)
# h3client.py names the same directory.
target=/var/cache/buoy/aioquic
has_ngtcp2() { [ "$(dpkg-query -W -f '${db:Status-Status} ' "${packages[@]}" 2>/dev/null)" = "installed installed " ]; }
install() { apt-get install -y -q --no-install-recommends "$@" >/dev/null; }
if has_ngtcp2 && [ -x "$target/bin/python" ]; then exit 0; fi
[ "${1:-}" != --check ] || exit 1

# Other suites of this machine's own mirror, for single commands. Its sources stay as they are.
apt-get update -q >/dev/null
# shellcheck disable=SC2016
read -r mirror release < <(apt-get indextargets --format '$(REPO_URI) $(CODENAME)' \
  "Origin: Debian" "Label: Debian" "Created-By: Packages")
release=${release%%-*}
state=$(mktemp -d); trap 'rm -rf "$state"' EXIT
chmod 755 "$state"; mkdir -p "$state"/{lists,archives}/partial
only=(-o "Dir::Etc::SourceList=$state/a.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$state/lists"
  -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
use() {
  for suite; do echo "deb [check-valid-until=no] $mirror $suite main"; done >"$state/a.list"
  apt-get update -q "${only[@]}" >/dev/null
}

if ! has_ngtcp2 && [ -n "$(apt-cache madison libngtcp2-16)" ]; then
  install "${packages[@]}"
elif ! has_ngtcp2; then
  use "$release" "$release-backports"
  install "${only[@]}" -t "$release-backports" "${packages[@]}"
fi

# Debian 13's, unpacked with its own Python and libc. The clients use parts of it that are not public.
if [ ! -x "$target/bin/python" ]; then
  use trixie
  install "${only[@]}" --download-only -o Dir::State::status=/dev/null -o "Dir::Cache::archives=$state/archives" \
    python3-aioquic python3-pytest
  rm -rf "$target"; mkdir -p "$target/bin"
  for package in "$state"/archives/*.deb; do dpkg -x "$package" "$target"; done
  ln -s usr/lib "$target/lib"
  loader=$(echo "$target"/lib/*-linux-gnu/ld-linux*)
  cat >"$target/bin/python" <<END
#!/bin/sh
exec $loader --library-path ${loader%/*} --argv0 $target/bin/python $target/usr/bin/python3 "\$@"
END
  chmod +x "$target/bin/python"
  # Writes the bytecode, which the tests' -B would not.
  "$target/bin/python" -c 'import aioquic.h3.connection, asyncio, pytest'
fi
