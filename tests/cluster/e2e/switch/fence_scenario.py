"""Fence agents, devices and requests for the recording comparison."""
from .pair import pairs

# By name: parameters, and actions with their flags.
AGENTS = {
    "power": ("plug port", "on off reboot"),
    "port": ("port", "on off reboot"),
    "plug": ("plug", "on off reboot"),
    "bare": ("", "on off reboot"),
    "disk": ("plug", "on:on_target off"),
    "dump": ("plug", "off"),
    "lists": ("plug", "on off reboot list status"),
    "status": ("plug", "on off reboot status"),
}

# The option of stonith_admin, and the devices. "," joins those of a level, and "|" parts levels. "@" is the target,
# "^" the same in capitals. A device knows only the target, unless it says otherwise.
NAMED = [
    ("reboot", "power"), ("fence", "port"), ("unfence", "plug"), ("reboot", "bare"), ("reboot", "dump"),
    ("unfence", "dump"), ("unfence", "disk"),
    ("reboot", "plug pcmk_host_map=^:4"), ("reboot", "plug pcmk_host_list=^"),
    ("reboot", "plug pcmk_host_map=x:1;@=2,3"),
    ("reboot", "power port=7"), ("reboot", "power plug=7"), ("reboot", "plug plug=dynamic"),
    ("reboot", "plug nodename=x"),
    ("reboot", "plug pcmk_host_argument=none"), ("reboot", "bare pcmk_host_argument=name"),
    ("reboot", "bare pcmk_host_argument=nodename pcmk_host_map=@:4"),
    ("reboot", "plug action=off"), ("fence", "plug action=reboot"), ("fence", "plug action=cut"),
    ("reboot", "plug action=cut"), ("unfence", "plug action=off"),
    ("reboot", "plug action=off pcmk_reboot_action=cycle"),
    ("reboot", "dump pcmk_reboot_action=cycle pcmk_off_action=cut"),
    ("reboot", "plug option=x priority=1 provides=x stonith-timeout=9 pcmk_other=1"),
    ("reboot", "plug fail=reboot"), ("fence", "plug fail=off pcmk_off_retries=3"),
    ("reboot", "plug pcmk_reboot_action=off , plug"), ("reboot", "plug action=off , plug"),
    ("reboot", "plug pcmk_reboot_action=cycle pcmk_on_action=up , plug"),
    ("reboot", "disk , plug"), ("reboot", "dump , plug"), ("fence", "plug , plug"), ("unfence", "plug , plug"),
    ("reboot", "plug fail=on , plug"), ("reboot", "plug , plug fail=off | plug"), ("reboot", "dump fail=off | plug"),
]
# A device without a list of hosts is asked about every target, so each of these is configured alone.
ASKED = [
    ("reboot", "lists pcmk_host_list= listed=x,y/^,z"), ("reboot", "lists pcmk_host_list= listed=x"),
    ("reboot", "lists pcmk_host_list= fail=list"), ("reboot", "status pcmk_host_list="),
    ("reboot", "status pcmk_host_list= fail=status"), ("reboot", "lists pcmk_host_list= listed=x | plug"),
    ("reboot", "lists pcmk_host_check=dynamic-list pcmk_host_map=@:4 listed=3;4"),
    ("reboot", "lists pcmk_host_check=dynamic-list listed=x | plug"),
]


def rounds():
    """The requests of each configuration, by their target."""
    return [{f"t{i}": case for i, case in enumerate(NAMED)}, *({f"u{i}": case} for i, case in enumerate(ASKED))]


def meta_data(agent):
    parameters, actions = AGENTS[agent]
    return (f'<resource-agent name="fence_{agent}"><parameters>'
            + "".join(f'<parameter name="{name}"><content type="string"/></parameter>' for name in parameters.split())
            + "</parameters><actions>"
            + "".join(f'<action name="{name}"' + "".join(f' {flag}="1"' for flag in flags) + "/>"
                      for name, *flags in (action.split(":") for action in f"{actions} monitor".split()))
            + "</actions></resource-agent>")


def configuration(cases):
    """Only n1 may use the devices: Pacemaker would take the node that responds first."""
    resources = constraints = topology = ""
    for target, (_, text) in cases.items():
        levels = [level.split(" , ") for level in text.replace("@", target).replace("^", target.upper()).split(" | ")]
        for index, level in enumerate(levels, 1):
            devices = {f"{target}-{index}-{i}": device.split() for i, device in enumerate(level)}
            for name, (agent, *words) in devices.items():
                given = dict(word.split("=", 1) for word in words)
                given = {"tag": name, "pcmk_host_list": target * ("pcmk_host_map" not in given)} | given
                resources += (f'<primitive id="{name}" class="stonith" type="fence_{agent}">'
                              + pairs("instance_attributes", f"{name}-p", {k: v for k, v in given.items() if v})
                              + "</primitive>")
                constraints += f'<rsc_location id="{name}-l" rsc="{name}" node="n2" score="-INFINITY"/>'
            if len(levels) > 1 or len(level) > 1:
                topology += (f'<fencing-level id="{target}-{index}" target="{target.upper()}" index="{index}" '
                             f'devices="{",".join(devices)}"/>')
    return {"resources": resources, "constraints": constraints, "topology": topology}
