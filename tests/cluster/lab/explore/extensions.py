"""Lua, SPOE and FastCGI in the way of every client: it is served only if the extension works."""
from ..machine import Machine
from ..system import REPOSITORY
from .site import SERVER_PORTS, Site

GATE = """core.register_action("gate", {"tcp-req"}, function(txn)
  core.msleep(1)
  txn:set_var("txn.waf.verdict", "allow")
end)
"""
RELAY = """<?php $from = @fopen("http://%s$_SERVER[REQUEST_URI]", "r");
if (!$from) { http_response_code(502); exit; }
header($length = $http_response_header[1]);
for ($left = (int)substr($length, 16); $left > 0 && !feof($from); $left -= strlen($part)) {
  echo $part = fread($from, min($left, 8192)); flush();
}
"""
FPM = """[global]\nerror_log=/dev/null
[p]\nuser=root\nlisten=127.0.0.1:9000\npm=static\npm.max_children=24\nphp_value[max_execution_time]=0\n"""
REQUIRE_VERDICT = "  tcp-request content reject unless { var(txn.waf.verdict) -m str allow }\n"

GLOBAL = {"lua": "  lua-load /etc/haproxy/gate.lua\n"}
# They continue the file's last section.
LINES = {
    "lua": "  tcp-request inspect-delay 5s\n  tcp-request content lua.gate\n" + REQUIRE_VERDICT,
    "spoe": "  filter spoe engine waf config /etc/haproxy/waf.conf\n  tcp-request inspect-delay 5s\n"
            "  tcp-request content send-spoe-group waf request\n"
            + REQUIRE_VERDICT + "backend agents\n  mode spop\n  server a 127.0.0.1:9000\n",
    "fastcgi": "  use_backend php\nbackend php\n  mode http\n  use-fcgi-app php\n  server p 127.0.0.1:9000 proto fcgi\n"
               "fcgi-app php\n  docroot /etc\n  set-param SCRIPT_FILENAME /etc/relay.php\n",
}


def install(site: Site, node: Machine) -> None:
    if site.situation.extension == "lua":
        node.write("/etc/haproxy/gate.lua", GATE)
    elif site.situation.extension == "spoe":
        for name in "waf.conf", "agent.py":
            node.write(f"/etc/haproxy/{name}", (REPOSITORY / "examples/spoe" / name).read_text())
        node.enable("agent", "exec python3 /etc/haproxy/agent.py 9000")
    elif site.situation.extension == "fastcgi":
        server = site.server_addresses[(node.number - 1) % len(site.server_addresses)]
        node.write("/etc/relay.php", RELAY % f"{f'[{server}]' if site.ipv6 else server}:{SERVER_PORTS['http']}")
        node.write("/etc/fpm.conf", FPM)
        node.enable("php", "exec /usr/sbin/php-fpm* -nRF -y /etc/fpm.conf")
