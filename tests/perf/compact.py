#!/usr/bin/env python3
"""compact.py - what compaction costs: `make perf-compact`.

    tests/perf/compact.py [--records N] [--rounds 5] [--only speed|latency] [--peer defaults|tuned|weir]...
                          [--brokers N]...

A table of keys with several versions of each is written to one broker and compacted once; the same
to Apache Kafka's cleaner, by the method of method.py.
Bytes are those of the log before; CPU is that of Weir's whole process and, of Kafka, of
its cleaner thread alone: what its garbage collector does meanwhile is not counted against it.

Then records are produced at a fixed rate to one broker and to three, in turns beside compaction at full speed
and without: a key map of 8 KiB makes it go over the same log again and again.  The floor is the same load beside
a process for each broker that has the cleaner's priority and only copies files: what this machine charges for that.
"""
import argparse
import collections
import contextlib
import glob
import itertools
import os
import random
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, Failed, wait_for
from method import Plan, Row, compare, format_header
from peers import KAFKA_VERSION, KINDS, PROMPT_DELETION, Kafka, Weir, bind_rounds, run_peers
from run import line, middle, take_turns
from weir_bench import Load

KEYS, VALUE_BYTES, SEGMENT = 200000, 200, 64 << 20
CLEANER_TUNING = {"log.cleaner.dedupe.buffer.size": 16 << 20}    # Kafka clears the whole map for each pass
ROUNDS_OF_A_LOG = 18    # beside producers: after many more nothing is left to compact


def fill(bootstrap, topic, records, seed=1):
    from confluent_kafka import Producer
    rng, errors = random.Random(seed), []
    p = Producer({"bootstrap.servers": bootstrap, "linger.ms": 20, "batch.size": 500000, "delivery.report.only.error": True,
                  "on_delivery": lambda error, _: errors.append(str(error))})
    value = rng.randbytes(VALUE_BYTES * 2)
    for i in range(records):
        at = i % VALUE_BYTES
        while True:
            try:
                p.produce(topic, value[at:at + VALUE_BYTES], key=b"customer-%d" % rng.randrange(KEYS), partition=0)
                break
            except BufferError:
                p.poll(0.01)
        if i % 10000 == 0:
            p.poll(0)
    if p.flush(120) or errors:
        raise Failed(f"not acknowledged: {errors[:1]}")


def size(directory):
    return sum(os.path.getsize(f) for f in glob.glob(directory + "/*.log"))


def cpu_s(pid, thread=""):
    """Of the threads of a process whose names begin so."""
    total = 0
    for task in glob.glob(f"/proc/{pid}/task/*"):
        with contextlib.suppress(OSError), open(f"{task}/comm") as comm, open(f"{task}/schedstat") as stat:
            total += int(stat.read().split()[0]) if comm.read().startswith(thread) else 0
    return total / 1e9


def weir_turn(peer, topic, records):
    c = peer.cluster
    c.create(topic, [[1]], cleanup_policy="compact", segment_bytes=SEGMENT, min_insync_replicas=1)
    fill(c.bootstrap, topic, records)
    os.sync()
    d, pid = c.log_dir(1, topic), c.brokers[1]["pid"]
    before, cpu = size(d), cpu_s(pid)
    c.weir("topics", "compact", topic, timeout=300)
    return {"mb_s": before / (cpu_s(pid) - cpu) / 1e6, "left": 100 * size(d) / before}


def compacted_to(c, topic):
    """Kafka's checkpoint of its first broker."""
    try:
        with open(f"{c.dir}/1/cleaner-offset-checkpoint") as f:
            return next((int(x.split()[2]) for x in f if x.startswith(topic + " ")), 0)
    except FileNotFoundError:
        return 0


def kafka_turn(c, topic, records):
    from confluent_kafka.admin import ConfigResource, NewTopic
    admin, thread = c.admin(), "kafka-log-clean"
    config = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1", "segment.bytes": str(SEGMENT),
              "min.insync.replicas": "1"}
    wait_for(lambda: len(admin.list_topics(timeout=10).brokers) == 3, 60, "Kafka's brokers")
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1]], config=config)])[topic].result()
    fill(c.bootstrap, topic, records)
    os.sync()
    d = f"{c.dir}/1/{topic}-0"
    last = max(int(os.path.basename(f)[:20]) for f in glob.glob(d + "/*.log"))
    before, cpu = size(d) - size_of_last(d), cpu_s(c.pids()[1], thread)
    config["min.cleanable.dirty.ratio"] = "0.01"
    for done in admin.alter_configs([ConfigResource("topic", topic, set_config=config)]).values():
        done.result()
    wait_for(lambda: compacted_to(c, topic) >= last, 300, f"Kafka to compact {topic}")
    return {"mb_s": before / (cpu_s(c.pids()[1], thread) - cpu) / 1e6, "left": 100 * (size(d) - size_of_last(d)) / before}


def speed(kinds, records, rounds):
    topics = (f"table{n}" for n in itertools.count())

    def compact_table(peer):
        topic = next(topics)
        got = (weir_turn if isinstance(peer, Weir) else kafka_turn)(peer, topic, records)
        peer.delete_topic(topic)
        return got

    # Kafka's cleaner would sleep for 15 s before each round; Weir's runs only on the command.
    prompt = {**PROMPT_DELETION, "log.cleaner.backoff.ms": 250}
    makers = {"defaults": lambda: Kafka(settings=prompt),
              "tuned": lambda: Kafka(tuned=True, settings={**prompt, **CLEANER_TUNING}),
              "weir": lambda: Weir({**PROMPT_DELETION, "log.cleaner.backoff.ms": 3600000})}
    with run_peers([makers[kind]() for kind in kinds]) as peers:
        print(format_header(KAFKA_VERSION), flush=True)
        compare(bind_rounds(peers, compact_table), [Row("compaction, MB per CPU second", "mb_s", more_is_better=True)],
                Plan(rounds))


def size_of_last(d):
    return os.path.getsize(max(glob.glob(d + "/*.log")))


# ---- beside producers ---------------------------------------------------------------------------


COPIER = """
import os, sys, time
os.nice(15)
end, path = time.monotonic() + 60, sys.argv[1]
with open(path, "wb") as f:
    f.write(bytes(8 << 20))
while time.monotonic() < end:
    with open(path, "rb", 0) as old, open(path + ".new", "wb", 0) as new:
        while new.write(old.read(256 << 10)):
            os.sched_yield()
        os.fdatasync(new.fileno())
    os.rename(path + ".new", path)
"""


def patient_s(c):
    return sum(cpu_s(b["pid"], "io-patient") for b in c.brokers.values())


def ratios(runs, alone):
    """Their median, and between which of them the true one lies in 95 of 100 runs (the sign test's interval)."""
    v = sorted(r["p99_us"] / a["p99_us"] for r, a in zip(runs, alone))
    out = max(0, int(len(v) / 2 - 0.98 * len(v) ** 0.5))
    return f"{statistics.median(v):.2f}x ({v[out]:.2f} to {v[-1 - out]:.2f})"


def latency_turns(brokers, records, rounds, cores):
    with Cluster(brokers=brokers, conf={"log.cleaner.threads": 0, "log.cleaner.dedupe.buffer.size": 8 << 10,
                                        "log.cleaner.backoff.ms": 10}) as c:
        c.create("table", rf=brokers, cleanup_policy="compact", segment_bytes=8 << 20, min_cleanable_dirty_ratio=0)
        c.create("load", partitions=6, rf=brokers, min_insync_replicas=min(brokers, 2))
        fill(c.bootstrap, "table", records)

        def produce():
            os.sync()
            return Load(rate=15000, batch_size=16384, seconds=1.5, warmup=0.3).run(c.bootstrap, "load")

        def beside_compaction():
            c.weir("configs", "set", "brokers/", "log.cleaner.threads=1")
            cpu, t = patient_s(c), time.monotonic()
            got = produce()
            cores.append((patient_s(c) - cpu) / (time.monotonic() - t))
            c.weir("configs", "set", "brokers/", "log.cleaner.threads=0")
            time.sleep(0.5)
            return got

        def beside_copiers():
            with contextlib.ExitStack() as running:
                for n in range(brokers):
                    copier = subprocess.Popen([sys.executable, "-c", COPIER, f"{c.dir}/copied-{n}"], start_new_session=True)
                    running.enter_context(copier)
                    running.callback(copier.kill)
                return produce()
        return take_turns(rounds, {"alone": produce, "beside compaction": beside_compaction, "beside copiers (the floor)": beside_copiers})


def latency(brokers, records, rounds):
    got, cores = collections.defaultdict(list), []
    for done in range(0, rounds, ROUNDS_OF_A_LOG):
        for name, runs in latency_turns(brokers, records, min(rounds - done, ROUNDS_OF_A_LOG), cores).items():
            got[name] += runs
    if min(cores) < 0.05:
        raise Failed("compaction had nothing to do, or found no core: take more --records, or a calmer machine")
    for name, runs in got.items():
        line(f"brokers: {brokers}; produce p99 {name}", f"{middle(runs, 'p99_us')} us, {ratios(runs, got['alone'])}")
    line("compaction took", f"{min(cores):.2f} to {max(cores):.2f} of {os.cpu_count()} cores")


def main():
    args = argparse.ArgumentParser()
    args.add_argument("--records", type=int, default=1000000)
    args.add_argument("--rounds", type=int, default=5, help="of compaction; three times as many of the short ones beside producers")
    args.add_argument("--only", choices=("speed", "latency"))
    args.add_argument("--peer", choices=KINDS, action="append", help="of the comparison; default: all")
    args.add_argument("--brokers", type=int, action="append", help="beside producers; 1 and 3")
    args = args.parse_args()
    if args.only != "latency":
        speed(args.peer or KINDS, args.records, args.rounds)
    for brokers in (args.brokers or (1, 3)) if args.only in (None, "latency") else ():
        latency(brokers, args.records // 2, 3 * args.rounds)


if __name__ == "__main__":
    main()
