#!/usr/bin/env python3
"""web_views.py - the routes behind the console's views: their content, ACLs and bad parameters."""
import base64
import json
import os
import sys
from urllib.parse import quote, urlencode

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib import member as consumer_protocol
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.members import consumer
from lib.secure import Secure
from lib.web import CONF, get, get_json

SMALL = {**CONF, "num.network.threads": 2, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
         "group.initial.rebalance.delay.ms": 0, "http.actions.enable": "true"}
ACT = {"method": "POST", "headers": {"X-Weir-Action": "1"}}
RESET, PREVIEW = "/v1/actions/reset-offsets", "/v1/reset-preview"
SECRET = "a-key-that-no-page-may-show-0123456789"
GROUP = "a&b=<c> ü"


def url(path, **query):
    return f"{path}?{urlencode(query)}"


def eventually(c, node, path, check, **how):
    """Returns the first response that passes the check: every broker learns of a change in its own time."""
    code, text = None, ""

    def passes():
        nonlocal code, text
        code, _, text = get(c, node, path, **how)
        return code == 200 and check(json.loads(text))
    try:
        wait_for(passes, 60, f"the expected response of {path}")
    except Failed as why:
        raise Failed(f"{why}; the last was {code} {text[:1000]}") from None
    return json.loads(text)


def commit(c, group, offsets, **conf):
    reader = consumer(c, group, **conf)
    reader.commit(offsets=[TopicPartition(*o) for o in offsets], asynchronous=False)
    reader.close()


def begin_transaction(c, name, **conf):
    p = producer(c, transactional_id=name, transaction_timeout_ms=600000, **conf)
    p.init_transactions(120)
    p.begin_transaction()
    return p


def search(c, node, topic, ranges, **query):
    """Continues as the console does until all ranges are read; returns (partition, value, aborted) and the requests."""
    found, requests = [], 0
    while ranges:
        requests += 1
        expect(requests < 100, "the search does not end")
        page = get_json(c, node, url("/v1/search", topic=topic, ranges=",".join(f"{p}:{a}-{b}" for p, (a, b) in ranges.items()), **query))
        for p in page["partitions"]:
            expect("error" not in p, f"partition {p}")
            found += [(p["partition"], m["value"] and base64.b64decode(m["value"]["base64"]), m["aborted"]) for m in p["messages"]]
        ranges = {p["partition"]: (p["next"], ranges[p["partition"]][1]) for p in page["partitions"] if p["next"] < ranges[p["partition"]][1]}
    return sorted(found), requests


@test
def any_broker_shows_topics_messages_and_transactions_of_all():
    with Cluster(conf=SMALL, controller_conf=NEVER_FENCED) as c:
        c.create("t", [[1, 2], [2, 3], [3, 1]], retention_ms=-1, min_insync_replicas=1)
        for number, codec in enumerate(("none", "zstd", "gzip")):
            p = producer(c, compression_type=codec, linger_ms=20)
            for i in range(10):
                p.produce("t", f"value {number}.{i}", key=f"Key{i}", partition=number, headers={"via": f"door{i}"}, timestamp=1000 * (i + 1))
            expect_eq(p.flush(60), 0, "unsent records")
        everything = dict.fromkeys(range(3), (0, 10))
        for node in c.brokers:
            topic = eventually(c, node, "/v1/topics", lambda r: r["topics"] and not r["topics"][0]["without_size"])["topics"][0]
            expect_eq((topic["name"], topic["partition_count"], topic["records_in"], topic["retention"]),
                      ("t", 3, 30, {"delete": True, "compact": False, "ms": -1, "bytes": -1}), "the topic")
            expect(0 < topic["bytes"] < topic["disk_bytes"], f"sizes of {topic}")
            expect_eq(len(search(c, node, "t", everything)[0]), 30, "all records")
        expect_eq(sum(p["bytes"] for p in get_json(c, 1, "/v1/topic?topic=t")["partitions"]), topic["bytes"], "the partitions' sizes")
        brokers = get_json(c, 2, "/v1/brokers")["brokers"]
        expect_eq([(b["id"], b["records_in"], b["dirs"][0]["log_bytes"] > 0) for b in brokers], [(i, 10, True) for i in (1, 2, 3)], "brokers")
        for text, want in (("kEY7", 3), ("DOOR3", 3), ("via", 30), ("value 1.", 10), ("absent", 0)):
            expect_eq(len(search(c, 1, "t", everything, text=text)[0]), want, f"records with {text}")
        expect_eq(search(c, 3, "t", {1: (4, 6)})[0], [(1, b"value 1.4", False), (1, b"value 1.5", False)], "a range within a batch")
        found, requests = search(c, 3, "t", everything, count=7)
        expect_eq((len(set(found)), len(found), requests), (30, 30, 5), "pages of seven")
        expect_eq([[p["at_time"] for p in get_json(c, 1, f"/v1/offsets?topic=t&time_ms={ms}")["partitions"]] for ms in (3500, 99000)],
                  [[3] * 3, [10] * 3], "offsets at a time, and after the last record")

        c.create("large", [[1]])
        p = producer(c)
        for i in range(4):
            send_ok(p, "large", b"x" * 600000 + b"needle%d" % i)
        eventually(c, 2, "/v1/offsets?topic=large", lambda r: r["partitions"][0].get("end") == 4)
        found, requests = search(c, 2, "large", {0: (0, 4)}, text="needle3")
        expect(len(found) == 1 and len(found[0][1]) == 16384 and requests > 1, f"a match behind the truncation, in {requests} requests")

        p = begin_transaction(c, "one")
        send_ok(p, "t", "dropped")
        p.abort_transaction(120)
        p.begin_transaction()
        send_ok(p, "t", "open")
        listed = eventually(c, 3, "/v1/transactions", lambda r: r["whole"] and r["transactions"])["transactions"]
        expect_eq([(t["id"], t["state"], t["topics"]) for t in listed], [("one", "Ongoing", [{"topic": "t", "partitions": [0]}])], "open")
        expect_eq(get_json(c, 2, "/v1/offsets?topic=t")["partitions"][0], {"partition": 0, "start": 0, "end": 13, "stable": 12}, "offsets")
        expect_eq(search(c, 2, "t", {0: (10, 12)})[0], [(0, b"dropped", True)], "an aborted record")
        p.commit_transaction(120)
        eventually(c, 3, "/v1/transactions", lambda r: r["transactions"] == [])

        for path, code in (("topic", 400), ("topic?topic=u", 404), ("offsets?topic=t%00", 400), ("offsets?topic=t&time_ms=x", 400),
                           ("configs", 400), ("configs?broker=x", 400), ("configs?broker=9", 404), ("configs?topic=u", 404),
                           ("group", 400), ("group?group=g", 404), ("search?topic=t&ranges=3:0-1", 404),
                           ("search?topic=t&ranges=0:0-1&count=x", 400)):
            expect_eq(get(c, 1, f"/v1/{path}")[0], code, path)
        for ranges in ("", "0", "0:1", "0:2-1", "-1:0-1", "0:-1-1", "0:0-1,", "0:0-1,0:1-2", "0:0-" + "9" * 20, ",".join(f"{i}:0-1" for i in range(65))):
            expect_eq(get(c, 1, f"/v1/search?topic=t&ranges={ranges}")[0], 400, f"ranges={ranges}")
        expect("error" in get_json(c, 1, "/v1/search?topic=t&ranges=1:99-100")["partitions"][0], "an offset out of range")

        c.create("single", [[1], [2], [3]])
        eventually(c, 1, "/v1/topic?topic=single", lambda r: not r["without_size"])
        commit(c, "g", [("single", 0, 0), ("single", 2, 0)])
        c.kill(3)
        eventually(c, 1, "/v1/groups", lambda r: [(g.get("lag"), g.get("without_end")) for g in r["groups"]] == [(0, 1)])
        topic = eventually(c, 1, "/v1/topic?topic=single", lambda r: r["without_leader"] == 1 and r["brokers"] == [1, 2])
        expect_eq(topic["without_size"], 1, "partitions without a size")
        for path in ("/v1/offsets?topic=single", "/v1/search?topic=single&ranges=0:0-1,1:0-1,2:0-1"):
            eventually(c, 1, path, lambda r: ["error" in p for p in r["partitions"]] == [False, False, True])
        expect_eq(([b["id"] for b in get_json(c, 1, "/v1/brokers")["brokers"]], get(c, 1, "/v1/configs?broker=3")[0]), ([1, 2], 503), "a dead broker")


@test
def a_group_is_described_and_reset_only_without_members():
    with Cluster(2, conf=SMALL, controller_conf=NEVER_FENCED) as c:
        def committed():
            return sorted((p["topic"], p["partition"], p["committed"]) for p in get_json(c, 1, url("/v1/group", group=GROUP))["partitions"])

        def preview(**query):
            return sorted((p["topic"], p["partition"], p.get("new")) for p in get_json(c, 2, url(PREVIEW, group=GROUP, **query))["partitions"])

        def reset(**query):
            return get(c, 2, url(RESET, group=GROUP, **query), **ACT)[0]

        p = producer(c)
        for topic in ("t", "u"):
            c.create(topic, [[1], [2]], retention_ms=-1)
            for i in range(20):
                send_ok(p, topic, "x", partition=i % 2, timestamp=1000 * (i // 2 + 1))
        before = [("t", 0, 3), ("t", 1, 5), ("u", 1, 7)]
        commit(c, GROUP, before)
        for node in c.brokers:
            eventually(c, node, url("/v1/group", group=GROUP), lambda g: (g.get("lag"), g["member_list"]) == (15, []))
        for query, want in (({"to": "earliest"}, [0, 0, 0]), ({"to": "latest"}, [10, 10, 10]), ({"offset": 99}, [10, 10, 10]),
                            ({"shift": -4}, [0, 1, 3]), ({"shift": 2 ** 63 - 1}, [10, 10, 10]), ({"time_ms": 2500}, [2, 2, 2])):
            expect_eq([new for _, _, new in preview(**query)], want, f"the preview of {query}")
        expect_eq(preview(topic="u", shift=1), [("u", 0, None), ("u", 1, 8)], "a shift without a committed offset")
        for query, code in (({}, 400), ({"to": "soon"}, 400), ({"to": "latest", "shift": 1}, 400), ({"offset": -1}, 400), ({"shift": "x"}, 400),
                            ({"to": "latest", "topic": ""}, 400), ({"to": "latest", "topic": "t\0"}, 400), ({"to": "latest", "partition": 0}, 400),
                            ({"to": "latest", "topic": "t", "partition": "x"}, 400), ({"to": "latest", "topic": "t", "partition": 2}, 404),
                            ({"to": "latest", "topic": "v"}, 404), ({"topic": "u", "shift": 1}, 409)):
            expect_eq(reset(**query), code, f"a reset with {query}")
        expect_eq((get(c, 2, url(RESET, group=GROUP, to="latest"))[0], get(c, 2, url(RESET, group="other", to="latest"), **ACT)[0]),
                  (400, 404), "a GET, and an unknown group")
        expect_eq(committed(), before, "offsets after previews and refusals")
        expect_eq((reset(topic="t", partition=1, offset=1), committed()), (200, [("t", 0, 3), ("t", 1, 1), ("u", 1, 7)]), "one partition")
        expect_eq((reset(shift=2), committed()), (200, [("t", 0, 5), ("t", 1, 3), ("u", 1, 9)]), "all partitions")

        reader = consumer(c, GROUP, client_id="reader", session_timeout_ms=120000)
        reader.subscribe(["t"])
        wait_for(lambda: reader.poll(0.1), 60, "the consumer to read")
        modern = consumer_protocol.Member(c, "modern", ["u"])
        for group, protocol, topic in ((GROUP, "classic", "t"), ("modern", "consumer", "u")):
            g = eventually(c, 1, url("/v1/group", group=group), lambda g: any(m["assignment"] for m in g.get("member_list", [])))
            expect_eq((g["protocol"], [(a["topic"], sorted(a["partitions"])) for m in g["member_list"] for a in m["assignment"]]),
                      (protocol, [(topic, [0, 1])]), "the assignment")
            code, _, text = get(c, 1, url(RESET, group=group, topic=topic, to="latest"), **ACT)
            expect(code == 409 and "has members" in text, f"a reset of an active group: {code} {text}")
        modern.leave()
        reader.close()
        expect_eq(committed(), [("t", 0, 5), ("t", 1, 3), ("u", 1, 9)], "offsets after the refusal")


@test
def a_user_sees_what_the_acls_allow_and_nothing_else():
    with Secure(2, conf={**SMALL, "delegation.token.secret.key": SECRET}, controller_conf=NEVER_FENCED) as c:
        alice, admin = {"login": "alice:sesame-1234"}, {"login": "admin:" + c.client()["sasl.password"]}
        lists = ("/v1/cluster?visible=true", "/v1/topics", "/v1/groups?visible=true", "/v1/transactions")
        of_cluster = ("/v1/cluster", "/v1/groups", "/v1/partitions?visible=true", "/v1/brokers", "/v1/users", "/v1/acls", "/v1/quotas",
                      "/v1/configs?broker=1", "/v1/mirrors")

        def of_topic(name):
            return [f"/v1/{path}?topic={name}&ranges=0:0-1" for path in ("topic", "offsets", "search", "configs")]

        def codes(paths, **how):
            return [get(c, 2, path, **how)[0] for path in paths]

        def allow(operation, resource):
            c.weir("acls", "allow", "User:alice", operation, resource)

        c.add_user("alice", "sesame-1234")
        p = begin_transaction(c, "hidden-txn", **c.client())
        mine = begin_transaction(c, "my-txn", **c.client())
        for topic in ("mine", "hidden-topic"):
            c.weir("topics", "create", topic, "-p", "2")
            send_ok(producer(c, **c.client()), topic, "x")
            for writer in (p, mine):
                send_ok(writer, topic, "x", partition=1)
        for group in ("my-group", "hidden-group"):
            commit(c, group, [("mine", 0, 0), ("hidden-topic", 0, 0)], **c.client())
        c.weir("configs", "set", "topics/mine", "retention.ms=7654321")
        c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")

        every = [*lists, *of_cluster, *of_topic("mine"), "/v1/group?group=my-group", f"{PREVIEW}?group=my-group&to=latest"]
        expect_eq((set(codes(every)), set(codes(every, **admin))), ({401}, {200}), "no login, and the administrator")
        expect_eq(codes(every, **alice), [200] * len(lists) + [403] * (len(every) - len(lists)), "a user without ACLs")
        expect_eq(sorted(get_json(c, 2, lists[0], **alice)), ["cluster_id", "limited", "node", "principal"], "the cluster")
        for resource in ("topics/mine", "groups/my-group", "transactions/my-txn"):
            allow("describe", resource)
        topics = eventually(c, 2, "/v1/topics", lambda r: r["topics"] and not r["topics"][0]["without_size"], **alice)
        expect_eq([(t["name"], t["bytes"] > 0, "retention" in t) for t in topics["topics"]], [("mine", True, False)], "her topics")
        eventually(c, 2, lists[2], lambda r: [(g["group"], g.get("lag")) for g in r["groups"]] == [("my-group", 1)], **alice)
        eventually(c, 2, lists[3], lambda r: [(t["id"], len(t["topics"])) for t in r["transactions"]] == [("my-txn", 1)], **alice)
        expect_eq(codes(of_topic("mine"), **alice), [200, 200, 403, 403], "describe alone")
        expect_eq(set(codes([*of_cluster, *of_topic("hidden-topic"), *of_topic("absent"), "/v1/group?group=hidden-group"], **alice)),
                  {403}, "what is hidden looks like what is absent")
        reader = consumer(c, "my-group", session_timeout_ms=120000, **c.client())
        reader.subscribe(["mine", "hidden-topic"])
        wait_for(lambda: reader.poll(0.1), 60, "the consumer to read")
        eventually(c, 2, every[-2], lambda g: [a["topic"] for m in g.get("member_list", []) for a in m["assignment"]] == ["mine"], **alice)
        for path in (*lists, *every[-2:]):
            expect("hidden" not in get(c, 2, path, **alice)[2], f"{path} names what is hidden")
        reader.close()

        reset = [f"{RESET}?group=my-group&offset=1"]
        wait_for(lambda: get_json(c, 2, every[-2], **admin)["members"] == 0, 60, "an empty group")
        for operation, resource in (("read", "groups/my-group"), ("read,describe-configs", "topics/mine")):
            expect_eq(codes(reset, **alice, **ACT), [403], f"a reset without {operation} on {resource}")
            allow(operation, resource)
        wait_for(lambda: codes(reset, **alice, **ACT) == [200], 60, "the reset")
        expect_eq({p["topic"]: p["committed"] for p in get_json(c, 1, every[-2], **admin)["partitions"]}, {"mine": 1, "hidden-topic": 0}, "offsets")
        expect("offsets were reset over HTTP principal=User:alice" in c.log_text(2), "no line in the log")
        expect_eq(codes(of_topic("mine"), **alice), [200] * 4, "read and describe-configs")

        configs = {x["name"]: x for x in get_json(c, 2, "/v1/configs?topic=mine", **alice)["configs"]}
        expect_eq([configs[name]["source"] for name in ("retention.ms", "segment.ms")], ["topic", "default"], "sources")
        configs = {x["name"]: x for x in get_json(c, 2, "/v1/configs?broker=1", **admin)["configs"]}
        expect_eq((configs["node.id"]["value"], configs["node.id"]["source"]), ("1", "file"), "another broker's config")
        expect_eq([configs["delegation.token.secret.key"][key] for key in ("secret", "source")], [True, "file"], "a secret")
        expect(SECRET not in str(configs), "a secret is shown")
        expect("alice" in [u["name"] for u in get_json(c, 1, "/v1/users", **admin)["users"]], "the users")
        expect({"principal": "User:alice", "host": "*", "allow": True, "operation": "READ", "type": "GROUP", "resource": "my-group",
                "prefixed": False} in get_json(c, 2, "/v1/acls", **admin)["acls"], "the ACLs")
        expect_eq([(q["entity"], q["quota"]) for q in get_json(c, 2, "/v1/quotas", **admin)["quotas"]],
                  [([{"type": "user", "name": "alice"}], "producer_byte_rate")], "the quotas")


@test
def the_list_of_groups_is_not_whole_without_a_coordinator():
    with Cluster(2, conf={**SMALL, "offsets.topic.replication.factor": 1}) as c:
        c.create("t", [[1]])
        for n in range(6):
            commit(c, f"g{n}", [("t", 0, 0)])
        eventually(c, 1, "/v1/groups", lambda r: r["whole"] and len(r["groups"]) == 6)
        c.kill(2)
        wait_for(lambda: any("no coordinator" in get(c, 1, f"/v1/group?group=g{n}")[2] for n in range(6)), 60,
                 "a group without a coordinator")
        expect_eq(get_json(c, 1, "/v1/groups")["whole"], False, "whole")


@test
def the_switches_cover_search_and_reset():
    with Cluster(1, conf={**CONF, "http.messages.enable": "false"}) as c:
        c.create("t", [[1]])
        expect_eq((get(c, 1, "/v1/search?topic=t&ranges=0:0-0")[0], get(c, 1, f"{RESET}?group={quote(GROUP)}&to=latest", **ACT)[0]),
                  (403, 403), "switched off")
        expect_eq(get_json(c, 1, "/v1/acls"), {"enforced": False, "acls": []}, "ACLs without an authorizer")


if __name__ == "__main__":
    main()
