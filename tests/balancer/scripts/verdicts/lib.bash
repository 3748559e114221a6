# What the scripts of this directory share.
export PYTHONDONTWRITEBYTECODE=1
many() { head -c "$1" /dev/zero | tr '\0' "${2:-a}"; }
code() { curl -s -m 30 --path-as-is -o body -w '%{http_code}' "${@:2}" "127.0.0.1:$1"; } # code PORT/PATH [OPTIONS]
text() { code "$@" >/dev/null; cat body; }
listens() { until_true eval "ss -Hltn | grep -q ':$1 '"; }
again() { finish; rm -f sock; serve "$@"; }
counter() { # counter PROXY SERVER COLUMN
  api show stat | awk -F, -v p="$1" -v s="$2" -v c="$3" 'NR == 1 { while ($++n != c); } $1 == p && $2 == s { print $n }'
}
is() { [ "$("${@:2}")" = "$1" ]; }
agent() { PYTHONPATH=$0/../../../examples/spoe python3 "$0/verdicts/noting_agent.py" "$@" 2>/dev/null & listens 9001; }
one_message() { # one_message: spoe.conf, which sends each request's path
  printf '%s\n' 'spoe-agent a' 'messages m' 'timeout processing 100s' 'use-backend agents' \
    'spoe-message m' 'args path' 'event on-frontend-http-request' >spoe.conf
}
