#!/usr/bin/env python3
"""metrics.py - what a broker says over HTTP: its metrics, read strictly, and its health."""
import os
import re
import resource
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import BUILD, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.msg import call
from lib.web import CONF, CONTROLLER_CONF, get, get_json, port

NAME = r"[a-zA-Z_:][a-zA-Z0-9_:]*"
LABEL = r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\\\|\\"|\\n)*)"'
SAMPLE = re.compile(rf"({NAME})(?:\{{({LABEL}(?:,{LABEL})*)\}})? (\S+)")


def parse(text):
    """{(name, labels): value}; anything that the format does not allow fails."""
    kinds, out, family, seen = {}, {}, None, set()
    expect(text.endswith("\n"), "the last line does not end")
    for line in text[:-1].split("\n"):
        if line.startswith("# HELP "):
            family = line.split(" ", 3)[2]
            expect(family not in seen, f"{family} comes twice")
            seen.add(family)
        elif line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            expect_eq(name, family, "TYPE behind HELP")
            kinds[name] = kind
        else:
            m = SAMPLE.fullmatch(line)
            expect(m, f"not a sample: {line!r}")
            name = m.group(1)
            base = re.sub("_(bucket|sum|count)$", "", name) if kinds[family] in ("histogram", "summary") else name
            expect_eq(base, family, f"family of {name}")
            expect(kinds[family] != "counter" or name.endswith("_total"), f"{name} is a counter without _total")
            key = name, tuple((a, b) for a, b in re.findall(LABEL, m.group(2) or ""))
            expect(key not in out, f"{key} comes twice")
            out[key] = float(m.group(m.lastindex))
    return out


def metrics(c, node):
    code, kind, text = get(c, node, "/metrics")
    expect_eq((code, kind), (200, "text/plain; version=0.0.4; charset=utf-8"), "answer")
    return parse(text)


def counted(m, what, topic="t"):
    return m.get((f"kafka_server_brokertopicmetrics_{what}_total", (("topic", topic),)))


def check_histograms(m):
    for (name, labels), value in m.items():
        if name != "weir_request_seconds_count":
            continue
        buckets = [(float(dict(at)["le"]), v) for (n, at), v in m.items()
                   if n == name.replace("_count", "_bucket") and dict(at)["api"] == dict(labels)["api"]]
        expect_eq(buckets, sorted(buckets), "buckets rise")
        expect_eq([b[1] for b in buckets], sorted(b[1] for b in buckets), "buckets add up")
        expect_eq(buckets[-1], (float("inf"), value), "last bucket")


@test
def what_goes_through_a_topic_is_counted():
    with Cluster(conf=CONF) as c:
        c.create("t", [[1, 2, 3]])
        p = producer(c)
        for i in range(5):
            send_ok(p, "t", b"x" * 1000, partition=0)
        expect_eq(len(values(c, "t")), 5, "records read")
        wait_for(lambda: counted(metrics(c, 2), "replicationbytesin") > 5000, 10, "the copies")
        m = metrics(c, 1)
        expect_eq(counted(m, "messagesin"), 5, "records in")
        expect_eq((counted(m, "totalproducerequests"), counted(m, "failedproducerequests")), (5, 0), "batches")
        expect(5000 < counted(m, "bytesin") < 6000, "bytes in")
        expect(counted(m, "bytesout") >= counted(m, "bytesin"), "bytes out")
        expect(counted(m, "replicationbytesout") >= 2 * counted(m, "bytesin"), "copies")
        expect_eq(m["weir_ready", ()], 1, "ready")
        expect(m["kafka_server_replicamanager_leadercount", ()] >= 1, "leaders")
        expect(m["kafka_server_socket_server_metrics_connection_count", ()] >= 1, "connections")
        expect(m["weir_balancer_copy_limit_bytes_per_second", ()] == 16 << 20, "the copy limit of an idle balancer")
        expect(m["weir_request_seconds_count", (("api", "Produce"),)] >= 5, "produces")
        expect_eq(m["weir_commit_seconds_count", ()], 5, "commits")
        check_histograms(m)
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: counted(metrics(c, 1), "bytesin") is None, 10, "the topic to go")
        expect(metrics(c, 1)["kafka_server_brokertopicmetrics_messagesin_total", ()] >= 5, "the broker forgot what it did")


@test
def what_is_refused_is_counted():
    with Cluster(conf=CONF) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=3)
        send_ok(producer(c), "t", b"x")
        c.kill(3)
        c.wait_isr("t", [1, 2])
        p = producer(c)
        p.produce("t", value=b"x", partition=0)    # and again, as it is refused
        wait_for(lambda: p.poll(0.05) == 0 and counted(metrics(c, 1), "failedproducerequests") > 0, 20, "the refusal")
        p.purge()
        expect_eq(metrics(c, 1)["kafka_server_replicamanager_underminisrpartitioncount", ()], 1, "partitions under the minimum")


@test
def probes_tell_alive_from_ready():
    with Cluster(conf=CONF) as c:
        for node in c.brokers:
            expect_eq(get(c, node, "/livez")[::2], (200, "ok\n"), "livez")
            expect_eq(get(c, node, "/readyz?verbose")[::2], (200, "ok\n"), "readyz")
        c.weir("brokers", "fence", "2")
        wait_for(lambda: get(c, 2, "/readyz")[0] == 503, 10, "the fenced broker to say so")
        expect("out of service" in get(c, 2, "/readyz")[2], "no reason")
        expect_eq(get(c, 2, "/livez")[0], 200, "livez of a fenced broker")
        expect_eq(metrics(c, 2)["weir_ready", ()], 0, "ready")


@test
def a_thousand_slow_clients_disturb_nobody():
    """Half of them never end their question, the others never take their answer."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Cluster(brokers=1, conf=CONF) as c:
        c.create("t" * 200, partitions=50, rf=1)
        p, at, slow = producer(c), ("127.0.0.1", port(c, 1)), []
        for i in range(1000):
            slow.append(socket.socket())
            slow[-1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
            slow[-1].connect(at)
            slow[-1].sendall(b"GET /metrics/detail HTTP/1.1\r\n" + b"\r\n" * (i % 2))
            if i % 50 == 49:
                expect_eq(get(c, 1, "/livez")[0], 200, "alive")
                send_ok(p, "t" * 200, b"x")
        expect_eq(counted(metrics(c, 1), "messagesin", "t" * 200), 20, "records")
    for s in slow:    # the broker has stopped with them at its door
        s.close()


@test
def readyz_is_enough_for_a_rolling_restart():
    with Cluster(brokers=5, conf=CONF) as c:
        c.create("t", partitions=20, min_insync_replicas=2)
        p, outcomes, started = producer(c, enable_idempotence=True), [], []

        def write():
            for number in range(20):
                p.produce("t", b"x" * 1000, partition=number, on_delivery=lambda error, _: outcomes.append(error))
            p.poll(0)

        def is_ready(node):
            try:
                return get(c, node, "/readyz")[0] == 200
            except OSError:
                return False
        try:
            for node, it in c.brokers.items():
                os.kill(it["pid"], signal.SIGTERM)
                wait_for(lambda: write() or not is_alive(it["pid"]), 60, f"broker {node} to stop")
                with open(it["log"], "ab") as log:    # not by `weir local`, which would wait for it
                    started.append(subprocess.Popen([f"{BUILD}/weir-broker", f"{it['dir']}/broker.properties"], stderr=log))
                wait_for(lambda: write() or is_ready(node), 60, f"broker {node} to be ready")
                expect_eq(get_json(c, node, "/v1/cluster")["brokers"][node - 1]["out_of_sync"], 0, "replicas behind")
            expect_eq((p.flush(60), set(outcomes)), (0, {None}), "writes that wait, and errors")
            ends = [get_json(c, 1, f"/v1/epochs?topic=t&partition={number}")["end"] for number in range(20)]
            expect_eq(sum(ends), len(outcomes), "records")
        finally:
            for broker in started:
                broker.terminate()
                broker.wait()


@test
def a_broker_that_catches_up_is_not_ready():
    with Cluster(conf=CONF) as c:
        c.create("t", [[1, 2, 3]], follower_replication_throttled_replicas="*")
        c.weir("configs", "set", "brokers/3", "follower.replication.throttled.rate=1000")
        c.kill(3)
        p = producer(c)
        for _ in range(6):
            send_ok(p, "t", b"x" * 900000)
        c.restart(3)
        wait_for(lambda: "catching up with 1 " in get(c, 3, "/readyz")[2], 10, "the reason")
        c.weir("configs", "set", "brokers/3", "follower.replication.throttled.rate=1000000000")
        wait_for(lambda: get(c, 3, "/readyz")[0] == 200, 30, "the broker to be ready")


@test
def leader_changes_have_causes_and_all_judge_alike():
    with Cluster(conf=CONF, controller_conf=CONTROLLER_CONF) as c:
        def verdicts():
            return {("HEALTHY", "DEGRADED", "CRITICAL")[int(metrics(c, 101)["weir_health", ()])],
                    c.weir("cluster", "health", check=False).stdout.split()[0].strip(":"),
                    *(get_json(c, node, "/v1/cluster")["verdict"] for node in (3, 101))}

        def leaderless():
            return metrics(c, 101)["weir_partition_leaderless_seconds_total", ()]

        def back():
            c.wait_isr("t", [1, 2, 3])
            c.weir("leaders", "elect", "t-0")

        c.create("t", [[1, 2, 3]])
        c.restart(1)
        back()
        c.weir("brokers", "fence", "1")
        wait_for(lambda: verdicts() == {"DEGRADED"}, 20, "one verdict")
        c.weir("brokers", "unfence", "1")
        back()
        expect_eq(leaderless(), 0, "time without a leader")
        c.create("alone", [[1]])
        c.kill(1)
        wait_for(lambda: leaderless() > 0, 20, "time without a leader")
        c.restart(1)
        wait_for(lambda: verdicts() == {"HEALTHY"}, 20, "one verdict")
        expect_eq(leaderless(), leaderless(), "time without a leader, now that all have one")
        expect_eq({labels[0][1]: n for (name, labels), n in metrics(c, 101).items() if name == "weir_leader_changes_total" and n},
                  {"shutdown": 1, "operator": 1, "preferred": 2, "failure": 1, "return": 1}, "causes")
        c.weir("configs", "set", "brokers/2", f"log.dir.free.bytes.min={1 << 60}")
        wait_for(lambda: verdicts() == {"CRITICAL"}, 20, "one verdict of a full disk")
        expect("is full" in get_json(c, 3, "/v1/cluster")["says"], "no word of the disk")


@test
def many_groups_are_all_there():
    """More offsets than are looked at in one turn, and than are judged without a job."""
    with Cluster(brokers=1, conf={**CONF, "offsets.topic.num.partitions": 3}) as c:
        c.create("t", partitions=20, rf=1)
        send_ok(producer(c), "t", b"x")
        call(c, "FindCoordinator", 4, key_type=0, coordinator_keys=["g"])
        topics = [{"name": "t", "partitions": [{"partition_index": i, "committed_offset": 0} for i in range(20)]}]
        for i in range(70):
            wait_for(lambda: call(c, "OffsetCommit", 8, group_id=f"g{i}", topics=topics)["topics"][0]["partitions"][0]["error_code"] == 0,
                     20, "the commit")
        expect_eq([g["lag"] for g in get_json(c, 1, "/v1/groups")["groups"]], [1] * 70, "lags")
        wait_for(lambda: sum(n for (name, _), n in metrics(c, 1).items() if name == "kafka_consumergroup_lag_sum") == 70, 20, "sums")
        expect_eq(sum(name == "kafka_consumergroup_lag" for name, _ in parse(get(c, 1, "/metrics/detail")[2])), 1400, "samples")


@test
def what_is_no_such_request_is_refused():
    with Cluster(1, conf=CONF) as c:
        expect_eq(get(c, 1, "/v1")[0], 404, "another path")
        expect_eq(get(c, 1, "/metrics", "POST")[0], 405, "another method")
        expect_eq(get(c, 1, "/metrics", "HEAD")[::2], (200, ""), "HEAD")
        for bad, code in (b"x" * 9000, b"431"), (b"\r\n\r\n", b"405"), (b"GET /livez\n\n", b"200"), \
                (b"GET\n\n", b"400"), (b"GET /\nHost: a\nhost: b\n\n", b"400"), (b"GET /\nHost: weir.example\n\n", b"403"):
            with socket.create_connection(("127.0.0.1", port(c, 1)), timeout=10) as s:
                s.sendall(bad)
                answer = b""
                while piece := s.recv(4096):
                    answer += piece
                expect(answer.startswith(b"HTTP/1.1 " + code), f"{answer!r}")
        # one byte at a time, and one that goes away half way
        with socket.create_connection(("127.0.0.1", port(c, 1)), timeout=10) as s:
            s.sendall(b"GET /livez HT")
        with socket.create_connection(("127.0.0.1", port(c, 1)), timeout=10) as s:
            for byte in b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n":
                s.sendall(bytes([byte]))
            expect(s.recv(100).startswith(b"HTTP/1.1 200"), "byte by byte")


if __name__ == "__main__":
    main()
