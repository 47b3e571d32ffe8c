#!/usr/bin/env python3
"""bulk_requests.py - a request with thousands of entries neither ends a node nor deposes the active controller."""
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call

LIMIT = 10_000
GROUP_AUTHORIZATION_FAILED, INVALID_CONFIG, INVALID_REQUEST, POLICY_VIOLATION = 30, 40, 42, 44
ANY, TOPIC, MATCH, READ, ALLOW = 1, 2, 2, 3, 3
SET, APPEND, SUBTRACT = 0, 2, 3
THROTTLED = "leader.replication.throttled.replicas"
WITH_ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}


def list_codes(results):
    return [result["error_code"] for result in results]


def make_topic(name, partitions=1, configs=None):
    return {"name": name, "num_partitions": partitions, "replication_factor": 1,
            "configs": [{"name": key, "value": value} for key, value in (configs or {}).items()]}


def create_topics(c, topics, **fields):
    return list_codes(call(c, "CreateTopics", 4, topics=topics, **fields)["topics"])


def join_replicas(partitions):
    return ",".join(f"{partition}:1" for partition in partitions)


def create_acls(c, principal, n):
    for first in range(0, n, 1000):
        creations = [{"resource_type": TOPIC, "resource_name": f"t{i:05}", "principal": principal, "host": "*",
                      "operation": READ, "permission_type": ALLOW} for i in range(first, first + 1000)]
        expect_eq(set(list_codes(call(c, "CreateAcls", 1, creations=creations)["results"])), {0}, "codes of new ACLs")


def delete_acls(c, prefix, n, **fields):
    filters = [{"resource_type_filter": TOPIC, "resource_name_filter": f"{prefix}{i:05}", "operation": ANY,
                "permission_type": ANY, **fields} for i in range(n)]
    return call(c, "DeleteAcls", 1, filters=filters)["filter_results"]


@test
def each_of_many_filters_deletes_its_acl():
    with Cluster(1, conf=WITH_ACLS) as c:
        create_acls(c, "User:old", LIMIT)
        create_acls(c, "User:new", 1000)
        expect_eq(set(list_codes(delete_acls(c, "t", LIMIT, pattern_type_filter=MATCH))), {POLICY_VIOLATION}, "codes of a long search")
        expect_eq(set(list_codes(delete_acls(c, "t", LIMIT))), {INVALID_REQUEST}, "codes for too many ACLs")
        results = delete_acls(c, "t", LIMIT, principal_filter="User:old")
        deleted = [[acl["resource_name"] for acl in result["matching_acls"]] for result in results]
        expect(deleted == [[f"t{i:05}"] for i in range(LIMIT)], f"wrong results, starting with {results[:2]}")
        left = call(c, "DescribeAcls", 1, resource_type_filter=ANY, operation=ANY, permission_type=ANY)["resources"]
        expect_eq([acl["principal"] for resource in left for acl in resource["acls"]], ["User:new"] * 1000, "the remaining ACLs")


@test
def a_request_that_outlasts_the_election_timeout_causes_no_election():
    with Cluster(1, conf=WITH_ACLS, controllers=3) as c:
        create_acls(c, "User:a", LIMIT)
        epoch = c.json("quorum", "status")["epoch"]
        for n in (100, 200, 400, 800, 1600, 3400):
            began = time.monotonic()
            expect_eq(set(list_codes(delete_acls(c, "x", n, pattern_type_filter=MATCH))), {0}, f"codes of {n} filters")
            if time.monotonic() - began > 1:    # long enough on this machine and build
                break
        expect_eq(c.json("quorum", "status")["epoch"], epoch, "the quorum's epoch")


@test
def a_huge_partition_count_is_refused_after_another_topic():
    with Cluster(1) as c:
        topics = [make_topic("a"), make_topic("huge", 2**31 - 1), make_topic("b")]
        expect_eq(create_topics(c, topics), [0, POLICY_VIOLATION, 0], "codes of new topics")
        growth = [{"name": name, "count": count, "assignments": None} for name, count in (("a", 4), ("b", 2**31 - 1))]
        results = call(c, "CreatePartitions", 1, topics=growth, timeout_ms=30000)["results"]
        expect_eq(list_codes(results), [0, POLICY_VIOLATION], "codes of new partitions")


@test
def refused_topics_do_not_exhaust_the_controllers_memory():
    contradiction = {"min.compaction.lag.ms": "2", "max.compaction.lag.ms": "1"}
    with Cluster(1) as c:
        topics = [make_topic(f"t{i}", LIMIT, contradiction) for i in range(1000)]
        expect_eq(set(create_topics(c, topics)), {INVALID_CONFIG}, "codes for wrong configs")
        expect_eq(set(create_topics(c, [make_topic("same")] * LIMIT)), {INVALID_REQUEST}, "codes for one repeated name")


@test
def a_dry_run_has_the_size_limit_of_the_real_request():
    configs = {THROTTLED: join_replicas(range(4000))}
    with Cluster(1) as c:
        for validate_only in (True, False):
            codes = create_topics(c, [make_topic(f"t{i}", 1, configs) for i in range(350)], validate_only=validate_only)
            expect_eq(set(codes), {POLICY_VIOLATION}, f"codes with validate_only={validate_only}")


@test
def long_lists_are_appended_and_subtracted():
    resource = {"resource_type": TOPIC, "resource_name": "t"}
    with Cluster(1) as c:
        c.create("t", rf=1)
        for operation, partitions in ((SET, range(3000)), (APPEND, range(2000, 4000)), (SUBTRACT, range(0, 4000, 2))):
            configs = [{"name": THROTTLED, "config_operation": operation, "value": join_replicas(partitions)}]
            call(c, "IncrementalAlterConfigs", 1, resources=[{**resource, "configs": configs}])
        result = call(c, "DescribeConfigs", 1, resources=[{**resource, "configuration_keys": [THROTTLED]}])["results"][0]
        expect(result["configs"][0]["value"] == join_replicas(range(1, 4000, 2)), "the list is wrong")


@test
def election_results_are_grouped_by_topic():
    with Cluster(1) as c:
        named = [{"topic": f"t{i}", "partitions": [partition]} for partition in (0, 1) for i in range(LIMIT)]
        results = call(c, "ElectLeaders", 1, topic_partitions=named)["replica_election_results"]
        got = [(result["topic"], [p["partition_id"] for p in result["partition_result"]]) for result in results]
        expect(got == [(f"t{i}", [0, 1]) for i in range(LIMIT)], f"wrong results, starting with {got[:2]}")


@test
def metadata_creates_and_describes_a_repeated_topic_once():
    with Cluster(1, conf={"auto.create.topics.enable": "true"}) as c:
        def describe(topics):
            return call(c, "Metadata", 12, topics=topics * LIMIT, allow_auto_topic_creation=True)["topics"]
        names = [{"name": "a"}, {"name": "b"}]
        wait_for(lambda: list_codes(describe(names)) == [0, 0], 30, "two new topics")
        ids = [{"name": None, "topic_id": topic["topic_id"]} for topic in describe(names)]
        expect_eq([topic["name"] for topic in describe(ids)], ["a", "b"], "topics by id")


@test
def offsets_that_fit_no_response_are_refused():
    committed = [{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0, "committed_metadata": "x" * 4000}]}]
    with Cluster(1) as c:
        def commit():
            call(c, "FindCoordinator", 1, key="g")
            return list_codes(call(c, "OffsetCommit", 7, group_id="g", topics=committed)["topics"][0]["partitions"]) == [0]

        def fetch(n):
            return call(c, "OffsetFetch", 7, group_id="g", topics=[{"name": "t", "partition_indexes": [0] * n}])
        c.create("t", rf=1)
        wait_for(commit, 30, "the commit")
        expect_eq(fetch(300_000)["error_code"], INVALID_REQUEST, "the code for 1.2 GB of metadata")
        expect_eq([len(p["metadata"]) for p in fetch(2)["topics"][0]["partitions"]], [4000] * 2, "sizes of the metadata")


@test
def too_many_transaction_markers_are_refused_whole():
    with Cluster(1) as c:
        def abort(n):
            markers = [{"producer_id": 7, "topics": [{"name": "t", "partition_indexes": [0] * n}]}] * 2
            results = call(c, "WriteTxnMarkers", 1, markers=markers)["markers"]
            return {code for result in results for code in list_codes(result["topics"][0]["partitions"])}
        c.create("t", rf=1)
        expect_eq(abort(LIMIT // 2 + 1), {INVALID_REQUEST}, "codes above the limit")
        expect(INVALID_REQUEST not in abort(LIMIT // 2), "a request at the limit was refused")


@test
def a_repeated_topic_costs_no_memory_for_its_partitions():
    with Cluster(1) as c:
        expect_eq(create_topics(c, [make_topic("t", 2500)]), [0], "the topic")
        last = [{"name": "t", "partitions": [{"partition_index": p, "timestamp": -1} for p in (0, 1, 1)]}]
        topics = call(c, "ListOffsets", 1, replica_id=-1, topics=[{"name": "t", "partitions": []}] * 450_000 + last * 2)["topics"]
        for topic in topics[-2:]:
            expect_eq([code == INVALID_REQUEST for code in list_codes(topic["partitions"])], [False, True, True], "refusals")


@test
def only_the_first_denials_of_a_request_are_explained():
    with Cluster(1, conf={"authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true"}) as c:
        def find(n):
            return call(c, "FindCoordinator", 4, coordinator_keys=["g"] * n)["coordinators"]
        c.weir("acls", "deny", "ANONYMOUS", "all", "groups/g")
        wait_for(lambda: list_codes(find(1)) == [GROUP_AUTHORIZATION_FAILED], 30, "the ACL")
        results = find(LIMIT)
        expect_eq(set(list_codes(results)), {GROUP_AUTHORIZATION_FAILED}, "the codes")
        expect_eq(sum("ANONYMOUS" in result["error_message"] for result in results), 1000, "messages with the principal")


@test
def timed_out_transactions_are_aborted_even_if_they_fit_no_batch():
    with Cluster(1, conf={"transaction.state.log.num.partitions": 1}) as c, Line(c.brokers[1]["address"]) as line:
        def init_producers(timeout_ms):
            def init(name):
                producer = line.ask("InitProducerId", 1, transactional_id=name, transaction_timeout_ms=timeout_ms)
                return not producer["error_code"] and {"transactional_id": name, "producer_id": producer["producer_id"],
                                                       "producer_epoch": producer["producer_epoch"]}
            return [wait_for(lambda i=i: init(f"{i:032000}"), 30, "a producer") for i in range(2200)]    # 70 MB of ids

        def is_done():
            response = call(c, "ListTransactions", 0, state_filters=["Ongoing"])
            return not response["error_code"] and not response["transaction_states"]
        for key_type in 0, 1:
            wait_for(lambda kind=key_type: not call(c, "FindCoordinator", 3, key="g", key_type=kind)["error_code"], 30, "a topic")
        began = time.monotonic()
        init_producers(60000)
        timeout_s = 2 * (time.monotonic() - began)    # so that none times out before the last has begun
        for producer in init_producers(int(1000 * timeout_s)):
            expect_eq(line.ask("AddOffsetsToTxn", 1, group_id="g", **producer)["error_code"], 0, "the start of a transaction")
        c.kill(1)
        time.sleep(timeout_s)    # all of them are due at the start
        c.restart(1)
        wait_for(is_done, 60, "the aborts")


if __name__ == "__main__":
    main()
