#!/usr/bin/env python3
"""tier_control.py - tiered storage's config rules, rights, health findings and metrics."""
import os
import pathlib
import re
import shutil
import sys

from confluent_kafka import KafkaError, KafkaException

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.audit import enable_audit, search
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.scram import LoggedIn
from lib.secure import Secure
from lib.tier import Tiered, read_records, write_records
from lib.wire import uuid_bytes, uvarint

QUICK = {**web.CONF, "remote.log.manager.task.interval.ms": 20, "broker.heartbeat.interval.ms": 200}
ALTER_TIER, PURGE_TIER = 460, 461


def wait_finding(c, pattern, check="tiered storage"):
    """The pattern is matched against the check's grade and detail."""
    seen = []

    def is_found():
        seen[:] = [f"{i['result']} {i['detail']}" for i in c.json("cluster", "check", check=False)["items"] if i["check"] == check]
        return re.search(pattern, " ".join(seen))
    wait_for(is_found, 60, seen)


def append_options(c, broker, options):
    with open(os.path.join(c.brokers[broker]["dir"], "broker.properties"), "a", encoding="utf-8") as f:
        f.writelines(f"{name}={value}\n" for name, value in options.items())


def read_metric(c, name):
    return int(re.search(rf"^weir_tier_{name} (\d+)", web.get(c, 1, "/metrics")[2], re.M)[1])


def list_events(c):
    return c.weir("events", "--type", "partition").stdout


def alter_configs(c, configs):
    rows = [{"name": name, "config_operation": int(value is None), "value": value} for name, value in configs.items()]
    resources = [{"resource_type": 2, "resource_name": "t", "configs": rows}]
    return call(c, "IncrementalAlterConfigs", 1, resources=resources)["responses"][0]["error_code"]


@test
def configs_follow_kafkas_rules():
    with Tiered(1, QUICK) as c:
        c.create_tiered("t")
        for wrong in ({"cleanup.policy": "compact,delete"}, {"local.retention.ms": "-1"}, {"retention.bytes": "0"},
                      {"local.retention.ms": "9", "retention.ms": "8"}, {"remote.log.copy.disable": "true"},
                      {"remote.copy.lag.bytes": "2"}):
            expect_eq(alter_configs(c, wrong), KafkaError.INVALID_CONFIG, f"a change to {wrong}")
            code = 0
            try:
                c.create_tiered("u", **wrong)
            except KafkaException as e:
                code = e.args[0].code()
            expect_eq(code, KafkaError.INVALID_CONFIG, f"a new topic with {wrong}")
        for off in ("false", None):
            expect_eq(alter_configs(c, {"remote.storage.enable": off}), KafkaError.INVALID_CONFIG, "switching off")
        replaced = call(c, "AlterConfigs", 2, resources=[{"resource_type": 2, "resource_name": "t", "configs": []}])
        expect_eq(replaced["responses"][0]["error_code"], KafkaError.INVALID_CONFIG, "switching off by omission")
        write_records(c, "t", range(100))
        c.wait_uploaded("t", 100)
        for right in ({"remote.log.copy.disable": "true", "local.retention.bytes": None},
                      {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}):
            expect_eq(alter_configs(c, right), 0, f"a change to {right}")
        wait_for(lambda: re.findall(r"remote log (\w+)", list_events(c)) == ["opened", "closed"], 30, "two events")


@test
def health_names_an_outage_a_missing_object_and_a_stuck_upload():
    with Tiered(1, QUICK) as c:
        c.create_tiered("t")
        write_records(c, "t", range(100))
        c.wait_only_remote("t", 50)
        with c.store_outage():
            write_records(c, "t", range(100, 150))
            wait_finding(c, "warning broker 1 cannot use the object store .*records stay on its disks")
            wait_for(lambda: read_metric(c, "pending_bytes") > 0 and not read_metric(c, "store_up"), 30, "the outage in the metrics")
            wait_finding(c, "t-0 has waited for an upload")
            wait_finding(c, "warning broker 1 fails to read", "remote reads")
        c.wait_uploaded("t", 150)
        wait_finding(c, "^ok")
        wait_for(lambda: read_metric(c, "remote_bytes") > 150000, 30, "the remote size")
        expect(read_metric(c, 'bytes_total{operation="upload"}') > 150000, "too few uploaded bytes")

        os.unlink(c.list_objects(".log")[0])
        call(c, "Fetch", 11, replica_id=-1, max_wait_ms=100, min_bytes=1, session_epoch=-1,
             topics=[{"topic": "t", "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 9999}]}])
        wait_finding(c, "warning broker 1 found an object of t-0 damaged or missing")
        c.weir("topics", "trim", "t-0", "--before", "50", "--yes")
        wait_finding(c, "^ok")


@test
def health_says_when_an_outage_fills_the_disks():
    """The general forecast still counts on local retention here, because no segment is full."""
    with Tiered(1, {**QUICK, "remote.log.manager.task.interval.ms": 200}) as c:
        c.create_tiered("t", internal_segment_bytes=None)
        wait_for(c.list_objects, 30, "a checkpoint")

        def write_and_check():
            write_records(c, "t", range(10), size=100000)
            return any("at this rate will be full in" in i["detail"] for i in c.json("cluster", "check", check=False)["items"])
        with c.store_outage():
            wait_for(write_and_check, 60, "a forecast")


@test
def a_gap_between_the_tiers_is_critical_until_it_is_trimmed():
    with Tiered(1, QUICK) as c:
        c.create_tiered("t")
        write_records(c, "t", range(10))
        c.wait_uploaded("t", 10)
        with c.store_outage():
            write_records(c, "t", range(10, 100))
            c.weir("local", "down")
        directory = pathlib.Path(c.log_dir(1, "t"))
        last = max(directory.glob("*.log")).stem
        for path in directory.glob("0*"):
            if path.stem < last:
                path.unlink()
        c.weir("local", "up", check=False)
        c.refresh()
        wait_finding(c, f"critical .*t-0 lacks offsets 10 to {int(last) - 1} between the tiers")
        wait_finding(c, "cannot serve offsets", "remote reads")
        done = c.weir("tier", "verify", check=False)
        expect(done.returncode == 1 and "between the tiers" in done.stdout, f"verify overlooks the gap: {done}")
        c.weir("topics", "trim", "t-0", "--before", str(int(last)), "--yes")
        c.wait_uploaded("t", 100)
        wait_finding(c, "^ok")


@test
def another_store_is_noticed_and_left_alone():
    with Tiered(1, QUICK) as c:
        c.create_tiered("t")
        write_records(c, "t", range(100))
        c.wait_only_remote("t")
        other = pathlib.Path(c.dir, "other")
        other.mkdir()
        append_options(c, 1, {"remote.storage.url": f"file://{other}"})
        c.restart(1)
        write_records(c, "t", range(100, 150))
        wait_finding(c, "critical .*is not the cluster's store.*store-id is missing")
        expect_eq(list(other.iterdir()), [], "the other store")
        append_options(c, 1, {"remote.storage.url": c.store_url})
        c.restart(1)
        c.wait_uploaded("t", 150)
        expect_eq(len(read_records(c, "t")), 150, "records")
        next(pathlib.Path(c.store_dir).glob("*/store-id")).write_text("0123456789abcdef\r\n")
        wait_finding(c, "critical .*store-id has another id")


@test
def a_quorum_recovered_from_a_broker_keeps_the_remote_log():
    with Tiered(1, QUICK) as c:
        c.create_tiered("t")
        write_records(c, "t", range(100))
        c.wait_only_remote("t", 50)
        c.kill(101)
        directory = next(pathlib.Path(c.nodes[101]["dir"]).rglob("meta.properties")).parent
        shutil.rmtree(directory)
        c.weir("quorum", "recover", str(directory), "--id", "101", "--from-brokers", "--yes")
        c.restart(101)
        write_records(c, "t", range(100, 150))
        c.wait_uploaded("t", 150)
        expect_eq(len(read_records(c, "t")), 150, "records")
        expect(int(pathlib.Path(c.list_objects()[-1]).stem, 16) >> 56, "new ids may be below those of lost uploads")


class SecureTiered(Secure, Tiered):
    pass


def send_control(c, number, body):
    with LoggedIn(c, "alice", "alice-secret") as line:
        return line.ask("WeirControl", 0, payload=uvarint(number << 3 | 2) + uvarint(len(body)) + body)["error_code"]


@test
def purging_needs_the_right_to_delete_and_only_brokers_alter():
    with enable_audit(SecureTiered(1, QUICK)) as c:
        c.add_user("alice", "alice-secret")
        c.weir("topics", "create", "t", "--config", "remote.storage.enable=true")
        topic_id = uuid_bytes(c.json("topics", "describe", "t")["items"][0]["id"])
        wait_for(c.list_objects, 30, "a checkpoint")
        c.weir("topics", "delete", "t", "--yes")
        purge = b"\x0a\x10" + topic_id
        expect_eq(send_control(c, PURGE_TIER, purge), KafkaError.TOPIC_AUTHORIZATION_FAILED, "a purge without the right")
        c.weir("acls", "allow", "alice", "delete", "topics/t")
        expect_eq(send_control(c, PURGE_TIER, purge), 0, "a purge with it")
        wait_for(lambda: "remote log closed" in list_events(c), 30, "the end of the remote log")
        events = [e for e in search(c, "--category", "admin") if "Tier" in e["action"]]
        expect_eq([(e["action"], e["resources"]) for e in events], [("PurgeTier", ["topics/t"])] * 2, "audit events")

        c.weir("acls", "allow", "alice", "all", "cluster")
        close = b"\x08\x01\x10\x01\x1a\x10" + topic_id + b"\x20\x00\x28\x00\x30\x01\x38\x05"
        expect_eq(send_control(c, ALTER_TIER, close), KafkaError.INVALID_REQUEST, "AlterTier from a client")


if __name__ == "__main__":
    main()
