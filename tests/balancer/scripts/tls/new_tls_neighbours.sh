# One client's token has a wrong signature. The TLS connections of the other clients go on.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate site ec /CN=site
base64url() { base64 -w0 | tr '/+' '_-' | tr -d =; }
for key in right wrong; do
  openssl genrsa -out $key.key 2>/dev/null
  token=$(printf '{"alg":"RS256"}' | base64url).$(printf '{"sub":"a"}' | base64url)
  printf %s "$token.$(printf %s "$token" | openssl dgst -sha256 -sign $key.key | base64url)" >$key.jwt
done
openssl rsa -in right.key -pubout -out right.pub 2>/dev/null
serve <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request return status 401 unless { http_auth_bearer,jwt_verify(RS256,"right.pub") -m int 1 }
  http-request return status 200
C
python3 - <<'P'
import http.client, ssl

def get(client, key):
    client.request("GET", "/", headers={"authorization": "Bearer " + open(key + ".jwt").read()})
    response = client.getresponse()
    response.read()
    return response.status

good, other = (http.client.HTTPSConnection("127.0.0.1", 8443, context=ssl._create_unverified_context()) for _ in "12")
print({(get(good, "right"), get(other, "wrong"), get(good, "right")) for _ in range(10)})
P
finish
#> {(200, 401, 200)}
