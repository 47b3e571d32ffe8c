#!/usr/bin/env python3
"""units.py - the shipped systemd units, without systemd: the broker runs in what their options leave of /proc and of
the file system, and is killed there."""
import os
import re
import shlex
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, Skipped, expect, expect_eq, free_base_port, main, test, wait_for

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ["BUILD"]


def options(name):
    with open(os.path.join(TOP, "deploy/systemd", name)) as f:
        return dict(re.findall(r"^([A-Z]\w*)=(.*)$", f.read(), re.M))


def sandbox(unit, state, command):
    """A shell line that does to the mounts what systemd.exec(5) says of these options."""
    proc = ["subset=pid"] if unit.get("ProcSubset") == "pid" else []
    if unit.get("ProtectProc", "default") != "default":
        proc.append(f"hidepid={unit['ProtectProc']}")
    steps = ["mount --make-rprivate /", f"mount -t proc {'-o ' + ','.join(proc) if proc else ''} proc /proc"]
    if unit.get("ProtectSystem") == "strict":
        state = shlex.quote(state)
        steps += [f"mount --bind {state} {state}", "mount -o remount,bind,ro /", f"mount -o remount,bind,rw {state}"]
    if unit.get("ProtectKernelTunables") == "yes" and "subset=pid" not in proc:
        steps += ["mount --bind /proc/sys /proc/sys", "mount -o remount,bind,ro /proc/sys"]
    return " && ".join(steps + [f"exec {command}"])


def why_not():
    """None: this machine can stage it."""
    done = subprocess.run(["unshare", "-m", "sh", "-c", sandbox(options("weir-broker@.service"), "/tmp", "true")],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.stdout.strip() or f"exit {done.returncode}" if done.returncode else None


@test
def a_kill_under_the_unit_is_no_power_failure():
    reason = why_not()
    if reason:
        raise Skipped(reason)
    unit = options("weir-broker@.service")
    program = os.path.join(BUILD, os.path.basename(unit["ExecStart"].split()[0]))
    with Cluster(brokers=1) as c:
        state = os.path.join(c.dir, "state")
        os.mkdir(state)
        conf, log = os.path.join(state, "broker-9.properties"), os.path.join(state, "broker.out")
        with open(conf, "w") as f:
            f.write(f"node.id=9\nlisteners=PLAINTEXT://127.0.0.1:{free_base_port()}\nlog.dirs={state}/data\n"
                    f"controller.quorum.bootstrap.servers={c.nodes[101]['address']}\n")

        def start():
            with open(log, "a") as out:
                p = subprocess.Popen(["unshare", "-m", "sh", "-c", sandbox(unit, state, f"{program} {conf}")],
                                     stdout=out, stderr=out)
            wait_for(lambda: [b for b in c.json("brokers", "list")["items"] if b["id"] == 9 and b["state"] == "up"], 20,
                     "the broker to be in service")
            return p

        p = start()
        try:
            c.create("t", [[9]])
            send_ok(producer(c), "t", b"acknowledged")
            for _ in range(2):
                p.send_signal(signal.SIGKILL)
                p.wait()
                p = start()
                c.wait_leader("t")
            with open(log) as f:
                expect("boot id is hidden" not in f.read(), "the unit hides the boot id")
            health = c.weir("cluster", "health", check=False).stdout
            expect("unclean" not in health, f"a kill led to an unclean election: {health}")
            expect_eq(values(c, "t"), [b"acknowledged"], "records")
        finally:
            p.kill()
            p.wait()


if __name__ == "__main__":
    main()
