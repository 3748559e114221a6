#!/usr/bin/env bash
# build.sh STAGE VERSION amd64|arm64 GZIP-LEVEL OUT: packs what `buoy install` has written to STAGE, and prints the file.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"; stage=$1 version=$2 level=$4 out=$5
case "$3" in amd64) cpu=x86_64 ;; arm64) cpu=aarch64 ;; *) echo "'$3': expected amd64 or arm64" >&2; exit 2 ;; esac
top="$(mktemp -d)"; trap 'rm -rf "$top"' EXIT

install -Dm 644 "$here/../debian/etc/default/haproxy" "$stage/etc/sysconfig/haproxy"
install -Dm 644 "$here/buoy.xml" "$stage/usr/lib/firewalld/services/buoy.xml"
# The spec's %posttrans makes these links.
find "$stage/usr/lib/systemd/system" -type l -delete
find "$stage/usr/share/man" -type f -exec gzip -9n {} +
(
  cd "$stage"
  find etc -type f -printf '%%config(noreplace) /%p\n'
  find usr ! -type d -printf '/%p\n'
  find etc usr var -type d -regextype egrep -regex '.*/(buoy|haproxy|corosync|pacemaker)(/.*)?' -printf '%%dir /%p\n'
) | sort >"$top/files"
rpmbuild -bb --quiet --target "$cpu-linux" -D "_topdir $top" -D "_dbpath $top/db" -D "stage $stage" \
  -D "buoy_version $version" -D "_binary_payload w$level.gzdio" "$here/buoy.spec" >&2
mv "$top/RPMS/$cpu/buoy-$version-1.$cpu.rpm" "$out/"
echo "$out/buoy-$version-1.$cpu.rpm"
