#!/usr/bin/env python3
"""admin_requests.py - ACL calls by administrators of each kind, feature updates, log levels, and Kafka requests at a
controller's port."""
import os
import ssl
import sys
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call, call_at
from lib.secure import Secure
from lib.tls import SealedCluster

BROKER_NOT_AVAILABLE, NOT_AUTHORIZED, INVALID_CONFIG, NOT_CONTROLLER, INVALID_REQUEST = 8, 31, 40, 41, 42
REQUEST_TIMED_OUT, POLICY_VIOLATION, SECURITY_DISABLED, INVALID_UPDATE_VERSION, NOT_REGISTERED = 7, 44, 54, 95, 136
ANY, ALL, CLUSTER, LITERAL, ALLOW = 1, 2, 4, 3, 3
BROKER, LOGGER, SET, DELETE, APPEND = 4, 8, 0, 1, 2
EVERY_ACL = {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY, "principal_filter": None,
             "host_filter": None, "operation": ANY, "permission_type": ANY}
AUTHORIZER = {"authorizer.class.name": "weir"}


def cluster_acl(principal: str, host: str = "*") -> dict[str, Any]:
    return {"resource_type": CLUSTER, "resource_name": "kafka-cluster", "resource_pattern_type": LITERAL,
            "principal": principal, "host": host, "operation": ALL, "permission_type": ALLOW}


def create_acl(line: Line, principal: str, host: str = "*") -> Any:
    return line.ask("CreateAcls", 3, creations=[cluster_acl(principal, host)])["results"][0]["error_code"]


def delete_acls(line: Line, principal: str) -> Any:
    return line.ask("DeleteAcls", 3, filters=[{**EVERY_ACL, "principal_filter": principal}])["filter_results"][0]["error_code"]


def try_admin_requests(line: Line) -> set[int]:
    """The error codes of a request of each ACL and reassignment API."""
    return {create_acl(line, "User:probe"), line.ask("DescribeAcls", 3, **EVERY_ACL)["error_code"],
            delete_acls(line, "User:probe"), line.ask("ListPartitionReassignments", 0, topics=None)["error_code"],
            line.ask("AlterPartitionReassignments", 1, timeout_ms=10000, topics=[])["error_code"]}


def log_in(c: Cluster, user: str) -> Line:
    line = Line(c.brokers[1]["address"])
    line.ask("SaslHandshake", 1, mechanism="PLAIN")
    expect_eq(line.ask("SaslAuthenticate", 1, auth_bytes=f"\0{user}\0{user}-secret".encode())["error_code"], 0, user)
    return line


def connect_with_tls(address: str, ca: str, pem: str) -> Line:
    context = ssl.create_default_context(cafile=ca)
    context.load_cert_chain(pem)
    line = Line(address)
    line.socket = context.wrap_socket(line.socket, server_hostname="localhost")
    return line


def at_controller(c: Cluster, *args: str) -> None:
    c.weir("--controller", c.nodes[101]["address"], *args)


@test
def administrators_from_the_brokers_file_manage_acls() -> None:
    with Cluster(1) as c:
        with open(os.path.join(c.brokers[1]["dir"], "broker.properties"), "a") as f:
            f.write("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n"
                    "sasl.mechanism.inter.broker.protocol=PLAIN\nauthorizer.class.name=weir\n"
                    "super.users=User:admin;User:ops;User:ANONYMOUS\n"
                    "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                    'username="admin" password="admin-secret" user_admin="admin-secret" user_ops="ops-secret" '
                    'user_eve="eve-secret";\n')
        c.restart(1)
        with log_in(c, "admin") as admin, log_in(c, "ops") as ops, log_in(c, "eve") as eve:
            expect_eq(try_admin_requests(admin), {0}, "the user that brokers authenticate as")
            expect_eq(try_admin_requests(eve), {NOT_AUTHORIZED}, "a user without ACLs")
            expect_eq([create_acl(ops, "User:eve"), delete_acls(eve, "User:eve"), delete_acls(ops, "User:eve")],
                      [0, POLICY_VIOLATION, 0], "the last ACL is deleted by its principal, then by a super user")
        with Line(c.nodes[101]["address"]) as line:
            expect_eq(try_admin_requests(line), {NOT_AUTHORIZED}, "an anonymous super user at the controller")


@test
def a_controller_applies_the_brokers_acls_to_certificates() -> None:
    c = SealedCluster(brokers=1)
    c.conf = {**c.conf, **AUTHORIZER, "super.users": "User:CN=broker,O=Acme"}
    with c:
        pem = os.path.join(c.dir, "alice.pem")
        c.ca.issue(pem, "/CN=alice")
        address = c.nodes[101]["address"]
        with connect_with_tls(address, c.ca.pem, c.pem) as root, connect_with_tls(address, c.ca.pem, pem) as alice:
            expect_eq(try_admin_requests(root), {0}, "a super user")
            expect_eq(create_acl(root, "User:CN=alice", "192.0.2.1"), 0, "an ACL for another address")
            expect_eq(try_admin_requests(alice), {NOT_AUTHORIZED}, "a principal without an ACL for its address")
            change = {"resource_type": BROKER, "configs": [{"name": "log.level", "value": "debug"}]}
            responses = alice.ask("IncrementalAlterConfigs", 1, resources=[change])["responses"]
            expect_eq([r["error_code"] for r in responses], [NOT_AUTHORIZED], "a config change")
            expect_eq(create_acl(root, "User:CN=alice", "127.0.0.1"), 0, "an ACL for its address")
            expect_eq(try_admin_requests(alice), {0}, "with that ACL")
            expect_eq(create_acl(root, "User:CN=alice"), 0, "an ACL for every address")
            expect_eq(delete_acls(alice, "User:CN=alice"), POLICY_VIOLATION, "the last administrator's ACLs")
        expect("CN=alice" in c.weir("events", "--type", "acl").stdout.split("User:probe")[-1], "the event names no caller")


@test
def a_controller_that_requires_the_secret_closes_kafka_clients() -> None:
    with Secure(brokers=1) as c, connect_with_tls(c.nodes[101]["address"], c.path("ca.pem"), c.path("admin.pem")) as line:
        try:
            outcome = f"error code {create_acl(line, 'User:probe')}"
        except (Failed, ConnectionError, ssl.SSLError):
            outcome = "closed"
        expect_eq(outcome, "closed", "CreateAcls")
        expect("User:probe" not in c.weir("acls", "list").stdout, "the ACL was created")


@test
def controllers_keep_the_order_of_responses_and_are_unregistered() -> None:
    with Cluster(1, controllers=3) as c:
        active = call(c, "DescribeQuorum", 2, topics=[{"topic_name": "__cluster_metadata", "partitions": [{}]}])
        active = active["topics"][0]["partitions"][0]["leader_id"]
        standby = min({101, 102, 103} - {active})
        with Line(c.nodes[standby]["address"]) as line:
            expect_eq(try_admin_requests(line), {NOT_CONTROLLER}, "a standby")
        with Line(c.nodes[active]["address"]) as line:
            for _ in range(3):
                line.send("DescribeAcls", 3, **EVERY_ACL)
                line.send("ApiVersions", 0)
            expect_eq([line.receive(*api)["error_code"] for api in [("DescribeAcls", 3), ("ApiVersions", 0)] * 3],
                      [SECURITY_DISABLED, 0] * 3, "pipelined requests")

        def unregister(node: int) -> Any:
            return call(c, "UnregisterController", 0, controller_id=node)["error_code"]
        expect_eq([unregister(n) for n in (active, standby, 7)], [INVALID_REQUEST, INVALID_REQUEST, NOT_REGISTERED],
                  "the active controller, a voter, an unknown id")
        c.weir("quorum", "remove-voter", str(standby), "--yes")
        c.kill(standby)
        expect_eq(unregister(standby), 0, "a former voter")
        wait_for(lambda: unregister(standby) == NOT_REGISTERED, 20, "the former voter to be unknown")


@test
def a_controller_without_brokers_names_the_way_out() -> None:
    with Cluster(1, controller_conf={"broker.session.timeout.ms": 600000}) as c:
        address = c.nodes[101]["address"]
        c.pause(1)
        with Line(address) as line, Line(address) as leaving:
            for client in line, leaving:
                client.ask("ApiVersions", 0)
                client.send("DescribeAcls", 3, **EVERY_ACL)
            leaving.socket.close()
            call_at(address, "ApiVersions", 0)
            c.kill(1)
            code = line.receive("DescribeAcls", 3)["error_code"]
            expect(code in (REQUEST_TIMED_OUT, BROKER_NOT_AVAILABLE), f"error {code} of a request whose broker died")
        got = call_at(address, "CreateAcls", 3, creations=[cluster_acl("User:a"), cluster_acl("User:b")])
        expect_eq([r["error_code"] for r in got["results"]], [BROKER_NOT_AVAILABLE] * 2, "errors")
        expect("weir --controller" in got["results"][0]["error_message"], str(got))


@test
def a_failed_feature_update_has_a_top_level_error_in_every_version() -> None:
    with Cluster(1) as c:
        updates = [{"feature": "metadata.version", "max_version_level": 33}, {"feature": "streams.version", "max_version_level": 1}]
        for version in 0, 1, 2:
            got = call(c, "UpdateFeatures", version, feature_updates=updates)
            expect_eq([r["error_code"] for r in (got, *got["results"])], [INVALID_UPDATE_VERSION] * (3 if version < 2 else 1),
                      f"errors of version {version}")
            expect("streams.version" in got["error_message"], got["error_message"])
        release = call(c, "UpdateFeatures", 2, feature_updates=[*updates, {"feature": "kraft.version", "max_version_level": 1}])
        expect(release["error_code"] == INVALID_UPDATE_VERSION and "--feature" in release["error_message"], str(release))
        changes = c.json("cluster", "features", "upgrade", "group.version", "metadata.version")["items"]
        expect_eq([(i["old"], i["new"], i["result"]) for i in changes], [(1, 1, "unchanged"), (30, 33, "changed")], "changes")


@test
def log_levels_change_through_broker_loggers() -> None:
    def alter(*changes: tuple[str, int, str | None], broker: str = "1", validate_only: bool = False) -> Any:
        configs = [{"name": name, "config_operation": op, "value": value} for name, op, value in changes]
        resources = [{"resource_type": LOGGER, "resource_name": broker, "configs": configs},
                     {"resource_type": BROKER, "configs": [{"name": "log.cleaner.threads", "value": "many"}]}]
        got = call(c, "IncrementalAlterConfigs", 1, resources=resources, validate_only=validate_only)["responses"]
        errors = {r["resource_type"]: r["error_code"] for r in got}
        expect(errors[BROKER] != 0, "the other resource has lost its error")
        return errors[LOGGER]

    def describe() -> Any:
        resource = {"resource_type": LOGGER, "resource_name": "1", "configuration_keys": ["root", "rights"]}
        got = call(c, "DescribeConfigs", 4, resources=[resource])["results"][0]
        return got["error_code"] or [config["value"] for config in got["configs"]]

    def count_refusals() -> int:
        expect_eq(call(c, "DescribeAcls", 3, **EVERY_ACL)["error_code"], NOT_AUTHORIZED, "DescribeAcls")
        return int(c.log_text(1).count("api=DescribeAcls"))

    with Cluster(1, conf=AUTHORIZER) as c:
        expect_eq(describe(), NOT_AUTHORIZED, "without an ACL")
        at_controller(c, "acls", "allow", "ANONYMOUS", "describe-configs", "cluster")
        expect_eq((alter(("root", SET, "WARN")), describe()), (NOT_AUTHORIZED, ["INFO", "INFO"]), "with DESCRIBE_CONFIGS")
        at_controller(c, "acls", "allow", "ANONYMOUS", "alter-configs", "cluster")
        valid = ("root", SET, "WARN")
        expect_eq([alter(valid, ("nothing", SET, "INFO")), alter(valid, ("net", SET, "LOUD")), alter(("net", SET, None)),
                   alter(("root", DELETE, None)), alter(("net", APPEND, "INFO")), alter(valid, broker="2"),
                   alter(valid, validate_only=True)], [INVALID_CONFIG] * 3 + [INVALID_REQUEST] * 3 + [0], "errors")
        expect_eq(describe(), ["INFO", "INFO"], "after requests that change nothing")

        expect_eq(alter(valid, ("kafka.authorizer.logger", SET, "FATAL")), 0, "error")
        at_controller(c, "configs", "set", "brokers/", "log.cleaner.threads=2")
        expect_eq((describe(), count_refusals()), (["WARN", "ERROR"], 0), "levels and lines after another config changed")
        expect_eq((alter(("rights", SET, "TRACE")), describe(), count_refusals()), (0, ["WARN", "DEBUG"], 1), "TRACE")
        expect_eq((alter(("rights", DELETE, None)), describe()), (0, ["WARN", "WARN"]), "a deleted level")
        at_controller(c, "configs", "set", "brokers/1", "log.level=error")
        wait_for(lambda: describe() == ["ERROR", "ERROR"], 20, "log.level to replace the levels")


if __name__ == "__main__":
    main()
