# The tests in tests/balancer/http3. PYTEST_ADDOPTS="-k NAME" chooses some of them.
# Needs: libngtcp2-16 ngtcp2-client
# shellcheck shell=bash
python=/var/cache/buoy/aioquic/bin/python
[ -x $python ] || { echo "aioquic is missing: tests/balancer/http3/packages.sh installs it"; exit 1; }
if $python -B -m pytest -q --tb=short -p no:cacheprovider --basetemp="$PWD/tmp" "$0/../http3" >log 2>&1; then
  echo passed
else
  cat log
fi
#> passed
