#!/usr/bin/env python3
"""mirror_gate.py - a mirror waits for the end of a rolling upgrade, and then keeps the release out."""
from downgrade import downgrade
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from rolling import Old


def create_mirror(c, source):
    c.program = WEIR
    return c.weir("mirror", "create", "m", "--from", source.bootstrap, "--topics", "copied",
                  "-b", c.brokers[1]["address"], check=False)


def expect_refusal(c, source, words, leader=None):
    """Nodes that were just restarted may have yet to connect, which is another refusal."""
    def is_refused():
        if leader:
            lead_quorum(c, leader)
        done = create_mirror(c, source)
        expect(done.returncode != 0, f"a mirror was created in spite of: {words}")
        return words in done.stderr
    wait_for(is_refused, 30, f"a refusal with '{words}'")


def lead_quorum(c, node):
    """A leader of this release refuses a successor that has not responded yet."""
    wait_for(lambda: c.weir("quorum", "status", check=False).returncode == 0, 30, "all voters to respond")
    c.weir("quorum", "transfer-leader", str(node))


def start_old(c, node):
    """Does not wait: the node is never ready."""
    c.program = Old.program
    c.weir("local", "restart", str(node), "--timeout", "1s", check=False)
    c.program = WEIR
    c.refresh()


def expect_finding(c, words):
    wait_for(lambda: words in c.weir("cluster", "health", check=False).stdout, 30, f"health to say '{words}'")


def has_topic(c, topic):
    return topic in [t["topic"] for t in c.json("topics", "list")["items"]]


@test
def a_mirror_needs_new_nodes_and_going_back_needs_its_topics_deleted():
    with Cluster(brokers=1) as source, Old(brokers=2, controllers=3) as c:
        source.create("copied", rf=1)
        send_ok(producer(source), "copied", b"first")
        c.create("own", rf=2)
        send_ok(producer(c), "own", b"before")
        expect_refusal(c, source, "upgrade every node")
        c.upgrade(1)
        expect_refusal(c, source, "upgrade every node")
        for node in 101, 102:
            c.upgrade(node)
        expect_refusal(c, source, "broker 2 is too old", leader=101)
        c.upgrade(2)
        expect_refusal(c, source, "controller 103 is too old", leader=101)
        c.upgrade(103)
        wait_for(lambda: create_mirror(c, source).returncode == 0, 30, "the mirror")
        wait_for(lambda: has_topic(c, "copied") and values(c, "copied") == [b"first"], 30, "the copy")

        start_old(c, 2)
        expect_finding(c, "broker 2 is too old")
        lead_quorum(c, 101)
        start_old(c, 103)
        expect_finding(c, "controller 103 is refused")
        for node in 2, 103:
            c.upgrade(node)
        for topic in "own", "copied":
            c.wait_isr(topic, [1, 2])

        c.weir("mirror", "failover", "m", "--yes")
        c.weir("mirror", "delete", "m", "--yes")
        c.weir("topics", "delete", "copied", "--yes")
        for node in 1, 101, 102, 103, 2:
            downgrade(c, node)
            c.wait_isr("own", [1, 2])
        c.create("later", rf=2)
        send_ok(producer(c), "own", b"after")
        expect_eq(values(c, "own"), [b"before", b"after"], "the cluster's own topic")


if __name__ == "__main__":
    main()
