#!/usr/bin/env bash
# Makes an image archive (OCI image layout) without a container engine: the program, the libraries that it needs,
# certificates of authorities, a list of their packages, and the licence notices. NOTICES names a directory with Buoy's.
#   packaging/image.sh PROGRAM VERSION ARCH FILE [ROOT]      ROOT: where the libraries come from (default: this machine)
set -euo pipefail
program="$1" version="$2" arch="$3" file="$4" from="${5:-/}"
umask 022; work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT
fs="$work/fs"; blobs="$work/image/blobs/sha256"; mkdir -p "$blobs" "$fs"/{usr/bin,etc/haproxy,etc/ssl/certs,run/haproxy,var/lib/haproxy,var/lib/{buoy,dpkg},tmp}
install -m 755 "$program" "$fs/usr/bin/buoy"; chmod 1777 "$fs/tmp"
for name in haproxy crm crm_mon; do ln -s buoy "$fs/usr/bin/$name"; done

case "$arch" in amd64) triple=x86_64-linux-gnu ;; arm64) triple=aarch64-linux-gnu ;; esac
needed() { LC_ALL=C readelf -d "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'; }
package() { # package ROOT FILE: lists the package of that file, where scanners look for it
  local list name
  list="$(grep -lsxF -e "$2" -e "/usr$2" "$1"/var/lib/dpkg/info/*.list | sed -n 1p)" ||
    { echo "image.sh: dpkg does not know $2, so the image's list of packages lacks it" >&2; return 0; }
  name="$(basename "$list" .list)"
  if [ -e "$1/usr/share/doc/${name%:*}/copyright" ]; then
    install -D -m 644 {"$1","$fs"}"/usr/share/doc/${name%:*}/copyright"
  else
    echo "image.sh: the package $name has no copyright file here, so do not distribute this image" >&2
  fi
  grep -qsxF "Package: ${name%:*}" "$fs/var/lib/dpkg/status" || {
    dpkg-query --admindir="$1/var/lib/dpkg" -s "$name" | grep -E '^(Package|Source|Version|Architecture):'
    printf 'Status: install ok installed\n\n'
  } >>"$fs/var/lib/dpkg/status"
}
library() { # library NAME: copies it with those that it needs. ldd cannot read a program for another processor.
  local path next
  for path in {/lib/$triple,/usr/lib/$triple,/lib64,/usr/lib}/"$1"; do
    [ ! -e "$fs$path" ] || return 0
    [ -e "$from$path" ] || continue
    install -D -m 755 "$from$path" "$fs$path"; package "$from" "$path"
    for next in $(needed "$from$path"); do library "$next"; done
    return 0
  done
  echo "image.sh: the library $1 is missing under $from" >&2; exit 1
}
loader="$(LC_ALL=C readelf -l "$program" | sed -n 's/.*interpreter: \(.*\)\]/\1/p')"
install -D -m 755 "$from$loader" "$fs$loader"
# OpenSSL, PCRE2 and SQLite are loaded by name.
for name in $(needed "$program") libssl.so.3 libpcre2-8.so.0 libsqlite3.so.0; do library "$name"; done
if [ -e /etc/ssl/certs/ca-certificates.crt ]; then
  cp /etc/ssl/certs/ca-certificates.crt "$fs/etc/ssl/certs/"; package / /usr/sbin/update-ca-certificates
fi
mkdir -p "$fs/usr/share/doc/buoy"
for name in LICENSE copyright THIRD-PARTY-NOTICES; do
  [ ! -e "${NOTICES:-}/$name" ] || cp "$NOTICES/$name" "$fs/usr/share/doc/buoy/"
done
# Debian's copyright files refer to these texts.
[ ! -d "$from/usr/share/common-licenses" ] || cp -r "$from/usr/share/common-licenses" "$fs/usr/share/"
# They tell a scanner whose advisories apply.
for name in os-release debian_version; do [ ! -e "$from/etc/$name" ] || cp "$from/etc/$name" "$fs/etc/"; done
printf 'root:x:0:0::/:/sbin/nologin\nhaproxy:x:99:99::/var/lib/haproxy:/sbin/nologin\n' >"$fs/etc/passwd"
printf 'root:x:0:\nhaproxy:x:99:\nhaclient:x:189:\nbuoy-read:x:190:\n' >"$fs/etc/group"

blob() { # blob FILE: moves it to its place; prints what a manifest says of it
  local sum size; sum="$(sha256sum <"$1" | cut -d' ' -f1)"; size="$(stat -c %s "$1")"
  mv "$1" "$blobs/$sum"; printf '"digest":"sha256:%s","size":%s' "$sum" "$size"
}
tar -C "$fs" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@${SOURCE_DATE_EPOCH:-0}" -cf "$work/layer" .
layer="$(blob "$work/layer")"; id="$(grep -o 'sha256:[0-9a-f]*' <<<"$layer")"
printf '{"architecture":"%s","os":"linux","config":{"Env":["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin","BUOY_POD=1"],"Entrypoint":["/usr/bin/buoy"],"Cmd":["balancer","-db","-f","/etc/haproxy/haproxy.cfg"],"StopSignal":"SIGUSR1","Labels":{"org.opencontainers.image.title":"buoy","org.opencontainers.image.version":"%s","org.opencontainers.image.licenses":"Apache-2.0"}},"rootfs":{"type":"layers","diff_ids":["%s"]}}' \
  "$arch" "$version" "$id" >"$work/config"
config="$(blob "$work/config")"
printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{"mediaType":"application/vnd.oci.image.config.v1+json",%s},"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar",%s}]}' \
  "$config" "$layer" >"$work/manifest"
printf '{"schemaVersion":2,"manifests":[{"mediaType":"application/vnd.oci.image.manifest.v1+json",%s,"annotations":{"io.containerd.image.name":"localhost/buoy:%s","org.opencontainers.image.ref.name":"buoy:%s"}}]}' \
  "$(blob "$work/manifest")" "$version" "$version" >"$work/image/index.json"
printf '{"imageLayoutVersion":"1.0.0"}' >"$work/image/oci-layout"
# Syft refuses an archive that has the entry "./".
tar -C "$work/image" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@${SOURCE_DATE_EPOCH:-0}" \
  -cf - blobs index.json oci-layout | gzip -"${LEVEL:-9}"n >"$file"
echo "$file"
