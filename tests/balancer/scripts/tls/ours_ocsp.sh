# ocsp-update asks again by itself, through a proxy if told. Clients keep the good status whatever wrong ones come.
. "$0/tls_lib.sh"
certificate root ec /CN=root
echo basicConstraints=CA:TRUE > ext; signed ca /CN=ca root -extfile ext
echo extendedKeyUsage=OCSPSigning > ext; signed deputy /CN=deputy ca -extfile ext
echo 'authorityInfoAccess=OCSP;URI:http://issuer.test' > ext; signed one /CN=one ca -set_serial 0x11 -extfile ext; cp ca.pem one.pem.issuer
printf 'V\t400101000000Z\t\t11\tunknown\t/CN=one\n' > index; : > empty
answer() { openssl ocsp -index "$1" -rsigner "$2.pem" -CA ca.pem -issuer ca.pem -serial "$3" -ndays 2 -respout "$4" >/dev/null 2>&1; }
answer index deputy 0x11 0; answer index ca 0x12 1; answer index one 0x11 2; answer empty ca 0x11 3; echo junk > 4
cat > proxy.py <<'P'
import http.server, itertools
turn = itertools.count()
class H(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path.startswith("http://issuer.test/M") else 404)
        self.send_header("content-type", "application/ocsp-response"); self.end_headers(); self.wfile.write(open(str(min(4, next(turn))), "rb").read())
http.server.HTTPServer(("127.0.0.1", 9001), H).serve_forever()
P
python3 proxy.py 2>/dev/null &
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9001' 2>/dev/null
serve '  log stdout format raw local0\n  ocsp-update.mode on\n  ocsp-update.mindelay 1\n  ocsp-update.maxdelay 1\n  ocsp-update.httpproxy 127.0.0.1:9001' \
  <<< '  bind 127.0.0.1:8443 ssl crt one.pem'
until_true grep -q '1 1$' lines
until_true eval 'api update ssl ocsp-response one.pem; grep -q "4 1$" lines'
hello -status; grep -o 'Cert Status.*' seen; head -5 lines
#> CN=one ECDSA
#> Cert Status: good
#> <OCSP-UPDATE> one.pem 1 "Update successful" 0 1
#> <OCSP-UPDATE> one.pem 4 "OCSP response check failure (it is about another certificate)" 1 1
#> <OCSP-UPDATE> one.pem 4 "OCSP response check failure (the certificate's issuer did not sign it)" 2 1
#> <OCSP-UPDATE> one.pem 4 "OCSP response check failure (the responder does not know the certificate)" 3 1
#> <OCSP-UPDATE> one.pem 4 "OCSP response check failure (it is no successful response)" 4 1
