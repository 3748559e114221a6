# crm_report masks the secrets of each file that it takes, and only its owner can read the result.
# shellcheck shell=bash
mkdir -p etc/{haproxy,corosync}; cp -a /etc/{passwd,group,ld.so.cache,alternatives} etc
cat >etc/haproxy/haproxy.cfg <<'X'
global
  cluster-secret "HIDE HIDE"
  setenv SHOW HIDE
  lua-load SHOW.lua HIDE
userlist SHOW
  user SHOW insecure-password HIDE\ HIDE groups SHOW
  user b password $5$HIDE
listen l
  stats   auth   SHOW:HIDE
  # stats auth "old:HIDE HIDE"
  dynamic-cookie-key 'HIDE'
  acl a req.hdr(X-Api-Key) -m str HIDE HIDE
  acl b urlp(token) HIDE
  acl c path_beg /SHOW
  http-request set-header Authorization "Digest HIDE"
  http-request set-header X-Auth-Token HIDE
  http-request set-var(txn.secret) str(HIDE)
  http-request deny unless { var(txn.t),jwt_verify(txn.alg,"HIDE") 1 }
  http-request set-header a %[path,hmac(sha256,HIDE)]
  http-request lua.SHOW HIDE
  http-request set-header X-Auth-Token-V2 HIDE
  http-request set-var(txn.signingkey) str(HIDE)
  set-param DB_PASS_RO HIDE
  stats auth "SHOW SHOW:HIDE"
  command SHOW -token HIDE
  http-check send hdr Cookie HIDE
  option httpchk GET /SHOW HTTP/1.1\r\nAuthorization:\ Basic\ HIDE
  tcp-check send AUTH\ HIDE\r\n
X
printf 'totem {\n  key: HIDE\n  token: SHOW\n  keyfile: SHOW\n}\n' >etc/corosync/corosync.conf
cat >a.log <<'X'
<nvpair name="secret_key" value="HIDE"/> <nvpair value="HIDE" name="snmp_priv_passwd"/> <op transition-key="SHOW"/>
<nvpair name="options" value="user=SHOW,pass=HIDE"/> <nvpair name="url" value="https://hooks.example.org/HIDE"/>
params ip=SHOW community=HIDE api_token='HIDE HIDE' password="HIDE\" HIDE" own=HIDE
totem.key (str) = HIDE
runtime.config.totem.token (u32) = SHOW
GET http://SHOW:HIDE@host/?access_token=HIDE {"client_secret": "HIDE"} eyJHIDE.HIDE.HIDE
-----BEGIN EC PRIVATE KEY-----
HIDE
-----END EC PRIVATE KEY-----
X
ln -s "$PROGRAM" buoy; touch r.tar.gz
mount --bind etc /etc && mount -t tmpfs none /run || exit
./buoy crm_report -f 2000-01-01 --no-search -l a.log -p own r >/dev/null; tar xf r.tar.gz
./buoy crm_report -f 2000-01-01 --no-search --as-directory d >/dev/null
grep -rh HIDE r
echo "lost: $(($(cat etc/{haproxy,corosync}/* a.log | grep -o SHOW | wc -l) - $(grep -ro SHOW r | wc -l)))"
stat -c %a r.tar.gz d/*/* | uniq
grep -c "^$(./buoy --version)" r/*/report.txt
mkdir -p state/cib; cp etc/haproxy/haproxy.cfg other.cfg
cat >state/cib/cib.xml <<X
<cib><configuration><resources><primitive id="lb" class="ocf" provider="heartbeat" type="haproxy"><instance_attributes>
<nvpair name="conffile" value="$PWD/other.cfg"/><nvpair name="passwd" value="HIDE"/></instance_attributes></primitive>
</resources></configuration><status><change_history>HIDE</change_history></status></cib>
X
BUOY_STATE=state ./buoy report b >/dev/null; tar xf b.tar.gz
grep -r HIDE b
cmp b/*/haproxy{,-lb}.cfg; grep -c passwd b/*/stored-cib.xml; grep -o "^[A-Z][A-Za-z]*" b/*/status.txt
#> lost: 0
#> 600
#> 1
#> 1
#> UNKNOWN
#> Cause
