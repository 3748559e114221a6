#!/bin/sh
# announce_command for a floating IP at Hetzner Cloud. /etc/buoy/hcloud.env, readable by root only, sets HCLOUD_TOKEN,
# FLOATING_IP (its name or id) and SERVER (this machine's name in the project).
set -eu
set -a
# shellcheck source=/dev/null
. /etc/buoy/hcloud.env
case "$1" in
prepare) hcloud floating-ip describe "$FLOATING_IP" >/dev/null; hcloud server describe "$SERVER" >/dev/null ;;
claim) hcloud floating-ip assign "$FLOATING_IP" "$SERVER" ;;
observe)
  own=$(hcloud server describe "$SERVER" -o 'format={{.ID}}')
  has=$(hcloud floating-ip describe "$FLOATING_IP" -o 'format={{with .Server}}{{.ID}}{{end}}')
  [ "$has" = "$own" ] || exit 7 ;;
esac
