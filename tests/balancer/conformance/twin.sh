#!/usr/bin/env bash
# twin.sh FILE [OPTIONS]: compares $BUOY with HAProxy 3.2 on one haproxy.cfg. It needs root. --help lists the options.
PYTHONPATH=$(dirname "$(realpath "$0")") exec /usr/bin/python3 -B -P -m twin "$@"
