"""programs.py - programs from Debian packages that are unpacked into build/tools instead of being installed.

Installing prometheus would start a service, and Debian's kubectl conflicts with the one from Kubernetes."""
import fcntl
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from lib.cluster import Skipped

TOOLS = Path(__file__).resolve().parents[3] / "build/tools"
# Debian 13 has a package named after each program. Debian 12 has these two in other packages.
DEBIAN_12_PACKAGES = {"promtool": "prometheus", "kubectl": "kubernetes-client"}


def unpack_package(package: str) -> None:
    """Does nothing if the package is already unpacked or apt cannot download it."""
    if (TOOLS / package).exists() or not shutil.which("apt-get"):
        return
    with tempfile.TemporaryDirectory(dir=TOOLS) as work:
        subprocess.run(["apt-get", "download", package], cwd=work, capture_output=True, timeout=300, check=False)
        for deb in Path(work).glob("*.deb"):
            subprocess.run(["dpkg", "-x", deb, f"{work}/files"], check=True)
            os.rename(f"{work}/files", TOOLS / package)


def find_program(name: str) -> str:
    """Returns the program's path, or skips the test."""
    if installed := shutil.which(name):
        return installed
    TOOLS.mkdir(parents=True, exist_ok=True)
    with open(TOOLS / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for package in (name, DEBIAN_12_PACKAGES.get(name, name)):
            unpack_package(package)
            if unpacked := shutil.which(name, path=TOOLS / package / "usr/bin"):
                return unpacked
    raise Skipped(f"{name} is not installed, and apt cannot download it")
