#!/usr/bin/env python3
"""java_crowd.py - nobody waits for ever: many transactional producers of the Java client while nodes are killed.

A transaction that hangs is rare.  Among forty producers every kill meets one at each of its steps.
With LOG=DEBUG KEEP=1 the clients' whole log stays in crowd.out."""
import os
import random
import subprocess
import time

from apps.fetch import APPS
from apps.jvm import JAVA
from apps.story import PATIENCE, Cluster, expect_eq, main, test, wait_for

KILLS, SEED, PRODUCERS = int(os.environ.get("KILLS", 100)), int(os.environ.get("SEED", 1)), 40
PATIENCE_S = 20     # less than the client's request.timeout.ms


@test
def no_kill_leaves_a_transaction_waiting():
    rand = random.Random(SEED)
    with Cluster(controllers=3) as c, open(os.path.join(c.dir, "crowd.out"), "w+") as out:
        subprocess.run(["javac", "-proc:none", "-nowarn", *JAVA[-2:], "-d", c.dir, f"{APPS}/Crowd.java"], check=True, timeout=300)
        c.create("out", partitions=6)
        crowd = subprocess.Popen([*JAVA[:-1], f"{JAVA[-1]}:{c.dir}", "Crowd", c.bootstrap, str(PRODUCERS),
                                  str(int(PATIENCE_S * PATIENCE))], stdin=subprocess.PIPE, stdout=out, stderr=out)
        try:
            wait_for(lambda: len(c.json("txn", "list")["items"]) == PRODUCERS, 60, "the producers")
            for _ in range(KILLS):
                if crowd.poll() is not None:
                    break
                node = rand.choice([*c.nodes, *c.brokers])
                c.kill(node)
                time.sleep(rand.random() / 2)
                c.restart(node)
                time.sleep(rand.random())
            crowd.stdin.close()
            expect_eq(crowd.wait(120 * PATIENCE), 0, f"exit code, with {c.weir('txn', 'list', check=False).stdout}")
        finally:
            crowd.kill()
        out.seek(0)
        print(out.readlines()[-1], end="")


main()
