# An emptied path is "/", only the chosen backend buffers, a rule can force a length, and a check keeps its host.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
mortal
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request replace-path ^/app(.*) \1
  use_backend empty if { path_beg /empty }
  default_backend buffered
backend buffered
  option http-buffer-request
  server s 127.0.0.1:9000
backend empty
  option httpchk GET http://app.test/health
  http-request set-var(txn.path) path
  http-response set-header content-length 0 if { var(txn.path) -m end forced }
  server s 127.0.0.1:8003 proto h2 check
frontend server
  bind 127.0.0.1:8003 proto h2
  http-request set-var(proc.host) req.hdr(host) if { path /health }
  http-request return status 204
  http-after-response del-header content-length
X
for target in app 'app?next=/home'; do code "8002/$target" --http2-prior-knowledge >/dev/null; done
sed 's|^/?|?|' seen
for target in empty empty/forced; do text "8002/$target" -i | grep -c '^content-length: 0'; done
exec 3<>/dev/tcp/127.0.0.1/8002
printf 'POST /empty HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n' >&3
read -rt 30 _ status _ <&3; echo "$status"
until_true is L7OK counter empty s check_status; api get var proc.host
#> /
#> ?next=/home
#> 0
#> 1
#> 204
#> proc.host: type=str value=<app.test>
