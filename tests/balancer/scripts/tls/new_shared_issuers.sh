# Each certificate is sent with its own chain, also where files have the same issuers, and wherever the key stands.
# shellcheck shell=bash
new() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1" -subj "/CN=$1"
}
for name in one two a b c d e; do new "$name" 2>/dev/null; done
mkdir certs
cat a one a.key >certs/a
cat b.key b one two >certs/b
cat c two c.key one >certs/c
cat d one d.key | sed 's/$/\r/' >certs/d
cat e.key e two | head -c -1 >certs/e
serve <<'X'
frontend w
  bind 127.0.0.1:8002 ssl crt certs
X
for name in a b c d e; do
  openssl s_client -connect 127.0.0.1:8002 -servername "$name" </dev/null 2>/dev/null |
    sed -n 's/.* s:CN *= *//p' | xargs
done
#> a one
#> b one two
#> c two one
#> d one
#> e two
