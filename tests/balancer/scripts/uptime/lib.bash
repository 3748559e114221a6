# What the scripts of this directory share.
# shellcheck source=../verdicts/lib.bash
. "$0/verdicts/lib.bash"
zone() { echo "$*" >next; mv next zone; }
nameserver() { python3 "$0/uptime/nameserver.py" & until_true eval 'ss -Hlun | grep -q :5353'; }
holder() { : >seen; touch hold; python3 "$0/uptime/holder.py" & listens 9000; }
held() { grep -c "^$1" seen; } # requests that the holder has received
