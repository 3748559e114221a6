"""What a seed draws, and what the operator means by it. Nothing here does I/O."""
import random
from dataclasses import dataclass, field

SITES = ("web", "example", "web", "database")
# How a change reaches the balancers. "reboots" follow a reload, and "both" is the file and the socket.
BY_FILE, BY_SOCKET = ("reload", "apply", "reboots"), ("socket", "both")
WAYS = {"rule": (*BY_FILE, "apply"), "server": BY_FILE + BY_SOCKET, "maintenance": ("socket",),
        "map": BY_FILE + BY_SOCKET, "certificate": BY_FILE + BY_SOCKET}
ONLY_ON_THE_WEB = ("map", "certificate", "own_server")
EVENTS = (*["move"] * 4, *["standby"] * 2, "deploy", "deploy", "reboot_active", "reboot_passive", "upgrade", "touch",
          "crash", "dead_server", "servers_lost", "own_server")
# Values repeat, so that a change can also take an earlier one back.
VALUES = 4


@dataclass(frozen=True)
class Plan:
    """A step is an event, or a subject and a way, as in 'move; rule apply'."""
    site: str
    text: str

    @property
    def steps(self) -> list[str]:
        return [step.strip() for step in self.text.split(";")]

    @property
    def begins_with_release(self) -> bool:
        return self.steps[0] == "upgrade"

    def problem(self) -> str:
        if self.site not in SITES:
            return f"site '{self.site}': expected one of {', '.join(sorted(set(SITES)))}"
        known = sorted({*changes(self.site), *events(self.site)})
        return next((f"step '{step}': expected one of {', '.join(known)}" for step in self.steps if step not in known),
                    "")


def changes(site: str) -> list[str]:
    return [f"{subject} {way}" for subject, ways in WAYS.items() for way in ways
            if site == "web" or subject not in ONLY_ON_THE_WEB]


def events(site: str) -> list[str]:
    return [event for event in EVENTS if site == "web" or event not in ONLY_ON_THE_WEB]


def draw(seed: int) -> Plan:
    dice, site = random.Random(seed), SITES[seed % len(SITES)]
    steps, commanded = ["upgrade"] * (dice.random() < 0.15), ""
    usual = [change for change in changes(site) if not change.endswith("reboots")]
    count = dice.randint(10, 20)
    while len(steps) < count:
        # Two reboots are the dearest step, so most are spent where a file meets an older command.
        if f"{commanded} reboots" in changes(site) and dice.random() < 0.15:
            steps.append(f"{commanded} reboots")
        else:
            steps.append(dice.choice(dice.choices([events(site), usual, changes(site)], [45, 45, 10])[0]))
        subject, _, way = steps[-1].partition(" ")
        commanded = subject if way in BY_SOCKET else "" if way else commanded
    return Plan(site, "; ".join(steps))


@dataclass
class Intent:
    """What one balancer that never dies would serve with."""
    files: dict[str, int] = field(default_factory=lambda: dict.fromkeys(WAYS, 0))
    commands: dict[str, int] = field(default_factory=dict)
    # Subjects whose file was written after their command, for the sake of something else. Either may then win.
    doubtful: set[str] = field(default_factory=set)
    is_first_dead: bool = False

    def value(self, subject: str) -> int:
        return self.commands.get(subject, self.files[subject])

    def change(self, subject: str, way: str) -> None:
        if subject == "maintenance":
            new = 1 - self.value(subject)
        elif subject == "rule":
            new = self.files[subject] + 1
        else:
            new = min(set(range(VALUES)) - {self.value(subject), self.files[subject]})
        if way != "socket":
            self.files[subject] = new
            self.commands.pop(subject, None)
            self.doubtful |= {"server", "maintenance"} if subject in ("rule", "server") else set()
        if way in BY_SOCKET:
            self.commands[subject] = new
            self.doubtful.discard(subject)
        else:
            # A server stays out until its line changes, which an earlier edit of the file may do now.
            stays_out = subject != "server" and self.commands.get("maintenance")
            self.commands = {"maintenance": 1} if stays_out else {}

    def commanded(self) -> dict[str, set[str]]:
        """What clients may get, for each aspect that a runtime command has set."""
        def values(subject: str) -> set[int]:
            return {self.value(subject), *[self.files[subject]] * (subject in self.doubtful)}

        found = {s: set(map(str, values(s))) for s in ("map", "certificate") if s in self.commands}
        if self.commands.keys() & {"server", "maintenance"}:
            found["server"] = {"second" if is_off or self.is_first_dead else f"first{number}"
                               for number in values("server") for is_off in values("maintenance")}
        return found
