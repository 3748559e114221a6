"""Writes a directory as an initramfs. The kernel unpacks several of them in a row, one over the other."""
import os
import stat
from pathlib import Path


def _entry(number: int, name: str, mode: int, data: bytes) -> bytes:
    path = name.encode() + b"\0"
    fields = [number, mode, 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(path), 0]
    header = b"070701" + b"".join(b"%08x" % field for field in fields) + path
    return header + bytes(-len(header) % 4) + data + bytes(-len(data) % 4)


def archive(root: Path) -> bytes:
    """In the format "newc", uncompressed: emulation copies much faster than it inflates."""
    entries = []
    for number, path in enumerate(sorted(root.rglob("*")), 1):
        mode = path.lstat().st_mode
        data = os.readlink(path).encode() if stat.S_ISLNK(mode) else path.read_bytes() if stat.S_ISREG(mode) else b""
        entries.append(_entry(number, str(path.relative_to(root)), mode, data))
    return b"".join(entries) + _entry(0, "TRAILER!!!", 0, b"")
