# A quick round of tests/balancer/live, which fuzzes the running program.
# Needs: libngtcp2-16 ngtcp2-client
# shellcheck shell=bash
if BUOY=$PROGRAM "$0/../live/run.sh" --inputs 150 >said 2>&1; then
  echo passed
else
  cat said
fi
#> passed
