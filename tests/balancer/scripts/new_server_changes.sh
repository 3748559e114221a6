# After a server's address, client certificate or CA has changed, no request uses an older connection or TLS session.
# shellcheck shell=bash
# shellcheck source=tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; certificate other ec /CN=other
signed site /CN=site ca; signed old /CN=old ca; signed new /CN=new ca
cp old.pem client.pem; openssl x509 -in ca.pem -out trusted.pem
serve <<'C'
frontend in
  bind 127.0.0.1:8002
  use_backend %[path,field(2,/)]
backend h1
  http-reuse always
  server s 127.0.0.1:9000 pool-purge-delay 60s
backend h2
  http-reuse always
  server s 127.0.0.1:9000 proto h2 pool-purge-delay 60s
backend tls
  option http-server-close
  server s 127.0.0.1:9443 ssl crt client.pem ca-file trusted.pem
frontend out
  bind :9000
  bind :9001
  bind :9443 ssl crt site.pem ca-file ca.pem verify required
  http-request return status 200 content-type text/plain lf-string "%[ssl_c_s_dn(CN)]\n" if { ssl_fc }
  http-request return status 200 content-type text/plain lf-string "%[dst]:%[dst_port]\n"
C
ask() { for _ in 1 2 3; do get -f "127.0.0.1:8002/$1"; done | xargs; }
for b in h1 h2; do
  ask "$b"; api "set server $b/s addr 127.0.0.2" >/dev/null
  ask "$b"; api "set server $b/s addr 127.0.0.2 port 9001" >/dev/null
  ask "$b"
done
commit() {
  printf 'set ssl %s %s <<\n%s\n\n' "$1" "$2" "$3" | socat -t 30 - ./sock >/dev/null
  api "commit ssl $1 $2" | tail -1
}
ask tls; commit cert client.pem "$(cat new.pem)"
ask tls; commit ca-file trusted.pem "$(openssl x509 -in other.pem)"
get -f 127.0.0.1:8002/tls
finish
#> 127.0.0.1:9000 127.0.0.1:9000 127.0.0.1:9000
#> 127.0.0.2:9000 127.0.0.2:9000 127.0.0.2:9000
#> 127.0.0.2:9001 127.0.0.2:9001 127.0.0.2:9001
#> 127.0.0.1:9000 127.0.0.1:9000 127.0.0.1:9000
#> 127.0.0.2:9000 127.0.0.2:9000 127.0.0.2:9000
#> 127.0.0.2:9001 127.0.0.2:9001 127.0.0.2:9001
#> old old old
#> Success!
#> new new new
#> Success!
#> no answer
