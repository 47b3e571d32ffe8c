#!/usr/bin/env python3
"""console.py - /console in a real browser.  SHOTS=DIR keeps pictures of it."""
import contextlib
import functools
import json
import os
import pathlib
import re
import shlex
import sys
import urllib.parse

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from kit.browser import ENTER, ESCAPE, LEFT, TAB, Browser
from kit.watched import CONTROLLER, TOP, add_share_group, address, get, give_news, watched
from lib import mirror
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, expect, expect_eq, free_base_port, main, test, wait_for
from lib.members import consumer
from lib.schema_registry import SchemaRegistry, encode_avro_long, encode_avro_text, frame
from lib.secure import Secure
from lib.share_consumer import RELEASE, SHARE_CONF, ShareConsumer

EVIL = "<img src=x onerror=window.hit=1>"
ROWS = 'return [...document.querySelectorAll(".row")].map((r) => r.innerText.replace(/\\s+/g, " ").trim())'
SMALL = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
AT_EXIT = contextlib.ExitStack()


@functools.cache
def start_browser():
    return AT_EXIT.enter_context(Browser(free_base_port()))


@contextlib.contextmanager
def page():
    """All tests share one browser.  A test fails if its page had a script error."""
    b = start_browser()
    b.resize(1280, 900)
    b.dark(False)
    b.errors()
    try:
        yield b
    finally:
        b.open("about:blank")
        errors = b.errors()
        print(*errors, sep="\n", end="\n" if errors else "")
    expect_eq(errors, [], "script errors")


def shot(b, name):
    if os.environ.get("SHOTS"):
        b.shot(os.path.join(os.environ["SHOTS"], f"{name}.png"))


def text(b, selector):
    return b.run(f"return document.querySelector({selector!r})?.innerText ?? ''")


def shows(b, selector, *phrases):
    for phrase in phrases:
        wait_for(lambda phrase=phrase: phrase in " ".join(text(b, selector).split()), 60, f"{phrase} in {selector}")


def tab_to(b, name):
    wait_for(lambda: b.keys(TAB) or name in b.run("const e = document.activeElement; return [e.id, e.innerText]"), 60, name)


def visit(b, path, *phrases):
    """Opens a view by its URL, and waits until it shows the phrases."""
    b.run(f"document.getElementById('view').replaceChildren(); location.hash = {path!r}")
    shows(b, "#view", *phrases)


def check_layout(b, name):
    """Markup stays text, and the page is no wider than a desktop's or a phone's screen."""
    expect_eq(b.run("return [window.hit, document.querySelectorAll('img').length]"), [None, 0], f"text that became markup in {name}")
    for width, height, suffix in ((360, 800, "-phone"), (1280, 900, "")):
        b.resize(width, height)
        expect(b.run("return document.documentElement.scrollWidth") <= width, f"{name} is wider than {width} pixels")
        expect(b.run("const e = document.getElementById('sections'); return e.scrollWidth <= e.clientWidth"), "a section is clipped")
        shot(b, name + suffix)


def replace_response(b, route, script):
    """From now on the page gets the result of the script for that route, which is quicker than a large cluster."""
    b.run(f"""const real = window.fetch, body = JSON.stringify({script});
        window.fetch = async (url, options) => url.includes("/v1/{route}?") ? new Response(body) : real(url, options);""")


@test
def page_shows_the_cluster_as_it_is_now():
    with watched(controller_conf=NEVER_FENCED) as c, page() as b:
        give_news(c, group=EVIL)
        b.open(f"http://{address(c, 2)}/console")
        b.run("window.first = 1")
        wait_for(lambda: text(b, "#verdict") == "HEALTHY" and "orders-0 L s s" in b.run(ROWS), 20, "the cluster")
        wait_for(lambda: EVIL in text(b, "#groups"), 20, "the group")
        expect_eq(b.run("return [window.hit, document.querySelectorAll('img').length]"), [None, 0], "text that became markup")
        shot(b, "healthy")
        wait_for(lambda: "orders" in text(b, "#events"), 20, "the timeline")
        c.kill(1)
        wait_for(lambda: text(b, "#verdict") == "DEGRADED" and "orders-0 ! L s 1 out of sync" in b.run(ROWS),
                 20, "the new leader")
        wait_for(lambda: "orders-0 leader 2" in text(b, "#events"), 10, "the event")
        expect_eq(b.run("return window.first"), 1, "a page that was not loaded again")
        expect("weir brokers describe 1" in text(b, "#next"), "no word about what to do next")
        shot(b, "degraded")
        b.dark(True)
        shot(b, "dark")
        b.dark(False)
        b.run("document.getElementById('when').focus()")
        wait_for(lambda: b.keys(LEFT) or "orders-0 L s s" in b.run(ROWS), 10, "the cluster as it was")
        expect("fenced" not in text(b, "#brokers") and text(b, "#moment").startswith("as at"), "brokers of the past")
        shot(b, "past")
        b.call("/refresh", {})
        shows(b, "#moment", "as at")
        wait_for(lambda: "orders-0 L s s" in b.run(ROWS), 20, "the same past after a reload")
        b.keys(ESCAPE)
        expect("orders-0 ! L s 1 out of sync" in b.run(ROWS), "no way back to now")
        b.resize(390, 800)
        expect_eq(b.run("return document.documentElement.scrollWidth"), 390, "width on a phone")
        shot(b, "phone")
        visit(b, "/topics", "2 under-replicated")
        visit(b, "/brokers", "Broker 1fenced", "This broker reports no figures", "free of")
        check_layout(b, "brokers-degraded")


@test
def a_partition_is_looked_into_and_changed_by_keyboard():
    with watched({"http.actions.enable": "true"}, controller_conf=NEVER_FENCED) as c, page() as b:
        c.create("orders", [[1, 2, 3]], retention_ms=86400000)
        p = producer(c)
        for _ in range(5):
            send_ok(p, "orders", "x")
        c.weir("brokers", "fence", "1")
        for _ in range(2):
            send_ok(p, "orders", "x")
        b.open(f"http://{address(c, 3)}/console")
        tab_to(b, "Unfence …")
        b.keys(ENTER)
        expect_eq(text(b, "#command"), "weir brokers unfence 1", "the command")
        shot(b, "action")
        b.keys(TAB + TAB + ENTER)
        shows(b, "#verdict", "HEALTHY")
        b.keys(ESCAPE + "/ord")
        tab_to(b, "orders-0")
        b.keys(ENTER)
        shows(b, "#leaders", "Broker 2 1 5 still broker 1: fenced by an operator")
        shows(b, "#configs", "retention.ms 86400000")
        shot(b, "partition")
        # No config takes such a value, so the refusal shows it.
        b.click("#partition-setting")
        b.keys(f"cleanup.policy={EVIL}" + ENTER + TAB + TAB + ENTER)
        expect_eq(text(b, "#command"), f"weir configs set topics/orders 'cleanup.policy={EVIL}'", "the command")
        shows(b, "#outcome", EVIL)
        b.keys(ESCAPE)
        expect_eq(b.run("return [window.hit, document.querySelectorAll('img').length]"), [None, 0], "text that became markup")
        tab_to(b, "elect")
        b.keys(ENTER + TAB + TAB + ENTER)
        shows(b, "#leaders", "Broker 1 2 7 still preferred election")
        b.keys(ESCAPE)
        b.resize(390, 800)
        expect(b.run("return document.getElementById('partition').scrollWidth") <= 390, "too wide for a phone")
        shot(b, "partition-phone")
        b.call("/refresh", {})
        shows(b, "#leaders", "Broker 1 2 7 still preferred election")
        tab_to(b, "Messages")
        b.keys(ENTER)
        shows(b, "#progress", "7 messages")


SCROLL = """return (async () => {
    const took = [];
    for (let i = 1, last = await new Promise(requestAnimationFrame); i <= 100; i++) {
        document.getElementById("grid").scrollTop = 28 * 50 * i;
        const now = await new Promise(requestAnimationFrame);
        took.push(now - last);
        last = now;
    }
    return took.sort((a, b) => a - b);
})()"""


@test
def many_partitions_are_few_rows():
    with watched(brokers=1) as c, page() as b:
        b.open(f"http://{address(c, CONTROLLER)}/#/topics")
        shows(b, "#view", "Only a broker's console has this page")
        expect_eq(text(b, "#sections"), "Overview", "the sections of a controller")
        replace_response(b, "partitions", """{ metadata_offset: %d, topics: [{ name: "t",
            partitions: Array(10000).fill({ leader: 1, replicas: [1], isr: [1] }) }] }"""
                         % json.loads(get(c, CONTROLLER, "/v1/cluster"))["metadata_offset"])
        b.click("#sections a")
        shows(b, "#counted", "10,000")
        expect(b.run("return document.querySelectorAll('.row').length") < 100, "rows out of sight are in the page")
        frames = b.run(SCROLL)
        print(f"frames while 10,000 partitions scroll: {frames[50]:.0f} ms in the middle, {frames[95]:.0f} ms 95 %")
        wait_for(lambda: "t-5000 L" in b.run(ROWS), 10, "the row in the middle")
        b.keys("/t-77")
        expect_eq(text(b, "#counted"), "111", "partitions that fit")
        b.open(f"http://{address(c, 1)}/#/transactions")
        shows(b, "#view", "No transaction is open")
        replace_response(b, "topics", """{ whole: true, time_ms: 1, brokers: [1], topics: Array.from({ length: 10000 }, (_, i) =>
            ({ name: `t${i}`, partition_count: 1, replication_factor: 1, without_size: 0, bytes: i })) }""")
        replace_response(b, "groups", """{ whole: true, groups: Array.from({ length: 1000 }, (_, i) =>
            ({ group: `g${i}`, state: "Empty", members: 0, status: i ? "stopped" : "current", lag: i, without_end: +(i < 2) })) }""")
        visit(b, "/topics?sort=-Size&page=2", "Page 2 of 200", "t9949")
        expect_eq(b.run("return document.querySelectorAll('#view tbody tr').length"), 50, "rows in the page")
        visit(b, "/groups", "Page 1 of 20", "g999")
        b.keys("/g77")
        shows(b, "#view", "11 of 1,000")
        expect_eq(b.run("return location.hash"), "#/groups?q=g77", "the filter in the URL")
        visit(b, "/groups?sort=Lag", "g0 Empty 0 – – unknown", "g1 Empty 0 ≥ 1", "g2 Empty 0 2")


ORDER = '{"order":%d,"id":9007199254740993123,"total":1.10,"items":["tea","a \\"b\\", {c}"],"notes":{}}'


def send_orders(p, first, end):
    for i in range(first, end):
        p.produce("orders", ORDER % i, key=f"customer-{i % 7}", partition=i % 3, headers={"via": "shop"})
    expect_eq(p.flush(60), 0, "unsent records")


@test
def topics_are_listed_searched_and_followed():
    with watched(SMALL, brokers=2, controller_conf=NEVER_FENCED) as c, page() as b:
        c.create("orders", [[1, 2], [2, 1], [1, 2]], retention_ms=86400000, min_insync_replicas=1)
        c.create("customers", partitions=70, rf=1, cleanup_policy="compact")
        c.create("long-" * 40, rf=1)
        p = producer(c, linger_ms=20)
        send_ok(p, "orders", "x" * 20000 + "needle")
        send_orders(p, 0, 900)
        send_ok(p, "orders", EVIL, key=EVIL, headers={EVIL: EVIL})
        send_ok(p, "orders", b"\0\1\xff", partition=1)
        for i in range(70):
            p.produce("customers", "x", key="k", partition=i)
        expect_eq(p.flush(60), 0, "unsent records")
        txn = producer(c, transactional_id=EVIL, transaction_timeout_ms=600000)
        txn.init_transactions(120)
        txn.begin_transaction()
        send_ok(txn, "orders", "dropped", partition=2)
        txn.abort_transaction(120)
        txn.begin_transaction()
        send_ok(txn, "orders", "undecided", partition=2)

        b.open(f"http://{address(c, 2)}/console#/topics")
        shows(b, "#view", "orders 3 2", "KiB", "24 h", "compacted")

        def has_rate():
            send_ok(p, "long-" * 40, "x")
            return re.search(r"[1-9][\d.,]* (Ki)?B/s", text(b, "#view"))
        wait_for(has_rate, 60, "a rate")
        check_layout(b, "topics")
        tab_to(b, "orders")
        b.keys(ENTER)
        shows(b, "#view", "End offset", "Broker 2 21 0 301", "peak")
        check_layout(b, "topic")
        tab_to(b, "Messages")
        b.keys(ENTER)
        shows(b, "#messages", EVIL, "hex 00 01 ff", "aborteddropped")
        shows(b, "#progress", "an open transaction holds back newer records (partition 2)")
        b.run("document.querySelectorAll('#messages li:nth-child(-n+4) details').forEach((d) => d.open = true)")
        shows(b, "#messages", f"header {EVIL} {EVIL}", '"id": 9007199254740993123, "total": 1.10, "items": [ "tea", "a \\"b\\", {c}" ], "notes": {} }')
        check_layout(b, "messages")
        b.keys("/NEEDLE" + ENTER)
        shows(b, "#progress", "1 message · 904 records searched · reached the start")
        b.call("/back", {})
        shows(b, "#messages", EVIL)
        b.call("/forward", {})
        b.call("/refresh", {})
        shows(b, "#progress", "1 message · 904 records searched")
        visit(b, "/topics/orders/messages?partition=1&from=offset&at=100", "50 messages", '"order":301,')
        b.click("#more")
        shows(b, "#progress", "100 messages")
        visit(b, "/topics/customers/messages?from=time&at=0", "70 messages · reached the end")
        visit(b, "/topics/orders/messages?partition=9", "no partition 9")
        visit(b, "/topics/orders/messages?text=fresh", "0 messages", "reached the start")
        b.click("#live")
        for number in (0, 1):
            send_ok(p, "orders", f"fresh {number}", partition=number)
            shows(b, "#messages li", f"fresh {number}")
        shows(b, "#progress", "2 messages", "following")

        visit(b, "/transactions", EVIL, "Ongoing", "orders 2")
        check_layout(b, "transactions")
        visit(b, "/topics/orders/configs", "86400000 24 h topic overrides default: 604800000")
        check_layout(b, "configs")
        visit(b, "/brokers", "Broker 2", "free of", "peak")
        check_layout(b, "brokers")
        visit(b, "/brokers/1?q=node.id", "1 properties file")
        check_layout(b, "broker-configs")
        for path in (f"/topics/{urllib.parse.quote(EVIL)}", "/groups/%zz", "/nowhere"):
            visit(b, path, "There is no such")
            check_layout(b, "missing")


def run_action(b, outcome):
    """Submits the view's form and runs its action; returns the command that the dialog offers."""
    b.click("#view .primary")
    b.click("#run")
    shows(b, "#outcome", outcome)
    command = text(b, "#command")
    shot(b, "outcome")
    b.click("#cancel")
    return command


@test
def a_topic_is_created_written_and_counted():
    with watched({**SMALL, "http.actions.enable": "true"}, brokers=1, controllers=3, controller_conf=NEVER_FENCED) as c, page() as b:
        b.open(f"http://{address(c, 1)}/console#/topics")
        tab_to(b, "New topic")
        b.keys(ENTER)
        tab_to(b, "topic")
        b.keys(f"orders{TAB}2{TAB}{TAB}retention.ms=86400000")
        check_layout(b, "create")
        expect_eq(run_action(b, "was created"), "weir topics create orders -p 2 -c retention.ms=86400000", "the command")
        run_action(b, "exists")
        visit(b, "/topics/orders/produce", "Headers")
        b.click("#key")
        b.keys(f"it's{TAB}1{TAB}a/b{ENTER}{EVIL}{TAB}source=a=b")
        check_layout(b, "produce")
        command = shlex.split(run_action(b, "partition 1 at offset 0"))
        piped = pathlib.Path(c.dir, "record.json")
        piped.write_text(command[2])
        c.weir(*command[5:], str(piped))
        records = [json.loads(line) for line in c.weir("topics", "consume", "orders", "-o", "jsonl").stdout.splitlines()]
        expect_eq([(r["partition"], r["key"], r["value"], r["headers"]) for r in records],
                  [(1, "it's", f"a/b\n{EVIL}", [{"key": "source", "value": "a=b"}])] * 2, "the records of the form and of its command")
        reader = consumer(c, EVIL)
        reader.commit(offsets=[TopicPartition("orders", 1, 1)], asynchronous=False)
        reader.close()
        visit(b, "/topics/orders", "Partitions 2 Replicas 1 Records 2", "24 h", f"{EVIL} Empty 0 1")
        check_layout(b, "topic-readers")

        visit(b, "/overview")
        shows(b, "#controllers", "active", "standby")
        standby = int(wait_for(lambda: re.search(r"(10\d) standby", text(b, "#controllers")), 60, "a standby")[1])
        c.kill(standby)
        shows(b, "#controllers", f"{standby} silent")
        p = producer(c)

        def has_rate():
            send_ok(p, "orders", "x")
            return re.search(r"Records in\s+[1-9]", text(b, "#traffic"))
        wait_for(has_rate, 60, "the cluster's throughput")
        check_layout(b, "overview")


@test
def records_are_decoded_and_their_markup_stays_text():
    with SchemaRegistry() as registry, watched({"schema.registry.url": registry.url}, brokers=1) as c, page() as b:
        fields = [{"name": "name", "type": "string"}, {"name": "id", "type": "long"}]
        avro = registry.register("people-value", {"type": "record", "name": "Person", "fields": fields})
        proto = registry.register("people-value", 'syntax = "proto3"; message Person { string nick = 1; }', "PROTOBUF")
        plain = registry.register("people-value", {"type": "object"}, "JSON")
        c.create("people", rf=1)
        p = producer(c)
        send_ok(p, "people", frame(avro, encode_avro_text(EVIL) + encode_avro_long(9007199254740993)), key=(4711).to_bytes(8, "big"))
        send_ok(p, "people", frame(proto, bytes([0, 10, len(EVIL)]) + EVIL.encode()))
        send_ok(p, "people", frame(plain, json.dumps({EVIL: "Müller"}).encode()), key="")
        send_ok(p, "people", frame(99, b"\2" + EVIL.encode()))
        b.open(f"http://{address(c, 1)}/console#/topics/people/messages")
        shows(b, "#progress", "4 messages · 1 record not decoded")
        b.run("document.querySelectorAll('#messages details').forEach((d) => d.open = true)")
        shows(b, "#messages", f'"name": "{EVIL}", "id": 9007199254740993 }} AVRO · schema 1', f'"nick": "{EVIL}" }} PROTOBUF',
              f'"{EVIL}": "Müller"', "key 4711 int64", f"{EVIL} undecoded · schema 99")
        check_layout(b, "decoded")
        for word in ("9007199254740993", "4711", "nick", "MÜLLER"):
            visit(b, f"/topics/people/messages?text={word}", "1 message · 4 records searched · 1 record not decoded")


@test
def a_mirror_shows_its_lag_and_its_stopped_partitions():
    with watched(SMALL, brokers=1) as source, watched(SMALL, brokers=1) as c, page() as b:
        b.open(f"http://{address(c, 1)}/#/mirrors")
        shows(b, "#view", "There are no mirrors")
        source.create("orders", partitions=3, rf=1)
        p = producer(source)
        send_orders(p, 0, 30)
        mirror.create(c, source, name="east", topics=f"orders|{EVIL}", groups=EVIL)
        mirror.wait_caught_up(c, source, "orders")
        shows(b, "#view", f"east from {source.bootstrap} 0 0 B", "active")
        c.weir("mirror", "pause", "east")
        for partition in range(3):
            mirror.wait_partition_state(c, "orders", "idle", partition, name="east")
        send_orders(p, 30, 60)
        shows(b, "#view", f"east from {source.bootstrap} 30")
        source.weir("topics", "trim", "orders-1", "--before", "latest", "--yes")
        c.weir("mirror", "resume", "east")
        shows(b, "#view", "orders-1 the source deleted offsets 10 to 19", "1 stopped")
        check_layout(b, "mirrors")
        tab_to(b, "orders")
        b.keys(ENTER)
        shows(b, "#view", "Read-only in mirror east")
        visit(b, "/topics", "ordersread-only")


@test
def a_group_is_watched_and_reset():
    with watched({**SMALL, "http.actions.enable": "true"}, brokers=2, controller_conf=NEVER_FENCED) as c, page() as b:
        group = f"{EVIL}/?#"
        c.create("orders", [[1], [2], [1]])
        p = producer(c)
        send_orders(p, 0, 30)
        reader = consumer(c, group, client_id=EVIL, session_timeout_ms=300000, max_poll_interval_ms=600000)
        reader.subscribe(["orders"])
        wait_for(lambda: reader.poll(0.1), 60, "the consumer to read")
        reader.commit(offsets=[TopicPartition("orders", i, 4) for i in range(3)], asynchronous=False)
        b.open(f"http://{address(c, 1)}/#/groups")
        shows(b, "#groups", f"{group} Stable 1 18")
        check_layout(b, "groups")
        b.click("#groups a")
        shows(b, "#view", f"orders-1 {EVIL} 4 10 6", "orders 0–2 18")
        send_orders(p, 30, 60)
        shows(b, ".chart", "Lag in records 48", "peak 48")
        check_layout(b, "group")
        b.dark(True)
        shot(b, "group-dark")
        b.dark(False)
        tab_to(b, "Reset offsets")
        b.keys(ENTER)
        tab_to(b, "preview")
        b.keys(ENTER)
        shows(b, "#view", "orders-2 4 0 20", "The group has 1 member", f"weir groups reset-offsets '{group}' --to earliest")
        expect(b.run("return document.getElementById('apply').disabled"), "an active group can be reset")
        check_layout(b, "reset")
        reader.close()
        wait_for(lambda: not b.run("return document.getElementById('apply').disabled"), 60, "an empty group")
        tab_to(b, "apply")
        b.keys(ENTER + TAB + TAB + ENTER)
        shows(b, "#outcome", "Offsets reset: 3.")
        b.keys(ESCAPE)
        shows(b, "#view", "orders-2 0 0 20")
        # The command that the page shows gives the same offsets as its preview.
        for query, want in (("to=shift&at=3&topic=orders&partition=1", [3]), ("to=time&at=4102444800000", [20] * 3)):
            visit(b, f"/groups/{urllib.parse.quote(group, safe='')}/reset?{query}", f"orders-1 0 {want[0]}")
            plan = json.loads(c.weir(*shlex.split(text(b, "#view code"))[1:], "--dry-run", "-o", "json").stdout)
            expect_eq([row["new"] for row in plan["items"]], want, f"the command for {query}")


@test
def a_share_group_is_watched_and_reset():
    with watched({**SHARE_CONF, "http.actions.enable": "true"}, brokers=1) as c, page() as b:
        c.create("orders", partitions=3, rf=1)
        send_orders(producer(c), 0, 30)
        add_share_group(c, group=EVIL)
        c.weir("configs", "set", f"groups/{EVIL}", "share.record.lock.duration.ms=1h")
        b.open(f"http://{address(c, 1)}/#/groups")
        shows(b, "#groups", f"{EVIL}share Empty 0 30")
        b.click("#groups a")
        with ShareConsumer(c, EVIL, "orders") as worker:
            records = sorted(worker.take(30))
            worker.settle(records[4:])
            worker.settle(records[:3], RELEASE)
            worker.take(3)
            shows(b, "#view", "In flight 4 Redelivered 3 Dead letters 0", "orders-0 4 3 0 0 10 4", "orders 0–2")
            check_layout(b, "share-group")
        visit(b, f"/groups/{urllib.parse.quote(EVIL, safe='')}/reset?to=offset&at=8", "orders-1 10 8 2")
        wait_for(lambda: not b.run("return document.getElementById('apply').disabled"), 60, "an empty group")
        tab_to(b, "apply")
        b.keys(ENTER + TAB + TAB + ENTER)
        shows(b, "#outcome", "Offsets reset: 3.")


@test
def the_balancers_plan_is_shown_with_its_command():
    with watched(brokers=2) as c, page() as b:
        c.weir("configs", "set", "brokers/", "balancer.min.bytes=1000", "balancer.interval.ms=200", "balancer.settle.ms=500")
        c.create("orders", [[1], [1]])
        p = producer(c)
        for number in (0, 1):
            send_ok(p, "orders", b"x" * 50000, partition=number)
        b.open(f"http://{address(c, 1)}/")
        shows(b, "#plan code", "weir balancer apply")
        shows(b, "#plan", "Balancer: 1 move")
        check_layout(b, "balancer")
        c.weir("balancer", "apply", "--yes", "--no-wait")
        wait_for(lambda: b.run("return document.getElementById('plan').hidden"), 60, "the plan to disappear")


@test
def a_secured_cluster_is_shown_after_a_login():
    with watched(brokers=1, kind=Secure) as c, page() as b:
        b.open(f"http://{address(c, CONTROLLER)}/")
        wait_for(lambda: text(b, "#verdict") == "REFUSED", 20, "the controller's refusal")
        b.open(f"http://admin:{urllib.parse.quote(c.client()['sasl.password'], safe='')}@{address(c, 1)}/")
        wait_for(lambda: "You are User:admin" in text(b, "#footer"), 20, "the login")
        c.add_user("alice", "sesame-1234")
        for topic in ("orders", "salaries"):
            c.weir("topics", "create", topic, "-p", "1")
        c.weir("acls", "allow", "alice", "read", "topics/orders")
        c.weir("acls", "allow", "alice", "read", f"groups/{EVIL}*")
        c.weir("quotas", "set", "--user", "alice", "--client-id", EVIL, "produce=1048576")
        for path, phrases in (("users", ["alice SCRAM-SHA"]), ("acls", [f"User:alice allow read group {EVIL}prefix"]),
                              ("quotas", [f"client-id {EVIL}", "1 MiB/s"])):
            visit(b, f"/access/{path}", *phrases)
            check_layout(b, path)
        visit(b, "/brokers", f"CLIENTS {c.bootstrap}")
        visit(b, "/brokers/1?q=sasl.jaas.config", "hidden")
        # Another name for the address, because the browser remembers the first login.
        b.open(f"http://alice:sesame-1234@{address(c, 1).replace('127.0.0.1', 'localhost')}/")
        shows(b, "#view", "orders 1 1", "as far as your ACLs allow")
        expect_eq(text(b, "#sections").split(), ["Topics", "Groups", "Transactions"], "the sections of a limited user")
        expect(not re.search("salaries|REFUSED|HEALTHY", text(b, "body")), "a limited user sees too much")
        b.keys("/ord")
        expect_eq(b.run("return location.hash"), "#/topics?q=ord", "the filter in the URL")
        check_layout(b, "limited")
        visit(b, "/topics/orders/messages", "0 messages")
        visit(b, "/topics/orders/configs", "weir acls allow User:alice describe-configs topics/orders")
        check_layout(b, "limited-configs")


@test
def page_is_small_and_loads_nothing_from_elsewhere():
    with watched(brokers=1) as c:
        entries = {"index.html": "/console", "base.css": "/console.css", "main.js": "/console.js"}
        sources = {entries.get(f.name, f"/console/{f.name}"): f for f in pathlib.Path(TOP, "common/web/console").iterdir()}
        files = {path: get(c, 1, path) for path in sources}
        expect_eq([path for path, f in sources.items() if f.read_text("utf-8") != files[path]], [], "files that differ from their source")
        expect(sum(len(t) for t in files.values()) < 100000, "the console has 100 KB or more")
        for path, t in files.items():
            expect("://" not in t.replace("http://www.w3.org/2000/svg", ""), f"{path} names another host")


if __name__ == "__main__":
    with AT_EXIT:
        main()
