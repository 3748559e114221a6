#!/usr/bin/env bash
# Makes all files of a release in one new directory: for amd64 and arm64 the debs, the rpm, the archive, the symbols and
# the image; their checksums; and release notes from the changelog.
#   packaging/release.sh DIR [OPTION of package.sh…]
set -euo pipefail
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
fail() { echo "release.sh: $*" >&2; exit 1; }
[ $# -gt 0 ] || fail "expected the directory for the release"
out="$(realpath -m "$1")"; shift
[ ! -e "$out" ] || fail "$out exists, expected a new directory"
for program in rpmbuild x86_64-linux-gnu-gcc aarch64-linux-gnu-gcc; do
  command -v $program >/dev/null || fail "$program is missing (packages rpm, gcc and gcc-aarch64-linux-gnu)"
done

version="$("$root/buoy" --version | cut -d' ' -f2)"
# Relative links lead nowhere on a release's page.
notes="$(awk -v version="$version" '/^## / { inside = $2 == version; next } inside' "$root/CHANGELOG.md" |
  sed -E 's/\[([^]]*)\]\([^):]*\)/\1/g')"
[ -n "$notes" ] || fail "CHANGELOG.md has no section $version"

# The directory appears only when it is complete.
mkdir -p "$(dirname "$out")"; work="$(mktemp -d "$out.XXXX")"; trap 'rm -rf "$work"' EXIT
for arch in amd64 arm64; do "$root/buoy" package --arch $arch --out "$work" "$@" >/dev/null; done
printf '%s\n' "${notes#$'\n'}" >"$work/NOTES.md"
(cd "$work" && sha256sum --check --quiet SHA256SUMS)
chmod 755 "$work"; mv "$work" "$out"
ls -d "$out"/*
