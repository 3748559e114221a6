# No thread can gain privileges from a setuid program, unless insecure-setuid-wanted is set.
# shellcheck shell=bash
for line in '' 'uid 65534' insecure-setuid-wanted; do
  listen 8001 "$line" >haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg 2>log & pid=$!; up 8001
  flags=$(grep -hs NoNewPrivs /proc/$pid/task/*/status | sort -u)
  if [ "$line" != insecure-setuid-wanted ]; then
    echo "${flags//[^01]/}"
  elif [ "$flags" = "$(grep NoNewPrivs /proc/self/status)" ]; then
    echo inherited
  fi
  kill $pid; wait $pid
done
#> 1
#> 1
#> inherited
