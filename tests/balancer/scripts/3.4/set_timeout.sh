# Rules shorten the time-outs for a connect, the queue and the tarpit, which are longer than a client waits.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
holder
ip link add void type veth peer name beyond; ip address add 192.0.2.1/24 dev void
ip link set void up; ip link set beyond up; ip neighbour add 192.0.2.2 lladdr 02:00:00:00:00:02 dev void
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  log stdout format raw local0
  log-format "%HU %ST %ts"
  timeout tarpit 50s
  http-request set-timeout tarpit 20 if { path_end tarpit }
  http-request tarpit if { path /tarpit }
  use_backend %[path,field(2,/)]
backend connect
  retries 0
  http-request set-timeout connect int(20)
  server s 192.0.2.2:80
backend queue
  http-request set-timeout queue 20ms
  server s 127.0.0.1:9000 maxconn 1
backend values
  http-request set-timeout connect 7s if { path_end connect }
  http-request set-timeout queue 8s if { path_end queue }
  http-response set-header be "%[be_connect_timeout] %[be_queue_timeout] %[be_tarpit_timeout] %[fe_tarpit_timeout]"
  http-response set-header cur "%[cur_connect_timeout] %[cur_queue_timeout] %[cur_tarpit_timeout]"
  server s 127.0.0.1:8001
X
get 127.0.0.1:8002/queue/first >/dev/null &
until_true test -s seen
for path in connect queue tarpit; do get -o /dev/null "127.0.0.1:8002/$path"; done
all_logged() { [ "$(wc -l <lines)" = 3 ]; }
until_true all_logged
sorted <lines
get -o '#1' -w '%header{be}, %header{cur}\n' '127.0.0.1:8002/values/{connect,queue,tarpit,none}'
#> /connect 503 sC
#> /queue 503 sQ
#> /tarpit 500 PT
#> 60000 60000 60000 50000, 7000 60000 60000
#> 60000 60000 60000 50000, 60000 8000 60000
#> 60000 60000 60000 50000, 60000 60000 20
#> 60000 60000 60000 50000, 60000 60000 60000
