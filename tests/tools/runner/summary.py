"""What the runner prints."""
from collections import Counter
from textwrap import indent


def _counts(results):
    count = Counter(result.status for result in results)
    return count["passed"], count["failed"], count["skipped"]


def _total(results):
    return "{} passed, {} failed, {} skipped".format(*_counts(results))


def _first(text, count):
    return [line[:300] for line in text.splitlines()[:count]]


def _block(result, lines):
    where = "" if result.name.startswith(result.job) else f" [{result.job}]"
    return f"{result.status} {result.name}{where} ({result.seconds:.1f} s)" + indent("\n".join(["", *lines]), "  ")


def _in_full(result):
    return _block(result, _first(result.message, 150) + _first(result.trace, 20) + _first(result.output, 100))


def _in_short(result):
    frames = "\n".join(line for line in result.trace.splitlines() if " at Buoy." in line)
    return _block(result, _first(result.message, 10) + _first(frames, 3))


def of_job(title, results, seconds, verbose=False):
    row = "{:34} {:5} passed {:3} failed {:3} skipped"
    lines = [row.format(title, *_counts(result for result in results if result.ours)) + f" {seconds:5.0f} s"]
    if reference := [result for result in results if not result.ours]:
        lines.append(row.format("  reference", *_counts(reference)))
    reasons = Counter(result.message for result in results if result.status == "skipped")
    lines += [f"  {count} skipped: {reason}" for reason, count in reasons.items()]
    return "\n".join(lines + [_in_full(result) for result in results if verbose or result.status == "failed"])


def of_run(results, tier_seconds, seconds):
    lines = ["--- the slowest tests"]
    lines += [f"{result.seconds:6.1f} s  {result.name[:200]}"
              for result in sorted(results, key=lambda result: -result.seconds)[:10]]
    if void := [result for result in results if result.status == "void"]:
        lines += ["--- void runs", *(_block(result, _first(result.message, 2)) for result in void)]
    # A CI keeps only the end of a log.
    if failed := [result for result in results if result.status == "failed"]:
        lines += ["--- the failures, in short", *map(_in_short, failed)]
    lines.append("---")
    if len(tier_seconds) > 1:
        lines += [f"{tier:9} {took / 60:5.1f} min" for tier, took in tier_seconds.items()]
    lines.append(f"{seconds:.0f} s after the build")
    if reference := [result for result in results if not result.ours]:
        lines.append(f"reference tests, not counted below: {_total(reference)}")
    return "\n".join(lines + [_total(result for result in results if result.ours)])
