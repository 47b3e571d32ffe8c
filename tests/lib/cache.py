#!/usr/bin/env python3
"""The cache that all checkouts share: ${XDG_CACHE_HOME:-~/.cache}/weir/AREA/ENTRY.

  cache.py path AREA    print the area's folder
  cache.py trim         remove the least recently used entries above the size limit

An entry's name identifies its content, and its modification time is its last use.
"""
import contextlib
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

FALLBACK = Path(__file__).resolve().parents[2] / "build/cache"
MAX_BYTES = 3 << 30
# An empty stamp counts this much, which limits their number.
MIN_ENTRY_BYTES = 16 << 10
# Another checkout may still be running an entry that was used this recently.
IN_USE_SECONDS = 24 * 3600


def find_root():
    return Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "weir")


def open_area(name):
    """Returns a writable folder.  With a read-only home it is in the checkout."""
    shared = find_root() / name
    with contextlib.suppress(OSError):
        if shared.is_absolute():
            shared.mkdir(parents=True, exist_ok=True)
            if os.access(shared, os.W_OK):
                return shared
    (FALLBACK / name).mkdir(parents=True, exist_ok=True)
    return FALLBACK / name


def use_entry(path):
    """Returns whether the entry exists, and marks it as used."""
    with contextlib.suppress(OSError):
        os.utime(path)
    return os.path.exists(path)


@contextlib.contextmanager
def lock_entry(path):
    with open(f"{path}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def fill_once(area, name, fill):
    """Returns the entry's folder.  fill(folder) creates its content, which appears complete or not at all."""
    entry = open_area(area) / name
    if not use_entry(entry):
        with lock_entry(entry), tempfile.TemporaryDirectory(dir=entry.parent) as work:
            if not entry.exists():
                os.mkdir(f"{work}/new")
                fill(f"{work}/new")
                os.rename(f"{work}/new", entry)
                use_entry(entry)
    return entry


def measure_entry(path):
    if not path.is_dir():
        return path.stat().st_size
    usage = subprocess.run(["du", "-sb", path], capture_output=True).stdout.split()
    return int(usage[0]) if usage else 0


def remove_entry(path):
    if not path.is_dir():
        path.unlink()
        return
    # An interrupted removal must not leave half an entry under its name.
    shutil.rmtree(path.rename(f"{path}.removed"))


def trim(max_bytes=MAX_BYTES):
    entries = []
    for path in find_root().glob("*/*"):
        with contextlib.suppress(OSError):
            entries.append((path.stat().st_mtime, max(measure_entry(path), MIN_ENTRY_BYTES), path))
    total = 0
    for _, size, path in sorted(entries, reverse=True):
        total += size
        with contextlib.suppress(OSError):
            if total > max_bytes and time.time() - path.stat().st_mtime > IN_USE_SECONDS:
                remove_entry(path)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["path", area]:
            print(open_area(area))
        case ["trim"]:
            with contextlib.suppress(OSError):
                trim()
        case _:
            sys.exit(__doc__)
