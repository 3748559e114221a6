"""Compares two recordings of an agent's calls, and names the cause of each difference."""
import itertools
import re

PARAMETERS = ("OCF_RESKEY_soft", "OCF_RESKEY_hard")

# Variables that differ on purpose, and why.
IGNORED = {
    "PATH|HA_SBIN_DIR": "Buoy's tools come first",
    "PWD|umask": "no agent may rely on them",
    "OCF_RESKEY_crm_feature_set": "each program names its own",
    "BUOY_.*|PCMK_.*|HA_mcp|HA_LOGFILE|HA_logfile": "settings of one program's daemons",
    "OCF_RESKEY_CRM_meta_record_pending": "an order to Pacemaker's own controller",
    "HA_quorum_type": "Pacemaker 2.1 sets it too",
    "HA_RSCTMP|HA_VARRUN": "Buoy spells out the defaults of the agents' shell functions",
    "OCF_RESKEY_CRM_meta_(name|op_target_rc)": "Buoy sets them for every call",
    "OCF_RESKEY_CRM_meta_clone": "anonymous instances are numbered in the order in which the nodes joined",
}

# Differences that stay. Any other fails the run.
FORGOTTEN_ROLE = "after a reload Pacemaker takes a promoted instance for unpromoted, and can promote a second one"
OLD_MONITOR = "the previous monitor ran once more between a reload and its replacement"
LATE_COUNT = "Pacemaker's fail count comes after the result and aborts the recovery, which repeats a pre notification"
EXPLAINED = {FORGOTTEN_ROLE, OLD_MONITOR, LATE_COUNT}


def parse(line):
    node, resource, call, rest = line.split(" ", 3)
    variables = dict(v.split("=", 1) for v in rest.split("\t") if "=" in v)
    variables = {"OCF_CHECK_LEVEL": "0", "OCF_RESKEY_CRM_meta_interval": "0"} | variables

    # Lists follow the instances' numbers. An empty one is as good as none.
    for name in [n for n in variables if re.search("_notify_.*_(resource|uname)$", n)]:
        variables[name] = " ".join(sorted(re.sub(r":\d+", "", variables[name]).split()))
    return node, resource, call, {k: v for k, v in variables.items() if v and not re.fullmatch("|".join(IGNORED), k)}


def waves(calls):
    """Each resource's calls in their order. The same call on two nodes has no order, nor has a recurring monitor."""
    ordered = sorted((c for c in calls if c[2] != "monitor"), key=lambda c: c[1])
    return [f"{resource} {call} {'+'.join(sorted(c[0] for c in wave))}"
            for (resource, call), wave in itertools.groupby(ordered, key=lambda c: c[1:3])]


def cause_of_calls(step, theirs, ours):
    once = [re.sub(r"(n\d)\+\1", r"\1", wave) if " pre-" in wave else wave for wave in waves(theirs)]
    if once == waves(ours) and not re.search("option|attribute", step):
        return LATE_COUNT
    tasks = [call[2] for call in theirs if call[2] in ("reload-agent", "demote", "promote")]
    is_forgotten = step.startswith("promotable: soft") and ("reload-agent", "promote") in zip(tasks, tasks[1:])
    return FORGOTTEN_ROLE if is_forgotten else "calls"


def cause_of_variable(step, call, name, theirs, ours):
    if name in PARAMETERS and theirs and ours:
        if call == "monitor" and ours < theirs and ": soft" in step:
            return OLD_MONITOR
    return "role-lists" if re.search("_notify_(promoted|unpromoted|master|slave)_", name) else name


def expected_calls(steps):
    """
    Yields Pacemaker's calls for each step, with the stops that a failed start, migration or reload needs. Pacemaker
    never stops what such a call may have left. Buoy must: first with that call's parameters, then with those that ran
    before, unless they are stopped already.
    """
    running, tried = {}, {}
    for step, lines in steps:
        calls = []
        trap = re.search(r"trap \('(\w+)', '([\w-]+)', '(?:\d|hang)'", step)
        for node, resource, call, variables in map(parse, lines):
            place, sets = (node, resource), [{k: v for k, v in variables.items() if k in PARAMETERS}]
            fails = trap and trap.groups() == (node, call) and not resource.endswith("b")
            trap = None if fails else trap
            if call in ("start", "migrate_from", "reload-agent"):
                tried.pop(place, None)
                (tried if fails else running)[place] = sets[0]
            elif call == "stop":
                before = running.pop(place, None)
                if left := tried.pop(place, None):
                    sets = [left] if before in (None, left) else [left, before]
            calls += [(node, resource, call, variables | each) for each in sets]
        yield calls


def differences(theirs, ours):
    """Yields the cause and an example. After other calls the two clusters are in different states, so that ends it."""
    for a, (step, our_lines) in zip(expected_calls(theirs), ours):
        b = [parse(line) for line in our_lines]
        if waves(a) != waves(b):
            yield (cause_of_calls(step, a, b),
                   f"{step}\n    Pacemaker: {', '.join(waves(a))}\n    Buoy:      {', '.join(waves(b))}")
            return

        def key(call):
            return *call[:3], call[3].get("OCF_RESKEY_CRM_meta_interval") if call[2] == "monitor" else ""
        for place in {key(c) for c in a}:
            for x, y in zip((c for c in a if key(c) == place), (c for c in b if key(c) == place)):
                for name in x[3].keys() | y[3].keys():
                    if (one := x[3].get(name)) != (other := y[3].get(name)):
                        yield (cause_of_variable(step, x[2], name, one, other),
                               f"{step}: {x[2]} on {x[0]}: Pacemaker {one!r}, Buoy {other!r}")
