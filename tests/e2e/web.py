#!/usr/bin/env python3
"""web.py - what the console asks of a broker: messages and actions, and who may have them."""
import base64
import os
import socket
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok
from lib.cluster import Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.secure import Secure
from lib.tls import TlsCluster
from lib.web import CONF, CONTROLLER_CONF, get, get_json, port

AFAR = "192.0.2.1"    # in a network namespace of the test's own
ACT = {"method": "POST", "headers": {"X-Weir-Action": "1"}}
OF_CLUSTER = ("/metrics", "/metrics/detail", "/v1/cluster", "/v1/partitions", "/v1/events", "/v1/groups")
MESSAGES, EPOCHS = "/v1/messages?topic=t&partition=0", "/v1/epochs?topic=t&partition=0"
CONFIGURE = "/v1/actions/configure?topic=t&name=cleanup.policy&value=compact%2Cdelete"
ACTIONS = ("/v1/actions/balance", "/v1/actions/elect?topic=t&partition=0", "/v1/actions/unfence?broker=1", CONFIGURE)


def values(page):
    return [m["value"] and base64.b64decode(m["value"]["base64"]) for m in page["messages"]]


def with_options(c, node, *lines):
    with open(os.path.join(c.nodes[node]["dir"], "broker.properties"), "a") as f:
        f.writelines(line + "\n" for line in lines)
    c.restart(node)


@test
def messages_are_shown_by_any_broker():
    with Cluster(conf=CONF) as c:
        def page(query=""):
            return get_json(c, 3, MESSAGES + query)

        c.create("t", [[1, 2]], retention_ms=-1)
        expect_eq(page()["messages"], [], "an empty partition")
        sent = []
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            p = producer(c, compression_type=codec, linger_ms=20)
            for i in range(5):
                sent.append(f"{codec} {i} ".encode() * 50)
                p.produce("t", sent[-1], timestamp=1000 * len(sent))
            p.flush(30)
        expect_eq(values(page()), sent[-20:], "the newest")
        expect_eq((values(page("&offset=7&count=4")), page("&offset=7&count=4")["next"]), (sent[7:11], 11), "within batches")
        expect_eq(values(page("&time_ms=22500")), sent[22:], "from a time")
        expect_eq([page(q)["from"] for q in ("&offset=-9", "&offset=999", "&time_ms=99000")], [0, 25, 25], "beyond the ends")
        for value in (None, b"", b"\xff" * 100000):
            send_ok(p, "t", value)
        expect_eq(values(page("&count=3")), [None, b"", b"\xff" * 16384], "null, empty and long")
        p = producer(c, transactional_id="one", message_timeout_ms=30000)
        p.init_transactions(60)
        for end in (p.abort_transaction, p.commit_transaction, lambda _: None):
            p.begin_transaction()
            send_ok(p, "t", b"x")
            end(60)
        expect_eq([m["aborted"] for m in page("&offset=28")["messages"]], [True, False], "aborted, committed and open")
        for query, code in (("", 400), ("topic=t%00&partition=0", 400), ("topic=t&partition=1", 404), ("topic=u&partition=0", 404)):
            expect_eq(get(c, 3, f"/v1/messages?{query}")[0], code, query)
        for path in (*(f"{MESSAGES}&{name}=1x" for name in ("count", "offset", "time_ms")), "/v1/events?from=x"):
            expect_eq(get(c, 3, path)[0], 400, path)


@test
def switches_decide_what_is_offered():
    with Cluster(1, conf=CONF) as c:
        c.create("t", [[1]])
        expect_eq({get(c, 1, path, **ACT)[0] for path in ACTIONS}, {403}, "actions by default")
        with_options(c, 1, "http.actions.enable=true", "http.messages.enable=false")
        expect_eq(get(c, 1, MESSAGES)[0], 403, "messages")
        expect_eq([get(c, 1, CONFIGURE, method)[0] for method in ("GET", "POST")], [400, 400], "what any page could send")
        expect_eq({get(c, 1, path, **ACT)[0] for path in ACTIONS}, {200}, "actions")
        expect_eq(get_json(c, 1, "/v1/partitions")["topics"][0]["configs"], [{"name": "cleanup.policy", "value": "compact,delete"}], "set")
        expect_eq([get(c, 1, path + "7", **ACT)[0] for path in ACTIONS[2:]], [409, 409], "what the controller refuses")


@test
def nothing_is_served_to_who_may_not_see_it():
    with Secure(2, conf={**CONF, "http.actions.enable": "true"}, controller_conf=CONTROLLER_CONF) as c:
        alice, admin = "alice:open:sesame", "admin:" + c.client()["sasl.password"]

        def codes(login, paths=(*OF_CLUSTER, MESSAGES, EPOCHS, *ACTIONS)):
            return {get(c, 2, path, login=login, **(ACT if path in ACTIONS else {}))[0] for path in paths}

        def seen(login):
            return "".join(get(c, 2, path, login=login)[2] for path in ("/v1/partitions", "/v1/events"))

        with open(c.path("password"), "w") as f:
            f.write("open:sesame\n")
        c.weir("users", "add", "alice", "--password-file", c.path("password"))
        for topic in ("t", "salaries"):
            c.weir("topics", "create", topic, "-p", "1")
            c.weir("configs", "set", f"topics/{topic}", "retention.bytes=7654321")
        send_ok(producer(c, **c.client()), "t", b"hello", key=b"k")
        expect_eq((codes(None), codes(alice), codes(None, ["/livez", "/readyz"])), ({401}, {403}, {200}), "nobody, no rights, probes")
        for wrong in ("alice:open", "admin:open:sesame", "bob:open:sesame", "alice", ":"):
            expect_eq(codes(wrong, ["/metrics"]), {401}, wrong)
        expect_eq({get(c, 101, path, login=admin)[0] for path in OF_CLUSTER[2:]}, {403}, "a controller")
        c.weir("acls", "allow", "User:alice", "describe", "cluster")
        c.weir("acls", "allow", "User:alice", "describe", "topics/t")
        expect_eq((codes(alice, (*OF_CLUSTER, EPOCHS)), codes(alice, (MESSAGES, *ACTIONS))), ({200}, {403}), "who may look")
        for word, is_hers in (('"t-0"', True), ("salaries", False), ("retention.bytes", False)):
            expect_eq((word in seen(alice), word in seen(admin)), (is_hers, True), word)
        expect(get_json(c, 2, "/v1/groups", login=alice)["whole"], "a broker told her nothing of groups")
        c.weir(*get(c, 2, MESSAGES, login=alice)[2].split(": weir ")[1].split())    # the refusal names the way out
        for node in c.brokers:
            expect_eq(values(get_json(c, node, MESSAGES, login=alice)), [b"hello"], "messages")
        expect("messages were read over HTTP principal=User:alice" in c.log_text(2), "no line in the log")
        c.weir("acls", "allow", "User:alice", "alter-configs", "topics/t")
        expect_eq((codes(alice, [CONFIGURE]), codes(admin)), ({200}, {200}), "who may change")
        expect("by User:alice" in c.weir("events").stdout, "the change is not under her name")
        c.weir("users", "remove", "alice", "--yes")
        expect_eq(codes(alice, ["/v1/cluster"]), {401}, "a user who was removed")
        with_options(c, 2, "http.metrics.public=true")
        expect_eq((codes(None, OF_CLUSTER[:2]), codes(None, OF_CLUSTER[2:])), ({200}, {401}), "public metrics")


@test
def a_certificate_is_a_login():
    with TlsCluster("requested", brokers=1, conf=CONF) as c:
        with_options(c, 1, "http.tls.listener.name=outside")
        c.create("t" * 200, partitions=100, rf=1)
        tls = ssl.create_default_context(cafile=c.ca.pem)
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        expect_eq([get(c, 1, path, tls=tls)[0] for path in ("/livez", "/v1/cluster")], [200, 401], "without one")
        c.ca.issue(c.ca.path("carol.pem"), "/CN=carol")
        tls.load_cert_chain(c.ca.path("carol.pem"))
        expect_eq(get_json(c, 1, "/v1/cluster", tls=tls)["principal"], "User:CN=carol", "with one")
        wait_for(lambda: get(c, 1, "/metrics/detail", tls=tls)[2].count("kafka_log_log_size{") == 100, 20, "an answer in pieces")


def half_close(c, path, tls=None):
    """The status of a request whose client closes its sending side in the same segment."""
    with socket.create_connection(("127.0.0.1", port(c, 1)), 30) as raw:
        line = tls.wrap_socket(raw, server_hostname="localhost") if tls else raw
        line.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        line.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        socket.socket.shutdown(line, socket.SHUT_WR)
        with line, line.makefile("rb") as response:
            return response.readline()[9:12].decode()


@test
def probes_need_no_certificate_and_may_half_close():
    paths = ("/livez", "/readyz", "/metrics", "/v1/cluster", "/console.js")
    with TlsCluster("required", brokers=1, conf={**CONF, "num.network.threads": 2, "http.metrics.public": "true"}) as c:
        wait_for(lambda: get(c, 1, "/readyz")[0] == 200, 30, "a ready broker")
        expect_eq([half_close(c, path) for path in paths[:3] * 3], ["200"] * 9, "without TLS")
        with_options(c, 1, "http.tls.listener.name=outside")
        tls = ssl.create_default_context(cafile=c.ca.pem)
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        wait_for(lambda: get(c, 1, "/readyz", tls=tls)[0] == 200, 30, "a ready broker")
        expect_eq([half_close(c, path, tls) for path in paths], ["200", "200", "403", "403", "403"], "without a certificate")
        c.ca.issue(c.ca.path("carol.pem"), "/CN=carol")
        tls.load_cert_chain(c.ca.path("carol.pem"))
        expect_eq([half_close(c, path, tls) for path in paths], ["200"] * 5, "with a certificate")


def from_afar():
    conf = {"http.listener": f"{AFAR}:0"}
    with Secure(1, conf=conf) as c:
        code, _, text = get(c, 1, "/metrics", login="admin:" + c.client()["sasl.password"], host=AFAR)
        expect(code == 403 and "without TLS" in text, f"a password without TLS: {text}")
    with Cluster(1, conf=conf) as c:
        c.create("t", [[1]])
        expect_eq([get(c, 1, path, host=AFAR, headers={"Host": name})[0] for name in (AFAR, "weir.example")
                   for path in ("/metrics", MESSAGES)], [200, 200, 200, 403], "by its address, and by a stranger's name")


@test
def other_machines_are_trusted_less():
    own_network = ["unshare", "-Urn", "sh", "-c", f'ip link set lo up && ip address add {AFAR} dev lo && exec "$@"', "_"]
    if subprocess.run([*own_network, "true"], capture_output=True).returncode:
        raise Skipped("cannot make a network namespace")
    expect_eq(subprocess.run([*own_network, sys.executable, __file__, "--from-afar"]).returncode, 0, "exit status")


if __name__ == "__main__":
    from_afar() if sys.argv[1:] == ["--from-afar"] else main()
