#!/usr/bin/env python3
"""damage.py - files torn, flipped, cut and mixed up while a node is down: it recovers, refetches, or
refuses with one clear sentence."""
import glob
import os
import random
import shutil
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import live
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.history import equal_replicas

SEED = int(os.environ.get("CHAOS_SEED", "0")) or random.SystemRandom().randrange(1, 1 << 31)


def fill(c, n=60, size=3000, topic="t"):
    p = producer(c)
    for _ in range(n):
        p.produce(topic, value=os.urandom(random.randrange(1, size)), partition=0)
        if random.random() < 0.2:
            p.flush(10)
    expect_eq(p.flush(30), 0, "records without an answer")


def active(c, node, suffix=".log", topic="t"):
    return sorted(glob.glob(os.path.join(c.log_dir(node, topic), "*" + suffix)))[-1]


def poke(path, at, data):
    with open(path, "r+b") as f:
        f.seek(at)
        f.write(data)


def damaged(story, hurt, victim=3):
    """hurt(c, rnd) with broker `victim` dead; afterwards it comes back and is equal to the others."""
    rnd = random.Random(SEED)
    print(f"    seed {SEED}", flush=True)
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2, segment_bytes=1048576)
        for _ in range(story):
            fill(c)
            before = values(c, "t")
            c.kill(victim)
            hurt(c, rnd)
            fill(c, 10)
            c.restart(victim)
            c.wait_isr("t", [1, 2, 3])
            fill(c, 5)
            expect_eq(values(c, "t")[:len(before)], before, "the records from before")
            equal_replicas(c, "t")


@test
def a_torn_tail_is_cut_and_fetched_again():
    def hurt(c, rnd):
        path = active(c, 3)
        size = os.path.getsize(path)
        kind = rnd.randrange(4)
        if kind == 0:
            with open(path, "ab") as f:
                f.write(rnd.randbytes(rnd.randrange(1, 5000)))
        elif kind == 1:
            os.truncate(path, rnd.randrange(max(size - 8000, 0), size))
        elif kind == 2:
            with open(path, "ab") as f:
                f.write(b"\0" * rnd.randrange(1, 9000))
        else:
            with open(path, "rb") as f:
                head = f.read(rnd.randrange(10, 3000))
            with open(path, "ab") as f:
                f.write(head)
    damaged(6, hurt)


@test
def flipped_bits_in_a_follower_are_found_and_fetched_again():
    def hurt(c, rnd):
        path = active(c, 3)
        at = rnd.randrange(os.path.getsize(path))
        with open(path, "rb") as f:
            f.seek(at)
            was = f.read(1)[0]
        poke(path, at, bytes([was ^ (1 << rnd.randrange(8))]))
    damaged(6, hurt)


@test
def a_damaged_last_header_is_found_after_a_clean_stop():
    batches, positions = 5, {"offset": 5, "length": 9, "delta": 24}
    with Cluster() as c:
        p = producer(c)
        for topic in positions:
            c.create(topic, [[1, 2, 3]], min_insync_replicas=3)
        c.create("alone", [[3]])
        positions["alone"] = positions["offset"]
        for topic in [*positions] * batches:
            send_ok(p, topic, b"x")
        c.weir("local", "down")
        for topic, position in positions.items():
            path = active(c, 3, topic=topic)
            poke(path, os.path.getsize(path) // batches * (batches - 1) + position, b"\1")
        c.weir("local", "up", "--timeout", "2s", check=False)
        c.refresh()
        for topic in positions:
            wait_for(lambda t=topic: glob.glob(c.log_dir(3, t) + "/*.corrupt"), 20, f"the last batch of {topic} to be set aside")
        wait_for(lambda: c.partition("alone")["leader"] < 0, 20, "the only replica to wait for the operator")
        preview = c.json("leaders", "elect", "alone-0", "--unclean", check=False)["items"]
        expect_eq([row["lost"] for row in preview], [None], "the loss, which no replica can count")
        c.weir("leaders", "elect", "alone-0", "--unclean", "--allow-data-loss")
        expect_eq(len(values(c, "alone")), batches - 1, "records of the only replica")
        for topic in positions.keys() - {"alone"}:
            c.wait_isr(topic, [1, 2, 3])
            equal_replicas(c, topic)


@test
def a_loss_is_not_exact_if_the_only_complete_replica_is_damaged():
    """Broker 2 has fallen behind.  The preview reads the files of whichever broker is down."""
    def preview_loss():
        wait_for(lambda: c.partition("t")["leader"] < 0, 20, "the partition to wait for the operator")
        return [row["lost"] for row in c.json("leaders", "elect", "t-0", "--unclean", "--dir", c.dir, check=False)["items"]]

    with Cluster() as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        p = producer(c)
        send_ok(p, "t", b"x")
        c.kill(2)
        c.wait_isr("t", [1])
        for _ in range(4):
            send_ok(p, "t", b"x")
        os.kill(c.nodes[1]["pid"], signal.SIGTERM)
        wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 60, "broker 1 to stop")
        c.weir("local", "restart", "2", "--timeout", "2s", check=False)
        c.refresh()
        expect_eq(preview_loss(), [4], "the loss while the files of broker 1 are whole")
        poke(active(c, 1), os.path.getsize(active(c, 1)) // 5 * 4 + 9, b"\1")
        losses = preview_loss()
        c.kill(2)
        c.weir("local", "restart", "1", "--timeout", "2s", check=False)
        c.refresh()
        wait_for(lambda: not c.partition("t")["elr"], 20, "broker 1 to report its damage")
        expect_eq(losses + preview_loss(), [None, None], "the loss with damaged files, and after their broker has started")


@test
def a_damaged_offset_is_not_taken_for_a_gap_of_compaction():
    batches = 5
    with Cluster() as c:
        p = producer(c)
        for topic, stop in (("killed", lambda: c.kill(3)), ("stopped", lambda: c.weir("local", "down"))):
            c.create(topic, [[1, 2, 3]], cleanup_policy="compact")
            for key in range(batches):
                p.produce(topic, b"x", str(key))
                expect_eq(p.flush(30), 0, "records without a response")
            stop()
            path = active(c, 3, topic=topic)
            poke(path, os.path.getsize(path) // batches * (batches - 1) + 5, b"\1")
            c.weir("local", "up")
            c.refresh()
            wait_for(lambda t=topic: c.log_bytes(3, t) == c.log_bytes(1, t), 30, f"the last batch of {topic} to be fetched again")
            c.wait_isr(topic, [1, 2, 3])
        expect(glob.glob(c.log_dir(3, "stopped") + "/*.corrupt"), "the start after a clean stop found no damage")


@test
def no_consumer_skips_the_missing_end_of_a_closed_segment():
    with Cluster() as c:
        p, wanted = producer(c), [os.urandom(400000) for _ in range(5)]    # two fill a segment
        for policy in ("delete", "compact"):
            c.create(policy, [[1, 2, 3]], cleanup_policy=policy, segment_bytes=1048576)
            for key, value in enumerate(wanted):
                p.produce(policy, value, str(key))
                expect_eq(p.flush(30), 0, "records without a response")
        c.weir("local", "down")
        for policy, kept in (("delete", 0), ("compact", 1)):
            path = os.path.join(c.log_dir(3, policy), f"{2:020}.log")
            os.truncate(path, os.path.getsize(path) // 2 * kept)
        c.weir("local", "up")
        c.refresh()
        for policy in ("delete", "compact"):
            c.wait_isr(policy, [1, 2, 3])
            c.weir("leaders", "elect", f"{policy}-0", "--to", "3")
            expect_eq([wanted.index(value) for value in values(c, policy)], list(range(5)), "the records")


@test
def damaged_leader_epochs_are_found_although_no_crc_covers_them():
    batches, epoch_position = 5, 12
    # The batches have epoch 0.  A topic that broker 3 leads gets epoch 1 when that broker is killed.
    cases = {"first": (1, 0, 4), "middle": (1, 2, 4), "last": (1, 4, 1 << 30), "negative": (1, 2, -1 << 31),
             "leader": (3, 4, 64), "existing": (3, 2, 1)}
    with Cluster() as c:
        p = producer(c)
        for topic, (leader, _, _) in cases.items():
            c.create(topic, [[leader, 2, 4 - leader]], min_insync_replicas=3)
            for _ in range(batches):
                send_ok(p, topic, b"x")
        wait_for(lambda: all(os.path.exists(c.log_dir(3, t) + "/leader-epoch-checkpoint") for t in cases), 20, "the epoch files")
        c.kill(3)
        for topic, (_, batch, epoch) in cases.items():
            path = active(c, 3, topic=topic)
            poke(path, os.path.getsize(path) // batches * batch + epoch_position, epoch.to_bytes(4, "big", signed=True))
            c.wait_isr(topic, [1, 2])
        c.restart(3)
        for topic in cases:
            c.wait_isr(topic, [1, 2, 3])
            send_ok(p, topic, b"y")
            expect_eq(values(c, topic), [b"x"] * batches + [b"y"], topic)
            equal_replicas(c, topic)


@test
def lost_and_broken_side_files_are_made_again():
    def hurt(c, rnd):
        d = c.log_dir(3, "t")
        data = os.path.dirname(d)
        paths = [p for p in glob.glob(d + "/*") + glob.glob(data + "/*checkpoint*")
                 if not p.endswith((".log", "partition.metadata"))]
        for path in rnd.sample(paths, min(len(paths), 4)):
            kind = rnd.randrange(4)
            size = os.path.getsize(path)
            if kind == 0:
                os.unlink(path)
            elif kind == 1:
                os.truncate(path, 0)
            elif kind == 2:
                with open(path, "wb") as f:
                    f.write(rnd.randbytes(size + 7))
            elif size:
                poke(path, rnd.randrange(size), rnd.randbytes(1))
    damaged(6, hurt)


@test
def a_leader_with_flipped_bits_gives_nobody_wrong_records():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        fill(c, 40)
        before = values(c, "t")
        path = active(c, 1)
        at = os.path.getsize(path) // 2
        with open(path, "rb") as f:
            f.seek(at)
            was = f.read(4)
        poke(path, at, bytes(b ^ 0x55 for b in was))
        c.kill(1)
        c.restart(1)
        c.wait_isr("t", [1, 2, 3])
        c.weir("leaders", "elect", "t", "--partition", "0", check=False)
        fill(c, 5)
        expect_eq(values(c, "t")[:len(before)], before, "the records from before")
        equal_replicas(c, "t")


def refuses(c, node, *words):
    """The node does not start, and says why in one sentence with these words."""
    seen = len(c.log_text(node))
    done = c.weir("local", "restart", str(node), "--timeout", str(int(3 * PATIENCE)), check=False, timeout=30)
    said = c.log_text(node)[seen:]
    expect(done.returncode != 0, f"node {node} started: {said}")
    for word in words:
        expect(word in said, f"{word!r} is not in what node {node} said: {said}")
    expect("ASSERT" not in said.upper() and "assertion" not in said, said)


def edit(path, old, new):
    with open(path) as f:
        text = f.read()
    expect(old in text, f"{path} has no {old!r}: {text}")
    with open(path, "w") as f:
        f.write(text.replace(old, new))


def meta_properties(c, node):
    return next(p for p in glob.glob(c.nodes[node]["dir"] + "/data/meta.properties"))


@test
def a_directory_of_another_node_or_cluster_is_refused():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"x")
        c.weir("local", "kill", "3")
        path = meta_properties(c, 3)
        shutil.copy(path, path + ".kept")
        edit(path, "node.id=3", "node.id=2")
        refuses(c, 3, "node 2", "node.id=3")
        shutil.copy(path + ".kept", path)
        with open(path) as f:
            cluster_id = next(line for line in f if line.startswith("cluster.id=")).strip()
        edit(path, cluster_id, "cluster.id=AAAAAAAAAAAAAAAAAAAAAA")
        refuses(c, 3, "AAAAAAAAAAAAAAAAAAAAAA", cluster_id.split("=")[1])
        for text in (b"", b"\xff\x00garbage", b"node.id=3\n"):
            with open(path, "wb") as f:
                f.write(text)
            refuses(c, 3, "meta.properties")
        os.rename(path + ".kept", path)
        c.restart(3)
        c.wait_isr("t", [1, 2, 3])


@test
def a_partitions_metadata_file_may_be_lost_or_broken():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"x")
        for text in (None, b"", b"version: 0\ntopic_id: garbage\n"):
            c.weir("local", "kill", "3")
            path = os.path.join(c.log_dir(3, "t"), "partition.metadata")
            os.unlink(path)
            if text is not None:
                with open(path, "wb") as f:
                    f.write(text)
            send_ok(producer(c), "t", b"y")
            c.restart(3)
            c.wait_isr("t", [1, 2, 3])
            equal_replicas(c, "t")


@test
def the_only_replica_keeps_its_records_without_its_metadata_file():
    with Cluster(1) as c:
        c.create("t", rf=1)
        p = producer(c)
        for _ in range(20):
            send_ok(p, "t", b"x")
        c.kill(1)
        os.unlink(os.path.join(c.log_dir(1, "t"), "partition.metadata"))
        c.restart(1)
        c.wait_leader("t")
        expect_eq(values(c, "t"), [b"x"] * 20, "its records")


@test
def two_brokers_with_one_id():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"x")
        c.weir("local", "kill", "3")
        conf = next(p for p in glob.glob(c.nodes[3]["dir"] + "/*.properties"))
        edit(conf, "node.id=3", "node.id=2")
        shutil.rmtree(os.path.join(c.nodes[3]["dir"], "data"))
        refuses(c, 3, "2")
        send_ok(producer(c), "t", b"y")
        expect_eq(sorted(c.partition("t")["isr"]), [1, 2], "ISR")


def metadata_log(c):
    boss = next(i for i, n in c.nodes.items() if n["role"] == "controller")
    files = [p for p in glob.glob(c.nodes[boss]["dir"] + "/data/**", recursive=True) if os.path.isfile(p)]
    logs = sorted(p for p in files if p.endswith(".log"))
    return boss, logs, files


@test
def the_metadata_logs_torn_tail_is_cut():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"x")
        for tail in (b"\0" * 100, os.urandom(77), b"\x01"):
            boss, logs, files = metadata_log(c)
            c.weir("local", "kill", str(boss))
            with open(logs[-1], "ab") as f:
                f.write(tail)
            c.restart(boss)
            c.weir("topics", "create", f"n{len(tail)}")
            send_ok(producer(c), "t", b"y")


@test
def a_metadata_log_damaged_in_the_middle_is_refused():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        for i in range(20):
            c.weir("topics", "create", f"n{i}")
        boss, logs, files = metadata_log(c)
        c.weir("local", "kill", str(boss))
        path = max(logs, key=os.path.getsize)
        with open(path, "rb") as f:
            kept = f.read()
        at = len(kept) // 3
        poke(path, at, bytes([kept[at] ^ 4]))
        refuses(c, boss, os.path.basename(path))
        with open(path, "wb") as f:
            f.write(kept)
        c.restart(boss)
        send_ok(producer(c), "t", b"x")


@test
def an_empty_controller_does_not_take_a_cluster_of_another_id():
    """A controller that lost its disk comes up as a new cluster: brokers with data must not obey."""
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"precious")
        boss, _, _ = metadata_log(c)
        data = os.path.join(c.nodes[boss]["dir"], "data")
        c.weir("local", "kill", str(boss))
        os.rename(data, data + ".kept")
        os.mkdir(data)
        c.weir("local", "restart", str(boss), check=False)
        wait_for(lambda: "--from-brokers" in c.log_text(1), 10, "broker 1 to advise the recovery")
        for node in (1, 2, 3):
            expect(os.path.isdir(c.log_dir(node, "t")), f"broker {node} lost its records")
        c.refresh()
        c.weir("local", "kill", str(boss))
        shutil.rmtree(data)
        os.rename(data + ".kept", data)
        c.restart(boss)
        for node in (1, 2, 3):
            if c.nodes[node]["state"] != "running":
                c.restart(node)
        wait_for(lambda: c.partition("t")["leader"] > 0, 20, "a leader")
        send_ok(producer(c), "t", b"again")
        expect_eq(values(c, "t"), [b"precious", b"again"], "records")


@test
def a_replica_whose_directory_was_removed_does_not_lead():
    """Its broker proves that nothing else is missing; a new replica, it would say, has nothing to lose.
    A checkpoint knows better."""
    with Cluster(conf={"replica.high.watermark.checkpoint.interval.ms": 50}) as c:
        c.create("t", [[2, 1, 3]], min_insync_replicas=2)
        fill(c)
        before = values(c, "t")
        checkpoint = os.path.join(os.path.dirname(c.log_dir(2, "t")), "replication-offset-checkpoint")
        wait_for(lambda: os.path.exists(checkpoint) and "t 0 60" in open(checkpoint).read(), 10, "a checkpoint")
        for node in (1, 2, 3):
            c.kill(node)
        shutil.rmtree(c.log_dir(2, "t"))
        for node in (2, 1, 3):
            c.restart(node)
        c.wait_isr("t", [1, 2, 3])
        expect(values(c, "t") == before, "what was acknowledged is not there any more")
        equal_replicas(c, "t")


@test
def an_old_copy_of_a_data_directory_does_not_lead():
    with Cluster() as c:
        c.create("t", [[2, 1, 3]], min_insync_replicas=2)
        fill(c, 10)
        data = os.path.dirname(c.log_dir(2, "t"))
        live.copy(data, data + ".copy")
        fill(c)
        before = values(c, "t")
        for node in (1, 2, 3):
            c.kill(node)
        os.rename(data, data + ".kept")
        os.rename(data + ".copy", data)
        for node in (2, 1, 3):
            c.restart(node)
        c.wait_isr("t", [1, 2, 3])
        expect(values(c, "t") == before, "what was acknowledged is not there any more")
        shutil.rmtree(data + ".kept")
        equal_replicas(c, "t")


@test
def what_a_deleted_topic_left_on_a_dead_broker_is_put_aside():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        c.create("gone", partitions=4)
        send_ok(producer(c), "gone", b"x")
        data = os.path.dirname(c.log_dir(3, "t"))
        c.kill(3)
        c.weir("topics", "delete", "gone", "--yes")
        c.restart(3)
        wait_for(lambda: len(glob.glob(os.path.join(data, "gone-*-stray"))) == 4, 10, "four strays")
        expect_eq(glob.glob(os.path.join(data, "gone-?")), [], "directories under the name")
        c.create("gone", partitions=4)
        send_ok(producer(c), "gone", b"y")
        expect_eq(values(c, "gone"), [b"y"], "records")


if __name__ == "__main__":
    main()
