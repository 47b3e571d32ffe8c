#!/usr/bin/env python3
"""many_groups.py - work on many groups or partitions does not take a round trip or a timeout for each.

The tests count round trips and batches instead of measuring time."""
import contextlib
import csv
import os
import re
import subprocess
import sys
import uuid
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror
from lib.cluster import NEVER_FENCED, PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import ask_coordinator, commit, reset_share, wait_offset, write
from lib.msg import call
from lib.proxied import ProxiedCluster

GROUPS = [f"g{i:03}" for i in range(240)]
OFFSETS = {group: i % 10 for i, group in enumerate(GROUPS)}
ROUND_TRIPS_MAX = 60
OFFSETS_TOPIC = "__consumer_offsets"
CONF = {"offsets.topic.num.partitions": 6, "share.coordinator.state.topic.num.partitions": 1}
LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND = 14, 69


def count_round_trips(explained, apis=r"\w+"):
    """A round trip ends where the requests to an address give way to its responses."""
    last, n = {}, 0
    for arrow, address in re.findall(rf"^(->|<-) (\S+) +(?:{apis}) ", explained, re.M):
        n += arrow == "<-" and last.get(address) == "->"
        last[address] = arrow
    return n


def run_briefly(c, *args, apis=r"\w+"):
    done = c.weir(*args, "--explain")
    n = count_round_trips(done.stderr, apis)
    expect(0 < n <= ROUND_TRIPS_MAX, f"{' '.join(args[:3])} took {n} round trips")
    return done.stdout


def write_file(c, rows):
    path = Path(c.dir, "offsets.csv")
    path.write_text("group,topic,partition,offset\n" + "".join(f"{g},{t},{p},{offset}\n" for g, t, p, offset in rows))
    return str(path)


def create_groups(c):
    c.weir("topics", "create", "t")
    write(c, "t", 10)
    commit(c, GROUPS[0], "t", 0)    # waits for the coordinators' topic
    run_briefly(c, "groups", "import", write_file(c, ((g, "t", 0, offset) for g, offset in OFFSETS.items())), "--yes")


def parse_rows(text, *columns):
    return [tuple(row[column] for column in columns) for row in csv.DictReader(text.splitlines())]


def parse_export(text):
    return {group: int(offset) for group, offset in parse_rows(text, "group", "offset")}


def join_group(c, group):
    ask_coordinator(c, group, "ConsumerGroupHeartbeat", 1, lambda r: not r["error_code"], member_id=str(uuid.uuid4()),
                    member_epoch=0, rebalance_timeout_ms=600000, subscribed_topic_names=["t"], topic_partitions=[])


@test
def commands_share_round_trips_among_groups_of_all_types():
    with Cluster(3, {**CONF, "group.consumer.session.timeout.ms": 600000, "group.consumer.max.session.timeout.ms": 600000,
                     "group.consumer.heartbeat.interval.ms": 15000}, NEVER_FENCED) as c:
        create_groups(c)
        shared = {f"s{i}": i for i in range(1, 7)}
        for group, offset in shared.items():
            reset_share(c, group, "t", offset)
        wanted = {**OFFSETS, **shared}
        expect_eq(parse_export(run_briefly(c, "groups", "export")), OFFSETS, "the export of all groups")
        expect_eq(parse_export(run_briefly(c, "groups", "export", *wanted)), wanted, "the export of named groups")
        lags = parse_rows(run_briefly(c, "groups", "lag", *wanted, "-o", "csv"), "group", "lag")
        expect_eq(lags, [(group, str(10 - offset)) for group, offset in wanted.items()], "the lags")
        expect_eq(run_briefly(c, "topics", "delete", "t", "--dry-run").count("read by group"), len(wanted), "the readers")

        run_briefly(c, "backup", "create", f"{c.dir}/backup", apis="OffsetFetch")
        with Cluster(2, CONF, NEVER_FENCED) as restored:
            run_briefly(restored, "backup", "restore", f"{c.dir}/backup", apis="OffsetFetch|OffsetCommit")
            expect_eq(parse_export(restored.weir("groups", "export", *wanted).stdout), wanted, "the restored offsets")

        for group in GROUPS[:3]:
            join_group(c, group)
        done = c.weir("groups", "delete", *wanted, "absent", "--yes", "--explain", "-o", "csv", check=False)
        errors = dict(parse_rows(done.stdout, "group", "error"))
        expect_eq(errors, {**dict.fromkeys(wanted, ""), **dict.fromkeys(GROUPS[:3], "NON_EMPTY_GROUP"),
                           "absent": "GROUP_ID_NOT_FOUND"}, "the errors of the deletion")
        expect(count_round_trips(done.stderr) <= ROUND_TRIPS_MAX, "the deletion took a round trip for each group")
        expect_eq(c.weir("groups", "list", "-o", "name").stdout.split(), GROUPS[:3], "the remaining groups")
        commit(c, "twice", "t", 1)
        rows = c.json("groups", "delete", "twice", "twice", "--yes", check=False)["items"]
        expect_eq([row["error"] for row in rows], [None, "GROUP_ID_NOT_FOUND"], "the errors for a repeated name")


@test
def commands_share_round_trips_among_partitions():
    with Cluster(2, CONF) as c:
        topics = [f"t{i}" for i in range(100)]
        c.weir("topics", "create", *topics)
        write(c, "t7", 10)
        rows = parse_rows(run_briefly(c, "partitions", "offsets", *topics, "t7-0", "-o", "csv"), "topic", "hw")
        expect_eq([row for row in rows if row[1]], [(t, "10" if t == "t7" else "0") for t in [*topics, "t7"]],
                  "the leaders' high watermarks")
        commit(c, "g", "t7", 5)
        for time, offset in ("1h", 0), ("2999-01-01T00:00:00Z", 10):
            run_briefly(c, "groups", "reset-offsets", "g", *topics, "--to", time, "--yes")
            expect_eq({row["topic"]: row["offset"] for row in c.json("groups", "export")["items"]},
                      {**dict.fromkeys(topics, 0), "t7": offset}, f"the offsets at {time}")


@test
def a_mirror_compares_many_groups_in_few_round_trips():
    with mirror.pair() as (source, copy):
        create_groups(source)
        mirror.create(copy, source)
        wait_offset(copy, GROUPS[-1], "t", OFFSETS[GROUPS[-1]])
        mirror.promote(copy)
        said = run_briefly(copy, "mirror", "can-stop-source", mirror.NAME, apis="FindCoordinator|OffsetFetch")
        expect(f"{len(GROUPS)} of {len(GROUPS)} have positions" in said, said)
        commit(source, GROUPS[100], "t", 9)
        mirror.run(copy, "can-stop-source", mirror.NAME, code=6, says=f"{GROUPS[100]} its position in t-0 is 9 at the source")


@test
def kafkas_tool_handles_all_groups():
    with Cluster(2, CONF, NEVER_FENCED) as c:
        create_groups(c)
        tool = Path(c.dir, "kafka-consumer-groups.sh")
        tool.symlink_to(WEIR)

        def run_tool(*args):
            return subprocess.run([tool, "--bootstrap-server", c.bootstrap, "--all-groups", *args], capture_output=True,
                                  text=True, timeout=60 * PATIENCE, check=True).stdout
        rows = re.findall(r"^(g\d+) +t +0 +(\d+) +10 ", run_tool("--describe"), re.M)
        expect_eq({group: int(offset) for group, offset in rows}, OFFSETS, "the described offsets")
        run_tool("--reset-offsets", "--all-topics", "--shift-by", "1", "--execute")
        expect_eq(parse_export(c.weir("groups", "export").stdout), {g: n + 1 for g, n in OFFSETS.items()}, "the shifted offsets")
        expect_eq(re.findall(r"'(g\d+)'", run_tool("--delete")), GROUPS, "the deleted groups")
        expect_eq(c.json("groups", "list")["items"], [], "the remaining groups")


def find_coordinators(c):
    return {row["group"]: row["coordinator"] for row in c.json("groups", "list", check=False)["items"]}


@contextlib.contextmanager
def fail_at_request(c, api, number, kills):
    """Closes a coordinator's connection at that request and, with `kills`, ends the broker first.
    Yields the arguments that send a command through the proxies."""
    broker, seen = wait_for(lambda: find_coordinators(c).get(GROUPS[0]), 30, "a coordinator"), []
    proxy = c.proxies[broker]

    def count_request(name):
        seen.append(name)
        if name != api or seen.count(api) < number:
            return
        if kills:
            proxy.is_silent = True    # the command notices only when the successors are elected
            c.kill(broker)
            wait_for(lambda: all(p["leader"] not in (broker, -1) for p in c.json("partitions", "list", OFFSETS_TOPIC)["items"]),
                     30, "new coordinators")
        raise OSError
    proxy.before_request = count_request
    yield "-b", ",".join(proxy.address for proxy in c.proxies.values()), "--command-config", c.client_file
    expect(seen.count(api) >= number, f"broker {broker} got too few {api} requests")
    proxy.before_request, proxy.is_silent = lambda name: None, False
    if kills:
        c.restart(broker)
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 60, "a healthy cluster")


@test
def commands_follow_a_coordinator_that_dies_among_pipelined_requests():
    with ProxiedCluster(3, CONF, NEVER_FENCED) as c:
        create_groups(c)
        for api in "DescribeGroups", "OffsetFetch":
            with fail_at_request(c, api, 10, kills=True) as route:
                expect_eq(parse_export(c.weir("groups", "export", *route).stdout), OFFSETS, f"the export after {api}")
        with fail_at_request(c, "OffsetCommit", 10, kills=True) as route:
            c.weir("groups", "import", write_file(c, ((group, "t", 0, 10) for group in GROUPS)), "--yes", *route)
        expect_eq(parse_export(c.weir("groups", "export").stdout), dict.fromkeys(GROUPS, 10), "the imported offsets")
        with fail_at_request(c, "DeleteGroups", 1, kills=True) as route:
            c.weir("groups", "delete", *GROUPS, "--yes", *route)
        expect_eq(find_coordinators(c), {}, "the remaining groups")


@test
def changes_with_an_unknown_outcome_are_counted():
    with ProxiedCluster(2, CONF, NEVER_FENCED) as c:
        create_groups(c)
        path = write_file(c, ((group, "t", 0, 10) for group in GROUPS))
        with fail_at_request(c, "OffsetCommit", 10, kills=False) as route:
            done = c.weir("groups", "import", path, "--yes", *route, check=False)
        unknown = re.search(r"the offsets of (\d+) groups, beginning with g\d+, may or may not have been written", done.stderr)
        expect(done.returncode == 3 and unknown, f"exit code {done.returncode}: {done.stderr}")
        n_old = sum(offset != 10 for offset in parse_export(c.weir("groups", "export").stdout).values())
        expect(0 < n_old <= int(unknown[1]), f"{n_old} groups have old offsets: {done.stderr}")

        with fail_at_request(c, "DeleteGroups", 1, kills=False) as route:
            done = c.weir("groups", "delete", *GROUPS, "--yes", *route, check=False)
        counts = re.search(r"(\d+) group\(s\) were deleted, and (\d+), beginning", done.stderr)
        expect(done.returncode == 3 and counts, f"exit code {done.returncode}: {done.stderr}")
        n_left = len(find_coordinators(c))
        expect_eq((len(GROUPS) - n_left, n_left), (int(counts[1]), int(counts[2])), "the deleted and the remaining groups")


@test
def the_cost_of_an_import_grows_only_with_its_file():
    """A pass over the file, or a lookup that is held for 2 ms, for each group would exceed the command's time."""
    with Cluster(2, CONF, NEVER_FENCED) as c:
        c.weir("topics", "create", "t", "-p", "2")
        commit(c, "first", "t", 0)
        path = write_file(c, ((f"g{i}", "t", p, 0) for i in range(30_000) for p in range(2)))
        expect_eq(c.weir("groups", "import", path, "--dry-run").stdout.count("would be set"), 60_000, "the planned offsets")


def delete_groups(c, groups):
    return [(r["group_id"], r["error_code"]) for r in call(c, "DeleteGroups", 2, groups_names=groups)["results"]]


@test
def deletions_of_one_request_are_replicated_together():
    with Cluster(1, {"offsets.topic.num.partitions": 1, "num.network.threads": 1}) as c:
        create_groups(c)
        n_batches = len(mirror.read_batches(c, OFFSETS_TOPIC))
        expect_eq(delete_groups(c, [*reversed(GROUPS), GROUPS[7]]),
                  [*((group, 0) for group in reversed(GROUPS)), (GROUPS[7], GROUP_ID_NOT_FOUND)], "the results")
        expect_eq(len(mirror.read_batches(c, OFFSETS_TOPIC)) - n_batches, 1, "the batches of the deletions")


@test
def deletions_that_exceed_a_batch_together_succeed():
    groups = [group.ljust(30_000, "x") for group in GROUPS]    # each offset's key has the name
    with Cluster(1, {"offsets.topic.num.partitions": 1, "num.network.threads": 1}) as c:
        c.weir("topics", "create", "t", "-p", "10")
        commit(c, groups[0], "t", 0)
        topics = [{"name": "t", "partitions": [{"partition_index": p, "committed_offset": 0} for p in range(10)]}]
        for group in groups:
            call(c, "OffsetCommit", 8, group_id=group, generation_id_or_member_epoch=-1, topics=topics)
        expect_eq(len(c.weir("groups", "export").stdout.splitlines()), 1 + 10 * len(groups), "the lines of the export")
        expect_eq({code for _, code in delete_groups(c, groups)}, {0}, "the codes of the deletions")


@test
def groups_wait_for_a_stuck_takeover_together():
    conf = {"offsets.topic.num.partitions": 1, "replica.lag.time.max.ms": 600000}
    with Cluster(3, conf, NEVER_FENCED) as c:
        create_groups(c)
        leader = c.wait_leader(OFFSETS_TOPIC)
        c.wait_isr(OFFSETS_TOPIC, c.brokers)
        successor, paused = (b for b in c.partition(OFFSETS_TOPIC)["replicas"] if b != leader)
        c.bootstrap = c.brokers[successor]["address"]
        c.pause(paused)
        try:
            call(c, "OffsetCommit", 8, broker=leader, group_id="late", generation_id_or_member_epoch=-1,
                 topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 1}]}])
            wait_for(lambda: b"late" in c.log_bytes(successor, OFFSETS_TOPIC), 30, "the uncommitted offset at the successor")
            c.kill(leader)
            expect_eq(c.wait_leader(OFFSETS_TOPIC, other_than=leader), successor, "the new coordinator")

            def is_loading():    # one wait for each group would exceed the socket's timeout
                groups = call(c, "OffsetFetch", 8, broker=successor, groups=[{"group_id": g, "topics": None} for g in GROUPS])
                return {group["error_code"] for group in groups["groups"]} == {LOAD_IN_PROGRESS}
            wait_for(is_loading, 60, "the responses of the new coordinator")
            done = c.weir("groups", "export", *GROUPS, check=False)
            expect("COORDINATOR_LOAD_IN_PROGRESS" in done.stderr and not done.stdout, f"{done.stdout} {done.stderr}")
        finally:
            c.resume(paused)
        c.restart(leader)


if __name__ == "__main__":
    main()
