"""Makes inputs: it damages good examples, and the inputs that tests/tools/fuzz.sh has kept."""
import base64
import pathlib

SEEDS = pathlib.Path(__file__).resolve().parents[2] / "projects/Buoy.Balancer.Tests/Fuzz/seeds"
EDGES = [0, 1, 9, 10, 13, 15, 31, 32, 37, 58, 63, 64, 126, 127, 128, 192, 254, 255]
LONGEST = 60_000


def kept(name):
    return [base64.b64decode(line) for line in (SEEDS / f"{name}.txt").read_text().split()]


class Inputs:
    """Half of the inputs begin as an example, because most kept ones are refused early."""

    def __init__(self, random, examples, others=()):
        self.random, self.examples, self.others = random, examples, list(others) or examples

    def any(self):
        return self.random.choice(self.random.choice([self.examples, self.others]))

    def next(self):
        return self.damaged(self.any())

    def damaged(self, data):
        for _ in range(self.random.choice([0, 1, 1, 1, 2, 2, 4, 8])):
            data = self._changed(data or b"\0")[:LONGEST]
        return data

    def _changed(self, data):
        draw = self.random
        at = draw.randrange(len(data))
        end = at + 1 + draw.randrange(32)
        other = self.any()
        middle, rest = draw.choice([
            (bytes([data[at] ^ 1 << draw.randrange(8)]), at + 1),
            (bytes([draw.choice(EDGES)]), at + 1),
            (bytes([(data[at] + draw.randint(-4, 4)) % 256]), at + 1),
            (draw.randbytes(1), at + 1),
            (bytes([draw.choice([0, 127, 255])]) * 4, at + 4),
            (b"", end),
            (b"", len(data)),
            (other[draw.randrange(len(other) + 1):], len(data)),
            # Many repetitions find recursion.
            (data[at:end] * draw.choice([2, 2, 2, 30, 3000]), end),
        ])
        return data[:at] + middle + data[rest:]
