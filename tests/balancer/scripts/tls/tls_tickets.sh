# Balancers with the same file of ticket keys take up each other's sessions.
. "$0/tls_lib.sh"
certificate one ec /CN=one
serve() { # serve KEYS: a balancer with that file
  listen 8001 '  ssl-default-bind-curves X25519:P-256' > haproxy.cfg
  echo "  bind 127.0.0.1:8443 ssl crt one.pem tls-ticket-keys $1" >> haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001
}
for size in 48 80; do
  for _ in 1 2 3 4; do openssl rand "$size" | base64 -w0; echo; done > keys
  serve keys; hello -tls1_2 -sess_out session >/dev/null; kill $p; wait $p
  serve keys; hello -tls1_2 -sess_in session >/dev/null; grep -oE '^(New|Reused)' seen; kill $p; wait $p
  # Its key is not among the last three any more.
  { sed 1,3d keys; for _ in 1 2; do openssl rand "$size" | base64 -w0; echo; done; } > others
  serve others; hello -tls1_2 -sess_in session >/dev/null; grep -oE '^(New|Reused)' seen; kill $p; wait $p
done
#> Reused
#> New
#> Reused
#> New
