#!/usr/bin/env python3
"""throttles.py - the rate that a throttled move achieves, beside the rate that was set.

    make perf-throttles

Moves 20 MB between brokers under a leader's and under a follower's throttle, and between two log
directories of one broker.
"""
import os
import sys
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import logdirs
from lib.cluster import Cluster, wait_for
from lib.wire import reassign, set_config
from reassign import BROKER, BYTES, PIECES, TOPIC, fill, finished

RATE = 4_000_000


def throttle_brokers(c: Cluster, side: str) -> Callable[[], None]:
    set_config(c, BROKER, "", **{f"{side}.replication.throttled.rate": RATE})
    set_config(c, TOPIC, "t", **{f"{side}.replication.throttled.replicas": "*"})

    def move() -> None:
        reassign(c, "t", {i: [2] for i in range(PIECES)})
        finished(c)
    return move


def throttle_directories(c: Cluster, dirs: list[str]) -> Callable[[], None]:
    set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=RATE)
    targets = {key: dirs[path == dirs[0]] for key, path in logdirs.where(c, 1, "t").items()}

    def move() -> None:
        for (topic, partition, _), path in targets.items():
            logdirs.move(c, 1, path, topic, [partition])
        wait_for(lambda: logdirs.where(c, 1, "t") == targets, 60, "the end of the moves")
    return move


def main() -> None:
    print("| throttle | set, MB/s | achieved, MB/s |\n|---|---|---|")
    for side in ("leader", "follower", "log directory"):
        with Cluster() as c:
            dirs = logdirs.two_dirs(c)[1]
            c.create("t", [[1]] * PIECES, min_insync_replicas=1)
            fill(c, "t")
            move = throttle_directories(c, dirs) if side == "log directory" else throttle_brokers(c, side)
            start = time.monotonic()
            move()
            print(f"| {side} | {RATE / 1e6:.1f} | {BYTES / (time.monotonic() - start) / 1e6:.1f} |")


if __name__ == "__main__":
    main()
