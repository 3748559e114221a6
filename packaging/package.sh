#!/usr/bin/env bash
# Makes the packages from what `buoy install` writes: out/buoy_VERSION_ARCH.deb (all of it), buoy-balancer_… and buoy-cluster_…
# (for machines that keep the other half of the originals), buoy-VERSION-linux-ARCH.tar.gz, buoy_VERSION_ARCH.oci.tar.gz, an rpm and SHA256SUMS.
#   packaging/package.sh [--version VERSION] [--arch amd64|arm64] [--out DIR] [--fast] [--deb]
# --arch: for that processor and for glibc from 2.31 on, instead of for this machine. --fast: compressed less.
# --deb: only the three Debian packages.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"; root="$(dirname "$here")"
program="${BUOY_PROGRAM:-$root/out/buoy}"; out="$root/out"; version="$("$program" --version | cut -d' ' -f2)"; pack=(-Zxz) level=9 target= only_deb=
while [ $# -gt 0 ]; do
  case "$1" in
  --version) version="${2:?--version wants a version}"; shift 2 ;;
  --arch) target="${2:?--arch wants amd64 or arm64}"; shift 2 ;;
  --fast) pack=(-Znone) level=1; shift ;;
  --deb) only_deb=1; shift ;;
  --out) out="${2:?--out wants a folder}"; shift 2 ;;
  *) echo "unknown option $1; usage: ./buoy package [--version VERSION] [--arch amd64|arm64] [--out DIR] [--fast] [--deb]" >&2; exit 2 ;;
  esac
done
[[ "$version" =~ ^[0-9][0-9A-Za-z.+~]*$ ]] || { echo "'$version' is no version: expected digits first, as in 1.2.3" >&2; exit 2; }
command -v dpkg-deb >/dev/null || { echo "dpkg-deb is missing (package dpkg)" >&2; exit 1; }
# This machine's program writes the files, which are the same for every processor.
installer="$program" libraries=/
if [ -n "$target" ]; then
  bash "$here/portable.sh" "$target"; program="$root/out/$target/buoy"
  libraries="$(bash "$here/sysroot.sh" bookworm "$target" libc6 libssl3 libpcre2-8-0 libsqlite3-0 libgcc-s1 \
    gcc-12-base base-files)"
fi
case "$(od -An -tx1 -j18 -N1 "$program" | tr -d ' ')" in
3e) arch=amd64 ;; b7) arch=arm64 ;; *) echo "$program: not for amd64 or arm64" >&2; exit 1 ;;
esac
umask 022; mkdir -p "$out"; work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT
# The same sources make the same packages, whenever and wherever that is.
export SOURCE_DATE_EPOCH="${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct 2>/dev/null || date +%s)}"

# Licences of what is linked into the program; the runtime's own list lies beside its libraries.
notices="$(find "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/runtime.linux-*.microsoft.dotnet.ilcompiler -name 'THIRD-PARTY-NOTICES.TXT' \
  2>/dev/null | sort -V | tail -1)" || notices=
[ -n "$notices" ] || [ -z "$target" ] || { echo "the runtime's THIRD-PARTY-NOTICES.TXT is not among NuGet's packages" >&2; exit 1; }
pages() { # pages FOLDER: the manual
  mkdir -p "$1/examples"; cp -r "$root"/*.md "$root/docs" "$1/"
  cp -r "$root"/examples/{ansible,web-acme,postgresql,three-nodes,bgp,lua,spoe,fastcgi,fail2ban} "$1/examples/"
  [ -z "$notices" ] || tr -d '\r' <"$notices" >"$1/THIRD-PARTY-NOTICES"
}
glibc="$(readelf -V "$program" 2>/dev/null | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -1 | cut -d_ -f2)"

deb() { # deb PACKAGE PART
  local name="$1" stage="$work/$1" file="$out/$1_${version}_$arch.deb" doc
  "$installer" install --prefix /usr --destdir "$stage" --part "$2" >/dev/null
  install -m 755 "$program" "$stage/usr/bin/buoy"
  # postinst gives the units their further names, and says why.
  find "$stage/usr/lib/systemd/system" -type l -delete
  doc="$stage/usr/share/doc/$name"
  [ "$name" = buoy ] || mv "$stage/usr/share/doc/buoy" "$doc"
  pages "$doc"; cp "$here/debian/copyright" "$doc/"
  printf '%s (%s) unstable; urgency=medium\n\n  * Release.\n\n -- The Buoy authors <buoy@localhost>  %s\n' "$name" "$version" \
    "$(date -uRd "@$SOURCE_DATE_EPOCH")" | gzip -9n >"$doc/changelog.gz"
  find "$stage/usr/share/man" -type f -exec gzip -9n {} +
  mkdir -p "$stage/usr/share/lintian/overrides" "$stage/DEBIAN"
  sed "s/@PACKAGE@/$name/" "$here/debian/lintian-overrides" >"$stage/usr/share/lintian/overrides/$name"
  # postinst copies these to /etc, and says why.
  [ "$2" = cluster ] || cp -r "$here/debian/etc" "$stage/"
  (cd "$stage" && find etc -type f -exec cp --parents -t usr/share/buoy {} \; -delete)
  for script in preinst postinst prerm postrm; do install -m 755 "$here/debian/$script" "$stage/DEBIAN/"; done
  # debconf runs config only for a package with templates. This one asks no question.
  install -m 755 "$here/debian/preinst" "$stage/DEBIAN/config"; : >"$stage/DEBIAN/templates"
  if [ "$2" != balancer ]; then
    sed "s/@PACKAGE@/$name/" "$here/debian/apt-guard" | install -m 755 /dev/stdin "$stage/usr/share/buoy/apt-guard"
    install -m 644 "$here/debian/apt.conf" "$stage/usr/share/buoy/"
    # A conffile would outlast the script, after a removal or a downgrade. A link goes with it.
    mkdir -p "$stage/etc/apt/apt.conf.d"; ln -s /usr/share/buoy/apt.conf "$stage/etc/apt/apt.conf.d/10buoy"
  fi
  sed -e "s/@VERSION@/$version/; s/@ARCH@/$arch/; s/@GLIBC@/${glibc:-2.34}/" \
    -e "s/@SIZE@/$(du -sk --apparent-size --exclude=DEBIAN "$stage" | cut -f1)/" "$here/debian/$name.control" >"$stage/DEBIAN/control"
  (cd "$stage" && find . -type f ! -path './DEBIAN/*' -printf '%P\0' | sort -z | xargs -0 md5sum) >"$stage/DEBIAN/md5sums"
  find "$stage" -exec touch -hd "@$SOURCE_DATE_EPOCH" {} +
  dpkg-deb --root-owner-group "${pack[@]}" --build "$stage" "$file" >/dev/null
  echo "$file"
}
deb buoy all
deb buoy-balancer balancer
deb buoy-cluster cluster
[ -z "$only_deb" ] || exit 0

# For other systems: the program, which installs itself, and the manual.
name="buoy-$version-linux-$arch"; mkdir -p "$work/$name/examples"
install -m 755 "$program" "$work/$name/buoy"; cp "$root/LICENSE" "$here/debian/copyright" "$work/$name/"; cp "$root"/examples/{seed,monitoring,kubernetes,announce}/* "$work/$name/examples/"
pages "$work/$name"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -cf - "$name" | gzip -"$level"n >"$out/$name.tar.gz"
echo "$out/$name.tar.gz"
# With these symbols a debugger can read a core dump of this very build.
if [ -e "$program.dbg" ]; then
  gzip -"$level"n <"$program.dbg" >"$out/$name.dbg.gz"
else
  echo "no symbols were kept: $program.dbg is missing" >&2
fi
image="buoy_${version}_$arch.oci.tar.gz"; LEVEL=$level NOTICES="$work/$name" bash "$here/image.sh" "$program" "$version" "$arch" "$out/$image" "$libraries"

if command -v rpmbuild >/dev/null; then
  "$installer" install --prefix /usr --destdir "$work/rpm" >/dev/null
  install -m 755 "$program" "$work/rpm/usr/bin/buoy"; pages "$work/rpm/usr/share/doc/buoy"
  cp "$root/LICENSE" "$here/debian/copyright" "$work/rpm/usr/share/doc/buoy/"
  bash "$here/rpm/build.sh" "$work/rpm" "$version" "$arch" "$level" "$out"
else
  echo "no rpm was made: rpmbuild is missing (package rpm)" >&2
fi
(cd "$out" && sha256sum ./buoy*_"$version"_* ./buoy-"$version"-* | sed 's,\./,,' >SHA256SUMS)
echo "$out/SHA256SUMS"
