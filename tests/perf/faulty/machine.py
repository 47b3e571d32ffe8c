"""Private namespaces, disks that can be delayed or frozen, and background threads."""
import contextlib
import ctypes
import os
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import BUILD, Failed, expect
from peers import NODES

HOST = "host"
STALLED, SLOW, FROZEN = "delay 86400000", "delay 100", "freeze"
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


def enter_namespaces():
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET):
        raise Failed(f"cannot create namespaces: {os.strerror(ctypes.get_errno())}; run this as root")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


@contextlib.contextmanager
def repeat_in_background(step, pause_s):
    """Calls step() in a thread until the block ends, and then raises its error, if any."""
    stop = threading.Event()

    def repeat_step():
        while not stop.wait(pause_s):
            step()
    with ThreadPoolExecutor(1) as thread:
        task = thread.submit(repeat_step)
        try:
            yield
        finally:
            stop.set()
        task.result()


class Disk:
    """A folder on the machine's disk, or with `owner` the file system of that disk.sh process."""

    def __init__(self, path, owner=None):
        self.path, self.owner = path, owner

    def send_command(self, line):
        print(line, file=self.owner.stdin, flush=True)
        expect(self.owner.stdout.readline(), f"{self.path}: {line} failed")


@contextlib.contextmanager
def inject_fault(fault, *disks):
    with contextlib.ExitStack() as active:
        for disk in disks:
            active.callback(disk.send_command, "heal")
            disk.send_command(fault)
        yield


@contextlib.contextmanager
def mount_disk(fs, gigabytes):
    if fs == HOST:
        with tempfile.TemporaryDirectory(prefix="weir-sick-") as folder:
            yield Disk(folder)
        return
    command = [f"{os.path.dirname(__file__)}/disk.sh", f"{BUILD}/tests/perf/delayed_file", fs, str(int(gigabytes * 1000))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True) as owner:
        path = owner.stdout.readline().strip()
        expect(path, f"cannot mount {fs}: it needs FUSE, loop devices, and the programs that `make perf-sick` provides")
        yield Disk(path, owner)


@contextlib.contextmanager
def mount_disks(fs, gigabytes=0):
    """A disk for each broker, by its id."""
    with contextlib.ExitStack() as mounted:
        yield {node: mounted.enter_context(mount_disk(fs, gigabytes)) for node in NODES}
