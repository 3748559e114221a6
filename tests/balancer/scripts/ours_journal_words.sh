# The journal gets the place of an error without its quoted words. The operator's own check gets them all.
# shellcheck shell=bash
listen 8001 '  setenv KEY a qzxwvy' >haproxy.cfg
touch said
stream=$(stat -c %d:%i said)
JOURNAL_STREAM=$stream "$HAPROXY" -c -f haproxy.cfg 2>said
grep -o 'haproxy.cfg:3\]\|qzxwvy' said
JOURNAL_STREAM=1:1 "$HAPROXY" -c -f haproxy.cfg 2>&1 | grep -o qzxwvy
#> haproxy.cfg:3]
#> qzxwvy
