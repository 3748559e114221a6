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
}
# Buoy sets these for every call. They are compared where Pacemaker sets them too.
ALWAYS_SET = {"OCF_RESKEY_CRM_meta_name", "OCF_RESKEY_CRM_meta_op_target_rc"}

# Differences that stay. Any other fails the run.
FORGOTTEN_ROLE = "after a reload Pacemaker takes a promoted instance for unpromoted, and can promote a second one"
LOST_RESTART = "Pacemaker drops the restart for a changed parameter if the transition is aborted after the demotion"
FORGOTTEN_STOP = "after a failed migration Pacemaker forgets the stop on the source, and recovers a second time"
LATE_COUNT = "a changed fail count aborts Pacemaker's transition at another moment, which repeats a pre notification"
EXPLAINED = {FORGOTTEN_ROLE, LOST_RESTART, FORGOTTEN_STOP, LATE_COUNT}

# Buoy's calls where it tries a device that Pacemaker gives up. Clusters of earlier releases may depend on that.
FENCES_ANYWAY = {
    "reboot: lists pcmk_host_list= fail=list": ["list", "list", "status", "reboot"],
    "reboot: lists pcmk_host_list= listed=x | plug": ["reboot"],
}


def parse(line):
    node, resource, call, rest = line.split(" ", 3)
    variables = dict(v.split("=", 1) for v in rest.split("\t") if "=" in v)
    variables = {"OCF_CHECK_LEVEL": "0", "OCF_RESKEY_CRM_meta_interval": "0"} | variables

    # Anonymous instances are numbered in the order in which the nodes joined.
    variables["OCF_RESKEY_CRM_meta_clone"] = re.sub(r"\d", "N", variables.get("OCF_RESKEY_CRM_meta_clone", ""))

    # Lists follow the instances' numbers. An empty one is as good as none.
    for name in [n for n in variables if re.search("_notify_.*_(resource|uname)$", n)]:
        variables[name] = " ".join(sorted(re.sub(r":\d+", "", variables[name]).split()))
    return node, resource, call, {k: v for k, v in variables.items() if v and not re.fullmatch("|".join(IGNORED), k)}


def waves(calls):
    """Each resource's calls in their order. The same call on two nodes has no order, nor has a recurring monitor."""
    ordered = sorted((c for c in calls if c[2] != "monitor"), key=lambda c: c[1])
    return [f"{resource} {call} {'+'.join(sorted(c[0] for c in wave))}"
            for (resource, call), wave in itertools.groupby(ordered, key=lambda c: c[1:3])]


def outcomes(step, lines):
    """Yields each call, and whether the step's trap has made it fail."""
    trap = re.search(r"trap \('(\w+)', '([\w-]+)', '(?:\d|hang)'", step)
    for node, resource, call, variables in map(parse, lines):
        fails = bool(trap) and trap.groups() == (node, call) and not resource.endswith("b")
        trap = None if fails else trap
        yield node, resource, call, variables, fails


def cause_of_calls(step, earlier, theirs, ours):
    """Each excuse says what Buoy must have done instead."""
    def nodes(calls, task):
        return {node for node, resource, call, _ in calls if call == task and not resource.endswith("b")}

    def once(calls):
        return [re.sub(r"(n\d)\+\1", r"\1", wave) if " pre-" in wave else wave for wave in waves(calls)]

    # A changed parameter clears fail counts. Pacemaker's abort for that comes before or after the notification.
    clears = re.search(": (soft|hard)", step) and re.search(r"crash|'(\d|hang)'", earlier)
    if (once(theirs) == waves(ours) and not re.search("option|attribute", step)
            or clears and once(theirs) == once(ours)):
        return LATE_COUNT
    tasks = [call[2] for call in theirs if call[2] in ("reload-agent", "demote", "promote")]
    if (step.startswith("promotable: soft") and ("reload-agent", "promote") in zip(tasks, tasks[1:])
            and nodes(ours, "reload-agent") == nodes(theirs, "reload-agent")):
        return FORGOTTEN_ROLE
    if step.startswith("promotable: hard") and (nodes(theirs, "demote") - nodes(theirs, "stop")) & nodes(ours, "stop"):
        return LOST_RESTART
    if (re.search(r"'migrate_from', '(\d|hang)'", earlier) and len(nodes(theirs, "stop")) == 2
            and len(nodes(ours, "stop") | nodes(ours, "reload-agent")) == 1):
        return FORGOTTEN_STOP
    return "calls"


def cause_of_variable(name):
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
        for node, resource, call, variables, fails in outcomes(step, lines):
            place, sets = (node, resource), [{k: v for k, v in variables.items() if k in PARAMETERS}]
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
    for i, (a, (step, our_lines)) in enumerate(zip(expected_calls(theirs), ours)):
        b = [parse(line) for line in our_lines]
        if waves(a) != waves(b):
            cause = cause_of_calls(step, " ".join(earlier for earlier, _ in ours[:i]), a, b)
            yield cause, f"{step}\n    Pacemaker: {', '.join(waves(a))}\n    Buoy:      {', '.join(waves(b))}"
            if cause == LATE_COUNT:
                continue
            return

        def key(call):
            return *call[:3], call[3].get("OCF_RESKEY_CRM_meta_interval") if call[2] == "monitor" else ""
        for place in {key(c) for c in a}:
            for x, y in zip((c for c in a if key(c) == place), (c for c in b if key(c) == place)):
                for name in x[3].keys() | (y[3].keys() - ALWAYS_SET):
                    if (one := x[3].get(name)) != (other := y[3].get(name)):
                        yield (cause_of_variable(name),
                               f"{step}: {x[2]} on {x[0]}: Pacemaker {one!r}, Buoy {other!r}")


def hazards(steps):
    """What no difference excuses, also in the steps after one: a resource that runs twice, or is promoted twice."""
    running, promoted = set(), set()
    for step, lines in steps:
        for node, resource, call, variables, fails in outcomes(step, lines):
            instance = (resource, node if "OCF_RESKEY_CRM_meta_clone" in variables else None)
            copy = (instance, node, variables["OCF_RESKEY_hard"])
            if call in ("start", "migrate_from"):
                running.add(copy)
            elif call == "promote":
                promoted.add((resource, node))
            elif call in ("demote", "stop", "migrate_to") and not fails:
                promoted.discard((resource, node))
                if call != "demote":
                    running.discard(copy)
            if len(promoted) > 1 or sum(other[0] == instance for other in running) > 1:
                yield "twice", f"{step}: after {call} on {node}: {running}, promoted {promoted}"
                return


def fence_calls(lines):
    """Node, device and action of each call, with its input and environment."""
    calls, last = [], 0.0
    for line in lines:
        *head, rest = line.split(" ", 3)
        *words, at = rest.split("\t")
        call = [*head, *sorted(word for word in words if word.startswith("env:PCMK_service=")
                               or not re.match(f"env:({'|'.join(IGNORED)})=", word))]
        pause, last = float(at[3:]) - last, float(at[3:])
        if calls[-1:] != [call]:
            calls.append(call)
        elif f"fail={head[2]}" in words:
            calls.append(call + ["without a pause"] * (pause < 0.9))
        elif head[2] != "status":  # Pacemaker asks again before it fences.
            calls.append(call)
    return calls


def fence_differences(ours, *releases):
    """Yields each request whose result and calls are those of no release of Pacemaker."""
    for (request, is_done, lines), *theirs in zip(ours, *releases):
        calls, expected = fence_calls(lines), [(step[1], fence_calls(step[2])) for step in theirs]
        if request in FENCES_ANYWAY:
            calls, expected = [call[2] for call in calls], [(True, FENCES_ANYWAY[request])]
        if (is_done, calls) not in expected:
            yield f"{request}\n    Pacemaker: {expected}\n    Buoy:      {is_done, calls}"
