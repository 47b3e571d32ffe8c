#!/usr/bin/env python3
"""bench.py - weir bench against real brokers: its counts, stalls, failovers, signals and guards.

No test expects a rate, or an upper bound of a latency.  Runs end by --max-bytes or by a signal."""
import contextlib
import json
import os
import pty
import re
import select
import signal
import socket
import subprocess
import sys
import time
import zlib

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import shape
from lib.cluster import NEVER_FENCED, PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.secure import Secure, properties

ENDLESS = ("--duration", "1h", "--warmup", "0")
GENTLE = ("--rate", "200", "--record-size", "100", *ENDLESS)


def bench(c, *args, code=0):
    done = c.weir("bench", *args, check=False, timeout=120)
    expect_eq(done.returncode, code, f"exit code of bench {' '.join(args)} ({done.stdout}{done.stderr})")
    return done


def summarize(c, *args):
    return json.loads(bench(c, *args, "-o", "json").stdout)


@contextlib.contextmanager
def running(c, *args, stderr=subprocess.PIPE):
    with subprocess.Popen([WEIR, "bench", *args, "-b", c.bootstrap], stdout=subprocess.PIPE, stderr=stderr,
                          text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def interrupt(process, codes=(0,), sig=signal.SIGINT):
    process.send_signal(sig)
    out, err = process.communicate(timeout=120 * PATIENCE)
    expect(process.returncode in codes, f"exit code {process.returncode}: {out}{err}")
    return out


def list_topics(c):
    return c.weir("topics", "list", "-o", "name").stdout.split()


def read_ends(c, topic):
    """Empty while a partition has no leader."""
    done = c.weir("partitions", "offsets", topic, "-o", "json", check=False)
    rows = json.loads(done.stdout)["items"] if done.stdout else []
    ends = {p["partition"]: p["hw"] for p in rows if p["role"] == "leader" and p["hw"] is not None}
    return [end for _, end in sorted(ends.items())] if len(ends) == len({p["partition"] for p in rows}) else []


def wait_for_records(c, topic, more):
    """In every partition."""
    before = wait_for(lambda: read_ends(c, topic), 60, "offsets")

    def has_grown():
        now = read_ends(c, topic)
        return len(now) == len(before) and all(b >= a + more for a, b in zip(before, now, strict=True))
    wait_for(has_grown, 60, f"{more} more records in each partition of {topic}")


def consume_some(c, *args):
    """A starved machine may get no response within a short run."""
    def try_run():
        done = c.weir("bench", "consume", *args, "--duration", "200ms", "--warmup", "0", "-o", "json", check=False)
        expect(done.returncode == 0 or "nothing was measured" in done.stderr, done.stderr)
        return done.returncode == 0 and json.loads(done.stdout)["records"] and json.loads(done.stdout)
    return wait_for(try_run, 60, "a consume run that reads records")


@test
def every_mode_reports_and_leaves_no_topic():
    documented = re.search(r"`(Benchmark\{.*\})`", subprocess.check_output([WEIR, "reference"], text=True))[1]
    small = ("--max-bytes", "300kB", *ENDLESS)
    with Cluster(brokers=2, controller_conf=NEVER_FENCED) as c:
        runs = [summarize(c, "produce", *small), summarize(c, "produce", "--acks", "0", *small),
                summarize(c, "latency", "--connections", "1", "-p", "5", *small),
                consume_some(c, "--max-bytes", "1MB"),
                consume_some(c, "--max-bytes", "1MB", "--rate", "2000", "--connections", "2")]
        for got in runs:
            shape.check(got, documented)
            expect(got["total_bytes"] > 0 and got["latency_us"]["max"] >= got["latency_us"]["p50"], got)
            expect_eq((got["replication_factor"], got["unfinished"]), (2, 0), "replicas, unfinished requests")
        expect_eq([got["latency_from"] for got in runs], ["send", "send", "schedule", "send", "schedule"], "latency_from")
        expect_eq(runs[0]["ended_by"], "max-bytes", "the end of the run")
        expect(runs[2]["ack_latency_us"] and runs[2]["connections"] == 2, f"a connection for each leader: {runs[2]}")
        text = bench(c, "produce", "--max-bytes", "300kB", "--warmup", "1h").stdout
        for words in ("the run was too short", "p99.9", "Client CPU", "Flat out, latency counts from the send", "from the warm-up"):
            expect(words in text, f"no {words!r} in {text}")
        expect("INVALID_REPLICATION_FACTOR" in bench(c, "produce", "-r", "3", code=1).stderr, "too many replicas")
        expect("MESSAGE_TOO_LARGE" in bench(c, "produce", "--record-size", "2MB", "--connections", "1", "-p", "1",
                                            "--in-flight", "1", *ENDLESS, code=1).stderr, "too large a record")
        wait_for(lambda: not list_topics(c), 30, "the temporary topics to be gone")


@test
def app_delivers_searches_and_fails_for_unread_records() -> None:
    documented = re.search(r"`(AppBenchmark\{.*\})`", subprocess.check_output([WEIR, "reference"], text=True))[1]
    with Cluster(brokers=1, controller_conf=NEVER_FENCED) as c:
        c.weir("topics", "create", "t", "-p", "3")
        app = ("app", "t", "--yes")
        written = 0
        for flags in ("--subscriptions 2 --compression lz4", "--backlog 50kB --linger 0", "--subscriptions 0 --acks 1"):
            got = summarize(c, *app, *flags.split(), "--max-bytes", "300kB", *ENDLESS)
            shape.check(got, documented)
            written += got["total_records"]
            expect_eq(got["delivery"]["consumed"], got["total_records"] * got["subscriptions"], f"records read with {flags}")
            expect_eq(got["delivery"]["ok"], True if got["subscriptions"] else None, f"the verdict with {flags}")
        expect_eq(sum(read_ends(c, "t")), written, "records in the topic")

        # The linger alone exceeds the limit, so every step fails.
        got = json.loads(bench(c, *app, "--rate", "4", "--p99-under", "1ms", "--linger", "2ms", "--duration", "10ms",
                               "--warmup", "0", "-o", "json", code=1).stdout)
        shape.check(got, documented)
        expect_eq([step["target_records_per_s"] for step in got["search"]["steps"]], [4, 2, 1], "the rates")
        bench(c, "app", "missing", "--yes", code=7)
        expect("--record-size" in bench(c, *app, "--record-size", "2MB", "--rate", "1", *ENDLESS, code=1).stderr, "the hint")

        with running(c, *app, "--backlog", "1GB", "-o", "json", *GENTLE) as process:
            for _ in range(5):    # a producer's second batch proves that its first was acknowledged
                wait_for_records(c, "t", 1)
            c.kill(1)
            process.terminate()    # the second signal ends the wait for responses
            got = json.loads(interrupt(process, codes=(1,)))
        delivery = got["delivery"]
        expect(delivery["ok"] is False and delivery["unread"] == delivery["acknowledged"], delivery)
        expect_eq(got["backlog"]["bytes"], got["total_records"] * got["record_bytes"], "the backlog that was written")


@test
def a_lack_of_descriptors_is_not_blamed_on_the_cluster():
    with Cluster(brokers=1, controller_conf=NEVER_FENCED) as c:
        for clients in (("app", "--producers", "300"), ("produce", "--connections", "300", "-p", "300")):
            done = subprocess.run(["prlimit", "--nofile=200", WEIR, "bench", *clients, "-b", c.bootstrap],
                                  capture_output=True, text=True, timeout=120 * PATIENCE, check=False)
            expect(done.returncode and "ulimit -n" in done.stderr, f"{clients}: {done.stderr}")


@test
def a_named_topic_needs_confirmation_and_gets_what_is_reported():
    with Cluster(brokers=1, controller_conf=NEVER_FENCED) as c:
        c.weir("topics", "create", "t", "-p", "3")
        for mode in ("produce", "latency"):
            expect("--yes" in bench(c, mode, "t", code=6).stderr, "the way out")
        bench(c, "produce", "missing", "--yes", code=7)
        expect("no records" in bench(c, "consume", "t", "--duration", "100ms", "--warmup", "0", code=1).stderr, "empty")
        expect_eq((list_topics(c), read_ends(c, "t")), (["t"], [0, 0, 0]), "topics and offsets after the refusals")

        got = summarize(c, "produce", "t", "--yes", "-p", "2", "--connections", "1", "--max-bytes", "400kB", *ENDLESS)
        ends, log = read_ends(c, "t"), c.log_bytes(1, "t")
        expect(ends[0] and ends[1] and not ends[2], f"only the first two partitions are used: {ends}")
        if not got["errors"]:
            expect_eq((sum(ends), got["total_bytes"] // 65000 * 63), (got["total_records"],) * 2, "records in the topic")
        expect(len(zlib.compress(log)) > 0.95 * len(log), "the records can be compressed")
        expect(consume_some(c, "t")["bytes"] > 0, "nothing was read")
        expect_eq(read_ends(c, "t"), ends, "offsets after a consume run")

        c.weir("configs", "set", "topics/t", "compression.type=lz4")
        got = summarize(c, "latency", "t", "--yes", "--max-bytes", "50kB", *ENDLESS)
        expect(0 < got["total_bytes"] < 200000, f"only this run's batches count, also compressed ones: {got}")


@test
def a_stall_shows_in_the_percentiles_at_a_fixed_rate():
    """Only one request is in flight during the pause: alone it would be less than 1% of the samples."""
    one = ("--yes", "--connections", "1", "--in-flight", "1", "-o", "json", *GENTLE)
    with Cluster(brokers=1, controller_conf=NEVER_FENCED) as c:
        c.weir("topics", "create", "a", "b", "c", "-p", "1")
        with (running(c, "produce", "a", *one) as produce, running(c, "latency", "b", *one) as latency,
              running(c, "produce", "c", *one) as given_up):
            for topic in "abc":
                wait_for(lambda topic=topic: sum(read_ends(c, topic)) >= 300, 60, f"300 records in {topic}")
            c.pause(1)
            try:
                time.sleep(2)    # the stall itself
                unfinished = json.loads(interrupt(given_up, codes=(1,)))
            finally:
                c.resume(1)
            runs = [json.loads(interrupt(p)) for p in (produce, latency)]
        for got in (*runs, unfinished):
            expect(got["latency_us"]["p99"] >= 1000000, f"the stall is missing: {got}")
        expect(unfinished["unfinished"] and unfinished["unsent"], f"a stall beyond the end: {unfinished}")


@test
def it_follows_killed_and_paused_leaders():
    with Cluster() as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3")
        c.weir("topics", "create", "shared", "-p", "6", "-r", "3")
        c.weir("topics", "create", "keyed", "-p", "3", "-r", "3")
        with (running(c, "produce", "t", "--yes", "-o", "json", "--timeout", "1h", *GENTLE) as produce,
              running(c, "app", "keyed", "--yes", "-o", "json", *GENTLE) as app,
              running(c, "latency", "shared", "--yes", "--connections", "3", "-o", "json", *GENTLE) as latency):
            wait_for_records(c, "t", 5)
            wait_for_records(c, "shared", 5)
            wait_for_records(c, "keyed", 5)
            killed = c.wait_leader("t")
            c.kill(killed)
            c.wait_leader("t", other_than=killed, seconds=60)
            wait_for_records(c, "t", 40)
            wait_for_records(c, "shared", 10)
            runs = [json.loads(interrupt(latency))]
            c.restart(killed)
            c.wait_isr("t", [1, 2, 3], seconds=60)
            paused = c.wait_leader("t")
            c.pause(paused)
            try:
                c.bootstrap = ",".join(b["address"] for node, b in c.brokers.items() if node != paused)
                c.wait_leader("t", other_than=paused, seconds=60)
                wait_for_records(c, "t", 40)    # the request timeout of an hour cannot have done this
                runs.append(json.loads(interrupt(produce)))
                wait_for_records(c, "keyed", 5)
                runs.append(json.loads(interrupt(app)))    # exit code 0: nothing was lost or duplicated
            finally:
                c.resume(paused)
        for got in runs:
            expect(got["leader_changes"] and got["errors"] == sum(got["errors_by_name"].values()) > 0, got)


@test
def a_signal_prints_the_summary_and_deletes_the_topic():
    with Cluster(brokers=1, controller_conf=NEVER_FENCED) as c:
        for sig in (signal.SIGINT, signal.SIGHUP):
            signal.signal(signal.SIGHUP, signal.SIG_DFL)    # the child would inherit nohup
            terminal, stderr = pty.openpty()
            with running(c, "latency", *GENTLE, stderr=stderr) as process:
                wait_for_progress(terminal)
                topic, = wait_for(lambda: list_topics(c), 30, "the topic")
                expect("268435456" in c.weir("configs", "get", f"topics/{topic}", "-o", "json").stdout, "no retention.bytes")
                out = interrupt(process, sig=sig)
            os.close(terminal)
            os.close(stderr)
            expect("End to end" in out and "interrupted" in out, out)
            wait_for(lambda: not list_topics(c), 30, "the topic to be gone")


def wait_for_progress(terminal):
    shown = bytearray()

    def shows_records():
        if select.select([terminal], [], [], 0)[0]:
            shown.extend(os.read(terminal, 65536))
        return re.search(rb"measuring \d+s: [1-9]\d* records/s", shown)
    wait_for(shows_records, 60, "progress on the terminal")


@test
def it_uses_tls_and_sasl_and_reports_refusals():
    with Secure(brokers=1) as c:
        got = summarize(c, "latency", "--connections", "2", "-p", "2", "--max-bytes", "50kB", *ENDLESS)
        expect(got["total_bytes"] > 0, got)
        got = summarize(c, "app", "--producers", "1", "-p", "1", "--max-bytes", "50kB", *ENDLESS)
        expect(got["delivery"]["consumed"] > 0, got)
        c.weir("topics", "create", "t", "-p", "1")
        c.add_user("reader", "a long password")
        c.weir("acls", "allow", "reader", "read", "topics/t")

        def log_in(password):
            conf = {**properties(c.path("client.properties")), "sasl.username": "reader", "sasl.password": password}
            conf.pop("sasl.jaas.config", None)
            with open(c.path("reader.properties"), "w") as f:
                f.writelines(f"{key}={value}\n" for key, value in conf.items())
            return "--connections", "1", "--command-config", f.name, *ENDLESS
        bench(c, "produce", *log_in("a long password"), code=5)
        bench(c, "produce", "t", "--yes", *log_in("a long password"), code=5)
        said = bench(c, "produce", *log_in("another password"), code=3).stderr
        expect("did not authenticate" in said and "another password" not in said, said)
        c.kill(1)
        expect("cannot reach a broker" in bench(c, "produce", code=3).stderr, "a stopped broker")


@test
def bad_flags_are_refused_before_connecting():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for words in ("produce --rate 0", "produce --rate fast", "produce --rate 5Mb/s", "consume t --rate 5MB/s",
                      "produce --connections 0", "produce --in-flight 5000", "produce --record-size 1GB",
                      "produce --acks 2", "produce --duration 0", "produce --max-bytes 0", "produce t -r 2",
                      "latency --record-size 15", "latency --batch-size 64MiB", "produce -o csv",
                      "app --rate max", "app --acks 0", "app --in-flight 6", "app --record-size 15", "app --producers 0",
                      "app --linger 5", "app --p99-under 100",
                      "app --compression zip", "app --p99-under 0", "app --backlog 0", "app --backlog 1GB --p99-under 1s",
                      "app --backlog 1GB --subscriptions 0", "app --backlog 1GB --max-bytes 1MB",
                      "app --producers 10000 -p 1000"):
            done = subprocess.run([WEIR, "bench", *words.split(), "-b", f"127.0.0.1:{closed.getsockname()[1]}"],
                                  capture_output=True, text=True, check=False)
            expect_eq(done.returncode, 2, f"exit code of {words} ({done.stderr})")


if __name__ == "__main__":
    main()
