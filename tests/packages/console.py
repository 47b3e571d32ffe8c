#!/usr/bin/python3
"""console.py - /console in a real browser.  SHOTS=DIR keeps pictures of it."""
import os
import sys
import urllib.parse

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kit.browser import ENTER, ESCAPE, LEFT, TAB, Browser
from kit.watched import CONTROLLER, address, get, give_news, watched
from lib.clients import producer, send_ok
from lib.cluster import expect, expect_eq, free_base_port, main, test, wait_for
from lib.secure import Secure

EVIL = "<img src=x onerror=window.hit=1>"
ROWS = 'return [...document.querySelectorAll(".row")].map((r) => r.innerText.replace(/\\s+/g, " ").trim())'


def shot(b, name):
    if os.environ.get("SHOTS"):
        b.shot(os.path.join(os.environ["SHOTS"], f"{name}.png"))


def text(b, selector):
    return b.run(f"return document.querySelector({selector!r}).innerText")


@test
def page_shows_the_cluster_as_it_is_now():
    with Browser(free_base_port()) as b, watched() as c:
        give_news(c, group=EVIL)
        b.open(f"http://{address(c, 2)}/console")
        b.run("window.first = 1")
        wait_for(lambda: text(b, "#verdict") == "HEALTHY" and "orders-0 L s s" in b.run(ROWS), 20, "the cluster")
        wait_for(lambda: EVIL in text(b, "#groups"), 20, "the group")
        expect_eq(b.run("return [window.hit, document.querySelectorAll('img').length]"), [None, 0], "text that became markup")
        shot(b, "healthy")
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
        b.keys(ESCAPE)
        expect("orders-0 ! L s 1 out of sync" in b.run(ROWS), "no way back to now")
        b.resize(390, 800)
        expect_eq(b.run("return document.documentElement.scrollWidth"), 390, "width on a phone")
        shot(b, "phone")


@test
def a_partition_is_looked_into_and_changed_by_keyboard():
    with Browser(free_base_port()) as b, watched({"http.actions.enable": "true"}) as c:
        def tab_to(name):
            wait_for(lambda: b.keys(TAB) or name in b.run("const e = document.activeElement; return [e.id, e.innerText]"), 20, name)

        def shows(selector, what):
            wait_for(lambda: what in " ".join(text(b, selector).split()), 20, f"{what} in {selector}")

        c.create("orders", [[1, 2, 3]], retention_ms=86400000)
        p = producer(c)
        for i in range(5):
            send_ok(p, "orders", f'{{"order": {1040 + i}, "items": ["tea", "milk"]}}', key=f"customer-{i}", headers={"via": "shop"})
        c.weir("brokers", "fence", "1")
        send_ok(p, "orders", EVIL, key=EVIL, headers={EVIL: EVIL})
        send_ok(p, "orders", b"\0\1\xff")
        b.open(f"http://{address(c, 3)}/console")
        tab_to("Unfence …")
        b.keys(ENTER)
        expect_eq(text(b, "#command"), "weir brokers unfence 1", "the command")
        shot(b, "action")
        b.keys(TAB + TAB + ENTER)
        shows("#verdict", "HEALTHY")
        b.keys(ESCAPE + "/ord")
        tab_to("orders-0")
        b.keys(ENTER)
        shows("#leaders", "Broker 2 1 5 still broker 1: fenced by an operator")
        shows("#configs", "retention.ms 86400000")
        tab_to("from")
        b.keys(ENTER)
        shows("#messages", EVIL)
        shows("#messages", "hex 00 01 ff")
        b.click("#messages li:nth-child(2) summary")
        shot(b, "partition")
        # No config takes such a value, so the refusal shows it; and a page that is told it all the same.
        b.click("#setting")
        b.keys(f"cleanup.policy={EVIL}" + ENTER + TAB + TAB + ENTER)
        expect_eq(text(b, "#command"), f"weir configs set topics/orders 'cleanup.policy={EVIL}'", "the command")
        shows("#outcome", EVIL)
        b.keys(ESCAPE)
        expect(EVIL in b.run(f"opened().topic.configs[0].value = {EVIL!r}; drawPartition(); return $('configs').innerText"), "config")
        expect_eq(b.run("return [window.hit, document.querySelectorAll('img').length]"), [None, 0], "text that became markup")
        tab_to("elect")
        b.keys(ENTER + TAB + TAB + ENTER)
        shows("#leaders", "Broker 1 2 7 still preferred election")
        b.keys(ESCAPE)
        b.resize(390, 800)
        expect(b.run("return $('partition').scrollWidth") <= 390, "too wide for a phone")
        shot(b, "partition-phone")


SCROLL = """return (async () => {
    const took = [];
    for (let i = 1, last = await new Promise(requestAnimationFrame); i <= 100; i++) {
        $("grid").scrollTop = 28 * 50 * i;
        const now = await new Promise(requestAnimationFrame);
        took.push(now - last);
        last = now;
    }
    return took.sort((a, b) => a - b);
})()"""


@test
def many_partitions_are_few_rows():
    with Browser(free_base_port()) as b, watched(brokers=1) as c:
        b.open(f"http://{address(c, CONTROLLER)}/")
        wait_for(lambda: text(b, "#verdict") == "HEALTHY" and b.run("return state.offset > 0"), 20, "the cluster")
        b.run("""const replicas = [1];
            state.rows = Array.from({ length: 10000 }, (_, i) => ({ leader: 1, replicas, isr: replicas, topic: { name: "t" },
                number: i, name: `t-${i}` }));
            draw();""")
        expect(b.run("return document.querySelectorAll('.row').length") < 100, "rows out of sight are in the page")
        frames = b.run(SCROLL)
        print(f"frames while 10,000 partitions scroll: {frames[50]:.0f} ms in the middle, {frames[95]:.0f} ms 95 %")
        wait_for(lambda: "t-5000 L" in b.run(ROWS), 10, "the row in the middle")
        b.keys("/t-77")
        expect_eq(b.run("return state.shown.length"), 111, "partitions that fit")


@test
def a_secured_cluster_is_shown_after_a_login():
    with Browser(free_base_port()) as b, watched(brokers=1, kind=Secure) as c:
        b.open(f"http://{address(c, CONTROLLER)}/")
        wait_for(lambda: text(b, "#verdict") == "REFUSED", 20, "the controller's refusal")
        b.open(f"http://admin:{urllib.parse.quote(c.client()['sasl.password'], safe='')}@{address(c, 1)}/")
        wait_for(lambda: "You are User:admin" in text(b, "#footer"), 20, "the login")


@test
def page_is_small_and_loads_nothing_from_elsewhere():
    with watched(brokers=1) as c:
        files = {path: get(c, 1, path) for path in ("/console", "/console.css", "/console.js")}
        expect(sum(len(t) for t in files.values()) < 100000, "the console has 100 KB or more")
        for path, t in files.items():
            expect("://" not in t.replace("http://www.w3.org/2000/svg", ""), f"{path} names another host")


if __name__ == "__main__":
    main()
