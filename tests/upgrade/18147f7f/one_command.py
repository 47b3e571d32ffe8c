#!/usr/bin/env python3
"""one_command.py - weir cluster restart upgrades a cluster of this release."""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
from lib.cluster import PATIENCE, WEIR, Cluster, expect_eq, main, test
from lib.history import Load
from lib.rolled import HOSTS, list_nodes, read_steps, roll, spread_over_hosts, write_script
from lib.secure import Secure

OLD_WEIR = os.path.join(os.environ["RELEASED"], "build/debug/weir")


def read_versions(c):
    return {row["version"] for row in list_nodes(c).values()}


@test
def hosts_are_upgraded_under_load():
    c = Cluster(controllers=3)
    c.program = OLD_WEIR
    with c:
        spread_over_hosts(c)
        c.create("t", partitions=3, min_insync_replicas=2)
        c.weir("cluster", "features", "downgrade", "group.version=0")
        c.program = shutil.copy(WEIR, c.dir)
        expect_eq(read_versions(c), {"0.3.0 or older", None}, "the versions before")
        roll(c, write_script(c, "nodes=${nodes% *}"), "--wait", f"{10 * PATIENCE}s", code=1, shows="has not restarted")
        with Load(c, "t", partitions=3, rate=100) as load:
            load.progress(20)
            # Like a package, the command replaces the program that runs it.
            output = roll(c, write_script(c, f"cp {WEIR} weir.new && mv weir.new weir"), shows="group.version=1")
            load.progress(20)
        load.check()
        expect_eq(sorted(read_steps(c)[1:]), sorted(HOSTS), "the steps")
        expect_eq(read_versions(c), {c.json("version")["weir"]}, "the versions afterwards")
        c.weir("cluster", "features", "upgrade", *output.split("features upgrade")[1].splitlines()[0].split())


@test
def controllers_that_refuse_the_client_are_verified_at_the_end():
    c = Secure(1, controllers=3)
    c.program = OLD_WEIR
    with c:
        c.program = WEIR
        with open(c.path("sasl.properties"), "w") as f:
            f.writelines(f"{name}={value}\n".replace("ssl.ca.", "ssl.truststore.") for name, value in c.client().items())
        flags = ("--command-config", f.name)
        roll(c, f"{OLD_WEIR} local restart {{id}} --dir {c.dir}", *flags, code=3, shows="unknown whether controller")
        roll(c, f"{WEIR} local restart {{id}} --dir {c.dir}", *flags, shows="checked at the end")
        expect_eq(read_versions(c), {c.json("version")["weir"]}, "the versions afterwards")


if __name__ == "__main__":
    main()
