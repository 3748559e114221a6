#!/bin/sh
# announce_command for a floating IP of OpenStack. /etc/buoy/openstack.env, readable by root only, sets the OS_*
# variables and PORT (the id of this machine's port). Packets arrive at the port's fixed address, so haproxy.cfg must
# bind that or all addresses, and no connection outlives a move. Allowed address pairs with forward=tunnel do better.
set -eu
set -a
# shellcheck source=/dev/null
. /etc/buoy/openstack.env
case "$1" in
prepare) openstack floating ip show "$2" >/dev/null ;;
claim) openstack floating ip set --port "$PORT" "$2" ;;
observe)
  has=$(openstack floating ip show -f value -c port_id "$2")
  [ "$has" = "$PORT" ] || exit 7 ;;
esac
