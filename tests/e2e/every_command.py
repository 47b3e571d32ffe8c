#!/usr/bin/env python3
"""every_command.py - every command that uses a cluster works, or says why not, under five adverse conditions.

The rows are in lib/command_table.py.  ROWS=REGEX runs only the matching rows, and prints their output.
"""
import contextlib
import functools
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent import futures

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import command_table as table
from lib.audit import enable_audit
from lib.cluster import NEVER_FENCED, PATIENCE, TESTS, WEIR, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import Line
from lib.proxied import ProxiedCluster

TOOLS_FILE = pathlib.Path(__file__).resolve().parents[2] / "controller/cli/compat/compat_tools.c"
CHOSEN = os.environ.get("ROWS", "")
SESSION_SECONDS = 2 * PATIENCE
LONG_SECONDS = min(PATIENCE, 2)    # for which long-running commands run, unless sessions expire
CONF = {"num.network.threads": 1, "group.initial.rebalance.delay.ms": 0,
        **{f"{topic}.{key}": 2 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
           for key in ("num.partitions", "replication.factor")}}
CONTROLLER_CONF = {**NEVER_FENCED, "auto.leader.rebalance.enable": "false", "default.replication.factor": 2}
# Requests whose result does not depend on which broker leads or coordinates.
UNROUTED = re.compile("ApiVersions|Sasl|Metadata|FindCoordinator|WeirControl|WeirClient|WeirSlow|DescribeCluster|DescribeQuorum|"
                      "DescribeLogDirs|Config|Acls|Quotas|Scram|Telemetry|Topics|CreatePartitions|ElectLeaders|Reassignments|"
                      "RaftVoter|Features")
# These wait for the controller's or the brokers' disks, and not for a silent broker.
WRITES_METADATA = re.compile("topics (create|alter|clone)|kafka-(topics|acls)|users|acls|quotas set|leaders|kafka-leader|replicas|"
                             "brokers (un)?(drain|fence|register)|balancer (pause|resume|cancel)|quorum (transfer|remove|add)")
# These keep working without a controller.
SERVED_BY_BROKERS = re.compile("(groups|txn|clients|requests|storage) |cluster (id|info)|brokers (list|describe|logdirs|api)|"
                               "topics (list|describe|consume|redrive|trim|compact)|trash (list|purge)|(leaders|isr) list|"
                               "partitions (list|describe|offsets|verify)|configs (get|describe)|metadata (ls|cat) /topics|"
                               "kafka-(groups|consumer|transactions|get|broker|topics --(list|describe))")
STALL_SECONDS = 1    # whatever --timeout says, commands give a broker as little as 2 s


def squeeze(text):
    return " ".join(text.replace('"', "").split())


class Command:
    """A process whose output can be read while it runs."""

    def __init__(self, words, folder):
        self.files = [tempfile.TemporaryFile() for _ in range(2)]
        self.process = subprocess.Popen(words, executable=WEIR, cwd=folder, bufsize=0, stdin=subprocess.PIPE,
                                        stdout=self.files[0], stderr=self.files[1])

    def read_output(self):
        return [os.pread(f.fileno(), os.fstat(f.fileno()).st_size, 0).decode(errors="replace") for f in self.files]

    def has_ended(self, within):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(within)
        return self.process.returncode is not None

    def close(self):
        self.process.kill()
        self.process.wait()
        for f in (*self.files, self.process.stdin):
            f.close()


class StallMonitor:
    """Notices when the machine stalls broker 1 or 2, the commands, or this process with its proxies."""

    def __init__(self, c):
        self.c, self.stalled_at, self.probed_at, self.is_stopped = c, 0, time.monotonic(), threading.Event()
        self.thread = threading.Thread(target=self.probe_brokers, args=[c], daemon=True)
        self.thread.start()

    def probe_brokers(self, c):
        with Line(c.brokers[1]["address"]) as first, Line(c.brokers[2]["address"]) as second:
            while not self.is_stopped.wait(0.2):
                for line in (first, second):
                    line.ask("ApiVersions", 0)
                self.note_stall()
                self.probed_at = time.monotonic()

    def probe_command(self):
        """Bypasses the proxies, so that only the machine can delay it."""
        start = time.monotonic()
        self.c.weir("cluster", "id", check=False)
        if time.monotonic() - start > STALL_SECONDS:
            self.stalled_at = time.monotonic()

    def note_stall(self):
        if self.thread.is_alive() and time.monotonic() - self.probed_at > STALL_SECONDS:
            self.stalled_at = time.monotonic()

    def has_stalled_since(self, start):
        self.note_stall()
        return self.stalled_at > start

    def close(self):
        self.is_stopped.set()
        self.thread.join()


class Runner:
    """Runs the table through the proxies, and requires the complete result of each row."""
    workers = 32

    def __init__(self, c, source, long_seconds=LONG_SECONDS, timeout=30 * PATIENCE):
        self.c, self.long_seconds, self.failures = c, long_seconds, []
        self.names = {"long": f"{long_seconds * 1000:.0f}ms", "timeout": f"{timeout:.0f}s", "direct": c.brokers[1]["address"],
                      "long_bench": f"{max(long_seconds, 2 * PATIENCE):.0f}s",    # it counts no record that arrives later
                      "source": source.proxies[1].address, "cluster_id": re.escape(c.weir("cluster", "id").stdout.strip()),
                      **{f"broker_{broker}": proxy.address for broker, proxy in c.proxies.items()}}
        self.timeout, self.may_start = timeout, threading.Event()
        self.monitor = StallMonitor(c)
        with open(f"{c.dir}/plan.properties", "a") as plan:    # `chaos run` takes its timeout from the plan
            plan.write(f"recovery.timeout={self.names['timeout']}\n")

    def fill(self, text):
        return re.sub(r"\{([a-z]\w+)\}", lambda found: self.names[found[1]], text)

    def build_words(self, row):
        first, *rest = self.fill(row.line).split()
        login, bootstrap = ["--command-config", self.c.client_file], self.names["broker_1"]
        timeout = 30 * PATIENCE if WRITES_METADATA.match(row.line) else self.timeout
        if first.startswith("kafka-"):
            return [first, "--bootstrap-server", bootstrap, *login, "--timeout", f"{timeout * 1000:.0f}", *rest]
        return [WEIR, first, *rest, *login, "--timeout", f"{timeout:.0f}s", *([] if "-b" in rest else ["-b", bootstrap])]

    def find_missing(self, row, command):
        stdout = squeeze(command.read_output()[0])
        return [pattern for pattern in row.shows if not re.search(self.fill(pattern), stdout)]

    def is_excused(self, command):
        return False

    def follow(self, row, command):
        """The event is repeated, because a command that starts slowly may miss the first."""
        def has_result():
            return command.has_ended(0) or not self.find_missing(row, command) or self.is_excused(command)

        def cause_event():
            row.event(self.c)
            with contextlib.suppress(Failed):
                return wait_for(has_result, 2, "the output")
        if not command.has_ended(self.long_seconds):
            wait_for(cause_event, 90, f"output that matches {row.shows}")
            command.process.send_signal(signal.SIGINT)

    def finish(self, row, command):
        with contextlib.suppress(BrokenPipeError), command.process.stdin as stdin:
            for i, line in enumerate(row.feed):
                command.has_ended(self.long_seconds if i else 0)
                stdin.write(f"{line}\n".encode())
        if row.event:
            self.follow(row, command)
        expect(command.has_ended(90 * PATIENCE), "it does not end")

    def check_effect(self, line, pattern):
        seen = []

        def is_visible():
            done = subprocess.run([WEIR, *line.split()], env={**os.environ, "WEIR_BOOTSTRAP": self.names["direct"]},
                                  cwd=self.c.dir, capture_output=True, text=True, timeout=90 * PATIENCE)
            seen.append(squeeze(done.stdout + done.stderr))
            return done.returncode == 0 and re.search(pattern, squeeze(done.stdout))
        try:
            wait_for(is_visible, 15, f"`{line}` to match {pattern!r}")
        except Failed as why:
            raise Failed(f"{why}: {seen[-1][:600]}") from None

    def check_result(self, row, command):
        code = command.process.returncode
        if row.event and code in (-signal.SIGINT, 128 + signal.SIGINT):
            code = 0
        if code not in range(8) or not self.is_excused(command):
            expect_eq(code, row.code, "exit code")
            expect_eq(self.find_missing(row, command), [], "missing output")
            if row.event:
                expect("no controller responds" not in command.read_output()[1], "it lost its connection")
        if row.effect and code == 0:    # no warning excuses a change that reports success
            self.check_effect(*row.effect)

    def try_row(self, row):
        """Returns the problem, or None if it passed."""
        if row.before:
            row.before(self.c)
        start, problem = time.monotonic(), None
        with contextlib.closing(Command(self.build_words(row), self.c.dir)) as command:
            try:
                self.finish(row, command)
                self.check_result(row, command)
            except Failed as why:
                problem = why
            if problem or CHOSEN:
                stdout, stderr = (squeeze(text)[:1500] for text in command.read_output())
                print(f"  {row.line} ({time.monotonic() - start:.1f} s): {problem or 'ok'}\n"
                      f"    stdout: {stdout}\n    stderr: {stderr}\n", end="", flush=True)
        return problem and f"{row.line}: {problem} (stderr: {stderr[-200:]})"

    def was_disturbed(self, start):
        return self.monitor.has_stalled_since(start)

    def run_row(self, row):
        """A command rightly takes a stalled broker for a silent one.  Only after a measured stall is a row repeated."""
        for _ in range(4):
            start = time.monotonic()
            problem = self.try_row(row)
            if not problem or not self.was_disturbed(start):
                break
        return problem

    def run_rows(self, rows, workers):
        """The next row starts when the last has ended or seems to wait, so that few use the CPU at once.

        On a starved machine every row seems to wait.  A trivial command is slow then too, and holds the next row back.
        """
        with futures.ThreadPoolExecutor(workers) as pool:
            started = {}
            for row in rows:
                if re.search(CHOSEN, row.line):
                    self.may_start = may_start = threading.Event()
                    started[row] = pool.submit(self.run_row, row)
                    started[row].add_done_callback(lambda _, event=may_start: event.set())
                    may_start.wait((0.1 if row.is_long else 0.5) * PATIENCE)
                    if workers > 1 and not started[row].done():
                        self.monitor.probe_command()
        self.failures += [problem for future in started.values() if (problem := future.result())]

    def run_table(self):
        with contextlib.closing(self.monitor):
            self.run_rows(table.OVERVIEWS, self.workers)
            self.run_rows(table.INDEPENDENT, self.workers)
        self.run_rows(table.SEQUENTIAL, 1)
        expect(not self.failures, f"{len(self.failures)} rows failed: {'; '.join(self.failures)}")


class LeaderChangeRunner(Runner):
    """Holds each command's first request to a leader or coordinator until the other broker has taken over."""
    workers = 1

    def __init__(self, c, source):
        super().__init__(c, source)
        self.lock, self.is_armed, self.held, self.held_seconds = threading.Lock(), False, set(), 0
        for broker, proxy in c.proxies.items():
            proxy.before_request = functools.partial(self.move_leaders, broker)

    def move_leaders(self, broker, api):
        if UNROUTED.search(api):
            return
        with self.lock:
            if not self.is_armed:
                return
            self.is_armed, start = False, time.monotonic()
            for leader in (2, 1) if broker == 2 else (1, 2):
                if self.c.json("leaders", "move", "--from", str(leader), check=False)["items"]:
                    self.held.add(api)
                    self.held_seconds = time.monotonic() - start
                    return
            self.failures.append(f"no leader moved before {api}")

    def try_row(self, row):
        self.is_armed, self.held_seconds = True, 0
        problem = super().try_row(row)
        with self.lock:    # waits for a move in progress
            self.is_armed = False
        return problem

    def was_disturbed(self, start):
        return self.held_seconds >= LONG_SECONDS / 2 or super().was_disturbed(start)


class SilentBrokerRunner(Runner):
    """Broker 2 replicates and sends heartbeats, but never responds to a command."""

    def __init__(self, c, source):
        super().__init__(c, source, timeout=3 * PATIENCE)
        c.proxies[2].is_silent = True
        c.proxies[2].before_request = lambda _: self.may_start.set()

    def is_excused(self, command):
        """On stdout the name must be part of a complaint, because ordinary results name brokers too."""
        stdout, stderr = command.read_output()
        complaints = re.findall(r"(?i)^.*(?:respon|answer|reach|timed out).*$", stdout, re.M)
        name = rf"(?i)\bbrokers?:? (\d+(, ?| and ))*2\b|{re.escape(self.names['broker_2'])}\b"
        return any(re.search(name, text) for text in (stderr, *complaints))


class NoControllerRunner(Runner):
    """All controllers are down.  A command gives its complete result, or fails and names the controller."""

    def __init__(self, c, source):
        super().__init__(c, source)
        table.stop_controllers(c)

    def build_words(self, row):
        """A command that needs a controller only waits, and would for the whole timeout."""
        words = super().build_words(row)
        if not SERVED_BY_BROKERS.match(row.line):
            words[words.index("--timeout") + 1] = "2000" if row.line.startswith("kafka-") else "2s"
            self.may_start.set()
        return words

    def find_missing(self, row, command):
        """Brokers do not say which of them is drained."""
        return [pattern for pattern in super().find_missing(row, command) if "drained" not in pattern]

    def check_result(self, row, command):
        if SERVED_BY_BROKERS.match(row.line) or command.process.returncode <= 0:
            super().check_result(row, command)
        else:
            expect("controller" in " ".join(command.read_output()), "it fails without naming the controller")

    def run_table(self):
        rows = table.OVERVIEWS + table.INDEPENDENT + table.SEQUENTIAL
        with contextlib.closing(self.monitor):
            self.run_rows([row for row in rows if not (row.before or row.is_long)], self.workers)
        expect(not self.failures, f"{len(self.failures)} rows failed: {'; '.join(self.failures)}")


@contextlib.contextmanager
def start_clusters(conf=None, **more):
    """The cluster under test, and the source of its mirrors."""
    conf = conf or {}
    with enable_audit(ProxiedCluster(3, {**CONF, **conf}, CONTROLLER_CONF, controllers=3, **more)) as c, \
         ProxiedCluster(1, {"num.network.threads": 1, "offsets.topic.num.partitions": 1, **conf}, NEVER_FENCED, **more) as source:
        table.prepare(c, source)
        yield c, source


@test
def every_command_has_a_row():
    commands = re.findall(r"^## weir (.*)$", subprocess.check_output([WEIR, "reference"], text=True), re.M)
    tools = re.findall(r'"(kafka-[a-z-]+)"', TOOLS_FILE.read_text())
    covered = set()
    for row in table.OVERVIEWS + table.INDEPENDENT + table.SEQUENTIAL:
        names = [name for name in commands + tools if f"{row.line} ".startswith(f"{name} ")]
        expect(names, f"`{row.line}` is no command")
        expect(row.shows or row.effect, f"`{row.line}` checks no content")
        covered.add(max(names, key=len))
    expect_eq({*commands, *tools} - covered - table.NO_CLUSTER, set(), "commands that lib/command_table.py lacks")
    expect_eq(table.NO_CLUSTER - ({*commands, *tools} - covered), set(), "stale entries of NO_CLUSTER")


@test
def without_a_controller():
    with start_clusters() as clusters:
        NoControllerRunner(*clusters).run_table()


@test
def with_an_unreachable_first_listener():
    with start_clusters(unreachable_listener=True) as (c, source):
        expect_eq(re.findall(r"(\w+)://\S+\s+\(SASL", c.weir("brokers", "describe", "1").stdout), ["UNREACHABLE", "PROXIED"],
                  "the order of the SASL listeners")
        Runner(c, source).run_table()


@test
def with_expiring_sessions():
    with start_clusters({"connections.max.reauth.ms": int(SESSION_SECONDS * 1000)}) as clusters:
        Runner(*clusters, long_seconds=3 * SESSION_SECONDS).run_table()


@test
def with_a_leader_change():
    with start_clusters() as clusters:
        runner = LeaderChangeRunner(*clusters)
        runner.run_table()
        expect(CHOSEN or runner.held >= {"Produce", "ListOffsets", "ListGroups", "DescribeTransactions"},
               f"leaders moved only before {runner.held}")


@test
def with_a_silent_broker():
    with start_clusters() as clusters:
        SilentBrokerRunner(*clusters).run_table()


def run_in_pairs():
    """The tests mostly wait, so two run at a time, each in its own process.  The last ones take longest."""
    def run_test(function):
        return subprocess.run([sys.executable, __file__, function.__name__], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    has_failed = False
    with futures.ThreadPoolExecutor(2) as pool:
        for done in pool.map(run_test, reversed(TESTS)):
            print(done.stdout, end="", flush=True)
            has_failed |= done.returncode != 0
    return int(has_failed)


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)    # a background job ignores it, and so would its commands
    sys.exit(main() if sys.argv[1:] else run_in_pairs())
