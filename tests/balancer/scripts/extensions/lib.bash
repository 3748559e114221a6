# What the scripts of this directory share.
export PYTHONDONTWRITEBYTECODE=1
examples=$0/../../../examples
listens() { until_true eval "ss -Hltn | grep -q ':$1 '"; }
show() { # show PORT/PATH [OPTIONS of curl]: the body without an error page, the status and curl's exit code
  curl -s -m 30 --path-as-is -w ' [%{http_code} %{exitcode}]' "${@:2}" "127.0.0.1:$1" | tr '\n' ' ' | sed 's/<html.*html>//; s/^ *//'; echo
}
agent() { PYTHONPATH=$examples/spoe python3 "$0/extensions/faulty_agent.py" "$@" 2>/dev/null & listens "$1"; }
fpm() { # two workers on port 9000
  printf '[global]\nerror_log=%s/fpm.log\n[p]\nuser=root\nlisten=127.0.0.1:9000\npm=static\npm.max_children=2\nping.path=/ping\n' "$PWD" >fpm.conf
  set -- /usr/sbin/php-fpm*; "$1" -n -d extension=posix -R -F -y fpm.conf & listens 9000
}
statuses() { # statuses PORT/PATH: counts the statuses of a range of URLs such as /[1-9], in their order
  curl -s -m 30 -o /dev/null -w '%{http_code}\n' "127.0.0.1:$1" | uniq -c | xargs
}
