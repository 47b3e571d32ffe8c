#!/usr/bin/env python3
"""groups_kill.py - consumers at work while all brokers are restarted, one after the other: no record is missed,
none is read twice but for what was not committed, and nobody has to join again."""
import os
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import KafkaException, TopicPartition
from lib.clients import producer
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member as NextMember
from lib.member import is_shared
from lib.members import Member, consumer, shares

CONSUMERS, PARTITIONS = 10, 20


class Worker(Member):
    """Notes what it has committed, too, and which records it was given although somebody had."""

    def __init__(self, c, topic, seen, committed, again):
        self.committed, self.again = committed, again
        super().__init__(c, "g", topic, seen)

    def run(self):
        while not self.stop:
            m = self.consumer.poll(0.05)
            if m is None or m.error():
                continue
            n = int(m.value())
            if n in self.committed:
                self.again.append(n)
            self.seen.append(n)
            try:
                self.consumer.commit(m, asynchronous=False)
                self.committed.add(n)
            except KafkaException:
                pass


class Source(threading.Thread):
    """Writes numbers, some hundred a second, until it is told to stop."""

    def __init__(self, c, topic):
        super().__init__(daemon=True)
        self.p, self.topic, self.n, self.over = producer(c, enable_idempotence=True), topic, 0, threading.Event()
        self.start()

    def run(self):
        while not self.over.wait(0.005):
            self.p.produce(self.topic, str(self.n).encode(), partition=self.n % PARTITIONS)
            self.p.poll(0)
            self.n += 1

    def stop(self):
        self.over.set()
        self.join()
        expect_eq(self.p.flush(60 * PATIENCE), 0, "records not acknowledged")
        return self.n


def wait_whole(c):
    for t in ("t", "__consumer_offsets"):
        wait_for(lambda t=t: all(len(r["isr"]) == len(r["replicas"]) for r in c.json("partitions", "list", t)["items"]),
                 60, f"{t} is whole")


@test
def all_brokers_are_restarted_under_ten_consumers():
    with Cluster(brokers=5) as c:
        c.create("t", partitions=PARTITIONS)
        seen, committed, again = [], set(), []
        members = [Worker(c, "t", seen, committed, again) for _ in range(CONSUMERS)]
        wait_for(lambda: shares(members, PARTITIONS), 60, "ten members share the partitions")
        rebalances = [m.rebalances for m in members]
        source = Source(c, "t")
        for broker in sorted(c.brokers):
            before = len(set(seen))
            c.restart(broker)
            wait_for(lambda before=before: len(set(seen)) > before + 100, 60, "the work goes on")
            wait_whole(c)
        n = source.stop()
        wait_for(lambda: len(set(seen)) == n, 60, "every record is read")
        # Nobody's position comes from a commit here.  librdkafka may ask the new leader while the old one's answer
        # is on its way, and hand out both.
        expect(len(again) <= len(c.brokers), f"{sorted(again)}: records read although they were committed")
        expect_eq([m.rebalances for m in members], rebalances, "rebalances of the members")
        wait_for(lambda: len(committed) == n, 60, "every record is committed")
        expect(len(seen) - n <= CONSUMERS * len(c.brokers), f"{len(seen) - n} records read twice")
        observer = consumer(c, "g")    # a member's polling thread would keep this call waiting
        got = observer.committed([TopicPartition("t", p) for p in range(PARTITIONS)], timeout=20 * PATIENCE)
        observer.close()
        expect_eq(sum(p.offset for p in got), n, "committed offsets")
        for m in members:
            m.leave()


@test
def members_of_the_new_protocol_keep_their_partitions_meanwhile():
    with Cluster(brokers=5) as c:
        c.create("t", partitions=PARTITIONS)
        members = [NextMember(c, "g", ["t"]) for _ in range(CONSUMERS)]
        wait_for(lambda: is_shared(members, PARTITIONS), 60, "they share")
        before = [(m.partitions(), m.epoch, m.given, m.taken) for m in members]
        for broker in sorted(c.brokers):
            c.restart(broker)
            wait_whole(c)
        expect_eq([(m.partitions(), m.epoch, m.given, m.taken) for m in members], before, "what each has and had")
        expect_eq([m.fenced for m in members], [0] * CONSUMERS, "members that had to begin anew")
        members.pop().leave()
        wait_for(lambda: is_shared(members, PARTITIONS), 30, "the others take over from one that leaves")
        for m in members:
            m.leave()


if __name__ == "__main__":
    main()
