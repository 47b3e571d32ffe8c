#!/usr/bin/env python3
"""telemetry.py - client telemetry (KIP-714) over the raw wire: subscriptions, pushes, /metrics and `weir clients metrics`."""
import gzip
import os
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import shape, web
from lib.cluster import NEVER_FENCED, Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call
from lib.secure import Secure
from lib.wire import uvarint
from metrics import parse

CLIENT_METRICS, SET, DELETE, APPEND = 16, 0, 1, 2
INVALID_CONFIG, INVALID_REQUEST, UNSUPPORTED_COMPRESSION, INVALID_RECORD = 40, 42, 76, 87
THROTTLED, UNKNOWN_SUBSCRIPTION, TOO_LARGE = 89, 117, 118
PRODUCER = "org.apache.kafka.producer."


def encode_field(number, *parts):
    data = b"".join(p.encode() if isinstance(p, str) else p for p in parts)
    return uvarint(number << 3 | 2) + uvarint(len(data)) + data


def encode_attributes(number, attributes):
    return [encode_field(number, encode_field(1, k), encode_field(2, encode_field(1, v) if isinstance(v, str) else b"\x18" + uvarint(v)))
            for k, v in attributes.items()]


def encode_metric(name, value, **labels):
    """A float is a gauge, and an int the delta of a counter."""
    is_gauge = isinstance(value, float)
    point = encode_field(1, b"\x21" + struct.pack("<d", value) if is_gauge else b"\x31" + struct.pack("<q", value),
                         *encode_attributes(7, labels))
    return encode_field(2, encode_field(1, name), encode_field(5, point) if is_gauge else encode_field(7, point, b"\x10\x01\x18\x01"))


def encode_payload(*metrics):
    return encode_field(1, encode_field(1, *encode_attributes(1, {"group_id": "g"})), encode_field(2, *metrics))


def alter(c, name, *changes):
    configs = [{"name": key, "config_operation": operation, "value": value} for key, operation, value in changes]
    return call(c, "IncrementalAlterConfigs", 1, resources=[
        {"resource_type": CLIENT_METRICS, "resource_name": name, "configs": configs}])["responses"][0]["error_code"]


def greet(line):
    """Whether the broker announces the two APIs."""
    got = line.ask("ApiVersions", 3, client_software_name="demo", client_software_version="1.0")
    keys = {k["api_key"] for k in got["api_keys"]}
    expect_eq(71 in keys, 72 in keys, "one API without the other")
    return 71 in keys


def subscribe(line, instance=bytes(16)):
    return line.ask("GetTelemetrySubscriptions", 0, client_instance_id=instance)


def push(line, order, metrics=b"", **more):
    fields = {"client_instance_id": order["client_instance_id"], "subscription_id": order["subscription_id"], **more}
    return line.ask("PushTelemetry", 0, metrics=metrics, **fields)["error_code"]


def scrape(c, broker, prefix):
    text = web.get(c, broker, "/metrics")[2]
    parse(text)
    return [line for line in text.split("\n") if line.startswith(prefix)]


@test
def subscriptions_are_configs_that_survive_a_restart():
    with Cluster(brokers=1) as c:
        for name, change, error in (("s", ("interval.ms", SET, "99"), INVALID_REQUEST), ("s", ("other", SET, "1"), INVALID_REQUEST),
                                    ("s", ("match", SET, "user=a"), INVALID_CONFIG), ("", ("metrics", SET, "*"), INVALID_REQUEST)):
            expect_eq(alter(c, name, change), error, f"{name!r} {change}")
        c.weir("configs", "set", "client-metrics/s", "metrics=a.", "interval.ms=10s")
        expect_eq(alter(c, "s", ("metrics", APPEND, "b.")), 0, "append")
        c.weir("local", "restart", "101")
        c.weir("local", "restart", "1")
        configs = call(c, "DescribeConfigs", 4, resources=[{"resource_type": CLIENT_METRICS, "resource_name": "s"}])["results"][0]["configs"]
        expect_eq({x["name"]: (x["value"], x["config_source"]) for x in configs},
                  {"metrics": ("a.,b.", 7), "interval.ms": ("10000", 7), "match": ("", 5)}, "configs")
        for version, types in (0, []), (1, [CLIENT_METRICS]):
            expect_eq(call(c, "ListConfigResources", version, resource_types=types)["config_resources"],
                      [{"resource_name": "s", "resource_type": CLIENT_METRICS}], f"resources of version {version}")
        expect_eq({(r["resource"], r["key"]) for r in c.json("configs", "list")["items"]},
                  {("client-metrics/s", "metrics"), ("client-metrics/s", "interval.ms")}, "weir configs list")
        expect_eq(c.json("configs", "get", "client-metrics/s", "metrics")["items"][0]["value"], "a.,b.", "weir configs get")
        expect("metrics a. -> a.,b." in c.weir("events", "--type", "config").stdout, "the event")
        many = [{"resource_type": CLIENT_METRICS, "resource_name": f"s{i}", "configs": [{"name": "metrics", "value": "*"}]}
                for i in range(100)]
        expect_eq([r["error_code"] for r in call(c, "AlterConfigs", 2, resources=many)["responses"]],
                  [0] * 99 + [INVALID_REQUEST], "the limit of subscriptions")


@test
def pushes_are_checked_and_shown():
    conf = {**web.CONF, "num.network.threads": 3, "telemetry.max.bytes": 100000}
    name = 'app "1"\n\x1b[2J'
    with Cluster(brokers=2, conf=conf, controller_conf=NEVER_FENCED) as c, \
            Line(c.brokers[1]["address"], name) as first, Line(c.brokers[2]["address"], name) as second:
        expect(not greet(first), "the APIs are announced without a subscription")
        expect_eq(subscribe(first)["requested_metrics"], [], "metrics without a subscription")
        expect("client-metrics/" in c.weir("clients", "metrics").stderr and not scrape(c, 1, "weir_telemetry"), "without a subscription")
        c.weir("configs", "set", "client-metrics/s", f"metrics={PRODUCER}",
               r"match=client_id=(?s)app.*,client_software_name=demo,client_source_address=127\.0\.0\.1")
        expect(greet(first) and greet(second), "the APIs are not announced")
        expect_eq(call(c, "GetTelemetrySubscriptions", 0)["requested_metrics"], [], "metrics of another client")
        order = subscribe(first)
        expect_eq([order[k] for k in ("error_code", "requested_metrics", "push_interval_ms", "telemetry_max_bytes",
                                      "accepted_compression_types", "delta_temporality")],
                  [0, [PRODUCER], 300000, 100000, [4, 3, 1, 2], True], "the subscription")
        expect_eq(subscribe(first, order["client_instance_id"])["error_code"], THROTTLED, "an early request")

        payload = encode_payload(encode_metric(PRODUCER + "request.latency.avg", 1.25, node_id=2),
                                 encode_metric(PRODUCER + "record.error.total", 3, topic='a"\n'), encode_metric("other", 1.0))
        expect_eq([push(first, order, payload), push(first, order, payload),
                   push(first, order, gzip.compress(payload), compression_type=1, terminating=True), push(first, order, payload)],
                  [0, THROTTLED, 0, INVALID_REQUEST], "pushes")
        rows = c.json("clients", "metrics")
        shape.check(rows, "ClientMetricList[client_id:str instance_id:str broker:int host:str principal:str software:str "
                          "version:str group:str? metric:str labels:[{name:str value:str}] value:num age_ms:int]")
        expect_eq([(r["client_id"], r["group"], r["metric"], r["labels"], r["value"]) for r in rows["items"]],
                  [(name, "g", PRODUCER + "record.error.total", [{"name": "topic", "value": 'a"\n'}], 6),
                   (name, "g", PRODUCER + "request.latency.avg", [{"name": "node_id", "value": "2"}], 1.25)], "rows")
        labels = f'principal="User:ANONYMOUS",client_id="app \\"1\\"\\n\x1b[2J",client_instance_id="{rows["items"][0]["instance_id"]}"'
        expect_eq(scrape(c, 1, "kafka_client_"), [f'kafka_client_producer_record_error_total{{{labels},topic="a\\"\\n"}} 6',
                                                  f'kafka_client_producer_request_latency_avg{{{labels},node_id="2"}} 1.25'], "samples")
        expect('weir_telemetry_dropped_total{reason="unsupported"} 2' in scrape(c, 1, "weir_telemetry"), "dropped samples")
        table = c.weir("clients", "metrics", "--metric", "error", "--user", "ANONYMOUS", "--no-headers").stdout
        expect(table.count("\n") == 1 and "\x1b" not in table and " producer.record.error.total " in table, table)

        expect_eq(push(second, order, payload), 0, "a push to another broker")
        for error, fields in ((UNKNOWN_SUBSCRIPTION, {"subscription_id": 0}), (UNSUPPORTED_COMPRESSION, {"compression_type": 9}),
                              (TOO_LARGE, {"metrics": bytes(100001)}), (INVALID_RECORD, {"metrics": b"junk"}),
                              (TOO_LARGE, {"metrics": gzip.compress(bytes(1 << 24)), "compression_type": 1}),
                              (INVALID_REQUEST, {"client_instance_id": bytes(16)})):
            expect_eq(push(second, subscribe(second), **fields), error, f"a push with {list(fields)}")
        wide = encode_payload(*(encode_metric(PRODUCER + "n", 1.0, partition=i) for i in range(1100)))
        for _ in range(6):    # connections go to the shards in turn
            with Line(c.brokers[2]["address"], "app") as line:
                greet(line)
                expect_eq(push(line, subscribe(line), wide), 0, "a push of too many series")
        expect_eq(len(scrape(c, 2, "kafka_client_producer_n{")), 6000, "series")
        expect('weir_telemetry_dropped_total{reason="series"} 600' in scrape(c, 2, "weir_telemetry"), "dropped series")

        expect_eq(alter(c, "s", ("metrics", DELETE, None), ("match", DELETE, None)), 0, "delete")
        expect(not greet(first) and not c.json("clients", "metrics")["items"] and not scrape(c, 2, "kafka_client_"), "after the deletion")


@test
def polls_without_a_subscription_do_not_keep_a_connection_open():
    with Cluster(brokers=1, conf={"connections.max.idle.ms": 1000}) as c, Line(c.brokers[1]["address"]) as line:
        def is_closed():
            try:
                subscribe(line)
            except (Failed, ConnectionError):
                return True
            return False
        wait_for(is_closed, 60, "the broker to close the connection")


@test
def subscriptions_and_metrics_need_permissions_on_the_cluster():
    with Secure(brokers=1) as c:
        c.add_user("alice", "a long password")
        with open(c.path("client.properties")) as f, open(c.path("alice.properties"), "w") as to:
            to.write(f.read().replace('"admin"', '"alice"').replace(c.client()["sasl.password"], "a long password"))
        c.weir("acls", "allow", "alice", "all", "groups/*")
        for operation, *command in (("describe", "clients", "metrics"), ("describe-configs", "configs", "get", "client-metrics/s"),
                                    ("alter-configs", "configs", "set", "client-metrics/s", "metrics=*")):
            expect_eq(c.weir(*command, "--command-config", to.name, check=False).returncode, 5, f"{command} without {operation}")
            c.weir("acls", "allow", "alice", operation, "cluster")
            c.weir(*command, "--command-config", to.name)


if __name__ == "__main__":
    main()
