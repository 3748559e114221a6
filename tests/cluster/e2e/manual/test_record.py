"""What counts as a run of one of the manual's commands."""
import pytest

from lab.manual.record import was_run


@pytest.mark.outside
def test_only_a_command_that_ran_counts():
    assert was_run("crm node delete NAME", ["true", "crm node delete n3 --force"])
    for script in "echo crm node delete n3", "crm node delete", "true || crm node delete n3":
        assert not was_run("crm node delete NAME", [script])
    assert not was_run("apt remove buoy", ["apt remove buoy-balancer"])
    assert not was_run("kill -USR2 PID", ["kill -X2 1"])
