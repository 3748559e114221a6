"""keepalived.conf of the usual kinds, each for the machines n1 and n2."""
import re

# Each check fails on a machine that has /run/sick, whose eth1 is down, and whose HAProxy cannot run.
SICK = 'script "/usr/bin/test ! -e /run/sick"; timeout 5'
TRACKS = "track_script {; alive; }"


def script(more="", name="alive", command=SICK):
    return f"vrrp_script {name} {{; {command}; user root; interval 1; {more}; }};"


def instance(more="", name="web", number=20, states="MASTER|BACKUP", priorities="150|100", addresses=None, peers=True):
    unicast = "unicast_src_ip <192.0.2.11|192.0.2.12>; unicast_peer {; <192.0.2.12|192.0.2.11>; }" if peers else ""
    return (f"vrrp_instance {name} {{; state <{states}>; interface eth0; virtual_router_id {number}; advert_int 1;"
            f"priority <{priorities}>; {unicast}; {more};"
            f"virtual_ipaddress {{; {addresses or f'192.0.2.{number}/24'}; }}; }};")


def crossed(more=""):
    return instance(more) + instance(more, "api", 21, "BACKUP|MASTER", "100|150")


BACKUPS = "BACKUP|BACKUP"
HAPROXY = 'script "/usr/bin/killall -0 haproxy"; timeout 5'
SHAPES = {
    "unicast": instance(),
    "multicast": instance("authentication {; auth_type PASS; auth_pass secret; }", peers=False),
    "second-is-preferred": instance(states=BACKUPS, priorities="90|110"),
    "equal-priorities": instance(states=BACKUPS, priorities="100|100"),
    "nopreempt": instance("nopreempt", states=BACKUPS),
    "script": script() + instance(TRACKS),
    "rise-and-fall": script("rise 3; fall 2") + instance(TRACKS + "; notify /usr/bin/true root"),
    "negative-weight": script("weight -60") + instance(TRACKS),
    "weight-below-zero": script("weight -200", "never", "script /usr/bin/false") + script()
    + instance("track_script {; never; alive; }"),
    "small-weight": script("weight -20") + instance(TRACKS),
    "positive-weight": script("weight 2") + instance(TRACKS, priorities="101|100"),
    "two-weights": script("weight -30") + script("weight -30", "well") + instance("track_script {; alive; well; }"),
    "nopreempt-script": script() + instance(f"nopreempt; {TRACKS}", states=BACKUPS),
    "nopreempt-weight": script("weight -60") + instance(f"nopreempt; {TRACKS}", states=BACKUPS),
    "interface": instance("track_interface {; eth1; }"),
    "haproxy": script("weight 2", command=HAPROXY) + instance(TRACKS, priorities="101|100"),
    "crossed": crossed(),
    "crossed-script": script() + crossed(TRACKS),
    "sync-group": script() + "vrrp_sync_group both {; group {; web; api; }; };" + instance(TRACKS)
    + instance(name="api", number=21),
    "sync-group-weight": script("weight -60") + f"vrrp_sync_group both {{; group {{; web; api; }}; {TRACKS}; }};"
    + instance() + instance(name="api", number=21),
    "sync-group-interface": "vrrp_sync_group both {; group {; web; api; }; };"
    + instance("track_interface {; eth1 weight -60; }")
    + instance("track_interface {; eth1 weight -60; }", "api", 21),
    "several-addresses": instance("virtual_ipaddress_excluded {; 192.0.2.22; }",
                                  addresses="192.0.2.20/24 dev eth0 label eth0:1; 192.0.2.21"),
    "ipv6": script() + instance(TRACKS, addresses="2001:db8::20/64", peers=False),
}


def text(name, machine):
    return expand(SHAPES[name], machine)


def expand(shape, machine):
    """<A|B> is A on the first machine, and B on the second."""
    lines = re.sub(r"<(.*?)\|(.*?)>", lambda found: found[machine], shape).split(";")
    return "".join(f"{line.strip()}\n" for line in lines if line.strip())
