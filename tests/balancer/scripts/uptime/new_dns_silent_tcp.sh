# A connection to a nameserver that has gone silent is replaced, although queries keep coming.
# RealTime: the connection has five seconds to respond.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
socat -u TCP-LISTEN:5353,bind=127.0.0.1,fork SYSTEM:'echo >>seen; cat >/dev/null' & listens 5353
: >seen
serve <<'X'
resolvers r
  nameserver a tcp@127.0.0.1:5353
backend b
  server s app.test:9000 resolvers r init-addr none
X
until_true is 2 held ''; echo replaced
#> replaced
