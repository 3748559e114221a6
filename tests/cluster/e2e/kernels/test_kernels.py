"""Connection protection on Debian's kernels under qemu. It asks whether, not how fast."""
import pytest

from lab.plugin import RESULTS
from lab.qemu import images
from lab.qemu.guest import Hardware
from lab.sandbox import Sandbox, keep_logs
from lab.system import Failure
from lab.verdicts import logged_bugs

from . import checks
from .cluster import Cluster, arm64_program

# Images need the machine's network, and the checks of a pair share one boot.
pytestmark = pytest.mark.outside
# Each kernel meets each card, and each card each kind of link. Each kernel is the second node of a pair: that one takes
# over after the power cut, and is stopped in order.
PAIRS = [
    (Hardware("5.10", "e1000", "vlan"), Hardware("6.1", "virtio", "bond")),
    (Hardware("6.1", "e1000", "bridge"), Hardware("6.12", "virtio", "vlan")),
    (Hardware("6.12", "e1000", "bond"), Hardware("5.10", "virtio", "bridge")),
    (Hardware("6.1", "virtio", "card", images.ARM64), Hardware("6.12", "virtio", "card", images.ARM64)),
]
# A check, and the index of the node that is active when it begins.
STEPS = [*((check, node) for node in (0, 1) for check in checks.ON_EACH_NODE), (checks.power_cut, 0), (checks.stop, 1)]
# The failures of each pair that has run, by pair and round.
_runs = {}


def run_check(cluster, check, node):
    errors = cluster.checksum_errors()
    # A filter or a failure may have left out the move that leads here.
    if len(cluster.nodes) == 2 and (other := cluster.other(node)).is_on() and cluster.is_active(other):
        cluster.move_to(node)
    # Without the programs the node never gets that far, and the verifier's message would be lost.
    if check is not checks.load:
        cluster.wait_active(node)
    check(cluster, node)
    # TCP repeats such a segment, so a stream may survive it.
    if new := cluster.checksum_errors() - errors:
        raise Failure(f"clients and server got {new} segments with a wrong checksum")


def failures(hardware, steps, wants_logs):
    """Boots the guests and runs the steps in their order. Returns a message for each step that has failed."""
    def work():
        failed = {}
        try:
            cluster = Cluster(hardware)
        except Failure:
            keep_logs(logs)
            raise
        for check, node in steps:
            try:
                run_check(cluster, check, cluster.nodes[node])
            except (Failure, OSError) as failure:
                failed[check, node] = f"{failure}\nlogs: {logs}"
                cluster.save_state(f"{hardware[node]}/{check.__name__}")
        for bug in logged_bugs().values():
            failed.setdefault(steps[-1], bug)
        if failed or wants_logs:
            keep_logs(logs)
        return failed

    logs = RESULTS / "kernels" / "+".join(map(str, hardware))
    try:
        images.prepare((each.kernel, each.processor) for each in hardware)
        if any(each.processor == images.ARM64 for each in hardware):
            arm64_program()
        return Sandbox(work, 3600).result()
    except Failure as failure:
        return dict.fromkeys(steps, f"the guests have not run the checks: {failure}")


@pytest.mark.parametrize("hardware", [Hardware(kernel, "virtio", "card") for kernel in images.SUITES], ids=str)
def test_smoke(hardware, request):
    for failure in failures([hardware], [(checks.load, 0)], request.config.option.logs).values():
        pytest.fail(failure, pytrace=False)


@pytest.mark.parametrize("pair, step", [
    pytest.param(pair, (check, node), id=f"{pair[node]}/{check.__name__.replace('_', '-')}")
    for pair in PAIRS for check, node in STEPS])
def test_pair(pair, step, request):
    def run_of(item):
        return item.callspec.params["pair"], item.callspec.params.get("round")

    if (run := run_of(request.node)) not in _runs:
        selected = [item for item in request.session.items if item.function is test_pair and run_of(item) == run]
        _runs[run] = failures(pair, [item.callspec.params["step"] for item in selected], request.config.option.logs)
    if failure := _runs[run].get(step):
        pytest.fail(failure, pytrace=False)
