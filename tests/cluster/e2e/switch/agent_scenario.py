"""What a seed gives: a resource, and steps that change or break it."""
import random

from .pair import NODES, pairs


class Scenario:
    """The configuration of one seed, which its steps change."""

    def __init__(self, seed):
        self.random = draw = random.Random(seed)
        self.name = f"r{seed}"
        self.kind = draw.choice(["promotable"] * 5 + ["clone"] * 2 + ["primitive", "migrating", "group"])
        self.notify = draw.random() < 0.85
        self.follower = self.kind == "promotable" and draw.random() < 0.3
        self.best, self.other = draw.sample(NODES, 2)
        self.standby = None
        self.stopped = False
        self.timeout = 60
        self.parameters = {"soft": 0, "hard": 0}

    def primitive(self, name, roles=(None,), meta=None):
        operations = [f'<op id="{name}-m{i}" name="monitor" interval="{1000 + i * 100}ms" timeout="20s"'
                      + (f' role="{role}"/>' if role else "/>") for i, role in enumerate(roles)]
        operations += [f'<op id="{name}-{action}" name="{action}" interval="0" timeout="{self.timeout}s"/>'
                       for action in ("start", "stop", "promote", "demote", "notify")]
        return (f'<primitive id="{name}" class="ocf" provider="test" type="recorder">'
                + pairs("instance_attributes", f"{name}-p", self.parameters)
                + pairs("meta_attributes", f"{name}-meta", meta)
                + f'<operations>{"".join(operations)}</operations></primitive>')

    def configuration(self):
        name, top = self.name, f"{self.name}-top"
        meta = {"target-role": "Stopped"} if self.stopped else {}
        constraints = ""
        if self.kind in ("promotable", "clone"):
            promotable = self.kind == "promotable"
            meta |= {"promotable": str(promotable).lower(), "notify": str(self.notify).lower()}
            resources = (f'<clone id="{top}">{pairs("meta_attributes", f"{top}-meta", meta)}'
                         + self.primitive(name, ("Promoted", "Unpromoted") if promotable else (None,)) + "</clone>")
        else:
            if self.kind == "group":
                resources = (f'<group id="{top}">{pairs("meta_attributes", f"{top}-meta", meta)}'
                             f'{self.primitive(name)}{self.primitive(name + "b")}</group>')
            else:
                top = name
                resources = self.primitive(name, meta=meta | {"allow-migrate": str(self.kind == "migrating").lower()})
            constraints = f'<rsc_location id="home" rsc="{top}" node="{self.best}" score="100"/>'
        if self.follower:
            resources += self.primitive(name + "b")
            constraints = (f'<rsc_colocation id="with" rsc="{name}b" with-rsc="{top}" with-rsc-role="Promoted" '
                           f'score="INFINITY"/><rsc_order id="after" first="{top}" first-action="promote" '
                           f'then="{name}b" then-action="start"/>')
        attributes = {n: {f"master-{name}": 10 if n == self.best else 5, "standby": str(n == self.standby).lower()}
                      for n in NODES}
        return resources, constraints, attributes

    def likely_calls(self, step):
        """Nodes and calls that the step will probably bring."""
        up, down = (["start", "promote"], ["demote", "stop"]) if self.kind == "promotable" else (["start"], ["stop"])
        if step == "soft":
            return [(self.best, "reload-agent")]
        if step == "create" or self.stopped or (step == "standby" and self.standby):
            return [(self.best, call) for call in up]
        if step not in ("swap", "standby"):
            return [(self.best, call) for call in down + up * (step != "toggle")]
        if self.kind == "migrating":
            return [(self.best, "migrate_to"), (self.other, "migrate_from"), (self.best, "stop")]
        return [(self.best, down[0]), (self.other, up[-1])]

    def steps(self):
        """Yields what happens, and the trap: node, call and effect."""
        draw = self.random
        for step in ["create"] + draw.choices(["swap", "swap", "standby", "crash", "soft", "hard", "toggle"], k=3):
            if self.stopped:
                step = "toggle"
            elif step == "swap" and self.kind == "clone":
                step = "standby"
            node, call = draw.choice(self.likely_calls(step))
            if self.kind in ("promotable", "clone") and self.notify and step != "soft":
                call = draw.choice(["", "", "pre-", "post-"]) + call
            effect = draw.choice([None, "option", "option", "attribute", "1", "1", "5", "hang"])
            self.timeout = 6 if effect == "hang" else 60
            if step == "swap":
                self.best, self.other = self.other, self.best
            elif step == "standby":
                self.standby = None if self.standby else self.best
            elif step in self.parameters:
                self.parameters[step] += 1
            elif step == "toggle":
                self.stopped = not self.stopped
            yield step, (node, call, effect) if effect else None
