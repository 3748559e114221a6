#!/bin/sh
# announce_command for a reserved IP at DigitalOcean. /etc/buoy/doctl.env, readable by root only, sets
# DIGITALOCEAN_ACCESS_TOKEN and DROPLET (this machine's id). Packets arrive at the droplet's anchor address, so
# haproxy.cfg must bind that or all addresses, and no connection outlives a move.
set -eu
set -a
# shellcheck source=/dev/null
. /etc/buoy/doctl.env
holder() { doctl compute reserved-ip get "$1" --format DropletID --no-header; }
has=$(holder "$2")
case "$1" in
claim)
  [ "$has" = "$DROPLET" ] || doctl compute reserved-ip-action assign "$2" "$DROPLET"
  until [ "$has" = "$DROPLET" ]; do sleep 1; has=$(holder "$2"); done ;;
observe) [ "$has" = "$DROPLET" ] || exit 7 ;;
esac
