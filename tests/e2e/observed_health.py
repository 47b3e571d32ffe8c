#!/usr/bin/env python3
"""observed_health.py - brokers report what happens to writes, commits and their connections to each other."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from disks import tampered
from fetch_limits import make_batch
from lib.certs import Authority
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.msg import Line, call

CONF = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2, "num.network.threads": 2,
        "replica.lag.time.max.ms": 600000}
COMMIT = {"group_id": "g", "topics": [{"name": "t", "partitions": [{"committed_offset": 1}]}]}
TIMED_OUT, NOT_ENOUGH_REPLICAS = 7, 19


def wait_for_check(c, check, result, *words):
    def has_result():
        done = c.weir("cluster", "check", "--timeout", "2s", check=False)
        return any(line.split()[:2] == [check, result] and all(w in line for w in words) for line in done.stdout.splitlines())
    wait_for(has_result, 60, f"{check} to be {result} with {words}")


def build_produce(partition, timeout_ms, records=None):
    data = {"index": partition, "records": records or make_batch(100, 1)}
    return {"transactional_id": None, "acks": -1, "timeout_ms": timeout_ms, "topic_data": [{"name": "t", "partition_data": [data]}]}


def produce(c, broker, *args):
    return call(c, "Produce", 7, broker, **build_produce(*args))["responses"][0]["partition_responses"][0]["error_code"]


def commit(c, broker):
    return call(c, "OffsetCommit", 2, broker, **COMMIT)["topics"][0]["partitions"][0]["error_code"]


def restart_with(c, broker, *options):
    with open(os.path.join(c.brokers[broker]["dir"], "broker.properties"), "a") as f:
        f.writelines(option + "\n" for option in options)
    c.kill(broker)
    c.restart(broker)


def run_doctor(c):
    done = c.weir("doctor", check=False)
    return done.returncode, " ".join(done.stdout.split())


@test
def failed_writes_and_commits_are_critical_while_their_cause_lasts():
    with Cluster(2, CONF, NEVER_FENCED) as c:
        leader = wait_for(lambda: max(call(c, "FindCoordinator", 1, key="g")["node_id"], 0), 60, "a coordinator")
        follower = 3 - leader
        c.create("t", [[leader, follower]] * 3, min_insync_replicas=2)    # on both shards
        wait_for(lambda: commit(c, leader) == 0 and not any(produce(c, leader, n, 5000) for n in range(3)), 60, "first writes")
        c.bootstrap = c.brokers[leader]["address"]
        c.pause(follower)
        with Line(c.bootstrap) as writer, Line(c.bootstrap) as committer:
            expect(produce(c, leader, 2, 1, b"no batch") != 0, "a client's own error")
            expect_eq(produce(c, leader, 0, 1), TIMED_OUT, "the error")
            writer.send("Produce", 7, **build_produce(1, 600000))
            committer.send("OffsetCommit", 2, **COMMIT)
            wait_for_check(c, "writes", "critical", "2 partition(s)", f"waiting for broker {follower}")
            wait_for_check(c, "commits", "critical", "__consumer_offsets-0")
            c.resume(follower)
            wait_for_check(c, "writes", "ok")
            wait_for_check(c, "commits", "ok")

        c.kill(follower)
        wait_for(lambda: produce(c, leader, 0, 1) == NOT_ENOUGH_REPLICAS, 60, "a refusal")
        wait_for_check(c, "writes", "critical", "1 partition(s), t-0", "min.insync.replicas")
        expect("writes broken" in run_doctor(c)[1], "doctor does not show it")
        c.weir("configs", "set", "topics/t", "min.insync.replicas=1", "--yes")
        wait_for_check(c, "writes", "ok")


@test
def a_leader_that_cannot_open_its_log_is_critical():
    require_tools("strace")
    with Cluster(1, CONF, NEVER_FENCED) as c, Line(c.bootstrap) as line:
        with tampered(c.nodes[1]["pid"], "/^mkdir", "delay_enter=600s"):
            line.send("FindCoordinator", 1, key="g")
            for check in ("serving", "commits"):
                wait_for_check(c, check, "critical", "__consumer_offsets-0", "still being opened")
        wait_for_check(c, "serving", "ok")
        wait_for_check(c, "commits", "ok")


@test
def idle_brokers_report_a_wrong_node_certificate_or_password():
    with Cluster(2, controller_conf=NEVER_FENCED) as c:
        first = c.brokers[1]["address"]
        restart_with(c, 2, f"advertised.listeners=PLAINTEXT://{first}")
        wait_for_check(c, "peers", "warning", f"broker 1 cannot use broker 2 at {first}: another broker")
        code, said = run_doctor(c)
        expect(code == 1 and f"broker 2 broken {first} another broker" in said, said)

        ca = Authority(c.dir)
        ca.issue(ca.path("node.pem"))

        def secure_broker(broker, host, password):
            plain = c.brokers[broker]["address"]
            listeners = f"listeners=PLAINTEXT://{plain},SASL_SSL://{host}:{int(plain.split(':')[1]) + 2}"
            restart_with(c, broker, listeners, f"advertised.{listeners}", "inter.broker.listener.name=SASL_SSL",
                         f"ssl.keystore.location={ca.path('node.pem')}", f"ssl.truststore.location={ca.pem}",
                         "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
                         f'sasl.jaas.config=a.B required username="brokers" password="{password}";')
        secure_broker(1, "127.0.0.1", "right")
        secure_broker(2, "127.0.0.2", "wrong")    # the certificate lacks this address
        wait_for_check(c, "peers", "warning", "broker 2 at 127.0.0.2", "TLS handshake fails", "did not authenticate")
        expect("authentication to another broker failed" not in c.log_text(2), "the probes are logged")
        secure_broker(2, "127.0.0.1", "right")
        wait_for(lambda: [row["principal"] for row in c.json("clients", "list", "--software", "weir-broker", check=False)["items"]]
                 == ["User:brokers"] * 2, 60, "both probes to authenticate")
        wait_for_check(c, "peers", "ok")
        wait_for(lambda: run_doctor(c)[0] == 0, 60, "doctor to pass")


@test
def doctor_does_not_pass_what_it_cannot_see():
    with Cluster(1) as c:
        restart_with(c, 1, "authorizer.class.name=weir", "super.users=User:admin")
        wait_for(lambda: run_doctor(c)[0] == 5, 60, "the exit code for ACLs")
        expect("node reports unknown ACLs hide" in run_doctor(c)[1], "the reason")
        c.kill(101)
        wait_for(lambda: "node reports unknown only an active controller" in run_doctor(c)[1], 60, "the other reason")


if __name__ == "__main__":
    main()
