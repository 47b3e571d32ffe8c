#!/usr/bin/env python3
"""clocks.py - no record is lost to one node's wrong clock, or to the broker with the strictest file."""
import glob
import os
import struct
import sys
import time
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.preload import build_preload

DAY = 86400
FAST = {"log.retention.check.interval.ms": 100}


def set_clock(c, node, seconds):
    """The clock of a node that restart_with_clock has started jumps."""
    path = f"{c.dir}/clock-{node}"
    with open(path + ".new", "wb") as f:
        f.write(struct.pack("q", seconds))
    os.rename(path + ".new", path)
    return path


def restart_with_clock(c, node, seconds):
    with mock.patch.dict(os.environ, build_preload("shifted_clock", c.dir), SHIFTED_CLOCK=set_clock(c, node, seconds)):
        c.restart(node)


def restart_with_options(c, node, text):
    with open(glob.glob(c.nodes[node]["dir"] + "/*.properties")[0], "a") as f:
        f.write(text)
    c.restart(node)


def wait_finding(c, check, result, words=""):
    def find():
        return [f["detail"] for f in c.json("cluster", "check", check=False).get("items", [])
                if f["check"] == check and f["result"] == result and words in f["detail"]]
    return wait_for(find, 30, f"{check} to be {result} with {words!r}")[0]


def wait_retention_round(c, node, topic):
    """Retention by size depends on no clock and no file: when it has run on this broker, so has retention by time."""
    c.create(topic, assignment=[[node]], retention_bytes=1, **{"internal.segment.bytes": 256})
    p = producer(c)
    for _ in range(2):
        last = [send_ok(p, topic, "x" * 150) for _ in range(2)][-1]
        wait_for(lambda at=last: f"partition={topic}-0" in c.log_text(node) and not glob.glob(
            f"{c.log_dir(node, topic)}/{at - 1:020}.log"), 30, "retention by size")


@test
def a_leader_a_year_ahead_deletes_nothing_and_is_named():
    with Cluster(conf=FAST, controller_conf=web.CONTROLLER_CONF) as c:
        c.create("t", assignment=[[1]])
        c.create("short", assignment=[[1]], retention_ms=60000)
        send_ok(producer(c), "t", "today")
        restart_with_clock(c, 1, 365 * DAY + 60)
        wait_finding(c, "clocks", "warning", "the clock of broker 1 is 365d")
        expect("ahead of the majority" in c.weir("cluster", "health", check=False).stdout, "health is silent")
        expect('weir_clock_offset_ms{clock="broker-1"} 315360' in web.get(c, 101, "/metrics")[2], "no metric")
        send_ok(producer(c), "short", "an hour old", timestamp=int(time.time() - 3600) * 1000)
        wait_retention_round(c, 1, "probe")
        expect_eq((values(c, "t"), values(c, "short")), ([b"today"], [b"an hour old"]), "records")
        set_clock(c, 1, 0)
        wait_finding(c, "clocks", "ok")
        wait_for(lambda: "deleted old segments partition=short-0" in c.log_text(1), 30, "retention to go on")
        expect_eq(values(c, "t"), [b"today"], "records")


@test
def a_leader_a_day_behind_takes_records_and_writes_the_majoritys_time():
    with Cluster(brokers=2) as c:
        c.create("created", assignment=[[1]])
        c.create("appended", assignment=[[1]], message_timestamp_type="LogAppendTime")
        restart_with_clock(c, 1, -DAY)
        wait_finding(c, "clocks", "warning", "behind the majority")
        p, before = producer(c), time.time()
        send_ok(p, "created", "now")
        send_ok(p, "appended", "now")
        expect(read_all(c, "appended")[0].timestamp()[1] / 1000 > before - 3600, "a timestamp of yesterday")


@test
def a_wrong_controller_is_named_and_retention_goes_on():
    with Cluster(brokers=1, controllers=3, conf=FAST) as c:
        c.create("t", rf=1, retention_ms=60000)
        restart_with_clock(c, 101, 365 * DAY)
        wait_finding(c, "clocks", "warning", "the clock of controller 101")
        send_ok(producer(c), "t", "an hour old", timestamp=int(time.time() - 3600) * 1000)
        wait_for(lambda: "deleted old segments partition=t-0" in c.log_text(1), 30, "retention")


@test
def two_nodes_that_differ_delete_nothing():
    with Cluster(brokers=1, conf=FAST) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", "today")
        restart_with_clock(c, 1, 365 * DAY)
        said = wait_finding(c, "clocks", "warning", "broker 1 deletes, compacts and expires nothing")
        expect("no majority decides" in said, said)
        wait_retention_round(c, 1, "probe")
        expect_eq(values(c, "t"), [b"today"], "records")


@test
def the_most_lenient_file_counts_until_its_broker_is_unregistered():
    with Cluster(brokers=3, conf=FAST) as c:
        def retention():
            return [x["value"] for x in c.json("configs", "describe", "topics/t", "retention.ms")["items"]]
        c.create("t", assignment=[[1]])
        send_ok(producer(c), "t", "two hours old", timestamp=int(time.time() - 7200) * 1000)
        for node in (1, 2):
            restart_with_options(c, node, "log.retention.hours=1\noffsets.retention.minutes=5\n")
        said = wait_finding(c, "defaults", "warning", "log.retention.ms is 604800000 at broker 3 and 3600000 at broker 1")
        expect("offsets.retention.minutes is 10080 at broker 3" in said, said)
        said = c.weir("cluster", "health", "--until-healthy", "60s", timeout=70).stdout
        expect("all brokers apply 604800000" in said, said)
        c.kill(3)
        wait_finding(c, "defaults", "warning", "at broker 3 (down")
        wait_retention_round(c, 1, "probe")
        expect_eq((values(c, "t"), retention()), ([b"two hours old"], ["604800000"]), "records, effective retention")
        c.weir("brokers", "unregister", "3", "--yes")
        wait_for(lambda: "deleted old segments partition=t-0" in c.log_text(1), 30, "the shorter retention")
        expect_eq(retention(), ["3600000"], "effective retention")


if __name__ == "__main__":
    main()
