#!/usr/bin/env python3
"""deb.py - Weir's package under Debian's own apt and dpkg: what it brings, what an upgrade leaves alone, what a removal
leaves behind.  In a machine of its own: tests/pages/machine.py."""
import glob
import os
import shutil
import subprocess
import sys

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(TOP, "tests/e2e"), os.path.join(TOP, "tests/pages")]
from lib.cluster import Failed, Skipped, expect, expect_eq, main, test
from run import MACHINE, why_no_machine

# One machine, in the order of an operator's life; each test looks at its part.
STORY = """set -e
pid() { cat /run/units/weir-broker@1.pid; }
# /etc/*- are useradd's backups of passwd, shadow and so on.
list() { find /etc /usr /var /run -xdev \\( -path '/etc/*-' -o -name dpkg -o -name cache -o -path /var/log -o -path /run/units \\) -prune -o -print | sort; }
apt() { /usr/bin/apt -y -o Dpkg::Use-Pty=0 "$@" </dev/null 2>&1; }
list >/run/before

apt install PACKAGE
echo ::: running after the installation; systemctl list-units '*'
echo ::: wanted at the next boot; find /etc/systemd -name '*weir*'
echo ::: files that are not as packed; dpkg --verify weir
echo ::: faults of manual pages; for p in weir weir-broker weir-controller; do man --warnings $p 2>&1 >/dev/null || echo "no page $p"; done
echo ::: versions; { weir version | head -n 1; weir-broker --version; weir-controller --version; } | cut -d ' ' -f 2 | uniq

cp /usr/share/weir/controller.properties /etc/weir/controller-101.properties
cp /usr/share/weir/broker.properties /etc/weir/broker-1.properties
systemctl start weir-controller@101 weir-broker@1
weir topics create t >/run/said
before=$(pid)
dpkg-deb -R PACKAGE /run/next
sed -i 's/^Version: .*/&.next/' /run/next/DEBIAN/control
dpkg-deb -Znone -b /run/next /run/next.deb >/run/said
echo ::: said by the upgrade; apt install /run/next.deb
echo ::: broker after the upgrade; [ $before = $(pid) ]; readlink /proc/$(pid)/exe; weir topics list -o name
systemctl restart weir-broker@1
echo ::: broker after its restart; readlink /proc/$(pid)/exe; weir topics list -o name

ln -s x /etc/systemd/system/multi-user.target.wants/weir-broker@1.service
apt purge weir >/run/said
echo ::: running after the removal; systemctl list-units '*'
echo ::: left; rm -r /run/next* /run/said; list | diff /run/before - | grep '^[<>]' | grep -v /var/lib/weir/
echo ::: records; find /var/lib/weir -path '*/t-0/*.log' -user weir | wc -l

rm -r /var/lib/weir
apt install PACKAGE >/run/said
apt purge weir >/run/said
rm /run/said
echo ::: left where nothing was kept; list | diff /run/before - || :; getent passwd weir weir-agent || :; getent group weir || :
echo ::: end
"""


def story(told=[]):    # one list, filled by the first call
    """{mark: lines}"""
    if why_no_machine():
        raise Skipped(why_no_machine())
    if not told:
        package, = glob.glob(f"{TOP}/build/weir_*.deb")
        done = subprocess.run(MACHINE, input=STORY.replace("PACKAGE", package), text=True, cwd=TOP, timeout=840,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        told.append((done.returncode, done.stdout))
    code, text = told[0]
    if code:
        raise Failed(f"exit {code}\n{text[-3000:]}")
    return {part.split("\n")[0]: part.split("\n")[1:-1] for part in text.split("::: ")[1:]}


@test
def installing_starts_nothing():
    said = story()
    for nothing in ("running after the installation", "wanted at the next boot", "files that are not as packed"):
        expect_eq(said[nothing], [], nothing)
    expect_eq(len(said["versions"]), 1, "versions")


@test
def manual_pages_are_installed_and_have_no_warnings():
    if not shutil.which("man"):
        raise Skipped("man-db is not installed")
    expect_eq(story()["faults of manual pages"], [], "warnings")


@test
def an_upgrade_restarts_no_node():
    said = story()
    expect("    systemctl restart weir-broker@1" in said["said by the upgrade"], f"no word about it: {said}")
    expect_eq(said["broker after the upgrade"], ["/usr/bin/weir-broker (deleted)", "t"], "the one that ran")
    expect_eq(said["broker after its restart"], ["/usr/bin/weir-broker", "t"], "the next one")


@test
def purge_leaves_the_records_and_nothing_else():
    said = story()
    expect_eq(said["running after the removal"], [], "nodes that run")
    expect_eq(said["left"], ["> /var/lib/weir"], "what is left")
    expect_eq(said["records"], ["1"], "segments of t")
    expect_eq(said["left where nothing was kept"], [], "what is left without records")


if __name__ == "__main__":
    main()
