#!/usr/bin/env python3
"""systemctl.py - as much of systemd as the units of deploy/systemd need, where there is none: the user, the
directories, the check before the start, and the word of the process that it is ready (Type=notify)."""
import fnmatch
import grp
import os
import pwd
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time

UNITS = ("/usr/local/lib/systemd/system", "/usr/lib/systemd/system")
RUN = "/run/units"
START_SECONDS = 60


def fail(text):
    print(f"systemctl: {text}", file=sys.stderr)
    sys.exit(1)


def load(name):
    """[(option, value)] of weir-broker@1."""
    template, at, instance = name.removesuffix(".service").partition("@")
    paths = [p for p in (os.path.join(d, f"{template}{at}.service") for d in UNITS) if os.path.exists(p)]
    if not paths:
        fail(f"Unit {name} not found in {UNITS}")
    with open(paths[0], encoding="utf-8") as f:
        return [(k, v.replace("%i", instance)) for k, v in re.findall(r"^(\w+)=(.*)$", f.read(), re.M)]


def pid_file(name):
    return os.path.join(RUN, name + ".pid")


def make_dirs(options, uid, gid):
    for option, top in (("StateDirectory", "/var/lib"), ("LogsDirectory", "/var/log"), ("RuntimeDirectory", "/run"),
                        ("ConfigurationDirectory", "/etc")):
        for value in (v for k, v in options if k == option):
            for d in value.split():
                os.makedirs(os.path.join(top, d), exist_ok=True)
                if option != "ConfigurationDirectory":
                    os.chown(os.path.join(top, d), uid, gid)


def start(name):
    options = load(name)
    one = dict(options)
    if "ExecStart" not in one:
        return
    try:
        uid, gid = pwd.getpwnam(one["User"]).pw_uid, grp.getgrnam(one["Group"]).gr_gid
    except KeyError as e:
        fail(f"{name}: no user or group: {e}")
    make_dirs(options, uid, gid)

    def become():
        os.setgroups([])
        os.setgid(gid)
        os.setuid(uid)
        os.umask(int(one.get("UMask", "022"), 8))
    for command in (v for k, v in options if k == "ExecStartPre"):
        done = subprocess.run(shlex.split(command), preexec_fn=become, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode:
            fail(f"Job for {name} failed because the control process exited with error code\n{done.stdout}")
    os.makedirs(RUN, exist_ok=True)
    at = os.path.join(RUN, name + ".notify")
    if os.path.exists(at):
        os.unlink(at)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        s.bind(at)
        os.chmod(at, 0o777)
        s.settimeout(START_SECONDS)
        with open(os.path.join(RUN, name + ".log"), "ab") as log:
            p = subprocess.Popen(shlex.split(one["ExecStart"]), preexec_fn=become, stdout=log, stderr=log,
                                 start_new_session=True, env={**os.environ, "NOTIFY_SOCKET": at})
        with open(pid_file(name), "w", encoding="utf-8") as f:
            f.write(str(p.pid))
        while one["Type"] == "notify" and "READY=1" not in s.recv(4096).decode().split("\n"):
            pass


def is_running(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as f:
            return f.read().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def stop(name):
    with open(pid_file(name), encoding="utf-8") as f:
        pid = int(f.read())
    os.kill(pid, signal.SIGTERM)
    end = time.monotonic() + int(dict(load(name))["TimeoutStopSec"])
    while is_running(pid):
        if time.monotonic() > end:
            fail(f"{name} does not stop")
        time.sleep(0.01)
    os.unlink(pid_file(name))
    for d in (v for k, v in load(name) if k == "RuntimeDirectory"):
        shutil.rmtree(os.path.join("/run", d), ignore_errors=True)


def running(patterns):
    """The units that were started and fit one of them: weir-broker@*."""
    pids = os.listdir(RUN) if os.path.isdir(RUN) else []
    names = sorted(f.removesuffix(".pid") for f in pids if f.endswith(".pid"))
    return [n for n in names if any(fnmatch.fnmatch(n, p) for p in patterns)]


def main():
    verb, names = sys.argv[1], [a for a in sys.argv[2:] if a[0] != "-"]
    if verb == "daemon-reload":
        return
    if verb == "list-units":
        print("".join(f"{n}.service loaded active running\n" for n in running(names)), end="")
        return
    if verb not in ("enable", "start", "stop", "restart"):
        fail(f"this stand-in does not know {verb}")
    if verb == "stop":
        names = running(["*"] if names == ["weir.target"] else names)
    for name in names:
        if verb in ("stop", "restart"):
            stop(name)
        if verb in ("start", "restart") or (verb == "enable" and "--now" in sys.argv):
            start(name)


if __name__ == "__main__":
    main()
