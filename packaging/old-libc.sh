#!/usr/bin/env bash
# Prints the folder of a C library that is no newer than glibc 2.31, with what a linker needs. It is fetched once.
# Debian 11 has one for as long as that release stays on the mirror. After that, micromamba gets conda-forge's.
#   packaging/old-libc.sh amd64|arm64
set -euo pipefail
here="$(dirname "${BASH_SOURCE[0]}")"; arch="$1"
case "$arch" in
amd64) package=sysroot_linux-64 processor=x86_64 ;;
arm64) package=sysroot_linux-aarch64 processor=aarch64 ;;
*) echo "buoy: '$arch': expected amd64 or arm64" >&2; exit 2 ;;
esac
! bash "$here/sysroot.sh" bullseye "$arch" libc6 libc6-dev || exit 0

folder="${XDG_CACHE_HOME:-$HOME/.cache}/buoy/$package-2.28"
echo "buoy: Debian 11 is not available, so glibc 2.28 of conda-forge takes its place" >&2
if [ ! -d "$folder" ]; then
  command -v micromamba >/dev/null || { echo "buoy: micromamba is missing. Install it, and repeat the command." >&2; exit 1; }
  mkdir -p "${folder%/*}"; work="$(mktemp -d "$folder.XXXX")"; trap 'rm -rf "$work"' EXIT
  micromamba create -qy -p "$work/packages" --always-copy --override-channels -c conda-forge "$package=2.28" >&2
  mv "$work/packages/$processor-conda-linux-gnu/sysroot" "$folder"
fi
echo "$folder"
