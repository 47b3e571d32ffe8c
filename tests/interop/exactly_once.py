#!/usr/bin/env python3
"""exactly_once.py - consume, transform, produce through 100 kills: librdkafka, franz-go, Java and Streams side by side.

A mover reads the topic `in`, puts a plus before each number, and writes it to the topic that has its own name, as its
group and its transactional id do.  One that gives up is started again, as a supervisor would."""
import os
import random
import subprocess
import sys
import threading
import time

from apps.fetch import APPS, franz_go, go_program
from apps.jvm import JAVA
from apps.story import Cluster, expect_eq, main, test, wait_for
from lib.clients import producer
from lib.moved import anomalies, positions
from lib.msg import call

KILLS, PARTITIONS, SEED = int(os.environ.get("KILLS", 100)), 3, int(os.environ.get("SEED", 1))
GO = go_program(franz_go(), "move.go", "conf.go")


class Mover:
    def __init__(self, c, name, program, *more):
        self.c, self.name, self.command, self.gave_up = c, name, [*program, c.bootstrap, name, *more], 0
        c.create(name, partitions=PARTITIONS)
        self.start()

    def start(self):
        with open(os.path.join(self.c.dir, f"{self.name}.out"), "a") as out:
            self.process = subprocess.Popen(self.command, stdout=out, stderr=out)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def has_moved(self, n):
        if self.process.poll() is not None:
            with open(os.path.join(self.c.dir, f"{self.name}.out")) as out:    # no kill here excuses a minute's wait
                late = [line for line in out if "Exception" in line and ("timed out" in line or "Timeout" in line)]
            expect_eq(late, [], f"{self.name} gave up, with {self.c.weir('txn', 'list', check=False).stdout}")
            self.gave_up += 1
            self.start()
        time.sleep(0.1)
        return min(positions(self.c, self.name, "in", PARTITIONS)) >= n


class Feeder(threading.Thread):
    def __init__(self, c):
        super().__init__(daemon=True)
        c.create("in", partitions=PARTITIONS)
        self.p, self.n, self.stop = producer(c, enable_idempotence=True), 0, threading.Event()
        self.start()

    def run(self):
        while not self.stop.wait(0.02):
            for p in range(PARTITIONS):
                self.p.produce("in", str(self.n), key=str(p), partition=p)
            self.n += 1
            self.p.poll(0)


def kill_one(c, kind, mover, rand):
    if kind == "client":
        mover.kill()
        mover.start()
        return
    node = rand.choice([n for n in c.nodes if (n in c.brokers) == (kind != "controller")])
    if kind.endswith("coordinator"):
        found = call(c, "FindCoordinator", 3, key=mover.name, key_type=int(kind.startswith("transaction")))
        node = node if found["error_code"] else found["node_id"]
    c.kill(node)
    time.sleep(rand.random() / 2)
    c.restart(node)


def catch_up(movers, n):
    for m in movers:
        wait_for(lambda: m.has_moved(n), 240, f"{m.name} to have moved {n} records of each partition")


@test
def the_output_is_the_input_whoever_is_killed():
    rand, kinds = random.Random(SEED), ["transaction coordinator", "group coordinator", "broker", "controller", "client"]
    with Cluster(controllers=3) as c:
        subprocess.run(["javac", "-proc:none", *JAVA[-2:], "-d", c.dir, f"{APPS}/Move.java"], check=True, timeout=300)
        java, feeder = [*JAVA[:-1], f"{JAVA[-1]}:{c.dir}", "Move"], Feeder(c)
        movers = [Mover(c, "librdkafka", [sys.executable, f"{APPS}/move.py"]), Mover(c, "franz-go", [GO]),
                  Mover(c, "java", java), Mover(c, "streams", java, f"{c.dir}/state")]
        try:
            for i in range(KILLS):
                if i % len(kinds) == 0:     # so that kills meet movers at work
                    catch_up(movers, feeder.n + 1)
                    rand.shuffle(kinds)
                kill_one(c, kinds[i % len(kinds)], movers[i // len(kinds) % len(movers)], rand)
                time.sleep(rand.random() / 2)
            feeder.stop.set()
            feeder.join()
            expect_eq(feeder.p.flush(60), 0, "input that was not acknowledged")
            catch_up(movers, feeder.n)
            wait_for(lambda: not c.json("txn", "producers", "--open")["items"], 60, "the last markers")
        finally:
            feeder.stop.set()
            for m in movers:
                m.kill()
        for m in movers:
            expect_eq(anomalies(c, m.name, "in", m.name, PARTITIONS), [], f"what {m.name} has written")
            print(f"{m.name}: {feeder.n * PARTITIONS} records through {KILLS} kills; it gave up {m.gave_up} times")


main()
