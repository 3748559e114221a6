"""What a seed stands for: a frontend with rules, a backend with servers of both versions, and exchanges."""
import random
from types import SimpleNamespace

from peers import HOST, SERVER_PORT

SLOTS = 3
OTHER_HOST = "127.0.0.2"

# N stands for the seed.
OPTIONS = [
    "option forwardfor", "option forwardfor header X-From if-none", "option http-server-close",
    "http-send-name-header x-server", "cookie SRV insert indirect nocache", "cookie SRV prefix",
    "option http-buffer-request", "http-request wait-for-body time 30s", "http-response wait-for-body time 30s",
]
RULES = [
    "http-request set-header x-set %[path]", "http-request add-header x-key added", "http-request del-header x-one",
    "http-request replace-header x-one (.*)e \\1", "http-request set-path /new%[path]",
    "http-request set-query %[query]&more=1", "http-request set-header host other.test",
    "http-request set-header x-facts %[req.ver],%[method],%[url],%[base],%[req.cook(o)]",
    "http-request set-header x-mapped %[req.fhdr(x-key),map(virt@mapN,none)]",
    "http-request deny if { req.fhdr(x-key),map(virt@mapN) -m str deny }",
    "http-request redirect prefix /moved if { urlp(u) 1 }",
    "http-request return status 202 content-type text/plain lf-string %[path] if { urlp(u) 2 }",
    "http-response set-header x-facts %[status],%[res.ver],%[srv_name],%[bc_http_major]",
    "http-response del-header x-one", "http-response replace-value x-multi 1 one",
    "http-response set-status 418 if { status 404 }", "http-response deny if { status 500 }",
    "http-after-response set-header x-last %[status]",
]
FIELDS = [("x-one", "some value"), ("x-empty", ""), ("x-multi", "1, 2"), ("x-multi", "3"), ("x-long", "v" * 3000)]
REQUEST_FIELDS = [("cookie", "o=1; p=2"), ("cookie", "SRV=s1"), ("te", "trailers"), ("x-forwarded-for", "192.0.2.1")]
RESPONSE_FIELDS = [("set-cookie", "SRV=app; path=/"), ("set-cookie", "o=2"), ("cache-control", "max-age=5")]


def port_of(slot, version):
    return SERVER_PORT + 2 * slot + version - 1


class Plan:
    def __init__(self, seed, port):
        self.seed, self.port, self.random = seed, port, random.Random(seed)
        self.versions = [self.one(1, 2, 2) for _ in range(self.random.randint(1, SLOTS))]
        self.lines = [f"balance {self.one('hdr(x-key)', 'url_param u', 'first')}",
                      f"http-reuse {self.one('never', 'safe', 'always')}",
                      *self.random.sample(OPTIONS, self.one(0, 1, 1, 2)),
                      *self.random.sample(RULES, self.one(0, 0, 1, 3, 6))]
        self.exchanges = [self.exchange(number) for number in range(8)]

    def one(self, *choices):
        return self.random.choice(choices)

    def chance(self, percent):
        return self.random.random() * 100 < percent

    def has(self, text):
        return any(text in line for line in self.lines)

    def configuration(self):
        cookies = [line for line in self.lines if line.startswith("cookie")]
        lines = [line.replace("mapN", f"map{self.seed}") for line in self.lines if line not in cookies[1:]]
        lines += [f"server s{slot} {HOST}:{port_of(slot, version)}" + (" proto h2" if version == 2 else "")
                  + (f" cookie s{slot}" if cookies else "") for slot, version in enumerate(self.versions)]
        return f"listen l{self.seed}\n  bind {HOST}:{self.port}\n" + "".join(f"  {line}\n" for line in lines)

    def change(self):
        server = f"l{self.seed}/s{self.random.randrange(len(self.versions))}"
        return self.one(
            f"set server {server} addr {self.one(HOST, OTHER_HOST)}", f"set server {server} addr {OTHER_HOST}",
            f"set server {server} state {self.one('maint', 'drain', 'ready', 'ready')}",
            f"set weight {server} {self.one('0', '100%')}",
            f"add map virt@map{self.seed} {self.one('a', 'b')} {self.one('deny', 'mapped')}",
            f"clear map virt@map{self.seed}")

    def message(self, pseudo, more, has_body):
        size = self.one(0, 2, 10, 3000, 3000, 40_000) if has_body else 0
        fields = pseudo + [field for field in more + FIELDS if self.chance(20)]
        fields += [("content-length", str(size))] if has_body and self.chance(50) else []
        return SimpleNamespace(
            fields=fields, has_body=has_body, body=self.random.randbytes(size),
            trailers=[("x-trailer", "t"), ("grpc-status", "0")] if has_body and self.chance(30) else [])

    def exchange(self, number):
        method = self.one("GET", "GET", "HEAD", "POST", "POST", "PUT", "DELETE")
        status = self.one("200", "200", "200", "204", "304", "401", "404", "500")
        path = f"/{self.one('a', 'b/c', '%41')}?u={self.random.randrange(6)}&n={number}."
        request = self.message(
            [(":method", method), (":scheme", "http"), (":authority", "a.test"), (":path", path),
             ("x-key", self.one("a", "b", "c.d", "e"))], REQUEST_FIELDS, method in ("POST", "PUT"))
        response = self.message(
            [(":status", status)], RESPONSE_FIELDS, method != "HEAD" and status not in ("204", "304"))
        waits = self.has("buffer-request") or self.has("wait-for-body")
        # With url_param, HAProxy waits for the body of a POST even if the query has the parameter. Buoy does not.
        awaited = waits or (method == "POST" and self.has("url_param"))
        early = len(request.body) > 1 and not awaited and self.chance(35)
        return SimpleNamespace(
            number=number, client=self.one(1, 2, 2), request=request, response=response,
            # The server responds when half of the body is sent; then an HTTP/2 one may stop the upload.
            early=early, stops=self.chance(50),
            # The server gives up when the client has half of the response's body.
            breaks=len(response.body) > 1 and not (waits or early) and self.chance(8),
            hints=self.chance(6) and len(response.body) < 10_000,
            before=self.change() if self.chance(20) else None, during=self.change() if self.chance(12) else None)
