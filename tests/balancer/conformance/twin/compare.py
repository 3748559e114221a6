"""Turns three records into cells, and names those in which both runs of HAProxy agree and Buoy does not."""

import collections
import functools
import itertools
import json
import re

from .config import Config, Record
from .kinds import Difference, Subject

NOISE = [
    (re.compile(a), b)
    for a, b in [
        (r"\w{3} [ \d]\d \d\d:\d\d:\d\d|\d\d/\w{3}/\d{4}:[\d:.]+|\d{4}-\d\d-\d\dT[\d:.+Z]+", "DATE"),
        (r"\d*\[\d+\]:", "[PID]:"),
        (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID"),
        (r"_[0-9A-F]{8}_[0-9A-F]{4,}:[0-9A-F]{4}", "_ID"),
        (r"\b1[78]\d{8,14}\b", "TIME"),
        (r" \d+/\d+/\d+/\d+/(\+?\d+) \d+/\d+", r" retries=\1"),
        (r"(?<=\d):[3-6]\d{4}(?= \[| to )", ":PORT"),
        (r'(?<=check passed, code: 0), info: "[^"]*"', ""),
        (r"duration: \d+ms", "duration"),
        (r"\d+ sessions active", "sessions"),
    ]
]
TIMERS = re.compile(r" (-1|\d+)(/(-1|\+?\d+)){2,4} ")


@functools.cache
def without_noise(text: str) -> str:
    for pattern, replacement in NOISE:
        text = pattern.sub(replacement, text)
    return TIMERS.sub(lambda m: re.sub(r"(?<![-\d])\d+", "T", m[0]), text)


def load(directory: str, name: str) -> Record:
    try:
        with open(f"{directory}/{name}.json") as file:
            return dict(json.load(file))
    except (OSError, ValueError):
        return {"broken": "the run did not end in time"}


def cells(record: Record) -> dict[tuple[str, str], list[str]]:
    out: dict[tuple[str, str], list[str]] = collections.defaultdict(list)
    for number, answer in record["answers"].items():
        for side, seen in [("client", answer)] + [("server", a) for a in record["arrivals"].get(number, [])]:
            for key, value in seen.items():
                for name, text in [("header " + n, v) for n, v in value] if key == "headers" else [(key, value)]:
                    out[number, f"{side} {name}"].append(without_noise(str(text)))
    for line in record["log"]:
        port = re.search(r"\b(2[1-7]\d{3})\b", line)
        number = str(int(port[1]) - 21000) if port else ""
        out[(number, "log") if number in record["answers"] else (without_noise(line), "event")].append(
            without_noise(line)
        )
    for place, probes in record["probes"].items():
        out[place, "check"] = probes
    for phase, rows in record["states"].items():
        out.update({(f"{name} ({phase})", "stat " + c): [v] for name, row in rows.items() for c, v in row.items()})
    return {k: sorted(v) if k[1] == "log" else v for k, v in out.items()}


def report(config: Config, first: Record, buoy: Record, second: Record, is_verbose: bool) -> tuple[int, str]:
    """Gives the exit status and the text."""
    for name, record in ("HAProxy", first), ("Buoy", buoy), ("HAProxy", second):
        if not record.get("starts"):
            return 1 if name == "Buoy" else 2, f"{name} did not run: {record.get('broken') or record['output']}"
    theirs, ours, again = cells(first), cells(buoy), cells(second)
    keys = sorted(theirs.keys() | ours.keys())
    steady = [key for key in keys if theirs.get(key) == again.get(key)]
    found = [Difference(*k, theirs.get(k, []), ours.get(k, [])) for k in steady if theirs.get(k) != ours.get(k)]
    kinds = collections.defaultdict(list)
    for _, differences in itertools.groupby(found, lambda d: d.subject):
        for kind, difference in Subject(config, first, buoy, list(differences)).kinds().items():
            kinds[kind].append(difference)
    lines = [
        f"{len(first['answers'])} requests reached {len(first['fired'])} of {len(config.rules)} rules and "
        f"{sum(map(bool, first['backends'].values()))} of {len(first['backends'])} backends. "
        f"{len(steady)} cells were compared, and {len(keys) - len(steady)} left out as noise.",
        f"Lines not reached: {[n + 1 for n in config.rules if n not in first['fired']]}. Stubs: {first['stubs']}.",
    ]
    for kind, (example, *others) in sorted(kinds.items()):
        lines.append(f"{kind}: {1 + len(others)}")
        if is_verbose or not kind.startswith("("):
            subject = str(first["requests"].get(example.subject, example.subject))
            lines += [f"  {subject[:300]}", f"  HAProxy: {example.haproxy}", f"  Buoy:    {example.buoy}"]
    return int(any(not kind.startswith("(") for kind in kinds)), "\n".join(lines)
