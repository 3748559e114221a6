# A script whose balancer does not start says so, and does not wait for it.
# shellcheck shell=bash
listen 8001 "  user nobody-has-this-name" >haproxy.cfg
for waits in 'up 8001' 'until_true test -S sock'; do
  ("$HAPROXY" -db -f haproxy.cfg 2>log & $waits; echo "it went on") | grep -v '^\['
done
#> the balancer did not start:
#> the balancer did not start:
