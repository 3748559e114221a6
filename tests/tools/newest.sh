#!/usr/bin/env bash
# Runs the haproxy of the root that originals.sh makes, with that root's libraries and this machine's files.
# NEWEST_PROGRAM names another program to run so: ours, to compare both on one OpenSSL.
# Under the name haproxy-3.4.sh, it runs that release in place of 3.2.
root="${BUOY_ORIGINALS:-$(dirname "${BASH_SOURCE[0]}")/../../../sid}"
libraries="$root/usr/lib/$HOSTTYPE-linux-gnu"
[ -d "$libraries" ] || { echo "there is no root in $root: tests/originals.sh makes it" >&2; exit 1; }
haproxy=$root/usr/sbin/haproxy
[ "${0##*/}" != haproxy-3.4.sh ] || haproxy=$root/opt/haproxy-3.4/usr/sbin/haproxy
# A master executes its argv[0] for a reload, and needs these libraries again.
exec "$libraries"/ld-linux-*.so.? --library-path "$libraries" --argv0 "${NEWEST_PROGRAM:-$0}" \
  "${NEWEST_PROGRAM:-$haproxy}" "$@"
