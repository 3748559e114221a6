"""Runs one target: python -m live TARGET SEED (--inputs N | --minutes N). run.sh gives it its namespaces."""
import argparse
import collections
import importlib
import itertools
import pathlib
import random
import time
import traceback

TARGETS = {
    "http1": "balancer.Http1", "http2": "balancer.Http2", "http3": "quic.Http3", "proxy": "balancer.Proxy",
    "tls": "balancer.Tls", "http1-server": "balancer.Http1Server", "http2-server": "balancer.Http2Server",
    "fastcgi": "balancer.FastCgi", "spoe": "balancer.Spoe", "dns": "balancer.Dns", "syslog": "balancer.Syslog",
    "ring": "cluster.Ring", "keyed-ring": "cluster.KeyedRing", "heartbeat": "cluster.Heartbeat",
    "witness": "witness.Witness",
}
JUDGE_SECONDS = 30


def fuzz(target, inputs, seconds):
    outcomes = collections.Counter()
    begun = judged = time.monotonic()
    for count in itertools.count(1):
        outcomes[target.send()] += 1
        target.require_life()
        if count == inputs or time.monotonic() - begun > seconds:
            break
        if time.monotonic() - judged > JUDGE_SECONDS:
            target.judge()
            judged = time.monotonic()
    target.judge()
    outcomes.update(target.counters())
    missing = [outcome for outcome in target.proof if not outcomes[outcome]]
    assert not missing, f"the inputs have not reached the parser: no {missing} among {dict(outcomes)}"
    return f"{count} inputs in {time.monotonic() - begun:.0f} s; " + ", ".join(
        f"{outcome}: {number}" for outcome, number in outcomes.most_common(12))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("target", choices=TARGETS)
    parser.add_argument("seed", type=int)
    parser.add_argument("--inputs", type=int)
    parser.add_argument("--minutes", type=float, default=float("inf"))
    options = parser.parse_args()
    module, name = TARGETS[options.target].split(".")
    target = None
    try:
        target = getattr(importlib.import_module(f"live.{module}"), name)(random.Random(options.seed))
        print(f"{options.target}: passed: {fuzz(target, options.inputs, 60 * options.minutes)}")
        return 0
    except Exception:
        log = pathlib.Path("log").read_text(errors="replace").splitlines()[-30:]
        print(f"{options.target}: FAILED with seed {options.seed}\n{traceback.format_exc()}"
              f"the last input: {target and target.last[:2000]}\n" + "\n".join(line[:300] for line in log))
        return 1


raise SystemExit(main())
