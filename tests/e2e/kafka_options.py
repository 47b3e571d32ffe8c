#!/usr/bin/env python3
"""kafka_options.py - options of Kafka that need a running broker to show their effect, and what a broker reports of them."""
import contextlib
import os
import socket
import struct
import sys
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import coordinator
from lib.msg import call, call_at
from lib.ports import free_base_port
from lib.wire import set_config

BROKER = 4
OF_BROKER, OF_CLUSTER = 2, 3
UNSUPPORTED_VERSION, UNSUPPORTED_ASSIGNOR = 35, 112
SMALL_TOPICS = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


def restart_with(c: Cluster, *lines: str) -> None:
    with open(os.path.join(c.nodes[1]["dir"], "broker.properties"), "a") as file:
        file.writelines(f"{line}\n" for line in lines)
    c.restart(1)


def describe(c: Cluster, resource: str) -> dict[str, Any]:
    resources = [{"resource_type": BROKER, "resource_name": resource, "configuration_keys": None}]
    result = call(c, "DescribeConfigs", 4, resources=resources, include_synonyms=True)["results"][0]
    return {config["name"]: config for config in result["configs"]}


def wait_for_config(c: Cluster, resource: str, name: str) -> dict[str, Any]:
    """Returns the first description in which the resource itself sets the config."""
    def describe_if_set() -> dict[str, Any]:
        configs = describe(c, resource)
        return configs if configs.get(name, {}).get("config_source") == (OF_BROKER if resource else OF_CLUSTER) else {}
    return dict(wait_for(describe_if_set, 30, f"{name} of brokers/{resource}"))


def join(c: Cluster, **fields: str) -> int:
    """Returns the error code of a first ConsumerGroupHeartbeat."""
    def send() -> list[int]:
        code = call_at(wait_for(lambda: coordinator(c, "g"), 30, "a coordinator"), "ConsumerGroupHeartbeat", 1, group_id="g",
                       member_id="m", member_epoch=0, rebalance_timeout_ms=1000, subscribed_topic_names=["t"],
                       topic_partitions=[], **fields)["error_code"]
        return [] if code in (14, 15, 16) else [code]    # the coordinator is still loading
    return int(wait_for(send, 30, "a response of the coordinator")[0])


def connect(port: int, source: str = "127.0.0.1") -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), 60 * PATIENCE, (source, 0))


def is_served(connection: socket.socket) -> bool:
    try:
        connection.sendall(struct.pack(">ihhih", 10, 18, 0, 7, -1))    # ApiVersions
        return connection.recv(4) != b""
    except ConnectionError:
        return False


def is_admitted(port: int, source: str = "127.0.0.1") -> bool:
    with connect(port, source) as connection:
        return is_served(connection)


@test
def options_of_the_coordinators_are_applied() -> None:
    conf = {**SMALL_TOPICS, "group.consumer.assignors": "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
            "transactional.id.expiration.ms": 1, "transaction.remove.expired.transaction.cleanup.interval.ms": 1}
    with Cluster(brokers=1, conf=conf) as c:
        expect_eq(join(c, server_assignor="uniform"), UNSUPPORTED_ASSIGNOR, "an assignor that the file leaves out")
        expect_eq(join(c, server_assignor="range"), 0, "the assignor that the file names by its class")
        for name in ("first", "second"):    # the first check comes at once, whatever the interval is
            call(c, "FindCoordinator", 4, key_type=1, coordinator_keys=[name])
            wait_for(lambda name=name: call(c, "InitProducerId", 4, transactional_id=name, transaction_timeout_ms=60000,
                                            producer_id=-1, producer_epoch=-1)["error_code"] == 0, 30, "a producer id")
            wait_for(lambda: not call(c, "ListTransactions", 0)["transaction_states"], 30, f"the id {name} to expire")
        restart_with(c, "group.coordinator.rebalance.protocols=classic")
        expect_eq(join(c), UNSUPPORTED_VERSION, "the consumer protocol, switched off")


@test
def a_brokers_topic_defaults_that_differ_from_the_controllers_draw_a_warning() -> None:
    with Cluster(brokers=1, conf={"num.partitions": 6, "default.replication.factor": 1},
                 controller_conf={"default.replication.factor": 1}) as c:
        wait_for(lambda: "option=num.partitions broker=6 controller=1" in c.log_text(1), 30, "the warning")
        c.weir("topics", "create", "t")
        expect_eq(c.log_text(1).count("only to auto-created topics"), 1, "warnings")


@test
def a_broker_reports_real_numbers_and_hides_unknown_values() -> None:
    with Cluster(brokers=2, controller_conf={"num.partitions": 6}) as c:
        configs = describe(c, "1")
        expect_eq([configs[name]["value"] for name in ("num.partitions", "default.replication.factor")], ["6", "2"], "defaults")
        expect(int(configs["num.network.threads"]["value"]) > 0, "the number of shards")
        shown = ""
        for resource in ("", "1"):
            c.weir("configs", "set", f"brokers/{resource}", "plugin.token=hunter2", "background.threads=77")
            configs = wait_for_config(c, resource, "plugin.token")
            expect_eq((configs["plugin.token"]["is_sensitive"], configs["background.threads"]["value"]), (True, "77"), "configs")
            shown += str(configs)
        for command in ("configs get brokers/", "configs get brokers/1", "configs list", "configs list brokers/", "events",
                        "brokers describe 1", "metadata cat /", "configs unset brokers/1 plugin.token"):
            printed = c.weir(*command.split()).stdout
            expect("plugin.token" in printed, f"{command}: {printed}")
            shown += printed
        expect("hunter2" not in shown + "".join(c.log_text(node) for node in c.nodes), f"the value is logged or shown: {shown}")


def check_counts(c: Cluster, inner: int, outer: int) -> None:
    with connect(outer) as first, connect(outer) as second:
        expect_eq(is_served(first) + is_served(second), 1, "connections of a listener whose limit is 1")
        expect(is_admitted(inner), "the other listener has no limit")
        set_config(c, BROKER, "1", listener_name_outer_max_connections=100)
        wait_for(lambda: is_admitted(outer), 30, "the listener's dynamic limit")
    expect(not is_admitted(outer, "127.0.0.2"), "the address that the file excludes")
    set_config(c, BROKER, "", max_connections_per_ip=0, max_connections_per_ip_overrides="127.0.0.1:99,127.0.0.2:99")
    wait_for(lambda: is_admitted(outer, "127.0.0.2"), 30, "the dynamic override")
    wait_for(lambda: not is_admitted(outer, "127.0.0.3"), 30, "the limit of an address without an override")
    refused = c.weir("configs", "set", "brokers/", "max.connections.per.ip.overrides=app:1", check=False)
    expect("'app:1' is not IP-ADDRESS:COUNT" in refused.stderr, refused.stderr)


def check_rate(c: Cluster, inner: int, outer: int) -> None:
    """At one connection a second, ten pass at once and five more wait."""
    restart_with(c, "max.connection.creation.rate=1")
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(outer)) for _ in range(60)]
        served = sum(is_served(connection) for connection in connections)
    expect(15 <= served < 60, f"{served} of 60 connections were served")
    expect(all(is_admitted(inner) for _ in range(30)), "the inter-broker listener is exempt")


@test
def connections_are_limited_by_listener_address_and_rate() -> None:
    with Cluster(brokers=1) as c:
        inner, outer = int(c.bootstrap.split(":")[1]), free_base_port()
        restart_with(c, f"listeners=PLAINTEXT://{c.bootstrap},OUTER://127.0.0.1:{outer}", "num.network.threads=2",
                     "listener.security.protocol.map=OUTER:PLAINTEXT", "listener.name.outer.max.connections=1",
                     "max.connections.per.ip.overrides=127.0.0.2:0")
        check_counts(c, inner, outer)
        check_rate(c, inner, outer)


@test
def clients_do_not_use_up_the_limits_of_a_broker_at_their_address() -> None:
    with Cluster(brokers=1) as c, contextlib.ExitStack() as stack:
        inner, outer = int(c.bootstrap.split(":")[1]), free_base_port()
        restart_with(c, f"listeners=PLAINTEXT://{c.bootstrap},OUTER://127.0.0.1:{outer}",
                     "listener.security.protocol.map=OUTER:PLAINTEXT", "max.connections.per.ip.overrides=127.0.0.2:1")
        for port in (outer, inner):
            expect(is_served(stack.enter_context(connect(port, "127.0.0.2"))), f"the first connection to {port}")
            expect(not is_admitted(port, "127.0.0.2"), f"the second connection to {port}")
        c.weir("quotas", "set", "--ip", "127.0.0.3", "connections=1")
        wait_for(lambda: not all(is_admitted(outer, "127.0.0.3") for _ in range(20)) and "connection_creation_rate" in c.log_text(1),
                 60, "the quota to be used up, and named in the log")
        expect(all(is_admitted(inner, "127.0.0.3") for _ in range(8)), "connections to the inter-broker listener")


@test
def weir_names_a_mistyped_line_of_a_client_file() -> None:
    with Cluster(brokers=1) as c:
        path = os.path.join(c.dir, "client.properties")
        with open(path, "w") as file:
            file.write("acks=all\nssl.protocol=TLSv1.2\nclient.id=me\nsecurity.protocal=SSL\n"
                       "SASL_MECHANISM=PLAIN\nssl.no.such.option=hunter2\n")
        warnings = c.weir("topics", "list", "--command-config", path).stderr
        expect_eq([line.split(path)[1] for line in warnings.splitlines() if path in line],
                  [":4: security.protocal is ignored: weir has no such option; did you mean security.protocol?",
                   ":5: SASL_MECHANISM is ignored: weir has no such option; did you mean sasl.mechanism?",
                   ":6: ssl.no.such.option is ignored: weir has no such option"], "warnings")


main()
