# ocsp-update: the balancer asks the issuer for each certificate's status, and takes only what that issuer signed of it.
# Also what else of TLS came after 2.6.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"; certificate stranger ec "/CN=Test CA"
number=10
for name in good forged untyped gone revoked off; do
  printf 'authorityInfoAccess=OCSP;URI:http://127.0.0.1:9001/%s\nsubjectAltName=DNS:%s,IP:10.0.0.1,URI:a://b\n' $name $name > ext
  signed $name /CN=$name ca -set_serial 0x$((++number)) -extfile ext; cat ca.pem >> $name.pem
  echo "$name.pem [ocsp-update $([ $name = off ] && echo off || echo on)]" >> list
done
printf 'V\t400101000000Z\t\t%s\tunknown\t/CN=%s\n' 11 good 12 forged > index
printf 'R\t400101000000Z\t200101000000Z\t15\tunknown\t/CN=revoked\n' >> index
cat > issuer.py <<'P'
import base64, http.server, subprocess, urllib.parse
class H(http.server.BaseHTTPRequestHandler):
    def do_GET(self): self.say(base64.b64decode(urllib.parse.unquote(self.path.split("/", 2)[2])))
    def do_POST(self): self.say(self.rfile.read(int(self.headers["content-length"])))
    def say(self, question):
        name = self.path.split("/")[1]; open("question", "wb").write(question)
        subprocess.run(f"openssl ocsp -index index -CA ca.pem -ndays 2 -respout answer -rsigner {'stranger' if name == 'forged' else 'ca'}.pem"
            " -reqin question", shell=True, capture_output=True)
        body = open("answer", "rb").read(); self.send_response(404 if name == "gone" else 200)
        if name != "untyped": self.send_header("content-type", "application/ocsp-response")
        self.send_header("content-length", len(body)); self.end_headers(); self.wfile.write(body)
http.server.HTTPServer(("127.0.0.1", 9001), H).serve_forever()
P
python3 issuer.py 2>/dev/null &
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9001' 2>/dev/null
serve '  log stdout format raw local0\n  tune.ssl.capture-buffer-size 999' <<'L'
frontend f
  bind 127.0.0.1:8443 ssl alpn h2,http/1.1 crt-list list ca-file ca.pem verify optional
  http-request return content-type text/plain lf-string "said %[ssl_fc_curve] %[ssl_c_r_dn] %[ssl_c_san] %[ssl_fc_sigalgs_bin,hex] %[ssl_fc_supported_versions_bin,hex] %[ssl_fc_early_rcvd] %[fs.id] %[fc_nb_streams] %[fc_settings_streams_limit]\n"
listen passed
  mode tcp
  bind 127.0.0.1:8444
  log global
  log-format "said %[var(txn.a)] %B"
  tcp-request inspect-delay 60s
  tcp-request content set-var-fmt(txn.a) "%[req.ssl_cipherlist,bytes(0,2),hex] %[req.ssl_sigalgs,hex] %[req.ssl_supported_groups,hex] %[req.ssl_keyshare_groups,hex]" if { req.ssl_hello_type 1 }
  server s 127.0.0.1:8443
L
asked() { [ "$(grep -c '^<OCSP' lines)" -ge "$1" ]; }
until_true asked 5; api update ssl ocsp-response good.pem; until_true asked 6
api update ssl ocsp-response none.pem; api update ssl ocsp-response
api show ssl ocsp-updates | cut -d'|' -f2,5- | sed 's/ (.*//' | sort
for name in good forged revoked off; do hello -status -servername $name; grep -o 'Cert Status.*' seen; done
api show ssl ocsp-response good.pem | grep -o 'Cert Status.*'
api show ssl ocsp-response base64 good.pem | base64 -d | openssl ocsp -respin - -text -noverify | grep -o 'Cert Status.*'
api dump ssl cert good.pem | grep BEGIN
api show ssl sni | cut -f1-5 | grep -E '^#|good' | uniq
printf 'GET / HTTP/1.0\r\n\r\n' | openssl s_client -quiet -connect 127.0.0.1:8444 -cert good.pem -tls1_3 -groups P-256:X25519 -sigalgs ECDSA+SHA256 2>/dev/null | grep said
get -k --http2 --curves X25519 https://127.0.0.1:8443/{1,2} | awk '{ print $2, $(NF-2), $(NF-1), $NF }'
finish; grep '^<OCSP.*good' lines; grep ^said lines | cut -d' ' -f1-5
#words> No such certificate is loaded. 'show ssl cert' lists the names.
#> Can't send ocsp request for none.pem!
#> 'update ssl ocsp-response' expects a filename
#>  Path | Successes | Failures | Last Update Status | Last Update Status
#>  forged.pem | 0 | 1 | 4 | OCSP response check failure
#>  gone.pem | 0 | 1 | 2 | HTTP error
#>  good.pem | 2 | 0 | 1 | Update successful
#>  revoked.pem | 1 | 0 | 1 | Update successful
#>  untyped.pem | 0 | 1 | 3 | Missing "ocsp-response" header
#> CN=good ECDSA
#> Cert Status: good
#> CN=forged ECDSA
#> CN=revoked ECDSA
#> Cert Status: revoked
#> CN=off ECDSA
#> Cert Status: good
#> Cert Status: good
#> -----BEGIN PRIVATE KEY-----
#> -----BEGIN CERTIFICATE-----
#> -----BEGIN CERTIFICATE-----
#> # Frontend/Bind	SNI	Negative Filter	Type	Filename
#> f/haproxy.cfg:15	good	-	ecdsa	good.pem
#> f/haproxy.cfg:15	*	-	ecdsa	good.pem
#> said SECP256R1 /CN=Test CA DNS:good, IP Address:10.0.0.1, URI:a://b 0403 0304 0 0 1 1
#> X25519 1 1 100
#> X25519 3 1 100
#> <OCSP-UPDATE> good.pem 1 "Update successful" 0 1
#> <OCSP-UPDATE> good.pem 1 "Update successful" 0 2
#> said 1302 0403 0017001D 0017
