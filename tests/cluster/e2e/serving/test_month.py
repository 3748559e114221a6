"""The commands of docs/daily.md, on real nodes while clients come."""
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lab.daily import ADDRESS, CLIENT
from lab.month import CONFIG, CONTROL, SHOP, WWW, Month
from lab.stack import HAPROXY_CFG
from lab.system import REPOSITORY, require

DEPLOY = "buoy deploy web --each './deploy.sh {address}'"
SHOP_SERVERS = f"--server {CLIENT}:8083 {CLIENT}:8084"
# Each client has the cookie of the first server.
STICKY = CONFIG.replace("\tdefault_backend", "\thttp-request set-header Cookie to=a\n\tdefault_backend").replace(
    ":8081 check\n", ":8081 check cookie a\n\tcookie to insert\n")
CERTIFICATE = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={0} "
               "-addext subjectAltName=DNS:{0} -out {1} -keyout {2} 2>/dev/null")


def files(month):
    return {node.file(HAPROXY_CFG).read_text() for node in month.nodes}


def states(node):
    return {server["name"]: server["state"] for server in json.loads(node.shell("buoy server list --json"))}


def get(month, url, *options):
    return month.client.run("curl", "-skm5", "--noproxy", "*", "--connect-to", f"::{ADDRESS}:", *options, url,
                            check=False)


def refused(node, command, status=1):
    got, said = node.attempt(command, 120)
    print(said)
    assert got == status, said
    return said


def test_site_is_added_and_removed():
    month = Month()
    first, second = month.nodes
    first.shell(f"{CERTIFICATE.format(WWW, 'www.crt', 'www.key')}; cat www.crt www.key >/etc/haproxy/site.pem")
    config = CONFIG.replace("\tbind :80\n", "\tbind :80\n\tbind :443 ssl crt /etc/haproxy/site.pem\n")
    first.write(HAPROXY_CFG, config)
    first.shell("buoy apply --yes")
    month.start_clients()
    second.shell(CERTIFICATE.format(SHOP, "fullchain.pem", "privkey.pem"))
    add = f"buoy site add {SHOP} {SHOP_SERVERS} --cert fullchain.pem --key privkey.pem"
    assert f"+ \tuse_backend {SHOP} if" in second.shell(f"{add} --dry-run") and files(month) == {config}

    for drafting in month.nodes:
        drafting.shell(f"echo '# a draft' >>{HAPROXY_CFG}")
        assert f"{drafting.name} has not committed" in refused(second, add)
        assert files(month) == {config, config + "# a draft\n"}
        drafting.write(HAPROXY_CFG, config)

    print(second.shell(add))
    assert {get(month, f"https://{SHOP}/") for _ in range(4)} == {"8083", "8084"}
    assert get(month, f"http://{SHOP}/a", "-w%{redirect_url}") == f"https://{SHOP}/a"
    assert f"https://{SHOP}/" in first.shell("buoy probe list")
    [edited], revisions = files(month), first.shell("buoy revisions")
    assert "already" in second.shell(add) and first.shell("buoy revisions") == revisions and files(month) == {edited}
    print(first.shell("buoy site list"))
    assert [site["names"] for site in json.loads(first.shell("buoy site list --json"))] == [[SHOP], []]

    print(first.shell(f"buoy site remove {SHOP}"))
    assert files(month) == {config} and SHOP not in first.shell("buoy probe list")
    assert "nothing was changed" in first.shell(f"buoy site remove {SHOP}")
    assert set(month.await_responses(20)) == {8081, 8082} and month.failures() == []
    print(len(month.responses()), "requests")
    month.await_ok()


def test_guarded_servers_need_force_and_the_probe_knows_the_name():
    month = Month()
    first, _ = month.nodes
    first.shell(CERTIFICATE.format(SHOP, "fullchain.pem", "privkey.pem"))
    first.shell(f"buoy site add {SHOP.upper()}. {SHOP_SERVERS} --cert fullchain.pem --key privkey.pem")
    first.shell(f"sed -i '/^backend {SHOP}/a\\  http-request auth if {{ path_reaches(/admin) }}' {HAPROXY_CFG}")
    first.shell("buoy apply --yes")
    before = files(month)
    for command in f"site add blog.example.com {SHOP_SERVERS}", f"server add web {CLIENT}:8083":
        assert f"is a server of backend {SHOP}" in refused(first, f"buoy {command}") and files(month) == before
    first.shell(f"buoy site add blog.example.com {SHOP_SERVERS} --force")
    assert get(month, "http://blog.example.com./") in ("8083", "8084")
    month.await_ok()

    # The frontend has strict-sni, so a certificate for another name would fail any probe.
    first.shell(f"sed -i 's/ strict-sni//' {HAPROXY_CFG}; {CERTIFICATE.format('other.test', 'a.crt', 'a.key')}")
    first.shell(f"cat a.crt a.key >/etc/haproxy/{SHOP}.pem; buoy apply --force")
    require(60, lambda: "a certificate for another name" in first.attempt("buoy status")[1], "the status says so", 1)


def test_sites_get_their_certificates_from_the_authority():
    config = CONFIG.replace("defaults\n", f"""\thttpclient.ssl.verify none
\texpose-experimental-directives
acme lab
\tdirectory https://{CLIENT}:14000/dir
\tmap virt@tokens
defaults
""")
    month = Month(config)
    first, second = month.nodes
    month.client.spawn("sh", "-c", f"sleep 600 | bash {REPOSITORY}/tests/balancer/authority.sh {ADDRESS}")
    require(30, lambda: ":14000" in month.client.run("ss", "-Hltn"), "the authority listens")
    month.start_clients()
    for node, name in (first, SHOP), (second, "blog.example.com"):
        print(node.shell(f"buoy site add {name} {SHOP_SERVERS} --acme admin@example.com", 180))
        require(60, lambda name=name: "Pebble" in get(month, f"https://{name}/", "-w%{certs}"), "a certificate", 1)
    print(second.shell(f"buoy site remove {SHOP}", 180))
    assert "Pebble" in get(month, "https://blog.example.com/", "-w%{certs}")
    first.shell("buoy site remove blog.example.com", 180)
    assert files(month) == {config} and month.failures() == []


def test_edit_that_does_harm_leaves_no_draft():
    month = Month()
    first, _ = month.nodes
    first.shell(f"buoy site add {SHOP} {SHOP_SERVERS}")
    first.shell(f"buoy probe remove http://{SHOP}/; buoy probe add http://{WWW}/ --text 808")
    first.shell(f"buoy probe add http://{SHOP}/")
    first.shell("buoy server remove web/web2")
    [before] = files(month)
    assert "--force" in refused(first, "buoy server remove web/web1")
    # This server accepts connections and passes its check, and has another page.
    first.shell(f"buoy probe add http://{WWW}/ --text 8081")
    assert "taken back" in refused(first, f"buoy server add web {CLIENT}:8085 --share 99%")
    assert files(month) == {before}
    month.await_ok()


def test_canary_is_added_raised_and_removed():
    month = Month()
    first, second = month.nodes
    month.start_clients()
    assert "accepts no connection" in refused(second, f"buoy server add web {CLIENT}:8099")
    print(second.shell(f"buoy server add web {CLIENT}:8083 --share 5%"))
    assert month.await_responses(200)[8083] in range(8, 13)
    print(first.shell("buoy server share web/web3 20%"))
    assert month.await_responses(200)[8083] in range(37, 44)
    assert "nothing was changed" in first.shell("buoy server share web/web3 20%")
    first.shell("buoy server share web/web3 even")
    assert month.await_responses(90)[8083] in range(28, 33)

    first.shell("buoy server drain web/web3")
    assert "would bring it back" in refused(first, "buoy server share web/web3 50%")
    first.shell("buoy server ready web/web3")
    print(second.shell("buoy server remove web/web3"))
    assert "nothing was changed" in second.shell("buoy server remove web/web3")
    assert set(month.await_responses(20)) == {8081, 8082} and month.failures() == []
    assert "Taken out" not in first.shell("buoy status --wait")
    print(len(month.responses()), "requests")


def test_ready_waits_for_checks_that_began_after_it():
    month = Month()
    _, second = month.nodes
    month.start_clients()
    for state, name, port in ("drain", "web1", 8081), ("maint", "web2", 8082):
        second.shell(f"buoy server {state} web/{name} --wait; curl -s --noproxy '*' {CLIENT}:{CONTROL}/{port}/200")
        assert "stays out" in refused(second, f"buoy server ready web/{name} --timeout 0", status=2)
        assert json.loads(second.attempt("buoy status --json")[1])["held_servers"] == {f"web/{name}": state}
        second.shell(f"buoy server ready web/{name}; curl -sf --noproxy '*' {CLIENT}:{port}")
    assert set(month.await_responses(20)) == {8081, 8082} and month.failures() == []


def test_deploy_stops_at_a_broken_release():
    month = Month(CONFIG + f"\tserver web3 {CLIENT}:8083 check\n\tserver sorry {CLIENT}:8085 check backup\n")
    _, second = month.nodes
    month.start_clients()
    print(second.shell(DEPLOY, 180))
    assert second.shell("cat deployed; rm deployed").split() == [f"{CLIENT}:{port}" for port in (8081, 8082, 8083)]
    assert month.failures() == []

    for status in 500, 404:
        began = time.time()
        assert "web/web1 stays out" in refused(second, f"echo {status} >release; {DEPLOY}", status=2)
        assert list(states(second).values()) == ["MAINT", "UP", "UP", "UP"]
        assert set(month.await_responses(20)) == {8082, 8083}
        print(len(failures := month.failures(began)), "failed")
        assert set(failures) == {(status, 8081)} and len(failures) < 20

    began = time.time()
    assert "exited with 7" in refused(second, "buoy deploy web --each 'exit 7'", status=2)
    second.shell("buoy server maint web/web3")
    said = second.shell(f"rm deployed; echo 200 >release; {DEPLOY} --watch 1", 180)
    assert "web/web3 is skipped" in said
    assert second.shell("cat deployed").split() == [f"{CLIENT}:8081", f"{CLIENT}:8082"]
    second.shell("buoy server maint web/web2")
    assert "last server" in refused(second, DEPLOY)
    assert month.failures(began) == []
    print(len(month.responses()), "requests")


def test_deploy_outlasts_an_interrupt_and_a_failover():
    month = Month()
    first, second = month.nodes
    month.start_clients()
    said = second.attempt("timeout -s INT 12 buoy deploy web --each 'sleep 60'")[1]
    assert "web/web1 stays out" in said and states(second)["web/web1"] == "MAINT", said

    def cut_power():
        require(60, second.file("/root/deployed").exists, "the first server restarts")
        first.cut_power()

    failover = threading.Thread(target=cut_power)
    failover.start()
    print(second.shell(f"{DEPLOY} --watch 2", 180))
    failover.join()
    assert set(states(second).values()) == {"UP"} and set(month.await_responses(20)) == {8081, 8082}
    # A client that the power cut hits gets no response at all.
    assert {status for status, _ in month.failures()} <= {0}


def test_sticky_clients_leave_a_server_and_wait_for_its_checks():
    month = Month(STICKY)
    _, second = month.nodes
    month.start_clients()
    second.shell("buoy server drain web/web1")
    assert set(month.await_responses(10)) == {8081}
    began = time.time()
    second.shell("buoy server ready web/web1")
    assert (200, 8082) in month.responses(began) and set(month.await_responses(10)) == {8081}

    assert "now go to other servers" in second.shell("buoy deploy web/web1 --each true --watch 1 --drain 6")
    assert "now go to other servers" in second.shell("buoy server remove web/web1 --timeout 6")
    assert month.failures() == []


def test_deploy_gives_back_a_server_that_has_become_the_last():
    month = Month()
    _, second = month.nodes
    with month.client.socket(ADDRESS) as upload:
        second.shell("buoy server maint web/web2")
        upload.connect((ADDRESS, 80))
        upload.sendall(b"GET /endless HTTP/1.1\r\nhost: a\r\n\r\n")
        second.shell("buoy server ready web/web2")
        with ThreadPoolExecutor() as pool:
            deployment = pool.submit(refused, second, DEPLOY, status=2)
            require(30, lambda: states(second)["web/web1"] == "DRAIN", "the first server drains")
            month.client.rules("input", "tcp dport 8082 reject with tcp reset")
            said = deployment.result()
    assert "web/web1 is back in service, unchanged" in said and "stays out" not in said
    assert get(month, f"http://{WWW}/") == "8081" and not second.file("/root/deployed").exists()


def test_deploy_brings_back_no_server_that_an_operator_took_out():
    month = Month(CONFIG + f"\tserver web3 {CLIENT}:8083 check\n\tserver web4 {CLIENT}:8084 check\n")
    first, second = month.nodes
    assert "web/web1 stays out" in refused(second, "buoy deploy web --each false", status=2)
    first.shell("buoy server ready web/web1; buoy server maint web/web1")
    said = second.shell("buoy deploy web --watch 0 --each 'echo {server} >>deployed; buoy server maint web/web1 "
                        "$(test {server} = web2 && echo web/web3)'")
    assert "web/web1 is skipped" in said and "web/web3 is skipped" in said and "2 deployed, and 2 skipped" in said
    assert second.shell("cat deployed").split() == ["web2", "web4"]
    said = refused(second, "buoy deploy web --each 'buoy server maint web/{server}'", status=2)
    assert "somebody has taken web/web2 out" in said
    assert list(states(second).values()) == ["MAINT", "MAINT", "MAINT", "UP"]


def test_floating_ip_leaves_a_node_whose_login_service_has_died():
    month = Month()
    first, second = month.nodes
    for node in month.nodes:
        node.write("/root/sso.cfg", "frontend s\n mode http\n timeout client 1m\n bind 127.0.0.1:4180\n"
                                    " http-request return status 202\n")
        node.enable("sso", "exec buoy balancer -db -f /root/sso.cfg")
        require(20, lambda node=node: ":4180 " in node.shell("ss -Hltn"), "the service listens")
    first.write(HAPROXY_CFG, CONFIG.replace("\tbind :80\n", "\tbind :80\n\thttp-request forward-auth sso /auth\n")
                + "backend sso\n\tserver oauth2 127.0.0.1:4180 check\n")
    first.shell("buoy apply --force")
    month.start_clients()
    first.shell("systemctl stop sso")
    require(30, lambda: ADDRESS in second.shell("ip address"), "the floating IP moves")
    began = time.time() + 1
    require(20, lambda: len(month.responses(began)) > 25, "more responses")
    assert month.failures(began) == []

    second.shell("systemctl stop sso")
    require(40, lambda: first.attempt("buoy status")[1].startswith("CRITICAL"), "an alarm", 1)


def test_password_needs_force_and_a_new_probe():
    month = Month()
    first, _ = month.nodes
    first.shell(f"buoy probe add http://{WWW}/")
    rule = "\thttp-request auth realm staff unless { http_auth(staff) }\n"
    first.write(HAPROXY_CFG, CONFIG.replace("\tbind :80\n", f"\tbind :80\n{rule}")
                + "userlist staff\n\tuser admin insecure-password secret\n")
    assert "401" in refused(first, "buoy apply --yes")
    first.shell("buoy apply --force")
    first.shell(f"buoy probe add http://{WWW}/ --status 401")
    first.shell("buoy status --wait", 90)
    assert [get(month, f"http://{WWW}/", "-o/dev/null", "-w%{http_code}", *login)
            for login in ((), ("-u", "admin:secret"))] == ["401", "200"]


def test_rules_are_tested_without_private_keys():
    first, _ = Month().nodes
    first.shell(f"mkdir -p checkout/certs; {CERTIFICATE.format(WWW, 'checkout/public.pem', '/dev/null')}")
    for certificate in "site.pem", "public.pem", "certs/ strict-sni":
        lines = f"\tbind :443 ssl crt /etc/haproxy/{certificate}\n\thttp-request deny if {{ path /admin }}\n"
        first.write("/root/checkout/haproxy.cfg", CONFIG.replace("\tbind :80\n", lines))
        result = json.loads(first.shell(f"cd checkout; buoy explain https://{WWW}/admin --files . --json"))
        assert (result["status"], result["certificate"]["stand_in"]) == (403, True)
    assert "a stand-in" in first.shell(f"buoy explain https://{WWW}/ --files checkout")
