"""live.py - looking at what a running process changes: its descriptors, its threads, its files.

Whatever was listed may be gone by the time it is read. Tests look through these functions, which know that.
"""
import contextlib
import glob
import os
import shutil

GONE = (FileNotFoundError, ProcessLookupError)    # /proc says either


def each(paths, read):
    """read(path) of those that are still there."""
    found = []
    for path in paths:
        with contextlib.suppress(*GONE):
            found.append(read(path))
    return found


def content(path):
    with open(path, "rb") as f:
        return f.read()


def of_threads(pid, name):
    """The text of /proc/PID/task/*/NAME; nothing for a process that is gone."""
    return each(glob.glob(f"/proc/{pid}/task/*/{name}"), lambda path: content(path).decode())


def thread_states(pid):
    """The kernel's letters: T stopped, Z ended, ..."""
    return [stat.rsplit(")", 1)[1].split()[0] for stat in of_threads(pid, "stat") if stat]


def connections(pid, port):
    """The process's rows of /proc/net/tcp that lead to this port, as lists of words."""
    files = set(each(glob.glob(f"/proc/{pid}/fd/*"), os.readlink))
    rows = [line.split() for line in content("/proc/net/tcp").decode().splitlines()[1:]]
    return [r for r in rows if r[2].endswith(":%04X" % port) and f"socket:[{r[9]}]" in files]


def segments(folder, read):
    """read(path) of a partition's segments, oldest first."""
    return each(sorted(glob.glob(glob.escape(folder) + "/*.log")), read)


def copy(folder, to):
    """As cp -r does it beside a running broker: without what went away meanwhile."""
    return shutil.copytree(folder, to, copy_function=lambda path, new: each([path], lambda _: shutil.copy2(path, new)))
