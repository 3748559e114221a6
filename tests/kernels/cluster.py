"""Buoy on one or two guests, seen through the tools that an operator has."""
import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

import guests
import network
from guests import Guest, Hardware
from host import PATIENCE, Failure
from network import FLOATING_IP
from streams import PORT, Connection, Server, Stream

STATE = ("crm status; ps; ip -br address; bpftool net show; tc -s filter show dev lan ingress; conntrack -L; "
         "nft list ruleset")


class Cluster:
    def __init__(self, program: Path, hardware: list[Hardware], work: Path, logs: Path) -> None:
        network.make()
        self.server, self.logs = Server(), logs
        files = guests.files(program, len(hardware), work)
        self.nodes = [Guest(number, each, files, work, logs) for number, each in enumerate(hardware, 1)]

    def start(self) -> None:
        for node in self.nodes:
            if not (release := node.run("uname -r", 5 * PATIENCE)).startswith(f"{node.hardware.kernel}."):
                raise Failure(f"{node.name} runs Linux {release}")
        self.wait_online()
        self.nodes[0].run("crm configure </etc/cluster.crm")

    def wait_online(self) -> None:
        online = f"Online: [ {' '.join(node.name for node in self.nodes)} ]"

        def problem() -> str | None:
            status = self.nodes[0].run("crm_mon -1", check=False)
            return None if online in status else f"not all nodes are online:\n{status}"
        self.nodes[0].wait(problem)

    def other(self, node: Guest) -> Guest:
        return next(each for each in self.nodes if each is not node)

    def is_active(self, node: Guest) -> bool:
        return f" {FLOATING_IP}/" in node.run("ip -4 address show dev lan")

    def wait_active(self, node: Guest) -> None:
        """The node has the floating IP, and its balancer has found that the server answers to that address."""
        def problem() -> str | None:
            try:
                with contextlib.closing(Connection(self.server, seconds=5)) as probe:
                    return None if probe.source[0] == FLOATING_IP else f"the server's client is {probe.source[0]}"
            except (OSError, Failure) as error:
                return str(error)
        node.wait(lambda: None if self.is_active(node) else f"{node.name} does not have the floating IP")
        node.wait(problem)

    def move_to(self, node: Guest) -> None:
        """A planned move. Stickiness keeps the floating IP there."""
        previous = self.other(node)
        node.run(f"crm node standby {previous.name}")
        try:
            self.wait_active(node)
        finally:
            node.run(f"crm node online {previous.name}")

    @contextlib.contextmanager
    def protected(self, node: Guest, wanted: list[tuple[str, str]], port: int = PORT) -> Iterator[list[Stream]]:
        """New streams, by kind and client. They are protected, and the only ones that the status counts."""
        streams: list[Stream] = []
        # Else the count of earlier streams could be taken for that of the new ones.
        self._wait_count(node, 0, streams)
        try:
            for kind, host in wanted:
                streams.append(Stream(self.server, kind, host, port))
            self._wait_count(node, len(streams), streams)
            yield streams
        finally:
            for stream in streams:
                stream.close()

    def _wait_count(self, node: Guest, count: int, streams: list[Stream]) -> None:
        def problem() -> str | None:
            if broken := [f"{stream.name}: {stream.error}" for stream in streams if stream.error]:
                raise Failure("; ".join(broken))
            line = re.search(rf"{re.escape(FLOATING_IP)}\s.*\s(\d+ of \d+)\s*$", node.run("crm status"), re.MULTILINE)
            found = line[1] if line else "0 of 0"
            return None if found == f"{count} of {count}" else f"{found} are protected, not {count} of {count}"
        node.wait(problem)

    def save_state(self, title: str) -> None:
        for node in self.nodes:
            with contextlib.suppress(Failure), open(self.logs / f"{node.name}-state.log", "a") as file:
                if node.is_on():
                    file.write(f"--- {title}\n" + node.run(f"set +e; {STATE}", check=False))
