"""A root of its own, and two networks with one cable between them and none to the outside.

The balancer has one network. In the other every address is local: clients, servers, DNS and syslog live there.
"""

import ctypes
import os
import re
import socket
import subprocess

from .config import BALANCER, Config, Place, after

libc = ctypes.CDLL(None, use_errno=True)
NET, MOUNTS, PIDS, UTS, IPC = 0x40000000, 0x20000, 0x20000000, 0x4000000, 0x8000000
READ_ONLY, REMOUNT, BIND, RECURSIVE, PRIVATE = 1, 0x20, 0x1000, 0x4000, 0x40000


def must(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def mount(source: str, target: str, kind: str = "", flags: int = 0, data: str = "") -> None:
    if not os.path.exists(target):
        if kind or os.path.isdir(source):
            os.makedirs(target)
        else:
            write(target, "")
    must(libc.mount(source.encode(), target.encode(), kind.encode(), ctypes.c_ulong(flags), data.encode()))


def write(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w", encoding="latin1", newline="") as f:
        f.write(text)


def read(path: str) -> str:
    with open(path, encoding="latin1", newline="") as f:
        return f.read()


def make_root(shared: list[str]) -> None:
    """Nothing of the machine stays in sight but /usr, /sys and the SHARED paths, and no write reaches them."""
    mount("none", "/", flags=RECURSIVE | PRIVATE)
    mount("t", "/run", "tmpfs", data="mode=755,size=300m")
    os.chdir("/run")
    for d in "twin/upper twin/work old tmp run etc var/log var/lib/haproxy".split():
        os.makedirs(d)
    mount("o", "usr", "overlay", data="lowerdir=/usr,upperdir=twin/upper,workdir=twin/work")
    for d in ("bin", "sbin", "lib", "lib64"):
        os.symlink("usr/" + d, d)
    os.symlink("/run", "var/run")
    for path in ["/sys", "/etc/ld.so.cache", "/dev/null", "/dev/urandom", "/dev/random"] + [
        p for p in shared if not p.startswith("/usr/")
    ]:
        mount(path, "." + path, flags=BIND)
        mount(path, "." + path, flags=BIND | REMOUNT | READ_ONLY)
    mount("p", "proc", "proc", flags=READ_ONLY)
    mount("t", "dev/shm", "tmpfs")
    must(libc.pivot_root(b".", b"old"))
    must(libc.umount2(b"/old", 2))
    os.chdir("/twin")
    socket.sethostname("twin")


class Networks:
    def __init__(self, config: Config) -> None:
        self.config = config
        self.inside, self.outside = self.new(), self.new()
        self.ip(
            "link add w0 address 02:00:00:00:00:01 type veth "
            f"peer name eth0 address 02:00:00:00:00:02 netns /proc/self/fd/{self.inside}",
            "link set lo up",
            "link set w0 up",
        )
        must(libc.setns(self.inside, NET))
        self.ip(
            "link set lo up",
            "link set eth0 up",
            f"addr add {BALANCER[4]}/24 dev eth0",
            f"addr add {BALANCER[6]}/64 dev eth0 nodad",
            *(f"addr add {a} dev lo" for a in config.own - set(BALANCER.values())),
            *(
                f"neigh add {g} lladdr 02:00:00:00:00:01 dev eth0\nroute add {net} via {g}"
                for g, net in (("198.19.255.1", "0.0.0.0/0"), ("fd19::1", "::/0"))
            ),
        )
        must(libc.setns(self.outside, NET))
        self.ip(
            "addr add 198.19.255.1 dev w0",
            "addr add fd19::1 dev w0 nodad",
            *(f"route add {a} dev w0 table local\nneigh add {a} lladdr 02:00:00:00:00:02 dev w0" for a in config.own),
            "route add local 0.0.0.0/0 dev lo",
            "route add local ::/0 dev lo",
        )

    @staticmethod
    def new() -> int:
        must(libc.unshare(NET))
        return os.open("/proc/thread-self/ns/net", os.O_RDONLY)

    def ip(self, *commands: str) -> None:
        subprocess.run(
            ["ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True, pass_fds=[self.inside]
        )

    def enter(self, inside: bool) -> None:
        must(libc.setns(self.inside if inside else self.outside, NET))

    def unbound(self, at: Place, inside: bool, kind: socket.SocketKind = socket.SOCK_STREAM) -> socket.socket:
        self.enter(inside)
        s = socket.socket(
            socket.AF_UNIX if at[1] is None else socket.AF_INET6 if ":" in at[0] else socket.AF_INET, kind
        )
        if at[1] is not None:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.setsockopt(socket.SOL_IP, 15, 1)  # IP_FREEBIND
            if kind == socket.SOCK_STREAM:
                s.setsockopt(socket.SOL_TCP, socket.TCP_NODELAY, 1)
        return s

    def bound(self, at: Place, kind: socket.SocketKind = socket.SOCK_STREAM) -> socket.socket:
        s, is_file = self.unbound(at, self.config.beside_balancer(at), kind), at[1] is None and at[0][0] != "\0"
        if is_file:
            write(at[0] + ".dir", "")
            if os.path.exists(at[0]):
                os.unlink(at[0])
        s.bind(at[0] if at[1] is None else at)
        if is_file:
            os.chmod(at[0], 0o666)
        return s


def make_keys(directory: str) -> dict[str, str]:
    """One key for all parts: it is the authority, the site, the servers and the client."""
    if not os.path.exists(directory + "/dh"):
        os.makedirs(directory, exist_ok=True)
        for command in (
            "req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -days 30 -subj /CN=site.test",
            "genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out dh",
        ):
            subprocess.run(["openssl", *command.split()], cwd=directory, check=True, capture_output=True)
    return {n: read(f"{directory}/{n}") for n in ("key", "crt", "dh")}


def make_files(config: Config, beside: dict[str, str], keys: dict[str, str]) -> list[str]:
    """Creates the files that the configuration names, from those beside it or as stubs. Keys are always stubs."""
    pem, stubs = keys["crt"] + keys["key"], []
    base = {k: next((w[1] for w in config.lines if w[0] == k), "") for k in ("crt-base", "ca-base")}

    def put(path: str, stub: str, own: bool = True) -> None:
        if not os.path.exists(path) and not re.match("@|virt@|opt@", path):
            found = beside.get(os.path.basename(path)) if own else None
            stubs.extend([path] * (found is None))
            write(path, stub if found is None else found)

    write("/stub/site.pem", pem)
    if re.search("ca-certificates|system-ca", config.text):
        write("/etc/ssl/certs/ca-certificates.crt", keys["crt"])
    users = {"haproxy", "nobody"}
    for w in config.lines:
        users |= {after(w, "user"), after(w, "group")} - {"", "root"}
        for i, (key, path) in enumerate(zip(w, w[1:])):
            if key in ("crt", "default-crt"):
                path = os.path.join(base["crt-base"], path)
                put(path if re.search(r"\.\w\w+$", path) else path + "/site.pem", pem, False)
            elif key == "crt-list":
                put(path, "/stub/site.pem\n", False)
            elif key in ("ca-file", "ca-verify-file"):
                put(path if path[0] == "@" else os.path.join(base["ca-base"], path), pem, False)
            elif key == "ssl-dh-param-file":
                put(path, keys["dh"], False)
            elif key == "errorfile":
                status, path = (path, w[-1]) if i == 0 else ("503", path)
                put(
                    path,
                    f"HTTP/1.0 {status} Stub\r\nCache-Control: no-cache\r\nConnection: close\r\n"
                    f"Content-Type: text/html\r\n\r\n<p>{status}</p>\n",
                )
            elif key == "-f":
                line = " ".join(w[max(0, i - 4) : i])
                put(
                    path,
                    "192.0.2.0/25\n"
                    if re.search(r"src|_ip|-m ip", line)
                    else "/listed\n"
                    if re.search("path|ur[li]", line)
                    else "listed.test\n",
                )
            elif key in ("file", "lf-file", "lua-load", "lua-load-per-thread", "config"):
                put(path, "\n")
            elif key == "command" and w[0] == "external-check":
                put(path, "#!/bin/sh\n", False)
                os.chmod(path, 0o755)
            elif key == "chroot":
                os.makedirs(path, exist_ok=True)
            elif key in ("socket", "pidfile", "bind") and "/" in path:
                os.makedirs(os.path.dirname(path.split("@")[-1]), exist_ok=True)
        for fetch, kind, path in re.findall(r"(\S*),map(\w*)\(([^,)]+)", " ".join(w)):
            values = list(config.backends) if w[0] == "use_backend" else ["20"]
            form = "192.0.2.%d" if "_ip" in kind or "src" in fetch else "/key%d" if "path" in fetch else "key%d.test"
            put(path, "".join(f"{form % n} {v}\n" for n, v in enumerate(values, 1)))
    write(
        "/etc/passwd",
        "root:x:0:0::/:/bin/false\n"
        + "".join(f"{u}:x:{n}:{n}::/:/bin/false\n" for n, u in enumerate(sorted(users), 900)),
    )
    write("/etc/group", "root:x:0:\n" + "".join(f"{u}:x:{n}:\n" for n, u in enumerate(sorted(users), 900)))
    write("/etc/hosts", "".join(f"{a} {n}\n" for n, a in config.names.items()))
    write("/etc/resolv.conf", "nameserver 198.19.0.53\noptions timeout:1 attempts:1\n")
    return stubs
