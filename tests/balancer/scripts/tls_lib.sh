# For scripts with TLS: certificates and what a client sees. This machine's own settings of OpenSSL do not count.
: > openssl.cnf; export OPENSSL_CONF="$PWD/openssl.cnf"
# Without extensions, only a certificate of version 1 can be a CA. OpenSSL 3.2 and later make one only when asked.
self_signed=-x509; if openssl req -help 2>&1 | grep -q -e -x509v1; then self_signed=-x509v1; fi
certificate() { # certificate NAME rsa|ec SUBJECT [OPTIONS of req]: NAME.pem with its key
  local name=$1 kind=$2 subject=$3 key; shift 3
  case $kind in rsa) key=(rsa:2048) ;; ec) key=(ec -pkeyopt ec_paramgen_curve:P-256) ;; esac
  openssl req "$self_signed" -newkey "${key[@]}" -nodes -days 30 -subj "$subject" -keyout key -out "$name.pem" "$@" 2>/dev/null || echo "no $name"
  cat key >> "$name.pem"
}
signed() { # signed NAME SUBJECT AUTHORITY [OPTIONS of x509]: likewise, signed by AUTHORITY.pem
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "$2" -keyout key -out request 2>/dev/null
  openssl x509 -req -in request -CA "$3.pem" -CAkey "$3.pem" -days 30 -out "$1.pem" "${@:4}" 2>/dev/null || echo "no $1"
  cat key >> "$1.pem"
}
hello() { # hello [OPTIONS of s_client]: what came of a handshake with port 8443
  openssl s_client -connect 127.0.0.1:8443 "$@" </dev/null >seen 2>&1
  local subject alert
  subject=$(sed -n 's/^subject=//p' seen | tr -d ' '); alert=$(sed -n 's/.*SSL alert number \([0-9]*\).*/alert \1/p' seen | head -1)
  grep -q 'Cipher is [^(]' seen || subject=${alert:-nothing}
  # OpenSSL 3.5 names the whole signature scheme, where 3.0 names only its kind.
  sed -i -E '/^Peer signature type:/ { s/ ecdsa_.*/ ECDSA/; s/ rsa_pss_.*/ RSA-PSS/; s/ rsa_pkcs1_.*/ RSA/ }' seen
  echo "$subject$(sed -n 's/^ALPN protocol:/ alpn/p; s/^Peer signature type: / /p' seen | tr -d '\n')"
}
