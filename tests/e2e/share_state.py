#!/usr/bin/env python3
"""share_state.py - the share coordinator and __share_group_state, through the requests that brokers send."""
import functools
import glob
import subprocess

from lib.cluster import NEVER_FENCED, PATIENCE, Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.kafka_dump import DUMP, kafka_tools
from lib.msg import call
from lib.share_partition import SharePartition

HOME = "__share_group_state"
AVAILABLE, ACKNOWLEDGED = 0, 2
INVALID_CONFIG, INVALID_REQUEST, FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH = 40, 42, 74, 124
ONE_PARTITION = {"share.coordinator.state.topic.num.partitions": 1}


def get_offsets(c, broker=1):
    """The log start and the high watermark of the coordinator's partition."""
    return [call(c, "ListOffsets", 7, broker=broker, replica_id=-1,
                 topics=[{"name": HOME, "partitions": [{"timestamp": t, "current_leader_epoch": -1}]}]
                 )["topics"][0]["partitions"][0]["offset"] for t in (-2, -1)]


def dump_with_kafka(c, broker):
    """Returns None, and reports a skip, without Kafka's tools."""
    try:
        java = kafka_tools()
    except Skipped as why:
        print(f"SKIP kafka_reads_the_share_state {why}")
        return None
    files = ",".join(sorted(glob.glob(f"{c.log_dir(broker, HOME)}/*.log")))
    return subprocess.run([*java, DUMP, "--share-group-state-decoder", "--files", files], capture_output=True, text=True,
                          check=True, timeout=120 * PATIENCE).stdout


@test
def state_survives_its_coordinator_and_a_failed_write_changes_nothing():
    with Cluster(conf={**ONE_PARTITION, "share.coordinator.snapshot.update.records.per.snapshot": 3}) as c:
        c.create("t")
        s, gone = SharePartition(c, "g", "t"), SharePartition(c, "gone", "t")
        expect_eq((s.read(), s.summarize()), (INVALID_REQUEST, (0, -1, -1)), "a share partition without state")
        expect_eq((s.initialize(1, -1), gone.initialize(1, 0)), (0, 0), "initializing")
        for start in range(1, 6):
            expect_eq(s.write(start, (start + 5, start + 5, ACKNOWLEDGED, 1), (20, 21, AVAILABLE, start)), 0, "a write")
        expect_eq(gone.request("DeleteShareGroupState", 0)["error_code"], 0, "deleting")
        want = (5, [(6, 10, ACKNOWLEDGED, 1), (20, 21, AVAILABLE, 5)])
        expect_eq((s.initialize(1, -1), s.read(leader_epoch=4)), (0, want), "the state after a repeated initialization")

        c.wait_isr(HOME, [1, 2, 3])
        first = s.find()
        text = dump_with_kafka(c, first)
        for part in ('"groupId":"gone"', '"type":"0"', '"type":"1"', '"deliveryCompleteCount":2',
                     '{"firstOffset":20,"lastOffset":21,"deliveryState":0,"deliveryCount":5}'):
            expect(text is None or part in text, f"Kafka's dump tool does not show {part}: {text}")

        c.kill(first)
        s.broker = gone.broker = c.wait_leader(HOME, other_than=first)
        expect_eq((s.write(9, leader_epoch=3), s.write(9, state_epoch=0, leader_epoch=4), s.initialize(0, 0)),
                  (FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, FENCED_STATE_EPOCH), "stale epochs at the next coordinator")
        expect_eq((s.read(4), gone.read()), (want, INVALID_REQUEST), "the state at the next coordinator")

        c.kill(6 - first - s.broker)
        wait_for(lambda: len(call(c, "Metadata", 12, broker=s.broker, topics=[{"name": HOME}]
                                  )["topics"][0]["partitions"][0]["isr_nodes"]) == 1, 30, "the coordinator to be alone")
        got = s.try_once("WriteShareGroupState", 1, s.broker, state_epoch=1, leader_epoch=4, start_offset=30)
        expect_eq(got["error_code"], 15, "a write below min.insync.replicas")
        c.restart(first)
        expect_eq(s.read(4), want, "the state after the failed write")


@test
def the_log_is_pruned_when_it_is_long_and_when_snapshots_are_cold():
    cold = {"share.coordinator.state.topic.prune.interval.ms": 1, "share.coordinator.cold.partition.snapshot.interval.ms": 1}
    for conf in ({"share.coordinator.state.topic.segment.bytes": 1048576}, cold):
        with Cluster(1, conf={**ONE_PARTITION, **conf}, controller_conf=NEVER_FENCED) as c:
            c.create("t", rf=1)
            idle, busy = SharePartition(c, "idle", "t"), SharePartition(c, "busy", "t")
            expect_eq((idle.initialize(1, 0), idle.write(7, (9, 9, AVAILABLE, 2)), busy.initialize(1, 0)), (0, 0, 0), "errors")
            for n in range(1, 5):
                busy.write(n, *[(at, at, AVAILABLE, 1) for at in range(10, 20 if conf is cold else 10000, 2)])
            busy.write(10000)
            end = get_offsets(c)[1]
            filler = SharePartition(c, "filler", "t")
            expect_eq(filler.initialize(1, 0), 0, "initializing")

            def is_pruned(c=c, conf=conf, end=end, filler=filler):
                if conf is not cold:    # a pruning between the writes above leaves the log too short for another
                    filler.write(0, *[(at, at, AVAILABLE, 1) for at in range(10, 10000, 2)])
                return get_offsets(c)[0] >= end
            wait_for(is_pruned, 30, "the log to be pruned")
            c.restart(1)
            expect_eq((idle.read(), busy.read()), ((7, [(9, 9, AVAILABLE, 2)]), (10000, [])), "the state after a restart")


@test
def state_comes_back_with_a_topic_from_the_trash():
    with Cluster(1, conf={**ONE_PARTITION, "share.coordinator.state.topic.prune.interval.ms": 1}, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=1)
        s = SharePartition(c, "g", "t")
        expect_eq(s.initialize(1, 7), 0, "initializing")
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: b"topic-deleted-ms" in c.log_bytes(1, HOME), 30, "the coordinator to note the deletion")
        c.weir("trash", "restore", "t")
        expect_eq(s.read(), (7, []), "the state of the restored topic")


@test
def changes_that_would_lose_state_are_refused():
    with Cluster(1, conf=ONE_PARTITION, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=1)
        expect_eq(SharePartition(c, "g", "t").initialize(1, 0), 0, "initializing")
        for change in "cleanup.policy=compact", "cleanup.policy=compact,delete", "retention.ms=1000", "retention.bytes=1000":
            done = c.weir("configs", "set", f"topics/{HOME}", change, "--yes", check=False)
            expect(done.returncode and "acknowledgements" in done.stderr + done.stdout, f"{change}: {done.stderr}")
        expect_eq(call(c, "CreatePartitions", 3, topics=[{"name": HOME, "count": 2, "assignments": None}], timeout_ms=10000
                       )["results"][0]["error_code"], 37, "more partitions")
        got = call(c, "FindCoordinator", 6, key_type=2, coordinator_keys=["g", "g:x:0"])["coordinators"]
        expect_eq([k["error_code"] for k in got], [INVALID_REQUEST] * 2, "malformed keys")


@test
def keys_are_in_kafkas_partitions_in_an_adopted_topic_and_in_the_share_topic():
    def hash_like_java(text):
        return functools.reduce(lambda h, letter: (31 * h + ord(letter) + 2 ** 31) % 2 ** 32 - 2 ** 31, text, 0)

    with Cluster(controller_conf=NEVER_FENCED) as c:
        assignment = [[1], [2], [3]]
        c.create(HOME, assignment)
        c.create("__consumer_offsets", assignment, internal_key_hash="kafka")
        c.create("__transaction_state", assignment)
        keys = [f"g{n * 7919}:AAAAAAAAAAAAAAAAAAAAAQ:0" for n in range(20)]
        as_kafka = [abs(hash_like_java(k)) % 3 + 1 for k in keys]
        as_released = [hash_like_java(k) % 2 ** 31 % 3 + 1 for k in keys]
        expect(as_kafka != as_released, "the keys do not tell the two rules apart")
        for key_type, want in enumerate((as_kafka, as_released, as_kafka)):
            got = call(c, "FindCoordinator", 6, key_type=key_type, coordinator_keys=keys)["coordinators"]
            expect_eq([k["node_id"] for k in got], want, f"coordinators of key type {key_type}")
        expect(c.weir("configs", "unset", "topics/__consumer_offsets", "internal.key.hash", check=False).returncode, "the mark is removed")


@test
def a_groups_configs_are_checked_against_the_brokers_options():
    with Cluster(1, conf={"group.share.min.record.lock.duration.ms": 1000}, controller_conf=NEVER_FENCED) as c:
        def alter(name, value):
            resources = [{"resource_type": 32, "resource_name": "g", "configs": [{"name": name, "value": value}]}]
            return call(c, "IncrementalAlterConfigs", 1, resources=resources)["responses"][0]["error_code"]

        for name, good, bad in (("share.record.lock.duration.ms", "1000", ("999", "60001", "soon")),
                                ("share.auto.offset.reset", "by_duration:PT1H", ("none", "by_duration:1h", "by_duration:-PT1H")),
                                ("errors.deadletterqueue.topic.name", "dlq.a", ("a", "__a", "dlq. a"))):
            expect_eq([alter(name, v) for v in (*bad, good)], [INVALID_CONFIG] * 3 + [0], name)
        done = c.weir("configs", "set", "groups/g", "share.delivery.count.limit=11", check=False)
        expect(done.returncode and "group.share.max.delivery.count.limit" in done.stderr, done.stderr)
        c.weir("configs", "set", "brokers/", "errors.deadletterqueue.topic.name.prefix=")
        expect_eq([alter("errors.deadletterqueue.topic.name", v) for v in ("a", "__a", "")], [0, INVALID_CONFIG, 0], "any prefix")
        got = call(c, "DescribeConfigs", 4, resources=[{"resource_type": 32, "resource_name": "g", "configuration_keys": None}])
        shown = {k["name"]: (k["value"], k["config_source"]) for k in got["results"][0]["configs"]}
        expect_eq([shown[f"share.{name}"] for name in ("record.lock.duration.ms", "delivery.count.limit", "isolation.level")],
                  [("1000", 8), ("5", 5), ("read_uncommitted", 5)], "values and their sources")


if __name__ == "__main__":
    main()
