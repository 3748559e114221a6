# A new process that cannot start leaves the old one running.
# shellcheck shell=bash source=/dev/null
serve </dev/null
: >file; listen 8001 "  chroot $PWD/file" >new.cfg
"$HAPROXY" -D -f new.cfg -sf "${p:?}" 2>>log; echo "exit $?"; sleep 1; get 127.0.0.1:8001
#> exit 1
#> hello
