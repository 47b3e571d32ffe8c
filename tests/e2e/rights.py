#!/usr/bin/env python3
"""rights.py - ACLs with real processes and clients: what is refused, what is said of it, and the way out."""
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send, send_ok
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import APIS, call

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC, LITERAL, MATCH, ANY, READ, ALLOW = 2, 3, 2, 1, 3, 3
NOT_AUTHORIZED, NOT_TOPIC, SECURITY_DISABLED, INVALID_REQUEST = 31, 29, 54, 42
ON = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def administer(c, *args, check=True):
    """Through the controller, which asks for no rights: the way in for who locked himself out."""
    controller = next(n for n in c.nodes.values() if n["role"] == "controller")
    return c.weir("--controller", controller["address"], *args, check=check)


def refusals(c, broker=1):
    return [line for line in c.log_text(broker).splitlines() if " rights refused " in line]


def error_of(future):
    try:
        future.result(timeout=30 * PATIENCE)
        return None
    except KafkaException as why:
        return why.args[0].name()


def create(c, topic):
    admin = AdminClient({"bootstrap.servers": c.bootstrap, "log_level": 0})
    return error_of(admin.create_topics([NewTopic(topic, 1, 1)], request_timeout=20)[topic])


def read(c, topic, group):
    """The first record, or the name of the error."""
    got = []
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                         "log_level": 0})
    try:
        consumer.subscribe([topic])

        def polled():
            m = consumer.poll(0.2)
            if m is not None:
                got.append(m.error().name() if m.error() else m.value())
            return bool(got)
        wait_for(polled, 20, f"a record or an error of {topic}")
        return got[0]
    finally:
        consumer.close()


@test
def the_log_suggests_no_grant_that_a_denial_would_override():
    with Cluster(1, conf=ON) as c:
        administer(c, "acls", "deny", "ANONYMOUS", "create", "topics/orders")
        expect_eq(create(c, "orders"), "TOPIC_AUTHORIZATION_FAILED", "the creation")
        line, = wait_for(lambda: [r for r in refusals(c) if "an ACL denies it" in r], 5, "a line about it")
        expect("weir acls allow" not in line and "weir acls list" in line, line)


@test
def the_log_names_the_command_that_would_allow_it():
    with Cluster(1, conf=ON) as c:
        expect_eq(create(c, "orders"), "TOPIC_AUTHORIZATION_FAILED", "who may nothing creates a topic")
        line = wait_for(lambda: refusals(c), 5, "a line about it")[-1]
        for word in ("principal=User:ANONYMOUS", "address=127.0.0.1", "operation=CREATE", "name=orders"):
            expect(word in line, f"{line!r} does not say {word}")
        command = re.search(r'allow="weir ([^"]+)"', line).group(1)
        administer(c, *command.split())
        expect_eq(create(c, "orders"), None, "the same with the right to do so")

        out = send(producer(c), "orders", b"a")
        expect(out.error is not None and out.error.name() == "TOPIC_AUTHORIZATION_FAILED", f"written: {out.error}")
        administer(c, "acls", "allow", "ANONYMOUS", "write,read", "topics/ord*")
        expect(send(producer(c), "orders", b"a").error is None, "not written with the right to do so")

        expect_eq(read(c, "orders", "g"), "GROUP_AUTHORIZATION_FAILED", "a group without rights")
        administer(c, "acls", "allow", "ANONYMOUS", "read", "groups/g")
        expect_eq(read(c, "orders", "g"), b"a", "the record")
        administer(c, "acls", "deny", "ANONYMOUS", "read", "topics/orders")
        consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "log_level": 0})
        consumer.assign([TopicPartition("orders", 0, 0)])
        m = wait_for(lambda: consumer.poll(0.2), 20, "an answer to a fetch")
        expect_eq(m.error() and m.error().name(), "TOPIC_AUTHORIZATION_FAILED", "a fetch after the right was taken")
        consumer.close()


@test
def what_may_not_be_seen_is_nowhere():
    with Cluster(1, conf=ON) as c:
        for topic in ("open", "secret"):
            administer(c, "topics", "create", topic)
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "topics/open")
        admin = AdminClient({"bootstrap.servers": c.bootstrap, "log_level": 0})
        expect_eq(sorted(admin.list_topics(timeout=10).topics), ["open"], "topics of the metadata")
        listed = c.weir("topics", "list", "-o", "name").stdout
        expect("open" in listed and "secret" not in listed, f"weir topics list says {listed!r}")
        expect("secret" not in c.weir("metadata", "log", "dump").stdout, "the metadata log tells of it")
        expect_eq(c.weir("acls", "list", check=False).stdout.count("User:"), 0, "ACLs that he may not see")
        done = c.weir("topics", "delete", "secret", "--yes", check=False)
        expect(done.returncode != 0, "deleted without a right to it")


@test
def a_group_finds_its_offsets_in_every_version():
    """From version 10 on topics are asked for by id, and answered so."""
    with Cluster(1, conf=ON) as c:
        for topic in ("open", "secret"):
            administer(c, "topics", "create", topic)
            administer(c, "acls", "allow", "ANONYMOUS", "all", f"topics/{topic}")
        administer(c, "acls", "allow", "ANONYMOUS", "all", "groups/g")
        consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})
        consumer.commit(offsets=[TopicPartition(t, 0, 3) for t in ("open", "secret")], asynchronous=False)
        consumer.close()
        ids = {t["name"]: t["topic_id"] for t in call(c, "Metadata", 12, topics=None)["topics"]}
        administer(c, "acls", "remove", "ANONYMOUS", "all", "topics/secret")
        for version in range(1, 11):
            for topics in [None] * (version > 1) + [["open", "secret"]]:
                ask = topics and [{"topic_id": ids[t], "partition_indexes": [0]} if version == 10 else
                                  {"name": t, "partition_indexes": [0]} for t in topics]
                ask = {"groups": [{"group_id": "g", "topics": ask}]} if version > 7 else {"group_id": "g", "topics": ask}
                got = call(c, "OffsetFetch", version, **ask)
                got = (got["groups"][0] if version > 7 else got)["topics"]
                got = {t["topic_id"] if version == 10 else t["name"]: t["partitions"][0] for t in got}
                got = {t: (p["committed_offset"], p["error_code"]) for t, p in got.items()}
                want = {"open": (3, 0), **({"secret": (-1, NOT_TOPIC)} if topics else {})}
                expect_eq(got, {ids[t] if version == 10 else t: p for t, p in want.items()}, f"version {version}, {topics}")


def fill_request(fields, version, topic_id):
    """Gives every array one element, and every name and id that of topic t."""
    def make_value(f):
        if f.kind == "struct":
            return fill_request(f.fields, version, topic_id)
        return {"str": "t", "uuid": topic_id, "bytes": b"", "records": b"", "bool": False}.get(f.kind, int("session" not in f.name))
    return {f.name: [make_value(f)] if f.is_array else make_value(f) for f in fields if version in f.has and f.tag is None}


# These need no ACL, or leave out what the caller may not see.
NEVER_DENIED = re.compile("ApiVersions|Sasl.*|.*DelegationToken|.*Telemetry.*|DescribeCluster|ListGroups|ListTransactions")


@test
def every_denied_request_has_an_error():
    with Cluster(1, conf=ON) as c:
        administer(c, "topics", "create", "t")
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "topics/*")
        topic_id = call(c, "Metadata", 12, topics=None)["topics"][0]["topic_id"]

        def delete_topics():
            return {r["name"]: r["error_code"] for r in call(c, "DeleteTopics", 5, topic_names=["t", "missing"])["responses"]}
        expect_eq(delete_topics(), {"t": NOT_TOPIC, "missing": 3}, "deleting with Describe only")
        administer(c, "acls", "remove", "ANONYMOUS", "describe", "topics/*")
        expect_eq(delete_topics(), {"t": NOT_TOPIC, "missing": NOT_TOPIC}, "deleting without any ACL")

        offered = {a["api_key"]: range(a["min_version"], a["max_version"] + 1) for a in call(c, "ApiVersions", 0)["api_keys"]}
        offered[0] = offered[0][3:]    # as in Kafka, Produce 0 to 2 are announced but not served
        responses = {}
        for api, (sides, key, _) in APIS.items():
            for version in () if NEVER_DENIED.fullmatch(api) else offered.get(key, ()):
                request = fill_request(sides["request"], version, bytes(16) if api == "Metadata" else topic_id)
                responses[api, version] = call(c, api, version, **request)
        silent = [request for request, got in responses.items() if not re.search(r"error_code': (29|30|31|53)\b", str(got))]
        # These two versions have no field for it, in Kafka too.
        expect_eq(silent, [("DescribeLogDirs", version) for version in (1, 2)], "responses without an authorization error")
        expect_eq(responses["OffsetFetch", 9]["groups"][0]["topics"], [], "the topics of a forbidden group")
        expect_eq(responses["Fetch", 6]["responses"][0]["partitions"][0]["partition_index"], 1, "a follower's partition")


@test
def a_part_is_not_taken_for_the_whole():
    judges = [("cluster", "health"), ("cluster", "check"), ("cluster", "can-restart", "1"), ("cluster", "top"),
              ("users", "list"), ("acls", "list"), ("brokers", "unregister", "1", "--yes")]
    with Cluster(1, conf=ON) as c:
        administer(c, "topics", "create", "secret")
        administer(c, "acls", "allow", "alice", "read", "topics/secret")
        administer(c, "configs", "set", "topics/secret", "retention.ms=1000")
        for command in judges:
            done = c.weir(*command, check=False)
            expect_eq((done.returncode, done.stdout), (5, ""), f"exit code and answer of {command}")
            expect("User:ANONYMOUS" in done.stderr and "acls allow" in done.stderr, f"{command}: no way out in {done.stderr!r}")
        expect_eq(c.weir("cluster", "check", "--nagios", check=False).returncode, 3, "exit code for Nagios: unknown")
        for command, key, verdict in ((judges[0], "verdict", "UNKNOWN"), (judges[0], "healthy", False), (judges[2], "safe", False)):
            done = c.weir(*command, "-o", "json", check=False)
            expect_eq((done.returncode, json.loads(done.stdout)[key]), (5, verdict), f"exit code and {key} of {command}")
        results = {i["check"]: i for i in c.json(*judges[1], check=False)["items"]}
        expect("ok" not in [i["result"] for i in results.values()], f"something is well in {results}")
        expect("acls allow" in results["rights"]["detail"], f"no way out in {results['rights']}")
        for command in (("topics", "list"), ("configs", "list"), ("metadata", "log", "dump")):
            told = c.weir(*command).stderr
            expect_eq(told, "note: showing only the resources that User:ANONYMOUS is authorized to describe\n", f"stderr of {command}")

        way_out = c.weir("cluster", "health", check=False).stderr
        for rights, resource in re.findall(r'acls allow User:ANONYMOUS (\S+) ("topics/\*"|cluster)', way_out):
            administer(c, "acls", "allow", "ANONYMOUS", rights, resource.strip('"'))
        wait_for(lambda: c.weir("cluster", "can-restart", "1", "--ignore-single", check=False).returncode == 0, 10, "a verdict")
        for command in judges[:-1]:
            expect_eq(c.weir(*command, check=False).stderr, "", f"stderr of {command} with the rights that it named")


@test
def configs_that_may_not_be_seen_are_unknown_and_not_defaults():
    def minimum():
        return [c.json(*command)["items"][0]["min_insync_replicas"]
                for command in (("topics", "list"), ("topics", "describe", "t"), ("partitions", "list"))]

    def search():
        return c.weir("topics", "find", "--under-min-isr", check=False).returncode
    with Cluster(conf=ON) as c:
        administer(c, "acls", "allow", "ANONYMOUS", "cluster-action", "cluster")
        administer(c, "topics", "create", "t")
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "topics/t")
        expect_eq((minimum(), search()), ([None] * 3, 5), "without describe-configs")
        expect("min.insync.replicas -" in c.weir("topics", "describe", "t").stdout, "a number for people")
        administer(c, "acls", "allow", "ANONYMOUS", "describe-configs", "topics/t")
        expect_eq((minimum(), search()), ([2] * 3, 0), "with it")


@test
def a_denial_in_every_row_has_its_exit_code():
    with Cluster(1, conf=ON) as c:
        administer(c, "acls", "allow", "ANONYMOUS", "cluster-action", "cluster")
        administer(c, "topics", "create", "t")
        for operation, resource in ("write", "topics/t"), ("describe", "groups/g"):
            administer(c, "acls", "allow", "ANONYMOUS", operation, resource)
        send_ok(producer(c), "t", b"x")
        offsets = Path(c.dir, "offsets.csv")
        offsets.write_text("group,topic,partition,offset\ng,t,0,1\n")
        for words in (("topics", "trim", "t", "--before", "1"), ("groups", "reset-offsets", "g", "t", "--to", "1"),
                      ("groups", "import", str(offsets))):
            done = c.weir(*words, "--yes", check=False)
            expect(done.returncode == 5 and "that needs" in done.stderr, f"{words}: {done.returncode}: {done.stderr}")


@test
def acls_through_kafkas_api():
    with Cluster(1, conf=ON) as c:
        administer(c, "acls", "allow", "ANONYMOUS", "alter,describe", "cluster")
        one = {"resource_type": TOPIC, "resource_name": "orders", "resource_pattern_type": LITERAL,
               "principal": "User:alice", "host": "*", "operation": READ, "permission_type": ALLOW}
        made = call(c, "CreateAcls", 3, creations=[one, {**one, "principal": "alice"}])["results"]
        expect_eq([r["error_code"] for r in made], [0, INVALID_REQUEST], "created")
        expect("User:NAME" in made[1]["error_message"], f"no way out in {made[1]}")
        expect_eq(call(c, "CreateAcls", 1, creations=[one])["results"][0]["error_code"], 0, "created once more")
        of_orders = {"resource_name_filter": "orders", "pattern_type_filter": MATCH, "operation": ANY, "permission_type": ANY}
        found = call(c, "DescribeAcls", 3, resource_type_filter=TOPIC, **of_orders)["resources"]
        expect_eq([(r["resource_name"], [a["principal"] for a in r["acls"]]) for r in found], [("orders", ["User:alice"])],
                  "described")
        told = c.weir("acls", "test", "alice", "read,write", "topics/orders", check=False)
        expect_eq(told.returncode, 5, "exit code of acls test")
        expect("weir acls allow User:alice write topics/orders" in told.stdout, f"no way out in {told.stdout!r}")
        events = administer(c, "events", "--type", "acl").stdout
        expect("User:alice" in events and "by User:ANONYMOUS from 127.0.0.1" in events, f"events say {events!r}")
        gone = call(c, "DeleteAcls", 3, filters=[{"resource_type_filter": TOPIC, **of_orders}])["filter_results"][0]
        expect_eq([a["principal"] for a in gone["matching_acls"]], ["User:alice"], "deleted")
        expect_eq(call(c, "DescribeAcls", 3, resource_type_filter=TOPIC, **of_orders)["resources"], [], "described afterwards")
        administer(c, "acls", "remove", "ANONYMOUS", "any", "cluster")
        expect_eq(call(c, "CreateAcls", 3, creations=[one])["results"][0]["error_code"], NOT_AUTHORIZED, "without the right")


@test
def brokers_need_a_right_of_their_own():
    with Cluster(3, conf=ON) as c:
        administer(c, "topics", "create", "t", "--replicas", "1,2,3")
        line = wait_for(lambda: [x for b in (1, 2, 3) for x in refusals(c, b) if "api=Fetch" in x], 20, "a follower's refusal")[0]
        expect("weir acls allow User:ANONYMOUS cluster-action cluster" in line, f"no way out in {line!r}")
        administer(c, "acls", "allow", "ANONYMOUS", "cluster-action", "cluster", "--host", "127.0.0.0/8")
        administer(c, "acls", "allow", "ANONYMOUS", "all", "topics/t")
        expect(send(producer(c, acks="all"), "t", b"a").error is None, "not written")
        c.wait_isr("t", [1, 2, 3])


@test
def without_an_authorizer_nothing_is_asked():
    with Cluster(1) as c:
        got = call(c, "DescribeAcls", 3, resource_type_filter=ANY, pattern_type_filter=ANY, operation=ANY, permission_type=ANY)
        expect_eq(got["error_code"], SECURITY_DISABLED, "rights where there are none")
        for command in (("deny", "ANONYMOUS", "all", "topics/orders"), ("list",)):
            said = c.weir("acls", *command).stderr
            expect("no broker enforces ACLs yet" in said, f"acls {command[0]}: {said!r}")
        expect_eq(administer(c, "acls", "list").stderr, "", "what a controller says of it")
        expect_eq(create(c, "orders"), None, "an ACL without an authorizer")


@test
def report_only_refuses_nothing_and_says_what_it_would():
    with Cluster(1, conf={**ON, "authorizer.report.only": "true"}) as c:
        expect_eq(create(c, "orders"), None, "a topic")
        expect(send(producer(c), "orders", b"a").error is None, "a record")
        wait_for(lambda: "would be refused" in c.log_text(1), 5, "what would be refused")
        expect_eq(refusals(c), [], "refused all the same")


if __name__ == "__main__":
    main()
