"""Asks promtool which of the example's alerts would fire if the nodes' metrics stayed as they are."""
import json
import os
import re
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path

from ..system import LOGS, REPOSITORY, Failure

RULES = Path(os.environ.get("BUOY_ALERTS") or REPOSITORY / "examples/monitoring/buoy-alerts.yml").resolve()
MINUTES = 30


def series(scrapes: Mapping[str, str], scraped_at: float) -> dict[str, float]:
    """What Prometheus would store for these texts, by node. An empty text is a failed scrape."""
    found = {}
    for node, text in scrapes.items():
        target = f'job="buoy",instance="{node}"'
        found[f"up{{{target}}}"] = float(bool(text))
        for name, labels, value in re.findall(r"(?m)^(\w+)(?:{(.*)})? (\S+)$", text):
            # promtool's clock begins at 0, so points in time move with it.
            shift = scraped_at if name.endswith(("_timestamp_seconds", "_time_seconds")) else 0
            found[f"{name}{{{target}{labels and ','}{labels}}}"] = float(value) - shift
    return found


def firing(scrapes: Mapping[str, str]) -> list[str]:
    """promtool has no query for this. So its test expects no alert, and the failure lists those that have fired."""
    (test := LOGS / "promtool.json").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [{
        "interval": "1m",
        "input_series": [{"series": name, "values": f"{value:f}+0x{MINUTES}"}
                         for name, value in series(scrapes, time.time()).items()],
        "promql_expr_test": [{"expr": f'count_over_time(ALERTS{{alertstate="firing"}}[{MINUTES}m])',
                              "eval_time": f"{MINUTES}m", "exp_samples": []}]}]}, indent=1))
    done = subprocess.run(["promtool", "test", "rules", test], capture_output=True, text=True, timeout=120)
    names = sorted(set(re.findall(r'alertname="(\w+)"', output := done.stdout + done.stderr)))
    # promtool only warns of a missing file.
    if not RULES.exists() or (done.returncode and not names):
        raise Failure(f"promtool cannot evaluate {RULES}: {output}")
    return names
