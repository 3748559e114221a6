# What the scripts of this directory share.
# shellcheck source=../uptime/lib.bash
. "$0/uptime/lib.bash"
mortal() { : >seen; python3 "$0/endings/mortal.py" & listens 9000; }
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout site.pem -out site.pem -subj /CN=a 2>/dev/null
}
go_peer() { GOPROXY=off go build -o peer "$0/compare/peer.go"; }
