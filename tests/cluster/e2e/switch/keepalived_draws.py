"""Seeded keepalived.conf for two machines, and seeded events. Each keyword is drawn for each machine alone."""
import random

from .keepalived_shapes import expand

# No two priorities differ by a sum of weights. A tie is decided by a race under keepalived.
PRIORITIES = (101, 110, 153)
KEYWORDS = {
    "state": ("BACKUP", "BACKUP", "MASTER"),
    "nopreempt": (False, False, True),
    "preempt_delay": (0, 0, 3),
    "weight": (0, 0, -60, -60, -20, 60),
    "rise": (1, 2),
    "fall": (1, 2),
    "init_fail": (False, False, True),
    "track_interface": (None, None, "eth1", "eth1 weight -60"),
    "notify": ("one", "each"),
    "slow": (0, 0, 2),
}
# What a later version of a file may have changed.
CHANGES = ("nopreempt", "preempt_delay", "weight", "fall", "notify", "slow")
STATES = ("MASTER", "BACKUP", "FAULT", "STOP")
EVENTS = 5


def draw_files(rng: random.Random) -> list[dict]:
    return [{"priority": priority} | {name: rng.choice(values) for name, values in KEYWORDS.items()}
            for priority in rng.sample(PRIORITIES, 2)]


def draw_change(rng: random.Random, files: list[dict]) -> list[dict]:
    changed = rng.sample(("priority", *CHANGES), 2)
    return [old | {name: new[name] for name in changed} for old, new in zip(files, draw_files(rng))]


def text(file: dict, machine: int) -> str:
    role = f"/usr/bin/role {file['slow']}"
    notify = f'notify "{role} one" root' if file["notify"] == "one" else ";".join(
        f'notify_{state.lower()} "{role} each INSTANCE web {state}" root' for state in STATES)
    return expand(f"""
        vrrp_script alive {{; script "/usr/bin/test ! -e /var/sick"; user root; interval 1; timeout 5;
            rise {file['rise']}; fall {file['fall']}; {'init_fail' * file['init_fail']};
            {f"weight {file['weight']}" if file['weight'] else ''}; }};
        vrrp_instance web {{; state {file['state']}; interface eth0; virtual_router_id 20; advert_int 1;
            priority {file['priority']}; {'nopreempt' * file['nopreempt']};
            {f"preempt_delay {file['preempt_delay']}" if file['preempt_delay'] else ''};
            unicast_src_ip <192.0.2.11|192.0.2.12>; unicast_peer {{; <192.0.2.12|192.0.2.11>; }};
            {f"track_interface {{; {file['track_interface']}; }}" if file['track_interface'] else ''};
            track_script {{; alive; }}; {notify}; virtual_ipaddress {{; 192.0.2.20/24; }}; }};""", machine)


def draw_events(rng: random.Random) -> list[tuple[str, str]]:
    """Each is a name and a machine. A machine is absent in at most one way, and never both machines at once."""
    ends = {"power cut": "boot", "stop": "start", "pulled cable": "plugged cable"}
    events: list[tuple[str, str]] = []
    sick: set[str] = set()
    absence = None
    while len(events) < EVENTS:
        node = rng.choice(("n1", "n2"))
        name = rng.choice(("check", "check", "check", "link", "absence", "absence", "changed file", "cold start"))
        if absence and name != "check":
            events.append((ends[absence[0]], absence[1]))
            absence = None
        elif name == "absence":
            events.append(absence := (rng.choice(list(ends)), node))
        elif name == "check":
            node = min(sick) if sick and rng.random() < 0.7 else node
            sick ^= {node}
            events.append(("failed check" if node in sick else "good check", node))
        else:
            events.append((name, node))
    return events
