# The version is 3.2 wherever a file or a program asks for it.
# shellcheck shell=bash
serve '  nosplice' <<'C'
frontend f
  bind 127.0.0.1:8002
.if version_atleast(2.8) && version_atleast(3.2) && version_before(3.3)
  http-request deny if { path_beg /admin }
.endif
.if enabled(REUSEPORT) && !enabled(SPLICE) && strstr("$HAPROXY_BRANCH",3.)
  http-request return status 200 content-type text/plain string "branch $HAPROXY_BRANCH\n"
.endif
C
get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002/admin
get 127.0.0.1:8002
api show version | cut -d. -f1,2
api show info | grep ^Version | cut -d. -f1,2
finish
#> 403
#> branch 3.2
#> 3.2
#> Version: 3.2
