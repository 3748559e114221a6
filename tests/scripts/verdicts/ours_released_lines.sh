# Lines that HAProxy refuses and releases took still load, with a warning that zero-warning does not count.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
for line in 'option httpchk GET / HTTP/1.1 a%zz' 'acl a req.fhdr(x), length 3'; do
  { listen 8001 zero-warning; echo "$line"; } >haproxy.cfg
  "$HAPROXY" -c -f haproxy.cfg >log 2>&1
  echo "$? $(grep -o 'sent as it is\|remove the blank' log)"
done
#> 0 sent as it is
#> 0 remove the blank
