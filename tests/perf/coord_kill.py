#!/usr/bin/env python3
"""coord_kill.py - how long a group waits when its coordinator is killed.

    tests/perf/coord_kill.py [--kills N]

Three brokers.  One member sends heartbeats, and one commits offsets, each as fast as it is
answered; the coordinator gets a SIGKILL, again and again.  A gap is the time from the last answer
before it to the first one after it: to notice, to ask another broker for the new coordinator, and
to be answered by that.  Printed: the median, the 99th percentile and the longest, in milliseconds,
and the member's generation, which shall not change.  Gaps shall be below 200 ms."""
import argparse
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, Failed
from lib.msg import call_at

GROUP, RETRY_S, SETTLE_S = "g", .001, .5
NOT_HERE = (14, 15, 16)    # loading, not available, not the coordinator


class Client(threading.Thread):
    """Asks its coordinator the same thing all the time, and notes when it was answered."""

    def __init__(self, addresses, api, version, fields, code_of):
        super().__init__(daemon=True)
        self.addresses, self.at, self.over = addresses, addresses[0], False
        self.question, self.code_of, self.answered, self.wrong = (api, version, fields), code_of, [], None
        self.start()

    def find(self):
        for address in self.addresses:
            try:
                found = call_at(address, "FindCoordinator", 4, key_type=0, coordinator_keys=[GROUP])["coordinators"][0]
            except (OSError, Failed):    # its process is gone, or went with the question
                continue
            if found["error_code"] == 0:
                self.at = f"{found['host']}:{found['port']}"
                return

    def run(self):
        api, version, fields = self.question
        while not self.over:
            try:
                code = self.code_of(call_at(self.at, api, version, **fields))
            except (OSError, Failed):
                code = 16
            if code == 0:
                self.answered.append(time.monotonic())
            elif code in NOT_HERE:
                self.find()
                time.sleep(RETRY_S)
            else:
                self.wrong = f"{api}: error {code}"
                return

    def gap(self, since, until):
        if self.wrong:
            raise Failed(self.wrong)
        times = [t for t in self.answered if since <= t <= until]
        if len(times) < 2:
            raise Failed(f"{self.question[0]} was not answered any more")
        return 1000 * max(b - a for a, b in zip(times, times[1:]))


def join(address):
    fields = {"group_id": GROUP, "session_timeout_ms": 45000, "rebalance_timeout_ms": 60000, "member_id": "",
              "protocol_type": "consumer", "protocols": [{"name": "range", "metadata": b"\0\0\0\0\0\0\0\0\0\0"}]}
    joined = call_at(address, "JoinGroup", 2, **fields)
    who = {"group_id": GROUP, "generation_id": joined["generation_id"], "member_id": joined["member_id"]}
    call_at(address, "SyncGroup", 1, **who, assignments=[])
    return who


def say(what, gaps):
    gaps = sorted(gaps)
    p99 = gaps[-(len(gaps) // 100) - 1]    # 99 of 100 are no longer
    print(f"{what:>10}  p50 {gaps[len(gaps) // 2]:6.1f}   p99 {p99:6.1f}   longest {gaps[-1]:6.1f} ms", flush=True)


def main():
    a = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    a.add_argument("--kills", type=int, default=100)
    args = a.parse_args()
    with Cluster() as c:
        c.create("t")
        addresses = [b["address"] for b in c.brokers.values()]
        found = call_at(addresses[0], "FindCoordinator", 4, key_type=0, coordinator_keys=[GROUP])["coordinators"][0]
        who = join(f"{found['host']}:{found['port']}")
        offsets = [{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 7, "committed_metadata": ""}]}]
        beats = Client(addresses, "Heartbeat", 1, who, lambda r: r["error_code"])
        commits = Client(addresses, "OffsetCommit", 7,
                         {"group_id": GROUP, "generation_id_or_member_epoch": who["generation_id"],
                          "member_id": who["member_id"], "topics": offsets},
                         lambda r: r["topics"][0]["partitions"][0]["error_code"])
        gaps = {"heartbeats": [], "commits": []}
        for _ in range(args.kills):
            time.sleep(SETTLE_S)
            leader = next(k for k, b in c.brokers.items() if b["address"].split(":")[1] == beats.at.split(":")[1])
            since = time.monotonic() - SETTLE_S / 2
            c.kill(leader)
            time.sleep(2 * SETTLE_S)
            gaps["heartbeats"].append(beats.gap(since, time.monotonic()))
            gaps["commits"].append(commits.gap(since, time.monotonic()))
            c.restart(leader)
            c.wait_isr("__consumer_offsets", list(c.brokers), ord(GROUP) % 50)
        beats.over = commits.over = True
        print(f"{args.kills} kills; still generation {who['generation_id']}")
        for what, v in gaps.items():
            say(what, v)


main()
