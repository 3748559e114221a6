# filter comp-req and comp-res each compress one direction, and the byte counts show it.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
head -c 5000 /dev/zero | tr '\0' a >page
lines=('filter comp-req' 'filter comp-res' 'filter comp-req\nfilter comp-res'
  'filter comp-req\ncompression direction both' 'filter comp-res\ncompression direction request'
  'compression direction request\nfilter comp-res')
serve < <(cat <<'X'
frontend origin
  bind 127.0.0.1:9000
  option http-buffer-request
  http-request return content-type text/plain file page hdr got "[%[req.hdr(content-encoding)]]"
X
for i in "${!lines[@]}"; do
  printf 'listen w%s\nbind 127.0.0.1:810%s\n%b\n' "$i" "$i" "${lines[i]}"
  echo 'compression algo-req gzip
    compression algo-res gzip
    http-request deny if { path /deny }
    log stdout format raw local0
    log-format "%f %ST '"$(printf '%%[%s,div(1000)] ' {req,res}.bytes_{in,out})"'kB"
    server s 127.0.0.1:9000'
done)
for i in "${!lines[@]}"; do
  get --compressed -d @page -o got -w '%header{got} [%header{content-encoding}]' "127.0.0.1:810$i"
  cmp got page && echo " ${lines[i]}"
done
get -o got 127.0.0.1:8100/deny
finish
sorted <lines
#> [gzip] [] filter comp-req
#> [] [gzip] filter comp-res
#> [gzip] [gzip] filter comp-req\nfilter comp-res
#> [gzip] [] filter comp-req\ncompression direction both
#> [] [] filter comp-res\ncompression direction request
#> [] [gzip] compression direction request\nfilter comp-res
#> w0 200 5 0 5 5 kB
#> w0 403 0 0 0 0 kB
#> w1 200 5 5 5 0 kB
#> w2 200 5 0 5 0 kB
#> w3 200 5 0 5 5 kB
#> w4 200 5 5 5 5 kB
#> w5 200 5 5 5 0 kB
