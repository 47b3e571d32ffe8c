"""disk.py - file systems of their own, mounted over a part of a cluster."""
import os
import shutil
import subprocess
import tempfile

from lib.cluster import Cluster, Failed, Skipped, require_tools, wait_for


class Small:
    """A file system of its own size, mounted over a folder; skips the test where mounting is not allowed."""

    def __init__(self, path, mib, kind="tmpfs"):
        if os.geteuid():
            raise Skipped(f"needs root to mount {kind}")
        self.path = path
        if kind == "tmpfs":
            cmd = ["mount", "-t", "tmpfs", "-o", f"size={mib}m", "weir-test", path]
            self.image = None
        else:
            self.image = tempfile.NamedTemporaryFile(prefix="weir-e2e-", suffix=".img")
            self.image.truncate(mib << 20)
            mkfs = ["mkfs.btrfs", "-q"] if kind == "btrfs" else ["mkfs.ext4", "-q", "-m", "0"]
            if kind == "ext4 without birth times":
                mkfs += ["-I", "128"]
            require_tools(mkfs[0])
            subprocess.run([*mkfs, self.image.name], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            cmd = ["mount", "-o", "loop", self.image.name, path]
        self.mount = cmd
        require_tools("mount")
        try:
            self.mount_again()
        except Failed as why:
            raise Skipped(f"cannot mount {kind}: {why}") from why
        shutil.rmtree(os.path.join(path, "lost+found"), ignore_errors=True)

    def mount_again(self):
        """It comes back with what its device has.  Files of a killed process may be in use a moment longer than it is there."""
        while os.path.ismount(self.path):
            wait_for(lambda: subprocess.run(["umount", self.path], stderr=subprocess.DEVNULL).returncode == 0, 10,
                     f"{self.path} to be unmounted")
        done = subprocess.run(self.mount, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode:
            raise Failed(done.stdout.strip().splitlines()[0])

    def fill(self, leave=0):
        """A file takes what is left."""
        st = os.statvfs(self.path)
        with open(os.path.join(self.path, "ballast"), "wb", buffering=0) as f:
            try:
                for _ in range(max((st.f_bavail * st.f_frsize - leave) // 4096, 0)):
                    f.write(b"\1" * 4096)
            except OSError:
                pass

    def free(self):
        os.unlink(os.path.join(self.path, "ballast"))

    def unmount(self):
        subprocess.run(["umount", "-l", self.path], check=False, stderr=subprocess.DEVNULL)
        if self.image:
            self.image.close()


def with_small_disk(node, mib, story, kind="tmpfs", **conf):
    """The cluster starts, the node stops, gets a small disk with what it had, and starts again."""
    with Cluster(**conf) as c:
        c.weir("local", "kill", str(node))
        data = os.path.join(c.nodes[node]["dir"], "data")
        kept = data + ".kept"
        os.rename(data, kept)
        os.mkdir(data)
        disk = Small(data, mib, kind)
        try:
            subprocess.run(["cp", "-a", kept + "/.", data], check=True)
            c.restart(node)
            story(c, disk)
        finally:
            c.weir("local", "down", check=False, timeout=60)
            disk.unmount()
