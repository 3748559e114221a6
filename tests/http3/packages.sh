#!/usr/bin/env bash
# Installs what the tests of HTTP/3 need and Debian 12 itself lacks: ngtcp2 1.x and aioquic. Needs root.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
packages=(libngtcp2-16 ngtcp2-client)
install() { apt-get install -y -q --no-install-recommends "$@" "${packages[@]}" >/dev/null; }

if [ "$(dpkg-query -W -f '${db:Status-Status} ' "${packages[@]}" 2>/dev/null)" != "installed installed " ]; then
  apt-get update -q >/dev/null
  if [ -n "$(apt-cache madison libngtcp2-16)" ]; then
    install
  else
    # The backports of this machine's own mirror, for this one command. Its sources stay as they are.
    # shellcheck disable=SC2016
    read -r mirror release < <(apt-get indextargets --format '$(REPO_URI) $(CODENAME)' \
      "Origin: Debian" "Label: Debian" "Created-By: Packages")
    state=$(mktemp -d); trap 'rm -rf "$state"' EXIT
    chmod 755 "$state"; mkdir -p "$state/lists/partial"
    release=${release%%-*}
    printf 'deb [check-valid-until=no] %s %s main\n' "$mirror" "$release" "$mirror" "$release-backports" \
      >"$state/a.list"
    only=(-o "Dir::Etc::SourceList=$state/a.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$state/lists"
      -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
    apt-get update -q "${only[@]}" >/dev/null
    install "${only[@]}" -t "$release-backports"
  fi
fi

# The client uses parts of it that are not public, so the version is fixed. h3client.py names the same directory.
target=/var/cache/buoy/aioquic
if [ ! -x "$target/bin/pytest" ]; then
  command -v micromamba >/dev/null || { echo "packages.sh: aioquic needs micromamba; install that first" >&2; exit 1; }
  micromamba create -qy -p "$target" -c conda-forge python=3.11 aioquic=1.3.0 pytest
fi
