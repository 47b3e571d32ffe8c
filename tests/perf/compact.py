#!/usr/bin/python3
"""compact.py - what compaction costs: `make perf-compact`.

    tests/perf/compact.py [--records N] [--only weir|kafka|latency]

A table of keys with several versions of each is written to one broker and compacted once; the same
to Apache Kafka's cleaner, which has compacted as much before it is measured, so that its code is
compiled.  Bytes are those of the log before; CPU is that of Weir's whole process and, of Kafka, of
its cleaner thread alone: what its garbage collector does meanwhile is not counted against it.

Then records are produced at a fixed rate to three brokers, in turns beside compaction at full speed
and without: a key map of 32 KiB makes it go over the same log again and again.  The floor is the same load beside
a process of the lowest priority that only copies a MiB and yields: what this machine charges for a busy core.
"""
import argparse
import glob
import os
import random
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import BUILD, Cluster, Failed, wait_for
from run import figures, line, middle, share, take_turns
from versus import KafkaCluster, TICK

KEYS, VALUE_BYTES, SEGMENT = 200000, 200, 64 << 20


def fill(bootstrap, topic, records, seed=1):
    from confluent_kafka import Producer
    p, rng, errors = Producer({"bootstrap.servers": bootstrap, "linger.ms": 20, "batch.size": 500000,
                               "queue.buffering.max.messages": 1000000}), random.Random(seed), []
    value = rng.randbytes(VALUE_BYTES * 2)
    for i in range(records):
        at = i % VALUE_BYTES
        while True:
            try:
                p.produce(topic, value[at:at + VALUE_BYTES], key=b"customer-%d" % rng.randrange(KEYS), partition=0,
                          on_delivery=lambda e, _: e and errors.append(str(e)))
                break
            except BufferError:
                p.poll(0.1)
        if i % 10000 == 0:
            p.poll(0)
    if p.flush(120) or errors:
        raise Failed(f"not acknowledged: {errors[:1]}")


def size(directory):
    return sum(os.path.getsize(f) for f in glob.glob(directory + "/*.log"))


def cpu_s(pid, thread=None):
    """Of a process, or of its threads of that name."""
    stats = [f"/proc/{pid}/stat"]
    if thread:
        stats = [f"/proc/{pid}/task/{t}/stat" for t in os.listdir(f"/proc/{pid}/task")]
    total = 0
    for path in stats:
        with open(path) as f:
            head, rest = f.read().rsplit(")", 1)
        if not thread or head.split("(", 1)[1].startswith(thread):
            total += sum(map(int, rest.split()[11:13]))
    return total / TICK


def say(what, before, after, cpu, wall):
    line(f"{what}: {before >> 20} MiB to {after >> 20} MiB", f"{before / cpu / 1e6:.0f} MB per CPU second, {wall:.1f} s")
    return before / cpu


def of_weir(records):
    with Cluster(brokers=1, conf={"log.cleaner.backoff.ms": 3600000}) as c:
        c.create("table", rf=1, cleanup_policy="compact", segment_bytes=SEGMENT)
        fill(c.bootstrap, "table", records)
        d, pid = c.log_dir(1, "table"), c.brokers[1]["pid"]
        before, cpu, t = size(d), cpu_s(pid), time.monotonic()
        c.weir("topics", "compact", "table", timeout=300)
        return say("Weir", before, size(d), cpu_s(pid) - cpu, time.monotonic() - t)


def compacted_to(c, topic):
    """Kafka's checkpoint of its first broker."""
    try:
        with open(f"{c.dir}/1/cleaner-offset-checkpoint") as f:
            return next((int(x.split()[2]) for x in f if x.startswith(topic + " ")), 0)
    except FileNotFoundError:
        return 0


def of_kafka(records):
    from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
    with KafkaCluster() as c:
        admin, thread = AdminClient({"bootstrap.servers": c.bootstrap}), "kafka-log-clean"
        for topic in ("warm", "table"):
            config = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1", "segment.bytes": str(SEGMENT),
                      "min.insync.replicas": "1"}
            new = NewTopic(topic, 1, replica_assignment=[[1]], config=config)
            wait_for(lambda: len(admin.list_topics(timeout=10).brokers) == 3, 60, "Kafka's brokers")
            admin.create_topics([new])[topic].result()
            fill(c.bootstrap, topic, records if topic == "table" else records // 2)
            d = f"{c.dir}/1/{topic}-0"
            last = max(int(os.path.basename(f)[:20]) for f in glob.glob(d + "/*.log"))
            before = size(d) - size_of_last(d)
            cpu, t = cpu_s(c.pids[1], thread), time.monotonic()
            config["min.cleanable.dirty.ratio"] = "0.01"
            for done in admin.alter_configs([ConfigResource("topic", topic, set_config=config)]).values():
                done.result()
            wait_for(lambda: compacted_to(c, topic) >= last, 300, f"Kafka to compact {topic}")
            cpu, wall = cpu_s(c.pids[1], thread) - cpu, time.monotonic() - t
            if topic == "table":
                return say("Apache Kafka", before, size(d) - size_of_last(d), cpu, wall)


def size_of_last(d):
    return os.path.getsize(max(glob.glob(d + "/*.log")))


# ---- beside producers ---------------------------------------------------------------------------


BUSY_CORE = """
import os, time
os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
a, b, end = bytearray(1 << 20), bytearray(1 << 20), time.monotonic() + 60
while time.monotonic() < end:
    a[:] = b
    os.sched_yield()
"""


def patient_s(c):
    return sum(cpu_s(b["pid"], "io-patient") for b in c.brokers.values())


def latency(records, rounds=6):
    with Cluster(conf={"log.cleaner.threads": 0, "log.cleaner.dedupe.buffer.size": 32 << 10,
                       "log.cleaner.backoff.ms": 10}) as c:
        c.create("table", cleanup_policy="compact", segment_bytes=8 << 20, min_cleanable_dirty_ratio=0)
        c.create("load", partitions=6, min_insync_replicas=2)
        fill(c.bootstrap, "table", records)
        cores = []

        def produce():
            return figures("load", "produce", "-b", c.bootstrap.split(",")[0], "-t", "load", "-r", 15000, "-B", 16384, "-c", 6, "-d", 3)

        def beside_compaction():
            c.weir("configs", "set", "brokers/", "log.cleaner.threads=1")
            cpu, t = patient_s(c), time.monotonic()
            got = produce()
            cores.append((patient_s(c) - cpu) / (time.monotonic() - t))
            c.weir("configs", "set", "brokers/", "log.cleaner.threads=0")
            time.sleep(0.5)
            return got

        def beside_a_busy_core():
            with subprocess.Popen([sys.executable, "-c", BUSY_CORE]) as busy:
                try:
                    return produce()
                finally:
                    busy.kill()
        got = take_turns(rounds, {"alone": produce, "beside compaction at full speed": beside_compaction,
                                  "beside a busy core (the floor)": beside_a_busy_core})
        if min(cores) < 0.05:
            raise Failed("compaction had nothing to do, or found no core: take more --records, or a calmer machine")
        for name, runs in got.items():
            line(f"produce p99 {name}", f"{middle(runs, 'p99_us')} us, {share(runs, got['alone'], 'p99_us'):.2f}x")
        line("compaction took", f"{min(cores):.2f} to {max(cores):.2f} of {os.cpu_count()} cores")


def main():
    args = argparse.ArgumentParser()
    args.add_argument("--records", type=int, default=1000000)
    args.add_argument("--only")
    args = args.parse_args()
    weir = kafka = None
    if args.only in (None, "weir"):
        weir = of_weir(args.records)
    if args.only in (None, "kafka"):
        kafka = of_kafka(args.records)
    if weir and kafka:
        line("Weir's bytes per CPU second to Kafka's", f"{weir / kafka:.1f}x")
    if args.only in (None, "latency"):
        latency(args.records // 2)


if __name__ == "__main__":
    main()
