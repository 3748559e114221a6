# A log server that is down is not dialled for each line.
# RealTime: it counts attempts in a time
# shellcheck shell=bash source=/dev/null
serve <<<$'frontend f\n  bind 127.0.0.1:8002\n  log tcp@127.0.0.1:5514 local0\n  option httplog\n  http-request return'
get '127.0.0.1:8002/[1-2000]'
awk '/^Tcp: [0-9]/ { print $8 < 30 ? "few attempts" : $8 " attempts" }' /proc/net/snmp
#> few attempts
