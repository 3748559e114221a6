"""Real HTTP/2 servers behind a balancer. A scenario prints what clients and servers see; NAME.txt has what it must.

    unshare -npf --kill-child --mount-proc /usr/bin/python3 -B tests/balancer/http2/scenarios.py NAME out/buoy balancer
"""
import asyncio
import collections
import http.client
import os
import queue
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import websockets
from h2.errors import ErrorCodes

from peers import H1_PORT, H2_PORT, HOST, PATIENCE, SERVER_PORT, Peer
from peers import await_port, background, client, listen, start_balancer

OK = (":status", "200")


def tally(attempt, times):
    return dict(collections.Counter(attempt() for _ in range(times)))


class GrpcService(grpc.GenericRpcHandler):
    def __init__(self):
        self.ended, self.go_on = queue.Queue(), threading.Event()

    def service(self, details):
        return grpc.stream_stream_rpc_method_handler(getattr(self, details.method.split("/")[-1]))

    def echo(self, requests, context):
        yield from requests
        context.set_trailing_metadata([("x-sum", "6")])

    def first(self, requests, _):
        yield next(requests)

    def deny(self, _, context):
        context.abort(grpc.StatusCode.PERMISSION_DENIED, "not you")

    def fail(self, requests, context):
        yield next(requests)
        context.abort(grpc.StatusCode.DATA_LOSS, "broken")

    def cancel(self, requests, context):
        yield next(requests)
        self.go_on.wait(PATIENCE)
        context.cancel()

    def hang(self, requests, context):
        over = threading.Event()
        # Not behind the yield: grpcio does not resume a call that is cancelled by then.
        context.add_callback(lambda: (over.set(), self.ended.put(True)))
        yield next(requests)
        over.wait(PATIENCE)

    def pause(self, requests, _):
        yield next(requests)
        self.go_on.wait(PATIENCE)
        yield b"last"


def grpc_server(service):
    server = grpc.server(ThreadPoolExecutor(8), [service])
    server.add_insecure_port(f"{HOST}:{SERVER_PORT}")
    server.start()
    return server


def scenario_grpc(balancer):
    service = GrpcService()
    server = grpc_server(service)
    start_balancer(balancer)
    channel = grpc.insecure_channel(f"{HOST}:{H2_PORT}", [("grpc.enable_retries", 0), ("grpc.enable_http_proxy", 0)])

    def call(method, messages=(b"a",), stays_open=False, timeout=PATIENCE, after_first=None):
        over = threading.Event()

        def requests():
            yield from messages
            over.wait(PATIENCE if stays_open else 0)

        responses, sizes = channel.stream_stream(f"/test/{method}")(requests(), timeout=timeout), []
        try:
            for response in responses:
                sizes.append(len(response))
                if after_first and len(sizes) == 1:
                    after_first(responses)
        except grpc.RpcError:
            pass
        over.set()
        return f"{responses.code().name} after {len(sizes)} messages of {sum(sizes)} bytes"

    response, unary = channel.unary_unary("/test/echo").with_call(b"hello", timeout=PATIENCE)
    print("unary:", response, unary.code().name, [tuple(field) for field in unary.trailing_metadata()])
    print("unary, 3 MB:", call("echo", [bytes(3_000_000)]))
    print("the client ends first:", tally(lambda: call("echo", [b"abc"] * 20), 100))
    print("the server ends first:", tally(lambda: call("first", stays_open=True), 100))
    print("an error at once:", tally(lambda: call("deny"), 20))
    print("an error during an upload:", tally(lambda: call("deny", [bytes(100_000)] * 10, stays_open=True), 20))
    print("an error after a message:", tally(lambda: call("fail", stays_open=True), 20))
    print("the server cancels:", call("cancel", stays_open=True, after_first=lambda _: service.go_on.set()))
    print("the client cancels:", call("hang", stays_open=True, after_first=lambda responses: responses.cancel()))
    print("  the server notices:", service.ended.get(timeout=PATIENCE))
    print("a deadline:", call("hang", timeout=2))
    print("  the server notices:", service.ended.get(timeout=PATIENCE))
    service.go_on.clear()
    stopped = []

    def stop_gracefully(_):
        stopped.append(server.stop(PATIENCE))
        service.go_on.set()

    print("GOAWAY during a stream:", call("pause", after_first=stop_gracefully))
    stopped[0].wait(PATIENCE)
    server = grpc_server(service)
    print("the next server:", call("echo"))


def scenario_nginx(balancer):
    Path("nginx.conf").write_text(f"""daemon off; user root; pid nginx.pid; events {{}}
http {{ access_log off; client_body_temp_path body; client_max_body_size 100k; http2_max_concurrent_streams 10;
  server {{ listen {HOST}:{SERVER_PORT} http2; root .;
    location = /ok {{ return 200 "ok"; }}
    location = /trailer {{ add_trailer x-sum 6; return 200 "abc"; }} }} }}
""")
    Path("large").write_bytes(os.urandom(5_000_000))
    subprocess.Popen(["nginx", "-e", "/dev/null", "-p", os.getcwd(), "-c", "nginx.conf"])
    await_port(SERVER_PORT)
    start_balancer(balancer)

    def user(_):
        connection = http.client.HTTPConnection(HOST, H1_PORT, timeout=PATIENCE)

        def get():
            try:
                connection.request("GET", "/ok")
                response = connection.getresponse()
                return f"{response.status} {response.read().decode()}"
            except OSError as error:
                connection.close()
                return type(error).__name__

        return collections.Counter(tally(get, 1100))

    def curl(*arguments):
        return subprocess.run(["curl", "-s", "-m", str(PATIENCE), *arguments], capture_output=True).stdout

    with ThreadPoolExecutor(4) as users:
        print("GOAWAY after every 1000 requests:", dict(sum(users.map(user, range(4)), collections.Counter())))
    print("trailers:", client().request("GET", "/trailer", end=True).rest().split("], ", 1)[1])
    for version, port in ("--http1.1", H1_PORT), ("--http2-prior-knowledge", H2_PORT):
        print(f"5 MB, {version}:", curl(version, f"{HOST}:{port}/large") == Path("large").read_bytes())
    Path("upload").write_bytes(bytes(300_000))
    print("a response during an upload:", tally(lambda: curl(
        "-HExpect:", "-T", "upload", "-o", "/dev/null", "-w", "%{http_code}", f"{HOST}:{H1_PORT}/ok"), 20))


def scenario_scripted(balancer):
    seen, go_on = queue.Queue(), queue.Queue()

    def serve(stream, headers):
        number, path = stream.number, headers[":path"]
        if path == "/early":
            stream.peer.do(lambda c: c.send_headers(number, [(":status", "401")], end_stream=True),
                           lambda c: c.reset_stream(number))
        elif path == "/trailers":
            seen.put(stream.rest())
            stream.headers(OK, ("content-length", "5")).data(b"hello").headers(("grpc-status", "0"), end=True)
        elif path == "/headers-only":
            stream.headers(OK, ("grpc-status", "5"), ("x-policy", "none; "), end=True)
        else:
            stream.headers(OK).data(b"abc")
            go_on.get(timeout=PATIENCE)(stream)

    def interrupt(path, action):
        stream = client().request("POST", path)
        begun = f"{stream.next()}, {stream.next()}"
        go_on.put(action)
        return stream, begun

    def goaway_then_end(stream):
        # python3-h2 sends nothing after its own GOAWAY.
        stream.peer.sock.sendall(bytes.fromhex("000008070000000000") + stream.number.to_bytes(4, "big") + bytes(4))
        stream.data(b"def", end=True)

    listen(lambda sock: Peer(sock, serve))
    start_balancer(balancer)
    stream = client().request("POST", "/early").data(b"abc")
    print("a response, then a reset:", stream.rest(), "|", stream.next())
    stream = client().request("POST", "/trailers", ("content-length", "3")).data(b"abc")
    print("trailers with a length:", stream.headers(("x-sum", "6"), end=True).rest())
    print("  the server gets:", seen.get(timeout=PATIENCE))
    print("headers only:", client().request("GET", "/headers-only", end=True).rest())
    for what, action in (("the server cancels", lambda s: s.reset(ErrorCodes.CANCEL)),
                         ("NO_ERROR before the end", lambda s: s.reset(ErrorCodes.NO_ERROR)),
                         ("the server disconnects", lambda s: s.peer.sock.shutdown(2)),
                         ("GOAWAY during a response", goaway_then_end)):
        stream, begun = interrupt("/", action)
        print(f"{what}: {begun}, {stream.rest()}")
    stream, _ = interrupt("/", lambda s: seen.put(s.rest()))
    stream.reset(ErrorCodes.CANCEL)
    print("the client cancels, the server gets:", seen.get(timeout=PATIENCE))


# WebSocket frames (RFC 6455, 5.2). The client's have a mask of zeros.
TEXT, CLOSE = b"\x81\x82\0\0\0\0hi", b"\x88\x82\0\0\0\0\x03\xe8"


def open_websocket(path):
    stream = client().request("CONNECT", path, (":protocol", "websocket"), ("sec-websocket-version", "13"))
    return stream, stream.next().split(" ")[0].strip("[]")


def scenario_websocket_http1_server(balancer):
    async def serve(socket):
        await socket.send(await socket.recv())
        await (socket.close() if socket.path == "/server-closes" else socket.wait_closed())

    async def run():
        async with websockets.serve(serve, HOST, SERVER_PORT):
            await asyncio.Future()

    background(asyncio.run, run())
    await_port(SERVER_PORT)
    start_balancer(balancer, server="")
    stream, status = open_websocket("/client-closes")
    print("the client closes:", status, stream.data(TEXT).next(), stream.data(CLOSE, end=True).rest())
    stream, status = open_websocket("/server-closes")
    received = stream.data(TEXT).next()
    while "x88" not in received:
        received += stream.next()
    print("the server closes:", status, received.replace("'b'", ""), stream.data(CLOSE).rest())


def scenario_websocket_http2_server(balancer):
    def serve(stream, headers):
        if headers[":method"] != "CONNECT":
            stream.headers(OK, end=True)
            return
        stream.headers(OK).next()
        stream.data(b"\x81\x02hi").next()
        stream.data(b"\x88\x02\x03\xe8", end=True)

    async def http1_client():
        async with websockets.connect(f"ws://{HOST}:{H1_PORT}/") as socket:
            await socket.send("hi")
            received = await socket.recv()
        return received, socket.close_code

    listen(lambda sock: Peer(sock, serve))
    start_balancer(balancer, "http-reuse always")
    # HAProxy asks for a WebSocket only on a connection whose settings it knows.
    client().request("GET", "/", end=True).rest()
    stream, status = open_websocket("/")
    print("an HTTP/2 client:", status, stream.data(TEXT).next(), stream.data(CLOSE, end=True).rest())
    print("an HTTP/1.1 client:", *asyncio.run(http1_client()))


def main():
    if os.getpid() != 1:
        sys.exit(__doc__)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    balancer = [os.path.abspath(sys.argv[2]), *sys.argv[3:]]
    with tempfile.TemporaryDirectory(prefix="buoy-http2-") as directory:
        os.chdir(directory)
        globals()[f"scenario_{sys.argv[1]}"](balancer)
    sys.stdout.flush()
    # The namespace ends with this process, and all servers with it.
    os._exit(0)


main()
