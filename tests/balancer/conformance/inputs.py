"""Arguments and traffic. A new keyword that needs an argument stops the run until it has one here."""

import base64
import hmac
import struct

from engine import REPLIES, put, reply, request

# Extensions, HAProxy's internals, and actions that need a peer or end in silence.
LEFT_OUT = (
    r"internal\.|fcgi|spoe|quic|term_events|\w+_entity|.s\.debug_str|wt6|debug|"
    r"capture-re|ot-group|send-spoe|attach-srv|do-resolve"
    r"|silent-drop|set-bandwidth"
)
VARIES = (
    r"date|timer|unacked|rtt|cpu_|lat_|rand|uuid|pid|uptime|src_port|secret|session_(id|key)|"
    r"ssl_.c_unique|(fe|be|srv)_(sess|req)_rate|act_conn|id32|bytes_\w+_rate"
    r"|%(\{.*\})?(T\w*|t|tr\w?|ms|[cb]p|rt|lc|ac)\b"
)
SETTINGS = "tune.ssl.capture-buffer-size 900\n set-var proc.n int(7)\n set-var proc.s str(admin)"
COMMON = """userlist people
 group staff users ann
 user ann insecure-password a:b
cache store
 total-max-size 9
 process-vary on
http-errors pages
 errorfile 403 page.http
 errorfile 502 page.http
backend admin
 server s 127.0.0.1:9001
backend empty
"""
TABLE = (
    " stick-table type string len 40 size 999 expire 1h store "
    "gpc(2),gpc_rate(2,1h),gpt(2),conn_cnt,conn_cur,conn_rate(1h),sess_cnt,sess_rate(1h),"
    "http_req_cnt,http_req_rate(1h),"
    "http_err_cnt,http_err_rate(1h),http_fail_cnt,http_fail_rate(1h),bytes_in_cnt,"
    "bytes_out_cnt,bytes_in_rate(1h),bytes_out_rate(1h),glitch_cnt,glitch_rate(1h)\n"
)
put("page.http", reply("503 Later", "X-Page: 1\r\n", "later"))
put("page.txt", "for %[src] at 100%%\n")
for kind, keys in {
    "text": ["/a", "/admin", "/admin/x", "admin", "test", "shop.test", "www.shop.test", ".php", "admin", "1"],
    "reg": [r"^/(a)(.*)", r"\.php$", r"(?i)^SHOP", r"^(\d+)$"],
    "ip": ["10.0.0.0/8", "10.1.2.0/24", "10.1.2.3", "2001:db8::/32", "::ffff:192.168.0.0/112", "0.0.0.0/0"],
    "int": ["1", "0:9", "42:", ":-1"],
}.items():
    for out, form in ("str", r"v %d \1 "), ("int", "%d"), ("ip", "10.9.9.%d"):
        put(f"{kind}.{out}", "# a map\n\n" + "".join(f" {k}\t{form % i}\n" for i, k in enumerate(keys)))

TARGET = "/admin/x.php?a=1&b=x%20y&a=2"
HEADERS = (
    "a: 10.1.2.3, 7\r\nCookie: a=12; b=two\r\nA: 9\r\nAuthorization: Basic YW5uOmE6Yg==\r\nAccept-Encoding: gzip\r\n"
)
USUAL = (
    "Content-Type: text/plain\r\na: 10.4.5.6, 8\r\nSet-Cookie: a=34; Path=/\r\n"
    'Set-Cookie: b=5; Expires=Wed, 01 Jan 2070 00:00:00 GMT\r\nETag: "e"\r\n'
)
REPLIES.update(
    {
        "": reply(headers=USUAL),
        "404": reply("404 Gone Away", USUAL),
        "500": reply("500 Oh"),
        "garbage": "what?\r\n\r\n",
        "304": 'HTTP/1.1 304 Same\r\nETag: "e"\r\n\r\n',
        "chunked": f"HTTP/1.1 200 OK\r\n{USUAL}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nt: 1\r\n\r\n",
        "hints": "HTTP/1.1 103 Early Hints\r\na: 1\r\n\r\n" + reply(),
        "socket": "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: tcp\r\na: 1\r\n\r\n",
    }
)
_tlvs = b"".join(struct.pack(">BH", t, len(v)) + v for t, v in [(2, b"shop.test"), (5, b"id-1"), (0xEA, b"\x01vpce-1")])
PROXY = (
    b"\r\n\r\n\0\r\nQUIT\n\x21\x11"
    + struct.pack(">H8BHH", 12 + len(_tlvs), 10, 7, 7, 7, 127, 8, 8, 8, 4444, 9001)
    + _tlvs
)
ALIASES = (
    "B CC CS H HM HP HPO HQ HU HV ID OG ST T Ta Tc Td Th Ti Tl Tq TR Tr Ts Tt Tu Tw U ac b bc "
    "bi bp bq ci cp f fc fi fp ft hr hrl hs hsl lc ms pid r rc rt s sc si sp sq sslc sslv t tr "
    "trg trl ts tsc"
).split()

# Alternatives are separated by a blank. An empty one means "no argument".
FETCH_ARGUMENTS = {
    "distcc_.*": "ARGV",
    r"(re[qs]\.)f?hdr(_ip|_val)?": "a a,1 a,-2 host",
    r".*hdr_cnt": " a",
    r"s?hdr(_ip|_val)?": "a",
    r".*(cook|cookie)(_cnt|_val)?": " a b",
    r".*_names": " ;",
    r"urlp|url_param|urlp_val": " a b a,; A,,i",
    "req.body_param": " a b A,i",
    r".*payload": "0,4 1,0",
    r".*payload_lv": "3,1",
    "acl": "METH_POST,!FALSE",
    "bin": "00ff",
    "bool": "1",
    "env": "TZ NONE",
    "fc_pp_tlv": "0xea AUTHORITY",
    "ipv4": "10.0.0.1",
    "ipv6": "::1",
    "meth": "GET PURGE",
    "str": "x",
    "var": "proc.n txn.none,else",
    "query": " with_qm",
    r"ssl_c_._dn": " CN ou,-1 O emailAddress ,0,rfc2253",
    "http_auth_bearer": " a",
}
_maps = {
    f"map{method}{out}": " ".join(
        f"{kind}.{out[1:] if out in ('_int', '_ip') else 'str'}{d}" for d in ["", default][: 2 - (out == "_key")]
    )
    for out, default in [("", ",else"), ("_int", ",77"), ("_ip", ",10.0.0.77"), ("_key", "")]
    for method, kind in [
        ("_int", "int"),
        ("_ip", "ip"),
        ("_regm?", "reg"),
        ("_sub", "./text"),
        ("(_str|_beg|_end|_dir|_dom)?", "text"),
    ]
}  # 3.2.26 confuses map_sub and map_end of one file
CONVERTER_ARGUMENTS = {
    **_maps,
    "add|sub|mul|div|mod|and|or|xor": "3 -1 0 proc.n txn.none",
    "add_item": "';',proc.s ',',txn.none,x -,txn.none",
    "concat": "<,proc.n,> ,txn.none,x",
    "aes_gcm_...": "128,MTIzNDU2Nzg5MDEy,MTIzNDU2Nzg5MDEyMzQ1Ng==,txn.tag",
    ".e2dec": ".,1 -,2,1 ,4",
    "be2hex": ":,1 -,2,1",
    "bytes": "1 0,3 5,99 proc.n",
    "digest": "md5 sha256 sha3-256 sha512-256 blake2s256 ripemd160",
    "field|word": "1,: 2,/ -1,. 2,/,0 -2,.,2 -2,.,0 2,./,2 9,/ 1,','",
    "fix_tag_value": "35",
    "hmac": "sha256,a2V5 sha1,a2V5",
    "http_date": " 60 0,ms",
    "iif": "y,n",
    "ipmask": "24 24,48 255.0.255.0 32,64",
    "json": " ascii utf8 utf8s utf8p utf8ps",
    "json_query": "$.a $.n $.n,int $.f $.t $.z $.l $.l[1] $.o $.o.k $.d\\\\.e $",
    "jwt_(header|payload)_query": " $.alg $.exp,int $.aud $.ok",
    "jwt_verify": "HS256,key HS512,key none,key",
    "language": "de;en;fr-CH de;fr,xx",
    r"(.s_)?[lu]time": "%Y-%m-%dT%H:%M:%S%z %a_%b_%e_%j_%U_%V_%y_%Z_%s,3600 %F_%T.%3N_%N %c_%D_%I%p_%-d",
    ".trim": "/ 01",
    "mqtt_field_value": "connect,username",
    "param": "a b a,;",
    "protobuf|ungrpc": "1",
    "regsub": "a,b a,b,gi ^/,,g /+,/,g :[0-9]+$, x*,-,g ^,/p $,/ '(.)(.)','\\2\\1',g .,& ^.,,g '\\b',_,g "
    "'(q)?a','[\\1\\0]'",
    "rfc7239_field": "for proto host by",
    "secure_memcmp|strcmp": "proc.s proc.n txn.none",
    "set-var": "txn.w txn.w,ifnotempty",
    "unset-var": "txn.w",
    "sha2": " 224 512",
    "url_dec": " 1",
    "url_enc": " query",
    "when": "error !error normal processed",
    "crc32c?|djb2|sdbm|xxh.*": " 1",
    "has_ctl": "any http",
}  # in 3.2.26 a bare has_ctl changes every other converter without arguments


def _b(b):
    return base64.urlsafe_b64encode(b).rstrip(b"=").decode()


_jwt = _b(b'{"alg":"HS256"}') + "." + _b(b'{"exp":1900000000,"aud":["a", "b"],"ok":true}')
VALUES = [
    "",
    "0",
    "1",
    "-1",
    "42",
    "007",
    "+5",
    "12abc",
    "1.5",
    "0x1f",
    "1700000000",
    "1700000000123",
    "9223372036854775807",
    "99999999999999999999",
    "true",
    "admin",
    "Admin",
    "admin/s",
    "x, admin",
    '"a,b", admin',
    "/",
    "/admin",
    "/admin/",
    "/admin/x.php",
    "/ADMIN/X.PHP",
    "//admin//x",
    "/administrator",
    "/x/admin?y",
    "/admin;v=1",
    "/%61dmin+%2f?q=a+b",
    "100%",
    "%zz",
    "a%00b",
    "shop.test",
    "www.shop.test:8080",
    "myshop.test",
    "SHOP.test.",
    "https://shop.test/a",
    "10.1.2.3",
    "10.1.2.3:555",
    "10.1.2.3, 192.168.0.1",
    "010.1.2.3",
    "10.1",
    "192.168.0.1",
    "::ffff:10.1.2.3",
    "2001:DB8::1",
    "[2001:db8::1]:443",
    "2002:a01:203::1",
    "::10.1.2.3",
    "::1",
    "fe80::1%eth0",
    "unknown",
    "caf\xc3\xa9 \xf0\x9f\x99\x82",
    "CAF\xc3\x89",
    "caf\xe9",
    'a\tb "c" \\ #',
    "YWRtaW4=",
    "YWRtaW4",
    "a-_b",
    "a=1&b=&a=2;a=3",
    "de-CH,fr;q=0.9, en;q=0.8,*;q=0.1",
    "en;q=0,FR",
    "Wed, 01 Jan 2070 00:00:00 GMT",
    "for=10.1.2.3;proto=https;host=shop.test",
    'For="[2001:db8::1]:80";by=_x',
    '{"a":"x\\n\\u00e9\\/","n":12,"f":1.50,"t":true,"z":null,"l":[1, "b"],"o":{"k":""},"d.e":1}',
    '{"n":"12","a":"1","a":"2"',
    '{"n":1e3,"f":-0.1,"t":false}',
    *('{"n":%s}' % n for n in ("9e-3", "1e30", "-010", "0x1F", "+5")),
    _jwt + "." + _b(hmac.digest(b"key", _jwt.encode(), "sha256")),
    _jwt + ".",
    _jwt + ".AAAA",
]
_texts = [
    "admin",
    "/admin",
    "/admin/",
    "/",
    ".",
    ".php",
    "shop.test",
    ".shop.test",
    "shop.test:8080",
    "caf\xc3\xa9",
    "-1",
    "x, admin",
]
PATTERNS = {
    **{m: _texts for m in "str beg end sub dir dom".split()},
    "found": [""],
    "bool": [""],
    "bin": ["61646d696e", "2F"],
    "len": ["0", "5", "gt 5", "1:2"],
    "int": ["0", "42", "1:42", "42:", ":0", "ge 1", "lt 0", "le 7", "eq 12", "1-9", "1 42", "gt 1 lt 9"],
    "ip": [
        "10.1.2.3",
        "10.0.0.0/8",
        "10.1.2.9/24",
        "10.0.2.0/255.0.255.0",
        "0.0.0.0/0",
        "::/0",
        "2001:db8::/32",
        "::ffff:10.1.2.3",
        "::ffff:0:0/96",
        "8.0.0.0/6",
        "fe80::/10",
    ],
    "reg": [
        "^/admin(/|$)",
        r"\.(php|asp)$",
        "^$",
        ".*",
        "a{0,2}dmin",
        "a{,2}dmin",
        "a{ 1, 2 }dmin",
        "^[{,2}]",
        "ad?min|shop",
        "(?i)admin",
        "[[:upper:]]+",
        r"^(www\.)?shop\.test(:\d+)?$",
        r"^(?!/admin)",
        r"\Qshop.\E",
        "caf.$",
        r"caf\xc3",
        r"\badmin\b",
        "adm(in)*$",
        "[Aa]dmin",
        r"^\w+$",
        "(|x)admin",
    ],
}
CONDITIONS = (
    (
        "FALSE HTTP HTTP_1.0 HTTP_1.1 HTTP_2.0 HTTP_CONTENT HTTP_URL_ABS HTTP_URL_SLASH "
        "HTTP_URL_STAR LOCALHOST METH_CONNECT METH_DELETE METH_GET METH_HEAD METH_OPTIONS "
        "METH_POST METH_PUT METH_TRACE RDP_COOKIE REQ_CONTENT TRUE WAIT_END"
    ).split()
    + ["!METH_GET || ! HTTP_1.1 HTTP", "! ! METH_GET", "!!METH_GET"]
    + [
        "{ %s }" % c
        for c in [
            "method get",
            "method -i get post",
            "method GET purge",
            "method -i purge",
            "method -m str GET",
            "method -m reg ^P",
            "method,lower get",
            "path_beg,url_dec /admin",
            "path_beg,lower /admin",
            "path,url_dec -m beg /admin",
            "path_end -m str .php",
            "path -m beg /admin/ -m str /x",
            "path_beg /x -i /admin",
            "path_beg /x or path_beg /admin",
            "hdr_beg(host),lower shop",
            "hdr(host),lower shop.test",
            "hdr(host) -i -m end .test",
            "hdr(host) eq shop.test",
            "hdr(a) -m found",
            "hdr(a) -m len 0",
            "hdr(a)",
            'hdr(a) ""',
            "hdr -m sub admin",
            "hdr_cnt(a) gt 1",
            "hdr_cnt(a)",
            "hdr_val(a) gt 5",
            "hdr_val(content-length) gt 3",
            "hdr_ip(a) 10.0.0.0/8",
            "hdr_ip(a,-1) 10.0.0.0/8",
            "req.hdr_ip(a) -m found",
            "hdr(a) -m ip 10.0.0.0/8",
            "hdr(a),lower,map(text.str) -m found",
            "hdr(a) -M -f text.str",
            "urlp(a) 2",
            "urlp(a) -m found",
            "urlp_val(a) gt 1",
            "urlp -m sub x",
            "urlp_reg(b) ^x.y$",
            "req.cook(a) 2",
            "req.cook -m sub admin",
            "req.cook(a) -m found",
            "query -m found",
            "query -m sub a=",
            "http_auth(people)",
            "http_auth_group(people) staff",
            "req.ver 1.0",
            "src -m str 127.0.0.1",
            "src -m beg 127.",
            "src localhost",
            "src 127.1",
            "hdr(connection) -i upgrade",
            "hdr(connection) -i close keep-alive",
            "hdr(upgrade) -m found",
            "hdr(transfer-encoding) chunked",
            "hdr(te) -m found",
            "hdr(expect) -m found",
            "hdr_cnt(host) eq 1",
            "hdr_cnt(content-length) gt 1",
            "req.body_size gt 3",
            "var(proc.n) -m int 7",
            "var(proc.n) -m str 7",
            "var(proc.s) -m bool",
            "ssl_fc 0",
            "ssl_fc,not",
            "ssl_fc eq 1",
            "ssl_c_verify 0",
            "ssl_c_used 0",
            "always_true 0",
            "nbsrv(empty) lt 1",
            "nbsrv(admin)",
            "sc0_tracked",
            "path,length gt 6",
            "dst_port 1:65535",
            "path -i -f /dev/null",
        ]
    ]
)
REQUESTS = (
    [
        request(t)
        for t in [
            "/",
            "/?",
            "/admin",
            "/Admin/",
            TARGET,
            "//admin/../x",
            "/%61dmin/x",
            "/x?/admin/",
            "/admin;a=5?b",
            "/x?a",
            "/x?a=&A=3",
            "/x?b=x+y;a=2",
            "/x?ba=1&&a=%32",
            "/x?b=1?a=2",
            "/x?a[]=1&%61=2",
            "/x#admin",
            "/caf\xc3\xa9",
            '/x?a={"b"|^}',
            "http://shop.test",
            "http://shop.test?a=2",
            "HTTP://shop.test:80/admin?a=1",
            "https://u:p@shop.test/admin",
            "http://other.test/admin",
        ]
    ]
    + [request("/admin", host=h) for h in ["SHOP.test:80", "shop.test.", "[::1]:81", "", None, "a_b.test"]]
    + [
        request("http://10.1.2.3:81/x", host="10.1.2.3:81"),
        request(version="1.0", host=None),
        request("*", method="OPTIONS"),
        request("shop.test:443", method="CONNECT", host="shop.test:443"),
    ]
    + [request(method=m) for m in ("get", "PURGE", "DELETE")]
    + [
        request(headers=h + "\r\n")
        for h in [
            "a:",
            "a: ,",
            "a: 1,,admin ,",
            'a: "x,admin", 6',
            'a: "x, admin',
            "a: x\r\nA:\tadmin \r\na: 7",
            "a: x\r\n admin",
            "a: 10.1.2.3:555",
            "a: unknown, 10.1.2.3",
            "a: 10.1.2.3, unknown",
            "a: [2001:db8::1]:1, ::ffff:10.1.2.3",
            "a: 10.1.2.3 x",
            "a: -6x",
            "a: Bearer t",
            "Cookie: a=1; a=2",
            "Cookie: b=1\r\nCookie: a=2",
            "Cookie: a = 2 ;b",
            'Cookie: a="x;y"; b=x,a=2',
            "Cookie: A=1; a=; b==",
            'Cookie: b={"k":"v, w"}; a=admin',
            'Cookie: b=5"; a=admin',
            "Cookie: $Version=1; x; a=x y",
            "Authorization: Basic YW5uOmE6Yg==",
            "Authorization: basic  YW5uOmE6Yg==",
            "Authorization: Basic YW5uOmE6Yg",
            "Authorization: Basic YW5u",
            "Authorization: bearer t.u",
            'Authorization: Digest a="b", c=d',
            "Proxy-Authorization: Basic YW5uOmE6Yg==",
            "Connection: keep-alive, Upgrade\r\nUpgrade: tcp",
            "Upgrade: tcp",
            "Connection: close, a\r\na: 1\r\nTE: gzip, trailers",
            "Host: shop.test",
            "Content-Length: 0\r\nContent-Length: 0",
        ]
    ]
    + [
        request("/x", h, "POST", b)
        for h, b in [
            ("", "a=1&b=x+y%21&a=2"),
            ("", '{"a":1}\n'),
            ("", "A=1;b=2\r\n"),
            ("Transfer-Encoding: chunked\r\n", "2\r\na=\r\n5\r\n1&b=2\r\n0\r\n\r\n"),
        ]
    ]
)
RESPONSES = [*REPLIES.values(), "HTTP/1.0 200\r\n\r\nold"] + [
    reply(headers=h + "\r\n")
    for h in [
        "a:",
        "a: x\r\n y",
        "Set-Cookie: a=1, b=2",
        "Set-Cookie: x=1; a=2",
        'Set-Cookie: a="q;r"; Secure',
        "Set-Cookie: a=1\r\nSet-Cookie: a=",
        "Set-Cookie2: a=1",
        "Connection: keep-alive\r\nKeep-Alive: timeout=5",
    ]
]

TRAFFIC = {
    "get": [request(TARGET, HEADERS), request("/")],
    "post": [
        request(
            "/a//b/../%7e%2f/./c/?z=1&a",
            "X-Forwarded-For: 10.0.0.1\r\nCookie: k=s; a=s~1; z=1\r\nx_y: 1\r\n",
            "POST",
            "a=1",
        )
    ],
    "head": [request("/admin?", method="HEAD")],
    "absolute": [request("http://shop.test/admin?q")],
    "old": [request("/admin", version="1.0", host=None)],
    "socket": [request("/s", "reply: socket\r\nConnection: upgrade\r\nUpgrade: tcp\r\n")],
    **{
        r: [request("/" + r, f"reply: {r}\r\nAccept-Encoding: deflate, gzip;q=0.5\r\n")]
        for r in ("404", "500", "304", "garbage", "chunked", "hints")
    },
    "bad": ["no request\r\n\r\n"],
}
_redirects = [
    " location /n",
    " location https://%[hdr(host)]%[capture.req.uri] code 301",
    " prefix /p",
    " prefix / drop-query append-slash",
    " prefix /p append-slash",
    " scheme https code 308",
    " location /n?x keep-query",
    " location /n set-cookie k=1 code 303",
    " location /n clear-cookie k=",
    " location %[var(txn.none)] ignore-empty",
]
_replies = [
    "",
    " status 429",
    " status 204",
    " status 404 default-errorfiles",
    " errorfile page.http",
    " status 403 errorfiles pages",
    " status 418 content-type a/b lf-file page.txt hdr x %[src] hdr y %[var(txn.none)]",
    ' content-type a/b string "a\\nb"',
    " status 401 hdr x 1",
]
ACTION_ARGUMENTS = {
    "(add|set)-header": [
        ' a "%[src] x"',
        " a %[var(txn.none)]",
        " a %[hdr(a)]",
        " Host other.test",
        " Connection close",
        " Cookie n=1",
        ' a " %{+Q}[src]  b "',
    ],
    "del-header": [
        " A",
        " host",
        " set- -m beg",
        " ie -m end",
        " oo -m sub",
        " ^A -m reg",
        " content-length",
        " connection",
        " upgrade",
    ],
    "replace-(header|value)": [
        r" a ^(\d+)(.*) \2-\1-%[src]",
        r' Set-Cookie (.*) "\1; Secure"',
        r" host shop(.*) new\1",
        r" Cookie A=(.*) \1",
        ' a 7 ""',
    ],
    "replace-(path|pathq|uri)": [
        r" ^/admin/?(.*) /\1",
        r" (.*) /p\1",
        r" /admin(.*) \1",
        r" ADMIN /y",
        r" ([^?]*)(\?.*)? \1/z\2",
    ],
    "set-(path|pathq|uri)": [
        " /n%[path]",
        " /n?m",
        " %[var(txn.none)]",
        " http://other.test/n",
        " %[path,regsub(^/admin,)]",
    ],
    "set-query": [" %[query]&n=1", " %[var(txn.none)]"],
    "set-method": [" PUT", " GET"],
    "set-status": [s + " if { status 200 404 502 }" for s in (" 404", " 200", " 299 reason Fine", " 204")],
    "normalize-uri": [
        " " + n
        for n in (
            "fragment-strip,path-merge-slashes,path-strip-dot,path-strip-dotdot,path-strip-dotdot "
            "full,percent-decode-unreserved,percent-to-uppercase strict,query-sort-by-name"
        ).split(",")
    ],
    "redirect": _redirects,
    "return": _replies,
    "deny": _replies + [" deny_status 429"],
    "tarpit": [" if METH_POST\n timeout tarpit 1ms", " deny_status 429 if METH_POST\n timeout tarpit 1ms"],
    "auth": ["", ' realm "a b"'],
    "early-hint": [" link %[path]"],
    "capture": [" src len 7", " src id 0"],
    "(add|del)-acl|del-map": ["(virt@m@N) k"],
    "set-map": ["(virt@m@N) k %[src]"],
    "cache-.*": [" store"],
    "pause": [" 1"],
    "sc-add-gpc|sc-set-gpt": ["(1,0) 5"],
    "sc-inc-gpc": ["(1,0)"],
    "sc-inc-gpc.": ["(0)"],
    "sc-set-gpt0": ["(0) int(3)"],
    "track-sc": ["1 str(k) table f@N", "0 str(k) table f@N"],
    "set-(src|dst)": [" ipv4(127.3.3.3)", " ipv6(::1)", " hdr(x-forwarded-for)"],
    "set-...-port|set-priority.*": [" int(9)"],
    "set-.*(mark|tos)|set-nice|set-retries": [" 4"],
    "set-log-level": [" silent", " err"],
    "set-timeout": [" server 3s", " client 3s", " tunnel 3s"],
    "set-var": ["(sess.v) src"],
    "set-var-fmt": ["(sess.v) %ci:%f"],
    "unset-var": ["(sess.v)"],
    "switch-mode": [" http"],
    "strict-mode": [" off"],
    "use-service": [" prometheus-exporter if FALSE"],
    "wait-for-body": [" time 1s", " time 1s at-least 2"],
}
_after = " ;; http-response set-header r 1 ;; http-after-response set-header z %[status]"
_two = " ;; server s 127.0.0.1:9000 cookie s ;; server t 127.0.0.1:9001 cookie t"
# Where (frontend, backend, defaults), and the lines.
DIRECTIVES = (
    [
        ("fbd", "option " + o)
        for o in [
            "forwardfor",
            "forwardfor if-none",
            "forwardfor except 127.0.0.2 header X-Real",
            "originalto",
            "forwarded",
            "forwarded proto host by for",
            "httpclose",
            "http-server-close",
            "http-pretend-keepalive",
            "checkcache",
            "logasap",
            "dontlog-normal",
            "dontlognull",
            "http-ignore-probes",
            "http-buffer-request",
            "http-restrict-req-hdr-names delete",
            "http-restrict-req-hdr-names reject",
            "http-drop-response-trailers",
            "accept-unsafe-violations-in-http-request",
            "accept-unsafe-violations-in-http-response",
            "http-no-delay",
            "abortonclose",
        ]
    ]
    + [("fb", "redirect" + r) for r in _redirects]
    + [
        ("bd", "cookie " + c)
        for c in [
            "k insert",
            "k insert indirect nocache",
            "k insert postonly httponly secure domain .shop.test attr SameSite=Lax",
            "a prefix",
            "a rewrite",
            "a insert preserve indirect",
            "a insert indirect",
            "a",
        ]
    ]
    + [
        ("b", f"balance {b}{h}{_two}")
        for b in [
            "source",
            "uri",
            "uri whole",
            "uri path-only depth 1",
            "hdr(host)",
            "url_param a check_post",
            "hash path",
        ]
        for h in ("", " ;; hash-type consistent", " ;; hash-type map-based djb2 avalanche")
    ]
    + [
        ("fbd", t)
        for t in [
            "compression algo gzip deflate",
            "compression algo gzip ;; compression type text/html",
            "compression algo gzip ;; compression offload",
            "errorfile 502 page.http ;; errorfile 400 page.http",
            "errorfiles pages",
            "errorloc 502 /e",
            "errorloc303 400 /e",
            "http-error status 502 content-type a/b lf-string %[src]:%[path]",
            "http-error status 400 content-type a/b string no",
            "monitor-uri /admin",
            "unique-id-format %ci%[path] ;; unique-id-header a",
            "http-send-name-header a",
            "http-send-name-header Host",
            "stats uri /admin ;; stats auth bob:x",
            "retries 2 ;; retry-on all-retryable-errors",
            "retries 1 ;; retry-on 404 junk-response",
            "http-request deny if { path_beg /admin }" + _after,
            "http-request return status 200" + _after,
            "http-request redirect location /n" + _after,
            "http-request auth" + _after,
            "http-response deny" + _after,
            "tcp-request inspect-delay 1s ;; tcp-request content reject if { path_beg /admin }",
            "error-log-format row@N~error=%ci",
            "source 127.0.0.9",
        ]
    ]
    + [
        ("f", t)
        for t in [
            "monitor-uri /admin ;; monitor fail if { nbsrv(empty) lt 1 }" + _after,
            "monitor-uri /admin ;; http-request deny",
            "capture cookie a len 20 ;; capture request header a len 5 ;; capture response header set-cookie len 30",
            "use_backend %[path,word(1,/)]",
            "use_backend %[path,word(9,/)] ;; use_backend admin",
            "use_backend empty" + _after,
            "http-request set-path /x ;; use_backend admin if { path /x }",
            "option forwardfor ;; use_backend admin if { hdr(x-forwarded-for) -m found }",
            "option forwardfor ;; http-request del-header x-forwarded-for",
            "option forwardfor ;; http-request set-src hdr(x-forwarded-for)",
            "http-request allow ;; redirect location /n",
            "stats uri /admin ;; http-request deny",
            "stats uri /admin ;; stats auth bob:x ;; http-request allow",
            "stats uri /admin ;; stats auth bob:x ;; redirect scheme https",
            "http-request set-header host n.test ;; http-request set-header u %[url]%[base]",
        ]
    ]
    + [
        ("b", t)
        for t in [
            "http-request cache-use store ;; http-response cache-store store" + _after,
            "stick on src table f@N" + _two,
            "stick store-response res.cook(a) table f@N ;; stick match req.cook(a) table f@N" + _two,
            "use-server t if { path_beg /admin }" + _two,
            "dispatch 127.0.0.1:9001",
            "server s 127.0.0.1:9000 redir http://n.test",
            "cookie k insert ;; ignore-persist if METH_POST" + _two,
            "cookie k insert dynamic ;; dynamic-cookie-key x ;; server s 127.0.0.1:9000",
            "cookie k ;; force-persist if TRUE ;; server s 127.0.0.1:9000 cookie s disabled",
            "http-request set-dst-port int(9001) ;; server s 0.0.0.0:0",
            "stats uri /admin ;; stats http-request deny if !METH_HEAD",
            "cookie k insert ;; http-response replace-header set-cookie (.*) \\1;x",
            "cookie k insert ;; http-after-response replace-header set-cookie (.*) \\1;x",
            "cookie k insert indirect ;; http-request set-header n %[req.cook(k)]",
        ]
    ]
)
# A frontend's lines with a backend's.
PAIRS = [
    ("stats uri /admin", "http-request deny"),
    ("stats uri /admin", "http-request set-path /n%[path]"),
    ("stats uri /n", "http-request set-path /n"),
    ("option forwardfor if-none", "option forwardfor"),
    ("option forwardfor header f", "option forwardfor header b"),
    ("option forwardfor except 127.0.0.0/8", "option forwardfor"),
    ("option forwardfor", "http-request set-header n %[hdr(x-forwarded-for)]"),
    ("http-request allow", "http-request deny"),
    ("http-response set-header n f", "http-response allow"),
    ("http-after-response set-header n f", "http-after-response allow"),
    ("http-response add-header n f", "http-response add-header n b"),
    ("errorfile 403 page.http", "http-request deny"),
    ("errorloc 502 /f", "errorloc 502 /b"),
    ("http-response set-header n f" + _after, "http-request return status 200"),
    ("compression algo gzip", "compression type text/html"),
    ("compression algo gzip", "compression algo deflate"),
    ("compression algo gzip", "http-response set-header cache-control no-transform"),
    ("unique-id-format %ci ;; unique-id-header n", "http-request set-header m %[hdr(n)]"),
    ("mode tcp", "http-request deny if { path_beg /admin } ;; option forwardfor"),
    ("http-request set-var(req.x) path", "http-response set-header n %[var(req.x)]"),
    (
        "mode tcp ;; tcp-request inspect-delay 1s ;; "
        "tcp-request content switch-mode http if HTTP ;; http-request deny if { path_beg /admin }",
        "option forwardfor",
    ),
]
_body = "option http-buffer-request ;; "
SIZED = [
    "option forwardfor",
    "http-request set-header a %[req.fhdr(a)]",
    "http-request set-var(txn.a) req.fhdr(a) ;; http-request del-header a ;; "
    'http-request add-header b "t %[var(txn.a)]."',
    r"http-request replace-header a (.*) \1.",
    r"http-request replace-value a (.*) \1.",
    "http-request set-query %[query]&z",
    "http-request set-path /n",
    "http-request set-uri /n%[url]",
    r"http-request replace-uri (.*) /n\1",
    r"http-request replace-path (.*) /n\1",
    "http-request redirect scheme https",
    "http-request redirect location https://n.test%[pathq]",
    "http-request redirect location /n%[capture.req.uri]",
    "http-request redirect prefix /n",
    "http-request normalize-uri query-sort-by-name",
    "http-response set-header a %[res.fhdr(a)]",
    r"http-response replace-header a (.*) \1.",
    _body + "http-request return content-type t lf-string %[req.body]",
    _body + "http-request set-var-fmt(txn.a) %[req.body] ;; http-request set-header n %[var(txn.a),length]",
    _body + "http-request deny if { req.body -m reg ^a=(x|y)*$ }",
    _body + "http-request set-header n %[req.body_param(a),length]",
    "http-request return content-type t file big.html",
    "http-request return content-type t lf-file big.html",
    "errorfile 403 big.http ;; http-request deny",
    "unique-id-format %[req.fhdr(a),bytes(0,400)] ;; unique-id-header n",
    "http-request capture req.fhdr(a) len 20000 ;; http-request set-header n %[capture.req.hdr(0),length]",
    *[
        f"http-request set-header n %[req.fhdr(a),{c},length]"
        for c in "lower base64 hex url_dec url_enc json regsub(x,y,g) concat(z) b64dec".split()
    ],
    *[
        f"description {count} rules ;; "
        + "".join(rule % i + " ;; " for i in range(count))
        + "http-request deny if { hdr(host),regsub(:80,) shop.test }"
        for count in (40, 300)
        for rule in (
            "http-request deny if { hdr(host),regsub(:80,) h%d }",
            "http-request deny if !{ ssl_c_err 1 } { hdr(host),regsub(:80,) h%d }",
            "http-request replace-value host ^h%d$ x",
            "http-request replace-header host (.*)|%d \\1",
            "http-request deny if { hdr(a),lower -m len %d }",
        )
    ],
]
# Health checks. @H stands for the header that chooses the reply.
CHECK_REPLIES = {
    "up": reply(headers="a: Ready, x\r\n", body='{"status":"UP"}'),
    "moved": reply("302 Found"),
    "empty": "HTTP/1.1 204 None\r\n\r\n",
    "old": "HTTP/1.0 200 OK\r\n\r\nUP",
    "late": reply(body="x" * 20000 + "UP"),
    "early": reply(body="UP" + "x" * 40000),
    "split": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nU\r\n1\r\nP\r\n0\r\n\r\n",
    "many": reply(headers="a: 1\r\n" * 120),
    "lf": "HTTP/1.0 200 OK\ncontent-length: 2\n\nUP",
    "short": "HTTP/1.0 200 OK\r\nContent-Length: 40\r\n\r\nUP\r\n",
    "surplus": "HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\nUP\r\n",
    "bare": "HTTP/1.0 200 OK\r\n",
    "blank": reply(headers="a b: 1\r\n"),
    **{k: REPLIES[k] for k in ("404", "500", "garbage", "hints")},
}
CHECKS = [
    "option httpchk ;; http-check send meth GET uri /h ver HTTP/1.1 hdr host a hdr reply @H" + e
    for e in ["", " ;; http-check disable-on-404", " ;; option accept-unsafe-violations-in-http-response"]
    + [
        " ;; http-check expect " + x
        for x in [
            "status 200-204,404",
            "! rstatus ^5",
            "string UP",
            "! string UP",
            r"rstring \"UP\"}$",
            "hdr name a value -m beg Ready",
            "fhdr name -m reg ^A value -m end x",
            "status 200 ;; http-check expect string UP",
            "string-lf %[str(UP)]",
            "ok-status L7OKC status 404",
        ]
    ]
] + [
    r"option tcp-check ;; tcp-check send GET\ /\ HTTP/1.0\r\nreply:\ @H\r\n\r\n ;; " r"tcp-check expect " + x
    for x in ["string UP", "! string 500", r"rstring ^HTTP/1..\ [23]", "binary 5550", "rbinary ^48"]
]
