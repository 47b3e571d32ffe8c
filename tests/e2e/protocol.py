#!/usr/bin/env python3
"""protocol.py - the exact word on each request: what is refused, with which error, and what is not touched by it."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send, values
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import call, call_at

OF_TOPIC = 2
METADATA_LOG = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
INVALID_TOPIC, UNKNOWN_TOPIC, INVALID_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST, TIMED_OUT = 17, 3, 39, 40, 42, 7


def topics(c):
    return {t["name"]: t for t in call(c, "Metadata", 12, topics=None)["topics"]}


def one_of(answer, name):
    expect_eq(len(answer[name]), 1, name)
    return answer[name][0]


@test
def a_name_that_ends_early_is_no_other_name():
    with Cluster(brokers=1) as c:
        c.weir("topics", "create", "orders", "-p", "1", "-r", "1", "-c", "retention.ms=1000000")
        wrong = "orders\0x"

        def error_of(answer, name, at="error_code"):
            return one_of(answer, name)[at]
        for version in range(7):
            got = call(c, "DeleteTopics", version, timeout_ms=1000,
                       **({"topics": [{"name": wrong}]} if version >= 6 else {"topic_names": [wrong]}))
            expect_eq((error_of(got, "responses"), error_of(got, "responses", "name")), (UNKNOWN_TOPIC, wrong), "delete")
        got = call(c, "CreatePartitions", 3, topics=[{"name": wrong, "count": 5, "assignments": None}], timeout_ms=1000)
        expect_eq(error_of(got, "results"), UNKNOWN_TOPIC, "grow")
        got = call(c, "AlterPartitionReassignments", 0, timeout_ms=1000,
                   topics=[{"name": wrong, "partitions": [{"partition_index": 0, "replicas": [1]}]}])
        expect_eq(error_of(one_of(got, "responses"), "partitions"), UNKNOWN_TOPIC, "reassign")
        got = call(c, "ElectLeaders", 2, timeout_ms=1000, topic_partitions=[{"topic": wrong, "partitions": [0]}])
        expect_eq(error_of(one_of(got, "replica_election_results"), "partition_result"), UNKNOWN_TOPIC, "elect")

        def alter(topic, name, value):
            incremental = call(c, "IncrementalAlterConfigs", 1, resources=[
                {"resource_type": OF_TOPIC, "resource_name": topic, "configs": [{"name": name, "value": value}]}])
            whole = call(c, "AlterConfigs", 1, resources=[
                {"resource_type": OF_TOPIC, "resource_name": topic, "configs": [{"name": name, "value": value}]}])
            return error_of(incremental, "responses"), error_of(whole, "responses")
        expect_eq(alter(wrong, "retention.ms", "1"), (UNKNOWN_TOPIC, UNKNOWN_TOPIC), "a topic's name")
        expect_eq(alter("orders", "retention.ms\0", "1"), (INVALID_CONFIG, INVALID_CONFIG), "a config's name")
        expect_eq(alter("orders", "retention.ms", "1\0000"), (INVALID_CONFIG, INVALID_CONFIG), "a config's value")

        def create(name, **config):
            got = call(c, "CreateTopics", 7, timeout_ms=1000, topics=[
                {"name": name, "num_partitions": 1, "replication_factor": 1,
                 "configs": [{"name": k.replace("_", "."), "value": v} for k, v in config.items()]}])
            return error_of(got, "topics")
        expect_eq(create("new\0x"), INVALID_TOPIC, "create")
        expect_eq(create("new", retention_ms="1\0000"), INVALID_CONFIG, "create with a config")
        got = call(c, "Metadata", 9, topics=[{"name": wrong}])
        expect_eq(error_of(got, "topics"), INVALID_TOPIC, "metadata")
        expect_eq({t: len(v["partitions"]) for t, v in topics(c).items()}, {"orders": 1}, "the topics")
        expect("1000000" in c.weir("configs", "get", "topics/orders").stdout, "the config was changed")


@test
def only_brokers_write_to_internal_topics():
    with Cluster(brokers=1) as c:
        for name in "__consumer_offsets", "__transaction_state", "__share_group_state":
            c.weir("topics", "create", name, "-p", "1", "-r", "1")
            got = send(producer(c), name, "x")
            expect(got.error and got.error.name() == "TOPIC_EXCEPTION", f"{name}: {got.error}")
            got = call(c, "DeleteRecords", 2, timeout_ms=1000, topics=[
                {"name": name, "partitions": [{"partition_index": 0, "offset": 0}]}])
            expect_eq(one_of(one_of(got, "topics"), "partitions")["error_code"], INVALID_TOPIC, f"DeleteRecords of {name}")
            by_id = call(c, "Produce", 13, acks=1, timeout_ms=1000, topic_data=[
                {"topic_id": topics(c)[name]["topic_id"], "partition_data": [{"index": 0, "records": b"x" * 70}]}])
            expect_eq(one_of(one_of(by_id, "responses"), "partition_responses")["error_code"], INVALID_TOPIC, "by id")
            expect_eq(values(c, name), [], f"records of {name}")
            got = send(producer(c, client_id="__admin_client"), name, "repaired", key="k")    # they are compacted
            expect(not got.error, f"{name} by the admin client: {got.error}")


def create(c, name, timeout_ms=5000, **configs):
    got = call(c, "CreateTopics", 7, timeout_ms=timeout_ms, topics=[
        {"name": name, "num_partitions": 1, "replication_factor": 1,
         "configs": [{"name": k.replace("_", "."), "value": v} for k, values in configs.items() for v in values]}])
    return one_of(got, "topics")["error_code"]


@test
def a_topic_that_is_named_twice_is_not_deleted():
    with Cluster(brokers=1) as c:
        for name in "abc":
            c.weir("topics", "create", name, "-p", "1", "-r", "1")
        ids = {name: t["topic_id"] for name, t in topics(c).items()}
        got = call(c, "DeleteTopics", 6, timeout_ms=5000, topics=[
            {"name": "a"}, {"name": None, "topic_id": ids["b"]}, {"name": "a"}, {"name": "c"}, {"name": "a"},
            {"name": None, "topic_id": ids["c"]}])["responses"]
        expect_eq(sorted(r["error_code"] for r in got), [0, INVALID_REQUEST, INVALID_REQUEST], "one answer for each topic")
        expect_eq(sorted(topics(c)), ["a", "c"], "topics that are left")


@test
def a_topic_that_is_named_twice_is_not_created_and_answered_once():
    with Cluster(brokers=1) as c:
        new = [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in "abacada"]
        got = call(c, "CreateTopics", 7, timeout_ms=5000, topics=new)["topics"]
        expect_eq(sorted((t["name"], t["error_code"]) for t in got),
                  [("a", INVALID_REQUEST), ("b", 0), ("c", 0), ("d", 0)], "answers")
        expect_eq(sorted(topics(c)), ["b", "c", "d"], "topics")


@test
def a_request_without_time_changes_nothing():
    with Cluster(brokers=1) as c:
        c.weir("topics", "create", "t", "-p", "1", "-r", "1")
        for time_ms in 0, -1:
            new = [{"name": "new", "num_partitions": 1}]
            answers = (call(c, "CreateTopics", 7, timeout_ms=time_ms, topics=new)["topics"],
                       call(c, "DeleteTopics", 5, timeout_ms=time_ms, topic_names=["t"])["responses"],
                       call(c, "CreatePartitions", 3, timeout_ms=time_ms,
                            topics=[{"name": "t", "count": 3, "assignments": None}])["results"])
            expect_eq([a[0]["error_code"] for a in answers], [TIMED_OUT] * 3, f"errors with timeout {time_ms}")
        expect_eq({t: len(v["partitions"]) for t, v in topics(c).items()}, {"t": 1}, "the topics")


@test
def configs_are_checked_together_and_the_last_counts():
    with Cluster(brokers=1) as c:
        expect_eq(create(c, "t", min_compaction_lag_ms=("10",), max_compaction_lag_ms=("5",)), INVALID_CONFIG, "create")
        expect_eq(create(c, "t", retention_ms=("1000000", "2000000"), internal_segment_bytes=("100000",)), 0, "twice")

        def alter(**configs):
            return one_of(call(c, "IncrementalAlterConfigs", 1, resources=[{
                "resource_type": OF_TOPIC, "resource_name": "t",
                "configs": [{"name": k.replace("_", "."), "value": v, "config_operation": 0 if v else 1}
                            for k, v in configs.items()]}]), "responses")["error_code"]
        expect_eq(alter(max_compaction_lag_ms="5"), 0, "max alone")
        expect_eq(alter(min_compaction_lag_ms="10"), INVALID_CONFIG, "min above it")
        expect_eq(alter(min_compaction_lag_ms="3"), 0, "min below it")
        expect_eq(alter(min_compaction_lag_ms=None, max_compaction_lag_ms="1"), 0, "both at once")
        got = one_of(call(c, "DescribeConfigs", 4, resources=[{
            "resource_type": OF_TOPIC, "resource_name": "t", "configuration_keys": None}]), "results")["configs"]
        got = {x["name"]: x["value"] for x in got}
        expect_eq((got["retention.ms"], got["internal.segment.bytes"]), ("2000000", "100000"), "what is set")
        got = call(c, "CreatePartitions", 3, timeout_ms=1000, topics=[{"name": "t", "count": 3, "assignments": []}])
        expect_eq(one_of(got, "results")["error_code"], INVALID_ASSIGNMENT, "an empty assignment")


@test
def an_answer_costs_what_it_holds_however_many_topics_are_named():
    n = 10000
    with Cluster(brokers=1) as c:
        got = call(c, "Fetch", 11, replica_id=-1, max_bytes=1000, session_epoch=-1,
                   topics=[{"topic": f"t{i}", "partitions": [{"partition": i}]} for i in range(n)])
        expect_eq([(t["topic"], [p["partition_index"] for p in t["partitions"]]) for t in got["responses"]],
                  [(f"t{i}", [i]) for i in range(n)], "topics and partitions of the answer")
        names = sorted(f"t{i}" for i in range(300))
        call(c, "CreateTopics", 5, timeout_ms=30000, topics=[{"name": t, "num_partitions": 2, "replication_factor": 1} for t in names])
        wait_for(lambda: not call(c, "FindCoordinator", 3, key="x", key_type=1)["error_code"], 30, "a coordinator")

        def begin():
            got = call(c, "InitProducerId", 4, transactional_id="x", transaction_timeout_ms=60000, producer_id=-1, producer_epoch=-1)
            return not got["error_code"] and got
        me = wait_for(begin, 30, "a producer id")
        call(c, "AddPartitionsToTxn", 3, v3_and_below_transactional_id="x", v3_and_below_producer_id=me["producer_id"],
             v3_and_below_producer_epoch=me["producer_epoch"], v3_and_below_topics=[{"name": t, "partitions": [0, 1]} for t in names])
        c.restart(1)
        told = wait_for(lambda: call(c, "DescribeTransactions", 0, transactional_ids=["x"])["transaction_states"][0]["topics"], 30, "topics")
        expect_eq(told, [{"topic": t, "partitions": [0, 1]} for t in names], "the transaction, read back")


@test
def a_client_says_who_it_is_and_whom_it_means():
    with Cluster(brokers=1) as c:
        def error(version, name="a-b.c", **more):
            got = call(c, "ApiVersions", version, client_software_name=name, client_software_version="1", **more)
            expect_eq(got["error_code"] == 0, bool(got["api_keys"]), "versions without an error")
            return got["error_code"]
        for wrong in "", "a b", "-a", "a-", "a_b", "a\0":
            expect_eq([error(v, wrong) for v in (3, 4, 5)], [INVALID_REQUEST] * 3, f"name {wrong!r}")
        cluster = call(c, "Metadata", 12, topics=[])["cluster_id"]
        expect_eq([error(5), error(5, cluster_id=cluster, node_id=1), error(5, cluster_id=cluster)], [0] * 3, "ours")
        expect_eq([error(5, cluster_id="other", node_id=1), error(5, cluster_id=cluster, node_id=2)], [129] * 2, "another")
        keys = {k["api_key"]: (k["min_version"], k["max_version"])
                for k in call(c, "ApiVersions", 5, client_software_name="x", client_software_version="1")["api_keys"]}
        expect_eq([keys[k] for k in (0, 1, 2, 18, 19, 20, 23, 32, 34, 35)],
                  [(0, 13), (4, 18), (1, 11), (0, 5), (2, 7), (1, 6), (2, 4), (1, 4), (1, 2), (1, 5)], "as Kafka 4.4")
        c.weir("topics", "create", "t", "-p", "1", "-r", "1")
        got = call(c, "ListOffsets", 0, replica_id=-1, topics=[
            {"name": "t", "partitions": [{"partition_index": 0, "timestamp": -1, "max_num_offsets": 1}]}])
        expect_eq(one_of(one_of(got, "topics"), "partitions")["old_style_offsets"], [0], "what is not announced is served")


@test
def metadata_by_name_and_id():
    with Cluster(brokers=1) as c:
        c.weir("topics", "create", "t", "-p", "1", "-r", "1")
        its = topics(c)["t"]["topic_id"]

        def ask(version, **topic):
            got = one_of(call(c, "Metadata", version, topics=[topic]), "topics")
            return got["error_code"], got["name"]
        expect_eq([ask(v, name="t", topic_id=its)[0] for v in (10, 11)], [INVALID_REQUEST] * 2, "ids before version 12")
        expect_eq([ask(v, name=None, topic_id=its) for v in (12, 13)], [(0, "t")] * 2, "by id")
        expect_eq(ask(12, name="other", topic_id=its), (0, "t"), "the id counts")


@test
def replicas_that_are_down_and_leaders_that_are_missing():
    with Cluster() as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3", "-c", "min.insync.replicas=1")
        c.weir("topics", "create", "alone", "--replicas", "3")
        send(producer(c, enable_idempotence=True), "t", "x")
        for broker in 1, 2, 3:
            got = call(c, "DescribeProducers", 0, broker, topics=[{"name": "t", "partition_indexes": [0]}])
            got = one_of(one_of(got, "topics"), "partitions")
            expect_eq((got["error_code"], len(got["active_producers"])), (0, 1), f"producers at broker {broker}")
        quorum = call(c, "DescribeQuorum", 2, topics=METADATA_LOG)
        quorum = one_of(one_of(quorum, "topics"), "partitions")
        ids = {r["replica_directory_id"] for r in quorum["observers"] + quorum["current_voters"]}
        expect_eq((len(ids), bytes(16) in ids), (4, False), "directories of three brokers and a controller")
        c.kill(3)

        def metadata(version):
            got = call(c, "Metadata", version, topics=[] if version == 0 else None)
            return {t["name"]: one_of(t, "partitions") for t in got["topics"]}
        wait_for(lambda: metadata(9)["alone"]["leader_id"] == -1, 15, "the death of broker 3 to be known")
        old = metadata(0)
        expect_eq([old["t"][x] for x in ("error_code", "replica_nodes", "isr_nodes")], [9, [1, 2], [1, 2]], "version 0")
        expect_eq((old["alone"]["error_code"], old["alone"]["replica_nodes"]), (5, []), "version 0 without a leader")
        expect_eq(metadata(1)["t"]["replica_nodes"], [1, 2, 3], "version 1")
        got = one_of(one_of(call(c, "DescribeTopicPartitions", 0, topics=[{"name": "alone"}]), "topics"), "partitions")
        expect_eq((got["error_code"], got["leader_id"]), (0, -1), "a partition without a leader is described")


@test
def a_controllers_port_answers_kafkas_tools_or_refuses_at_once():
    with Cluster(brokers=1, controllers=3) as c:
        controllers = {i: n["address"] for i, n in c.nodes.items() if n["role"] != "broker"}
        expect_eq(len(controllers), 3, "controllers")
        for version in 0, 3, 5:
            got = call_at(c.nodes[max(controllers)]["address"], "ApiVersions", version,
                          **({"client_software_name": "x", "client_software_version": "1"} if version >= 3 else {}))
            expect_eq({k["api_key"] for k in got["api_keys"]}, {18, 29, 30, 31, 32, 44, 45, 46, 55, 57, 60, 64, 80, 81, 94},
                      "what is announced")
        seen = {i: call_at(at, "DescribeCluster", 1, endpoint_type=2) for i, at in controllers.items()}
        leaders = {s["controller_id"] for s in seen.values()}
        expect(len(leaders) == 1 and leaders <= set(controllers), f"active are {leaders}")
        for got in seen.values():
            expect_eq({b["broker_id"]: f"{b['host']}:{b['port']}" for b in got["brokers"]}, controllers, "controllers told")
        for i, at in controllers.items():
            expect_eq(call_at(at, "DescribeCluster", 1, endpoint_type=1)["error_code"], 114, "asked for brokers")
            got = call_at(at, "DescribeQuorum", 2, topics=METADATA_LOG)
            expect_eq(got["error_code"], 0 if {i} == leaders else 6, f"the quorum at {i}")
            try:
                call_at(at, "Metadata", 9, topics=None)
                raise Failed("Metadata was answered")
            except Failed as why:
                expect("closed" in str(why), str(why))


if __name__ == "__main__":
    main()
