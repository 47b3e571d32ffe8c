#!/usr/bin/python3
"""power.py - the power of all machines fails at once: with flush.ack=fsync nothing acknowledged is lost.

All nodes lie on a file system of their own, which is shut down as it stands: what no sync has brought to
its device is gone, as is the page cache."""
import ctypes
import fcntl
import glob
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, Skipped, end_process, expect_eq, is_alive, main, test, wait_for
from lib.disk import Small
from lib.history import Load

EXT4_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587d, 2
CLONE_NEWNS = 0x20000
TIMES = int(os.environ.get("TIMES", 5))


def hide_mounts():
    """Another test's new mount namespace would keep a copy of ours, and with it the file system that was shut down."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0:
        subprocess.run(["mount", "--make-rslave", "/"], check=False)


class OnItsOwnDisk(Cluster):
    def __init__(self, **conf):
        super().__init__(**conf)
        try:
            self.disk = Small(self.dir, 1024, "ext4")
        except Skipped:
            os.rmdir(self.dir)
            raise

    def __exit__(self, *why):
        try:
            super().__exit__(*why)
        finally:
            self.disk.unmount()
            os.rmdir(self.dir)

    def lose_power(self):
        home = os.open(self.dir, os.O_RDONLY)
        try:
            fcntl.ioctl(home, EXT4_IOC_SHUTDOWN, NOLOGFLUSH.to_bytes(4, "little"))
        finally:
            os.close(home)
        for node in self.nodes.values():
            end_process(node["pid"])
        wait_for(lambda: not any(is_alive(n["pid"]) for n in self.nodes.values()), 20, "the processes to be gone")
        self.disk.mount_again()
        # A new kernel would void these.  Under the old one they say that only the process ended, and a torn batch is damage.
        for marker in glob.glob(f"{self.dir}/*/*/.weir_running"):
            os.unlink(marker)

    def start_all(self):
        for node in self.nodes:
            self.restart(node)
        os.sync()   # what `weir local` wrote down; a user's cluster has its units elsewhere


@test
def all_lose_their_power():
    with OnItsOwnDisk(conf={"log.flush.ack": "fsync"}) as c:
        c.create("t", partitions=3, min_insync_replicas=2)
        os.sync()
        with Load(c, "t", partitions=3, read=False) as load:
            for _ in range(TIMES):
                load.progress(300)
                c.lose_power()
                c.start_all()
            load.progress(300)
        load.check()


if __name__ == "__main__":
    main(hide_mounts)
