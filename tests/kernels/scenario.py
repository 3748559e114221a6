"""The order of the checks on a pair or on a single guest, and their run."""
import time
from pathlib import Path

import checks
import network
from checks import Check
from cluster import Cluster
from guests import Guest, Hardware
from host import Failure

# A check, and the index of the node that is active when it begins.
Step = tuple[Check, int]
PAIR: list[Step] = [
    *((check, node) for node in (0, 1) for check in checks.ON_EACH_NODE), (checks.power_cut, 0), (checks.stop, 1)]
SMOKE: list[Step] = [(checks.load, 0)]


def steps(hardware: list[Hardware]) -> dict[str, Step]:
    """By their names, NODE/CHECK."""
    return {f"{hardware[node]}/{check.__name__.replace('_', '-')}": (check, node)
            for check, node in (PAIR if len(hardware) == 2 else SMOKE)}


def run(program: Path, hardware: list[Hardware], names: list[str], work: Path, logs: Path) -> int:
    """Prints a line for each of these steps, and returns how many have failed."""
    began, failed = time.monotonic(), 0
    try:
        cluster = Cluster(program, hardware, work, logs)
        cluster.start()
    except Failure as failure:
        _report(f"{' and '.join(map(str, hardware))}/boot", began, str(failure))
        return len(names)
    print(f"booted {' and '.join(map(str, hardware))} in {time.monotonic() - began:.0f} s", flush=True)
    for name in names:
        check, index = steps(hardware)[name]
        began = time.monotonic()
        try:
            _run_check(cluster, check, cluster.nodes[index])
            _report(name, began, None)
        except (Failure, OSError) as failure:
            failed += 1
            _report(name, began, str(failure))
            cluster.save_state(name)
    for node in cluster.nodes:
        node.cut_power()
    return failed


def _run_check(cluster: Cluster, check: Check, node: Guest) -> None:
    errors = network.checksum_errors()
    # A filter or a failure may have left out the move that leads here.
    if len(cluster.nodes) == 2 and (other := cluster.other(node)).is_on() and cluster.is_active(other):
        cluster.move_to(node)
    # Without the programs the node never gets that far, and the verifier's message would be lost.
    if check is not checks.load:
        cluster.wait_active(node)
    check(cluster, node)
    # TCP repeats such a segment, so a stream may survive it.
    if new := network.checksum_errors() - errors:
        raise Failure(f"clients and server got {new} segments with a wrong checksum")


def _report(name: str, began: float, failure: str | None) -> None:
    print(f"{'ok' if failure is None else 'FAILED':6} {name:40} {time.monotonic() - began:4.0f} s", flush=True)
    for line in (failure or "").splitlines():
        print(f"         {line}", flush=True)
