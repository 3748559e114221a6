"""Runs Ansible against booted machines. A script takes the place of ssh, and enters them directly."""
import re
import shlex
from collections.abc import Sequence
from pathlib import Path

from ..container import packages
from ..machine import Machine
from ..system import REPOSITORY, WORK, sh


def play(nodes: Sequence[Machine], files: Path) -> list[int]:
    """The playbook of examples/ansible."""
    return run(nodes, REPOSITORY / "examples/ansible/site.yml", buoy_files=files,
               buoy_package=next(packages().glob("buoy_*.deb")))


def run(nodes: Sequence[Machine], playbook: Path, **variables: object) -> list[int]:
    """The number of changed tasks on each node."""
    for node in nodes:
        ssh = WORK / f"ssh-{node.name}"
        ssh.write_text(f'#!/bin/sh\nfor last; do :; done\nexec {shlex.join(node.inside("sh", "-c"))} "$last"\n')
        ssh.chmod(0o755)
    (WORK / "inventory").write_text("[balancers]\n" + "".join(
        f"{n.name} ansible_ssh_executable={WORK}/ssh-{n.name} ansible_python_interpreter=/usr/bin/python3\n"
        for n in nodes))
    options = " ".join(f"-e {name}={value}" for name, value in variables.items())
    output = sh(f"""HOME={WORK} LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ANSIBLE_SSH_TRANSFER_METHOD=piped \
        ANSIBLE_GATHERING=explicit ansible-playbook -c ssh -u root -i {WORK}/inventory {options} {playbook}""",
                seconds=500)
    print(output)
    return [int(count) for count in re.findall(r" changed=(\d+) ", output)]
