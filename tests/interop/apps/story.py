"""story.py - what an application must live through, whatever client it is built on.

An application is a program of this folder, called as `COMMAND write|read CONF`, CONF being JSON:
  write  each line of stdin becomes a record, its own key
  read   is a member of a group: it says `owns [PARTITION...]` whenever that changes, and `read "VALUE"` once it
         has committed a record; it leaves when stdin ends"""
import json
import os
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
from lib.cluster import PATIENCE, Cluster, Failed, expect, expect_eq, free_base_port, main, test, wait_for
from lib.logins import DELEGATED, MECHANISMS, Logins

ALL = list(range(6))


class Member:
    """An application that reads; leaving the block ends its stdin, and it must end well."""

    def __init__(self, command, conf):
        self.owns, self.read, self.said = [], [], []
        self.process = subprocess.Popen([*command, "read", json.dumps(conf)], stdin=subprocess.PIPE, text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.listener = threading.Thread(target=self.listen)
        self.listener.start()

    def listen(self):
        for line in self.process.stdout:
            what, _, value = line.partition(" ")
            if what == "owns":
                self.owns = sorted(json.loads(value))
            elif what == "read":
                self.read.append(json.loads(value))
            else:
                self.said.append(line)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind:
            self.process.kill()
        self.process.stdin.close()
        try:
            code = self.process.wait(60 * PATIENCE)
        finally:
            self.process.kill()
            self.listener.join()
        if code or kind:
            print("".join(self.said[-20:]))
        expect(kind or code == 0, f"exit {code}")


class Writer:
    def __init__(self, command, conf):
        self.command, self.conf, self.written = command, conf, []

    def write(self, n=60):
        new = [f"record {len(self.written) + i}" for i in range(n)]
        done = subprocess.run([*self.command, "write", json.dumps(self.conf)], input="\n".join(new) + "\n", text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60 * PATIENCE)
        expect_eq(done.returncode, 0, f"write: {done.stdout[-2000:]}")
        self.written += new


def live(c, command, conf):
    """Two members share a topic, one leaves, all leave, one comes back: every record is read once."""
    w, seen = Writer(command, conf), []

    def all_read(*members):
        wait_for(lambda: len(seen) + sum(len(m.read) for m in members) >= len(w.written), 30,
                 f"{len(w.written)} records to be read, not {len(seen)} and {[len(m.read) for m in members]}")
    w.write()
    with Member(command, conf) as first:
        wait_for(lambda: first.owns == ALL, 60, "one member to own all")
        all_read(first)
        with Member(command, conf) as second:
            wait_for(lambda: second.owns and sorted(first.owns + second.owns) == ALL, 60, "two members to share")
            w.write()
            all_read(first, second)
            expect(second.read, "the second member has read nothing")
        wait_for(lambda: first.owns == ALL, 60, "the first member to own all again")
        w.write()
        all_read(first, second)
    seen += first.read + second.read
    wait_for(lambda: c.weir("groups", "lag", conf["group"], check=False).returncode == 0, 60, "a complete lag")
    lag = c.json("groups", "lag", conf["group"], check=False)["items"][0]
    expect_eq((lag["members"], lag["lag"]), (0, 0), "members and lag of who has read all")
    w.write()
    with Member(command, conf) as third:
        all_read(third)
    expect_eq(sorted(seen + third.read), sorted(w.written), "what was read")


def conf_of(c, name, **more):
    c.weir("topics", "create", name, "--partitions", str(len(ALL)))
    return {"servers": c.bootstrap.split(","), "topic": name, "group": name, "protocol": "classic", **more}


def log_in(c, command, mechanism):
    """A user with no more rights than he needs writes, and reads as a member of a group."""
    conf = conf_of(c, mechanism, **c.login(mechanism))
    c.weir("acls", "allow", "alice", "read,write", f"topics/{mechanism}")
    w = Writer(command, conf)
    w.write()
    with Member(command, conf) as m:
        wait_for(lambda: len(m.read) == len(w.written), 60, f"{len(w.written)} records to be read, not {len(m.read)}")
    expect_eq(sorted(m.read), sorted(w.written), "what was read")


def application(name, command, protocols=("classic",), mechanisms=MECHANISMS):
    """Tests of the application that command starts."""
    def joins():
        with Cluster() as c:
            for p in protocols:
                live(c, command, conf_of(c, p, protocol=p))

    def logs_in():
        with Logins() as c:
            c.weir("acls", "allow", "alice", "read", "groups/*")
            for m in mechanisms:
                log_in(c, command, m)
    for story, what in (joins, "joins_shares_commits_and_resumes"), (logs_in, "logs_in_over_tls_with_each_mechanism"):
        story.__name__ = f"{name}_{what}"
        story.__module__ = "__main__"    # test() ignores the functions of imported modules
        test(story)
