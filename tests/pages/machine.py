#!/usr/bin/env python3
"""machine.py - inside namespaces of its own: a machine to be installed on.  Runs the script from stdin.

What is written to /etc, /usr and /var is gone afterwards, /usr/local is empty, loopback is the only network; sudo and
systemctl are stand-ins, everything else is this machine's.
With --network-only, it brings up loopback and changes nothing else."""
import fcntl
import glob
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile

from systemctl import UNITS

HERE = os.path.dirname(os.path.abspath(__file__))
UP = 1    # IFF_UP


def mount(*args):
    subprocess.run(["mount", *args], check=True)


def check_units():
    """What systemd itself says of the units that were installed; 0 also where there is none."""
    units = [u for d in UNITS for u in glob.glob(f"{d}/weir-*.service")]
    if not units or not shutil.which("systemd-analyze"):
        return 0
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", *units], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    ours = [line for line in done.stdout.splitlines() if "weir" in line]
    print("\n".join(ours), end="\n" if ours else "")
    return len(ours) > 0


def stand_in(name, text):
    """Where dpkg looks, too, which has a path of its own."""
    path = f"/usr/bin/{name}"
    if os.path.lexists(path):
        os.unlink(path)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, 0o755)


def main():
    with socket.socket() as s:
        fcntl.ioctl(s, 0x8914, struct.pack("16sh14x", b"lo", UP))    # SIOCSIFFLAGS
    if sys.argv[1:] == ["--network-only"]:
        os.execvp("bash", ["bash"])
    mount("--make-rprivate", "/")
    top = tempfile.mkdtemp()
    mount("-t", "tmpfs", "-o", "mode=755", "machine", top)
    for name in ("etc", "usr", "var"):
        layers = {layer: os.path.join(top, layer, name) for layer in ("upperdir", "workdir")}
        for d in layers.values():
            os.makedirs(d)
        options = ",".join(f"{k}={v}" for k, v in {"lowerdir": f"/{name}", **layers}.items())
        mount("-t", "overlay", "-o", options, "machine", f"/{name}")
    for empty in ("/usr/local", "/run"):
        mount("-t", "tmpfs", "-o", "mode=755", "machine", empty)
    os.makedirs("/run/systemd/system")    # as where systemd runs
    if os.path.exists("/var/lib/man-db/auto-update"):    # after each installation, for half a minute
        os.unlink("/var/lib/man-db/auto-update")
    stand_in("sudo", '#!/bin/sh\nexec "$@"\n')
    stand_in("systemctl", f'#!/bin/sh\nexec {sys.executable} {HERE}/systemctl.py "$@"\n')
    path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    done = subprocess.run(["bash"], env={**os.environ, "PATH": path})
    sys.exit(done.returncode or check_units())


if __name__ == "__main__":
    main()
