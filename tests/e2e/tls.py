#!/usr/bin/env python3
"""tls.py - listeners with TLS: other people's clients, and certificates that are replaced under them."""
import os
import re
import ssl
import subprocess
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.certs import Authority
from lib.clients import Outcome, producer, send_ok, values
from lib.cluster import PATIENCE, expect, expect_eq, main, test, wait_for
from lib.tls import SealedCluster, TlsCluster, shake

WRITERS = 8


class Writer(threading.Thread):
    """Writes one record after the other until it is told to end; remembers what was not taken."""

    def __init__(self, c, number):
        super().__init__()
        self.cluster, self.number = c, number
        self.n, self.errors, self.is_over = 0, [], threading.Event()

    def run(self):
        p = producer(self.cluster, error_cb=lambda e: self.errors.append(str(e)), **self.cluster.client())
        while not self.is_over.is_set():
            out = Outcome()
            p.produce("t", value=b"%d %d" % (self.number, self.n), partition=0, on_delivery=out)
            if p.flush(30 * PATIENCE) or out.error:
                self.errors.append(f"record {self.n}: {out.error or 'no answer'}")
                return
            self.n += 1

    def wrote(self):
        return [b"%d %d" % (self.number, i) for i in range(self.n)]


@test
def certificates_are_replaced_under_writers():
    with TlsCluster() as c:
        c.create("t")
        c.client()    # its certificate is made once
        writers = [Writer(c, i) for i in range(WRITERS)]
        for w in writers:
            w.start()
        try:
            for _ in range(2):
                serials = {node: c.ca.issue(c.keys(node)) for node in c.brokers}
                for node, serial in serials.items():
                    wait_for(lambda: c.shake(node)[1] == serial, 20, f"broker {node} to show certificate {serial}")
                n = [w.n for w in writers]
                wait_for(lambda: all(w.n > was or w.errors for w, was in zip(writers, n)), 20, "everybody to write on")
        finally:
            for w in writers:
                w.is_over.set()
            for w in writers:
                w.join()
        expect_eq([e for w in writers for e in w.errors], [], "errors of writers")
        expect(sorted(values(c, "t")) == sorted(r for w in writers for r in w.wrote()), "what is there was not written")


@test
def a_broken_file_is_refused_and_the_old_one_stays():
    with TlsCluster(brokers=1) as c:
        serial = c.shake(1)[1]
        with open(c.keys(1), "w") as f:
            f.write("-----BEGIN PRIVATE KEY-----\nnot so\n")
        refusal = "new keys or certificates are refused"
        wait_for(lambda: refusal in c.log_text(1), 20, "a line in the log")
        expect_eq(c.shake(1)[1], serial, "the certificate in force")
        serial = c.ca.issue(c.keys(1))
        wait_for(lambda: c.shake(1)[1] == serial, 20, "the next one to be in force")
        lines = [line for line in c.log_text(1).splitlines() if refusal in line]
        expect_eq(len(lines), 1, "lines about the broken file")
        expect(c.keys(1) in lines[0], lines[0])


@test
def a_certificate_that_others_would_not_know_is_refused():
    with TlsCluster(brokers=1) as c:
        serial = c.shake(1)[1]
        stranger = Authority(c.dir, "stranger")
        for authority, more, words in ((stranger, {}, "not signed by a"), (c.ca, {"days": -1}, "has expired"),
                                       (c.ca, {"subject": "/O=Acme/CN=other"}, "ssl.allow.dn.changes")):
            authority.issue(c.keys(1), **more)
            line = wait_for(lambda: next((x for x in c.log_text(1).splitlines() if words in x), None), 20, f"a line with {words}")
            expect("the old ones stay in use" in line, line)
            expect_eq(c.shake(1)[1], serial, "the certificate in force")


@test
def an_expired_certificate_is_called_so():
    with TlsCluster(brokers=1) as c:
        c.ca.issue(c.keys(1), days=-1)
        c.restart(1)
        line = wait_for(lambda: next((x for x in c.log_text(1).splitlines() if "has expired" in x), None), 10, "a line in the log")
        expect("certificate verify failed" in line and "days_ago=1" in line and "days_left" not in line, line)


@test
def health_warns_before_a_certificate_ends():
    with TlsCluster(brokers=2) as c:
        def certificates():
            return next((f for f in c.json("cluster", "check", check=False)["items"] if f["check"] == "certificates"), {})
        wait_for(lambda: certificates().get("result") == "ok", 10, "all to be well")
        c.ca.issue(c.keys(2), days=20)
        wait_for(lambda: certificates()["result"] == "warning", 20, "a warning")
        expect("broker 2: the certificate of its listener OUTSIDE ends in 19d" in certificates()["detail"], f"{certificates()}")
        wait_for(lambda: "days_left=19" in c.log_text(2), 10, "a line in the log")
        c.ca.issue(c.keys(2))
        wait_for(lambda: certificates()["result"] == "ok", 20, "the next one to be in force")


@test
def clients_with_each_version_and_kind_of_file():
    with TlsCluster(brokers=1) as c:
        c.create("t", rf=1)
        for version, name in ((ssl.TLSVersion.TLSv1_2, "TLSv1.2"), (ssl.TLSVersion.TLSv1_3, "TLSv1.3")):
            expect_eq(c.shake(1, version)[0], name, "version")
        p12 = os.path.join(c.dir, "keys.p12")
        c.ca.pkcs12(c.keys(1), p12, "pass word")
        with open(os.path.join(c.nodes[1]["dir"], "broker.properties"), "a") as f:
            f.write(f"ssl.keystore.type=PKCS12\nssl.keystore.location={p12}\nssl.keystore.password=pass word\n")
        c.restart(1)
        send_ok(producer(c, **c.client()), "t", b"x" * 300000)
        options = [o for k, v in c.client().items() if k != "bootstrap.servers" for o in ("-X", f"{k}={v}")]
        got = subprocess.run(["kcat", "-b", c.outside(), *options, "-C", "-t", "t", "-e", "-q"], check=True,
                             stdout=subprocess.PIPE, timeout=60 * PATIENCE).stdout
        expect_eq(len(got), 300001, "bytes that kcat has read")


@test
def who_has_the_wrong_port_is_told_so_in_the_log():
    with TlsCluster(brokers=1) as c:
        for bootstrap, protocol, words in ((c.outside(), "plaintext", r"plaintext.*security\.protocol"),
                                           (c.bootstrap, "ssl", r"TLS.*port")):
            subprocess.run(["kcat", "-b", bootstrap, "-X", f"security.protocol={protocol}", "-L", "-m", "2"],
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60 * PATIENCE)
            wait_for(lambda: re.search(words, c.log_text(1)), 10, f"a line that says {words}")


@test
def nothing_is_in_the_clear_and_a_leader_and_a_controller_die():
    with SealedCluster(controllers=3) as c:
        ssl_conf = {"security.protocol": "ssl", "ssl.ca.location": c.ca.pem, "ssl.certificate.location": c.pem,
                    "ssl.key.location": c.pem}
        for node in c.nodes.values():
            host, port = node["address"].split(":")
            expect_eq(shake((host, int(port)), c.ca.pem, c.pem)[0], "TLSv1.3", f"{node['role']} {node['id']}")
        c.weir("topics", "create", "t", "--replication-factor", "3")
        p = producer(c, **ssl_conf)
        for i in range(100):
            send_ok(p, "t", b"%d" % i)
        c.kill(c.json("quorum", "status")["leader"])
        leader = c.wait_leader("t")
        c.kill(leader)
        c.wait_leader("t", other_than=leader)
        for i in range(100, 200):
            send_ok(p, "t", b"%d" % i)
        c.weir("local", "up", timeout=60)
        c.refresh()
        c.wait_isr("t", [1, 2, 3])
        options = [o for k, v in ssl_conf.items() for o in ("-X", f"{k}={v}")]
        got = subprocess.run(["kcat", "-b", c.bootstrap, *options, "-C", "-t", "t", "-e", "-q"], check=True,
                             stdout=subprocess.PIPE, timeout=60 * PATIENCE).stdout.split()
        expect_eq(got, [b"%d" % i for i in range(200)], "records")


@test
def local_commands_have_the_nodes_own_keys():
    """The shell names a client's file, which no controller lets in."""
    with SealedCluster(controllers=3) as c:
        with open(c.client_file, "w") as f:
            f.write(f"security.protocol=SASL_SSL\nssl.truststore.location={c.ca.pem}\nsasl.username=a\nsasl.password=b\n")
        c.restart(1)
        c.weir("local", "kill", "2")
        c.weir("local", "up")
        os.rename(c.pem, c.pem + ".away")
        for command in (("restart", "1"), ("up",)):
            done = c.weir("local", *command, check=False)
            expect((done.returncode, c.pem in done.stderr) == (1, True), f"{command} without the keys: {done}")
        os.rename(c.pem + ".away", c.pem)


@test
def the_command_line_speaks_tls_and_says_what_is_wrong():
    with TlsCluster(brokers=1) as c:
        files = {"c": f"ssl.truststore.location={c.ca.pem}\nssl.keystore.location={c.client()['ssl.key.location']}",
                 "stranger": f"ssl.truststore.location={Authority(c.dir, 'stranger').pem}",
                 "nameless": f"ssl.truststore.location={c.ca.pem}"}
        for name, text in files.items():
            with open(os.path.join(c.dir, name), "w") as f:
                f.write(f"security.protocol=SSL\n{text}\n")

        def run(name, *args):
            return c.weir(*args, "-b", c.outside(), "--command-config", os.path.join(c.dir, name), check=False)
        expect_eq(run("c", "topics", "create", "t").returncode, 0, "exit code")
        expect("t" in run("c", "topics", "list", "-o", "name").stdout.split(), "t is not listed")
        for name, words in (("stranger", "not signed by a trusted CA"), ("nameless", "requires a client certificate")):
            done = run(name, "topics", "list")
            expect(done.returncode == 3 and words in done.stderr, f"{name}: {done.returncode} {done.stderr}")


if __name__ == "__main__":
    main()
