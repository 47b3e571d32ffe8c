#!/usr/bin/env python3
"""No user gains a right, a name or a password as a side effect of a mirror or the trash."""
import contextlib
from pathlib import Path

from lib import mirror, web
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from mirror_security import NEXT_PASSWORD, PASSWORD, Source
from rights import ON, administer

DENIED = 5
ADMINISTERED = {**ON, "super.users": "User:ANONYMOUS"}


def is_allowed(c, *request):
    code = c.weir("acls", "test", *request, check=False).returncode
    expect(code in (0, DENIED), f"acls test {request}: exit code {code}")
    return code == 0


def expect_denied(c, words, *args):
    done = c.weir(*args, check=False)
    expect(done.returncode == DENIED and words in done.stderr, str(done))


def register_producer(c, name):
    call(c, "FindCoordinator", 1, key=name, key_type=1)
    return call(c, "InitProducerId", 0, transactional_id=name, transaction_timeout_ms=60000)["error_code"] == 0


@test
def mirrored_acls_apply_to_mirrored_resources_and_promote_names_a_denial():
    with mirror.pair(source_conf=ADMINISTERED, copy_conf=ADMINISTERED) as (source, copy):
        for c, name in ((source, "orders"), (copy, "own")):
            c.create(name, rf=1)
            c.weir("groups", "reset-offsets", f"app-{name}", name, "--to", "earliest", "--yes")
        wait_for(lambda: register_producer(copy, "app-own"), 60, "a local transactional id")
        for resource in ("topics/*", "groups/app-*", "transactions/app-*", "transactions/shop-*", "cluster"):
            source.weir("acls", "allow", "shop", "all", resource)
        source.weir("acls", "allow", "stranger", "read", "groups/hr-*")
        source.weir("acls", "deny", "*", "write", "topics/o*")
        copy.weir("acls", "allow", "local", "write", "topics/own")
        mirror.create(copy, source, "--acls", topics="orders")
        wait_for(lambda: is_allowed(copy, "shop", "read", "groups/app-orders"), 60, "the mirrored group's ACL")
        said = mirror.promote(copy).stderr
        expect("denies write on topics/orders to User:*" in said, said)
        for request in ("shop read topics/orders", "shop read groups/app-orders", "shop write transactions/shop-1",
                        "local write topics/own"):
            expect(is_allowed(copy, *request.split()), f"denied: {request}")
        for request in ("shop read topics/own", "shop read topics/later", "shop read groups/app-own", "shop create cluster",
                        "shop write transactions/app-own", "shop write topics/orders", "stranger read groups/hr-1"):
            expect(not is_allowed(copy, *request.split()), f"allowed: {request}")


def count_files_with(c, secret):
    n = 0
    for path in (path for node in c.nodes.values() for path in Path(node["dir"]).rglob("*")):
        with contextlib.suppress(FileNotFoundError):
            n += path.is_file() and secret.encode() in path.read_bytes()
    return n


@test
def replaced_and_deleted_credentials_leave_the_files_of_every_controller():
    with Source(brokers=1) as source, Cluster(1, mirror.CONF, controllers=3) as copy:
        source.add_user("reader", PASSWORD)
        source.add_user("next", NEXT_PASSWORD)
        mirror.create(copy, source, "--source-config", source.write_config())
        wait_for(lambda: count_files_with(copy, PASSWORD) == 3, 60, "each controller to store the password")
        copy.weir("mirror", "alter", "m", "--source-config", source.write_config(user="next", password=NEXT_PASSWORD))
        wait_for(lambda: count_files_with(copy, PASSWORD) == 0, 60, "the replaced password to be erased")
        copy.kill(103)
        copy.weir("mirror", "delete", "m", "--yes")
        wait_for(lambda: count_files_with(copy, NEXT_PASSWORD) == 1, 60, "the running controllers to erase the password")
        copy.weir("topics", "create", "later")
        for node in (101, 102):  # after a restart they can only send a snapshot
            copy.kill(node)
        copy.weir("local", "up")
        wait_for(lambda: count_files_with(copy, NEXT_PASSWORD) == 0, 60, "the returned controller to erase the password")
        copy.weir("topics", "describe", "later")


@test
def rights_on_the_cluster_neither_reveal_topics_and_quotas_nor_purge():
    with mirror.pair(copy_conf={**ON, **web.CONF}) as (source, c):
        def allow(operations, resource):
            administer(c, "acls", "allow", "ANONYMOUS", operations, resource)

        def read_views():
            views = [str(web.get_json(c, 1, path)) for path in ("/v1/mirrors", "/v1/cluster")]
            return [*views, str(mirror.describe(c)), c.weir("trash", "list").stdout]
        allow("all", "cluster")
        allow("all", "topics/*")
        for name in ("public", "payroll"):
            source.create(name, rf=1)
            c.create(f"{name}.old", rf=1)
            c.weir("topics", "delete", f"{name}.old", "--yes")
        c.weir("quotas", "set", "--user", "customer", "produce=7MB/s")
        mirror.create(c, source, topics="public|payroll")
        mirror.wait_topic_state(c, "payroll", "active")
        source.weir("topics", "delete", "payroll", "--yes")
        wait_for(lambda: all("payroll" in view for view in read_views()), 90, "each view to name the topic")

        administer(c, "acls", "remove", "ANONYMOUS", "--yes", "--force")
        allow("describe", "cluster")
        allow("describe", "topics/public*")
        views = read_views()
        expect("payroll" not in str(views) and all("public" in views[i] for i in (0, 2, 3)), str(views))
        expect("only the resources" in c.weir("trash", "list").stderr, "no note about the hidden entry")
        expect_denied(c, "AUTHORIZATION_FAILED", "trash", "list", "payroll.old")
        expect_denied(c, "describe-configs cluster", "quotas", "list")
        expect("customer" not in c.weir("events").stdout, "the events show a quota")

        allow("alter,describe-configs", "cluster")
        expect("customer" in c.weir("quotas", "list").stdout, "the quota is hidden")
        expect_denied(c, "AUTHORIZATION_FAILED", "trash", "purge", "public.old", "--yes")
        allow("delete", "topics/public*")
        expect_denied(c, "instead of --all", "trash", "purge", "--all", "--yes")
        c.weir("trash", "purge", "public.old", "--yes")
        allow("describe", "topics/*")
        expect_eq([item["topic"] for item in c.json("trash", "list")["items"]], ["payroll.old"], "the trash")


if __name__ == "__main__":
    main()
