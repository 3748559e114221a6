"""Writes the full history of a large site, by formats.md and without the program's code."""
import random
import sqlite3
import zlib
from pathlib import Path

SITES, SERVERS_EACH = 200, 10
MINUTE, HOUR, DAY = 60, 3600, 86400
ALL, SITE, BACKEND, SERVER = range(4)
REQUESTS_CELL, SUM_CELL, MAX_CELL, FIRST_STATUS, FIRST_BUCKET = 0, 3, 4, 5, 10


def number(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)


def row(kind: int, name: str, requests: int, chance: random.Random) -> bytes:
    """Its requests have three classes of status, and lie in eight buckets."""
    cells = {REQUESTS_CELL: requests, SUM_CELL: requests * 20 + chance.randrange(requests), MAX_CELL: 200}
    for first, count in (FIRST_STATUS + 1, 3), (FIRST_BUCKET + 5, 8):
        rare = [chance.randrange(requests // count + 1) for _ in range(count - 1)]
        cells |= {first + place: value for place, value in enumerate([requests - sum(rare), *rare]) if value}
    mask = sum(1 << cell for cell in cells)
    return bytes([kind, len(name)]) + name.encode() + number(mask) + b"".join(number(cells[c]) for c in sorted(cells))


def counts(span: int) -> tuple[bytes, bytes]:
    """The totals' and the servers' counts of a period in which each server gets a request a second."""
    chance = random.Random(span)
    totals = [row(ALL, "", span * SITES * SERVERS_EACH, chance)]
    totals += [row(SITE, f"site{n}.example.com", span * SERVERS_EACH, chance) for n in range(SITES)]
    totals += [row(BACKEND, f"app{n}", span * SERVERS_EACH, chance) for n in range(SITES)]
    servers = [row(SERVER, f"app{n}/s{k}", span, chance) for n in range(SITES) for k in range(SERVERS_EACH)]
    return number(len(totals)) + b"".join(totals), zlib.compress(number(len(servers)) + b"".join(servers))


def write(path: Path, now: int, days_with_servers: int = 30) -> None:
    """The older records lack their servers, as in a store that has reached its size."""
    db = sqlite3.connect(path)
    db.execute("CREATE TABLE periods (span INTEGER, start INTEGER, origin INTEGER, version INTEGER, totals BLOB, "
               "servers BLOB, PRIMARY KEY (span, start, origin))")
    db.execute("PRAGMA user_version = 1")
    for span, days in (DAY, 400), (HOUR, 400), (MINUTE, 2):
        totals, servers = counts(span)
        packer = zlib.compressobj()
        packed = packer.compress(totals)
        for start in range(now - now % DAY - (days - 1) * DAY, now - now % span, span):
            own = packer.copy()
            rest = own.compress(bytes([0, 0, 1]) + number(start) + number(span)) + own.flush()
            has_servers = now - start < days_with_servers * DAY
            db.execute("INSERT INTO periods VALUES (?, ?, 1, ?, ?, ?)",
                       (span, start, span // MINUTE, packed + rest, servers if has_servers else None))
    db.commit()
    db.close()
