#!/usr/bin/env python3
"""balancer_control.py - the balancer on the active controller: modes, operators' commands, ACLs, failovers."""
import os
from pathlib import Path
from typing import Any

from lib.clients import producer, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.web import get
from lib.wire import Reader, ask, compact, reassign, reassignments, uvarint

WEIR_CONTROL, DESCRIBE_BALANCER, ALTER_BALANCER = 10000, 311, 312
APPLY, PAUSE, RESUME, CANCEL = 1, 2, 3, 4
CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST = 31, 42
QUICK = ["balancer.interval.ms=200", "balancer.settle.ms=300", "balancer.min.bytes=1000"]
RECORD_BYTES = 100_000


def encode_field(number: int, value: int | bytes) -> bytes:
    if isinstance(value, int):
        return uvarint(number << 3) + uvarint(value)
    return uvarint(number << 3 | 2) + uvarint(len(value)) + value


def decode_fields(data: bytes) -> dict[int, list[Any]]:
    """A protobuf message of varints and byte strings, by field number."""
    r, fields = Reader(data), {}
    while r.at < len(data):
        key, value = r.uvarint(), r.uvarint()
        if key & 7 == 2:
            value, r.at = data[r.at:r.at + value], r.at + value
        fields.setdefault(key >> 3, []).append(value)
    return fields


def call_controller(c: Cluster, number: int, body: bytes) -> tuple[int, bytes]:
    """Returns the broker's or the controller's error code, and the packed Response."""
    r = Reader(ask(c, WEIR_CONTROL, 0, compact(encode_field(number, body)) + b"\0"))
    code, _, payload = r.take("h"), r.text(), r.text()
    return code or decode_fields(decode_fields(payload)[1][0])[1][0], payload


def alter(c: Cluster, action: int) -> int:
    return call_controller(c, ALTER_BALANCER, encode_field(1, action))[0]


def describe(c: Cluster, body: bytes = b"") -> dict[str, Any]:
    code, payload = call_controller(c, DESCRIBE_BALANCER, body)
    state = {} if code else decode_fields(decode_fields(payload)[DESCRIBE_BALANCER][0])
    plan = decode_fields(state.get(6, [b""])[0])
    return {"code": code, "packed": payload, "activity": state.get(2, [b""])[0].decode(),
            "waits_for": state.get(3, [b""])[0].decode(), "is_applying": state.get(5, [0])[0],
            "n_moving": len(state.get(7, [])), "n_planned": plan.get(2, [None])[0],
            "topics": {decode_fields(m)[3][0].decode() for m in plan.get(4, [])},
            "brokers": {b[1][0]: b[3][0].decode() for b in map(decode_fields, plan.get(5, []))}}


def plan_now(c: Cluster, body: bytes = encode_field(1, 1)) -> dict[str, Any]:
    def has_plan() -> dict[str, Any] | None:
        state = describe(c, body)
        return state if state["n_planned"] is not None else None
    return wait_for(has_plan, 30, "a plan")


def wait_activity(c: Cluster, activity: str, says: str = "") -> None:
    def matches() -> bool:
        state = describe(c)
        return state["activity"] == activity and says in state["waits_for"]
    wait_for(matches, 60, f"the balancer to be {activity} {says}")


def configure(c: Cluster, *configs: str) -> None:
    c.weir("configs", "set", "brokers/", *configs)


def fill_topic(c: Cluster, topic: str, assignment: list[list[int]], records: int) -> None:
    c.create(topic, assignment)
    p = producer(c)
    for partition in range(len(assignment)):
        for _ in range(records):
            p.produce(topic, os.urandom(RECORD_BYTES), partition=partition)
    expect_eq(p.flush(60 * PATIENCE), 0, "records without a delivery report")


def throttle_copies(c: Cluster, topic: str, broker: int) -> None:
    """A copy to that broker then stops after its first fetch."""
    c.weir("configs", "set", f"topics/{topic}", "follower.replication.throttled.replicas=*")
    c.weir("configs", "set", f"brokers/{broker}", "follower.replication.throttled.rate=1")


def list_replicas(c: Cluster, topic: str) -> list[list[int]]:
    return [p["replicas"] for p in c.json("partitions", "list", topic)["items"]]


def has_event(c: Cluster, text: str) -> bool:
    return text in c.weir("events", "-n", "1000").stdout


@test
def advice_changes_nothing_until_it_is_applied() -> None:
    with Cluster(brokers=3, controller_conf={"controller.http.listener": "127.0.0.1:0"}) as c:
        configure(c, *QUICK)
        for wrong in (["brokers/1", "balancer.mode=auto"], ["brokers/", "balancer.mode=on"], ["brokers/", "balancer.mod=auto"]):
            expect(c.weir("configs", "set", *wrong, check=False).returncode != 0, f"{wrong} was accepted")
        fill_topic(c, "t", [[1, 2]] * 6, 1)
        fill_topic(c, "pinned", [[1, 2]] * 2, 1)
        c.weir("configs", "set", "topics/pinned", "balancer.pinned=true")
        wait_for(lambda: plan_now(c)["n_planned"] >= 5, 30, "a plan that knows all records")
        wait_for(lambda: "weir balancer apply" in c.weir("cluster", "health").stdout, 30, "advice in the health")
        expect("advised" in c.weir("cluster", "check", check=False).stdout, "no advice among the checks")
        expect_eq(plan_now(c)["topics"], {"t"}, "topics of the plan")
        what_if = plan_now(c, encode_field(2, b"") + encode_field(3, 2))
        expect_eq(what_if["brokers"], {1: "up", 2: "leaving", 3: "up", 4: "added"}, "assumed brokers")
        expect_eq(describe(c, encode_field(3, 9))["code"], INVALID_REQUEST, "removing an unknown broker")

        configure(c, "balancer.mode=off")
        expect_eq((plan_now(c)["activity"], alter(c, APPLY)), ("off", INVALID_REQUEST), "a plan and an apply while off")
        expect_eq(alter(c, PAUSE), 0, "pause")
        configure(c, "balancer.mode=auto")
        wait_for(lambda: "weir balancer resume" in c.weir("cluster", "health").stdout, 30, "a plan while paused")
        expect_eq(alter(c, APPLY), INVALID_REQUEST, "apply while paused")
        configure(c, "balancer.mode=advise")
        expect_eq(list_replicas(c, "t"), [[1, 2]] * 6, "replicas before the apply")

        expect_eq((alter(c, RESUME), alter(c, APPLY)), (0, 0), "resume and apply")
        wait_for(lambda: not describe(c)["is_applying"] and describe(c)["activity"] == "balanced", 60, "the end of the apply")
        expect(sum(3 in r for r in list_replicas(c, "t")) >= 5, f"broker 3 lacks its share: {list_replicas(c, 't')}")
        expect_eq(list_replicas(c, "pinned"), [[1, 2]] * 2, "replicas of the pinned topic")
        expect(has_event(c, "balancer: move from broker 1 to 3: broker 1 uses"), "no move among the events")
        expect("paused" in c.weir("events", "--type", "balancer").stdout, "no pause among the events")
        expect("weir_balancer_active_moves 0" in get(c, 101, "/metrics")[2], "no metric")


@test
def a_move_survives_a_failover_and_yields_to_operators() -> None:
    with Cluster(brokers=2, controllers=3) as c:
        fill_topic(c, "t", [[1]] * 4, 30)
        throttle_copies(c, "t", 2)
        configure(c, *QUICK, "balancer.moves.max=1", "balancer.mode=auto")
        wait_activity(c, "moving")
        expect_eq(alter(c, CANCEL), 0, "cancel")
        wait_activity(c, "paused")
        expect_eq(list_replicas(c, "t"), [[1]] * 4, "replicas after the cancel")

        expect_eq(alter(c, RESUME), 0, "resume")
        wait_activity(c, "moving")
        taken = next(n for n, r in enumerate(list_replicas(c, "t")) if 2 in r)
        expect_eq(reassign(c, "t", {taken: None}), {}, "an operator's cancel")
        wait_for(lambda: any(2 in r for r in list_replicas(c, "t")), 30, "a move of another partition")
        moving = list_replicas(c, "t")

        c.kill(c.json("cluster", "health", check=False)["controller"])
        wait_for(lambda: describe(c)["n_moving"] == 1, 60, "the next controller to adopt the move")
        expect_eq(list_replicas(c, "t"), moving, "replicas after the failover")
        c.weir("configs", "unset", "brokers/2", "follower.replication.throttled.rate")
        wait_activity(c, "balanced")
        replicas = list_replicas(c, "t")
        expect_eq((sorted(replicas), replicas[taken]), ([[1], [1], [2], [2]], [1]), "replicas at the end")
        expect_eq(len(values(c, "t", replicas.index([2]))), 30, "records of a moved partition")


@test
def a_lost_broker_is_replaced_unless_it_returns() -> None:
    with Cluster(brokers=4) as c:
        fill_topic(c, "t", [[3, 1, 2]], 30)
        throttle_copies(c, "t", 4)
        configure(c, *QUICK[:2], "balancer.broker.lost.ms=500", "balancer.mode=auto")
        c.kill(3)
        wait_for(lambda: reassignments(c), 60, "a repair")
        expect(has_event(c, "broker 3 has been away for"), "no repair among the events")
        c.restart(3)
        wait_for(lambda: not reassignments(c), 60, "the cancel of the repair")
        expect_eq(list_replicas(c, "t"), [[3, 1, 2]], "replicas after the return")

        c.weir("configs", "unset", "brokers/4", "follower.replication.throttled.rate")
        c.create("everywhere", [[1, 2, 3, 4]])
        c.kill(3)
        c.wait_isr("t", [1, 2, 4], seconds=60)
        wait_for(lambda: "nowhere to rebuild" in c.weir("cluster", "health", check=False).stdout, 30, "a warning")
        expect_eq(len(values(c, "t")), 30, "records after the repair")


@test
def acls_hide_topics_and_guard_commands() -> None:
    conf = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with Cluster(brokers=2, conf=conf) as c:
        configure(c, *QUICK)
        fill_topic(c, "secret", [[1]] * 4, 1)
        wait_for(lambda: plan_now(c)["n_planned"] == 2, 30, "a plan that knows all records")
        expect_eq(plan_now(c)["topics"], {"secret"}, "topics of the plan without ACLs")
        c.weir("acls", "allow", "User:other", "describe", "topics/secret")
        for state in (plan_now(c), plan_now(c, encode_field(3, 1) + encode_field(3, 2))):
            expect(b"secret" not in state["packed"], f"the topic's name leaks: {state}")
        expect_eq(plan_now(c)["n_planned"], 2, "the number of moves")
        Path(c.dir, "password").write_text("a long enough password")
        c.weir("users", "add", "admin", "--password-file", str(Path(c.dir, "password")))
        c.weir("acls", "allow", "User:*", "all", "cluster")
        c.weir("acls", "deny", "User:ANONYMOUS", "alter", "cluster")
        expect_eq((describe(c)["code"], alter(c, PAUSE)), (0, CLUSTER_AUTHORIZATION_FAILED), "describe and pause")


main()
