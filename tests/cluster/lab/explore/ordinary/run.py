"""Plays a plan on one stack, and records what each client gets after each step."""
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

from ... import verdicts
from ...machine import Machine
from ...sandbox import Sandbox, keep_logs
from ...stack import Stack
from ...system import LOGS, Failure, now, require
from . import files
from .clients import Answer, Client
from .plan import Plan
from .steps import LIMIT, Operator

# A rare client asks after one step in so many, so it meets a move and a change together.
RARELY = 3


@dataclass
class Record:
    """For each step, the answers by client, and `Intent.commanded`."""
    answers: list[dict[str, Answer]] = field(default_factory=list)
    commanded: list[dict[str, set[str]]] = field(default_factory=list)
    first: dict[str, Answer] = field(default_factory=dict)  # before the first step
    problems: dict[str, str] = field(default_factory=dict)


def run(plan: Plan, first: Stack, stack: Stack, logs: Path) -> Sandbox[Record]:
    def work() -> Record:
        record = Record()
        try:
            _play(plan, Operator(plan, first, stack), record)
        except (Failure, OSError) as failure:
            record.problems["stuck"] = f"step {len(record.answers) + 1}: {failure}"
        record.problems |= verdicts.logged_bugs()
        keep_logs(logs)
        return record

    return Sandbox(work, 900)


def _clients(operator: Operator) -> dict[str, Client]:
    """By names such as 'kept h2 guest'."""
    is_web, site = operator.name == "web", operator.site
    habits = {"member": ["new", "kept", "rare", "held", *["own"] * is_web], "guest": ["new", "kept"]}
    return {f"{habit} {protocol} {who}":
            Client(site.client, source, (site.floating[0], files.PORTS[operator.name]), protocol, habit)
            for who, source in (("member", files.MEMBER), ("guest", files.GUEST)) for habit in habits[who]
            for protocol in (("http/1.1", "h2") if is_web else ("tcp",))}


def _play(plan: Plan, operator: Operator, record: Record) -> None:
    clients, servers = _clients(operator), operator.servers
    pool, held = ThreadPoolExecutor(len(clients)), [name for name in clients if clients[name].habit == "held"]
    opened_on: dict[str, Machine] = {}

    def ask(name: str) -> Answer:
        answer = clients[name].ask()
        if answer["connection"] == "new":
            opened_on[name] = operator.active
        stays_behind = opened_on[name] is not operator.active and answer.get("source") != "floating"
        return answer | {"runs": str(servers.requests.count(clients[name].path)),
                         "node": "passive" if stays_behind else "active"}

    def finish_requests() -> None:
        servers.release()
        wait(asked.values())

    asked: dict[str, Future[Answer]] = {}
    operator.finish_requests = finish_requests
    record.first = {name: ask(name) for name in clients if name not in held}
    if refused := [name for name, answer in record.first.items() if answer["status"] != "200"]:
        raise Failure(f"not served at the start: {', '.join(refused)}")
    for number, step in enumerate(plan.steps, 1):
        began = now()
        servers.released.clear()
        asked = {name: pool.submit(ask, name) for name in held}
        require(LIMIT, lambda: len(servers.waiting) + sum(a.done() for a in asked.values()) >= len(held),
                "the held requests have reached a server", 0.01)
        with operator.step(step):
            servers.release()
            asked |= {name: pool.submit(ask, name) for name, client in clients.items()
                      if name not in held and (client.habit != "rare" or number % RARELY == 0)}
            answers = {name: answer.result() for name, answer in asked.items()}
        record.answers.append(answers)
        record.commanded.append(operator.intent.commanded())
        with (LOGS / "lab.txt").open("a") as log:
            print(f"{time.strftime('%X')} step {number}, {step}: {now() - began:.1f} s, on {operator.active.name}",
                  *(f"    {name}: {answer}" for name, answer in answers.items()), sep="\n", file=log)
