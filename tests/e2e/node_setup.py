#!/usr/bin/env python3
"""`weir node` without systemd: refusals, interruptions, removals and credentials.  tests/hosts has real hosts."""
import json
import os
import socket
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.certs import Authority, openssl
from lib.cluster import PATIENCE, WEIR, expect, expect_eq, main, require_tools, test, wait_for
from lib.node_hosts import AGENT, BROKERS, CLIENTS, CONTROLLER, HTTP_OFFSET, Hosts

API_VERSIONS = bytes.fromhex("0000000a 0012 0000 00000001 ffff")
METADATA = bytes.fromhex("0000000e 0003 0001 00000001 ffff ffffffff")
RECORDS = "".join(f"{i}\n" for i in range(100))


def exchange(connection, request):
    """Returns the first bytes of the response; none if the server has refused."""
    try:
        connection.sendall(request)
        return connection.recv(65536)
    except (ssl.SSLError, ConnectionError):
        return b""


def run_kcat(folder, *args):
    return subprocess.run(["kcat", "-F", "librdkafka.conf", "-q", *args], cwd=folder, input=RECORDS, capture_output=True, text=True,
                          timeout=60 * PATIENCE, check=False)


def create_orders(host, replicas):
    host.weir("topics", "create", "orders", "-r", replicas)
    host.weir("topics", "produce", "orders", feed=RECORDS)


def issue_certificate(host, issuer, days):
    """Returns a key store like the agent's, signed with one of the host's keys."""
    key = openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "-",
                  "-subj", "/CN=weir-node", "-days", str(days), "-addext", f"subjectAltName=IP:{host.name},DNS:localhost",
                  "-addext", "basicConstraints=CA:FALSE", "-CA", f"{issuer}.pem", "-CAkey", f"{issuer}-key.pem", cwd=host.keys)
    return key + (host.keys / f"{issuer}.pem").read_bytes()


@test
def a_refused_or_killed_join_leaves_both_sides_usable():
    with Hosts() as hosts:
        first, token = hosts.start_first()
        new, other = hosts.add(), hosts.add()
        secret, address = token.split("@")
        foreign, revoked = other.init(), first.create_token()
        first.weir("node", "token", "revoke", revoked.split(".")[2])
        for args, code, says in (
            ([token[:70]], 2, "not a whole join token"),
            ([f"{secret[:-32]}{'0' * 32}@{address}"], 5, "token is wrong"),
            ([first.create_token("--ttl", "1ms")], 5, "has expired"),
            ([revoked], 5, "was revoked"),
            ([f"{foreign.split('@')[0]}@{address}"], 5, "another cluster"),
            ([foreign], 3, "connection refused"),
            ([token, "--name", first.name], 6, "--replace"),
            ([token, "--replace", first.name], 6, "is running"),
            ([token, "--replace", "unknown"], 7, "no host"),
            ([token, "--port", first.port], 1, "cannot listen"),
            ([token, "--rack", "a\nsuper.users=x"], 2, "--rack"),
            ([token, "--advertise", "a,DNS:b"], 2, "--advertise"),
        ):
            new.join(*args, code=code, says=says)
        new.join(token, code=1, says="ahead of", env=hosts.shift_clock(600))
        other.join(token, code=6, says="another cluster")
        expect(not new.root.exists(), "a refused join wrote files")
        states = [t["state"] for t in json.loads(first.weir("node", "token", "list", "-o", "json"))["items"]]
        expect_eq(sorted(states), ["expired", "revoked", "valid"], "the tokens")

        with subprocess.Popen([WEIR, "node", "join", token, *new.flags], stderr=subprocess.PIPE, text=True, env=new.env) as join:
            expect(any("has admitted" in line for line in join.stderr), "the join ended early")
            join.kill()
        first.wait_for_output("node list", "joining", 2)
        first.wait_for_output("cluster check", "has not finished its join")
        create_orders(first, 1)
        new.join(token, "--replace", first.name, code=6, says="began to join without replacing")
        new.join("--token-file", "-", feed=f"\ufeff{token}\r\n", says="broker-2.properties")
        new.start()
        first.wait_for_nodes(2, 1)
        before = first.read_files(), new.read_files()
        first.init(says="set up already")
        new.join(token, says="joined already")
        new.join(token, "--replace", first.name, code=6, says="cannot replace another")
        new.join(token, "--roles", "broker", code=6, says="another --roles")
        expect((first.read_files(), new.read_files()) == before, "a second run changed files")
        new.node("reset", "--yes", code=6, says="member of a running cluster")

        first.node("leave", code=6, says="add --yes")
        other.node("renew", says="the broker is not running")
        other.node("reset", code=6, says="add --yes")
        first.node("leave", "--yes", code=6, says="now stop")    # the only voter hands over
        first.stop()
        first.node("leave", "--yes", says="has left")
        expect_eq(new.weir("topics", "consume", "orders"), RECORDS, "the records")
        first.init(code=6, says="data of an earlier node")


@test
def a_removed_host_is_locked_out_and_its_vote_passes_on():
    with Hosts() as hosts:
        first, token = hosts.start_first()
        second, third = hosts.start_next(token), hosts.start_next(token)
        first.wait_for_nodes(3, 3)
        create_orders(first, 3)
        first.stop("controller")    # the only one that the first broker knew at its start
        second.wait_for_output("quorum status", "2 of 3 respond")
        second.wait_for_output(f"quorum describe --profile node -b {first.name}:{first.port + BROKERS}", r"leader 10[23] ")
        second.weir("node", "leave", first.name, "--yes", code=6, says="is running")
        third.node("leave", "--yes", code=6, says="no majority")
        third.stop("controller")
        second.wait_for_output("quorum status", "2 of 3 respond", 0)
        second.node("reset", "--yes", code=6, says="member of a running cluster")
        third.start()
        second.wait_for_output("quorum status", "2 of 3 respond")
        second.wait_for_output("node list", r"broker +up", 3)

        forged = hosts.dir / "forged.pem"
        forged.write_bytes(issue_certificate(first, "ca", 90))
        established = second.connect(BROKERS, first.keys / "node.pem")
        expect(exchange(established, API_VERSIONS), "a member's certificate is refused")
        first.stop(kill=True)
        second.wait_for_output("node list", r"broker +up", 2)
        replacement = hosts.start_next(second.create_token(), "--replace", first.name, like=first)
        second.wait_for_nodes(3, 3)
        wait_for(lambda: not exchange(established, API_VERSIONS), 30, "the old connection to be closed")
        for port in (CONTROLLER, BROKERS):
            expect(exchange(second.connect(port, replacement.keys / "node.pem"), API_VERSIONS), f"port +{port} refuses a member")
            for key_store in (first.keys / "node.pem", forged):
                expect(not exchange(second.connect(port, key_store), API_VERSIONS), f"{key_store.name} opens port +{port}")
        first.join(token, code=5, says="weir node reset")
        replacement.join(token, "--replace", first.name, says="joined already")
        hosts.add().join(token, code=5, says="was revoked when")

        hosts.start_next(replacement.create_token())
        second.weir("cluster", "health", "--until-healthy", "100s")
        second.wait_for_nodes(4, 3)
        third.stop(kill=True)
        second.wait_for_output("node list", f"{third.name} .* up", 0)
        second.wait_for_output(f"node leave {third.name} --yes", "has left")
        second.wait_for_nodes(3, 3)
        expect_eq(replacement.weir("topics", "consume", "orders"), RECORDS, "the records")
        third.node("reset", "--yes", says="deleted this host's keys")


@test
def a_host_that_runs_in_part_is_named_and_can_be_passed():
    with Hosts() as hosts:
        first, token = hosts.start_first()
        second, third = hosts.start_next(token), hosts.add()
        first.wait_for_nodes(2, 1)
        second.stop("controller")
        third.join(token, code=3, says=f"weir node leave {second.name} --force")
        second.stop()
        first.wait_for_output("node list", f"{second.name} .* up", 0)
        third.join(token, says=f"{second.name} is not running")
        third.start("broker", "controller")
        first.wait_for_output("quorum status", "observers +1")
        first.weir("node", "leave", third.name, "--force", "--yes", says="has left")


@test
def a_replacement_inherits_neither_a_fence_nor_a_drain():
    with Hosts() as hosts:
        first, token = hosts.start_first()
        second = hosts.start_next(token)
        first.wait_for_nodes(2, 1)
        first.weir("brokers", "drain", 2)
        first.wait_for_output("brokers list", "drained")
        second.stop(kill=True)
        first.wait_for_output("node list", f"{second.name} .* up", 0)
        first.weir("brokers", "fence", 2)
        hosts.add().join(token, "--replace", second.name, code=6, says="weir brokers unfence 2")
        first.weir("brokers", "unfence", 2, "--timeout", 2, code=None)    # the broker does not return
        hosts.start_next(token, "--replace", second.name)
        first.wait_for_output("brokers list", "drained", 0)


@test
def every_port_needs_tls_and_credentials():
    require_tools("kcat")
    with Hosts() as hosts:
        host, _ = hosts.start_first()
        create_orders(host, 1)
        expect(f":{host.port}" in host.weir("brokers", "list"), "the list lacks the clients' port")
        expect(b"orders" in exchange(host.connect(BROKERS, host.keys / "node.pem"), METADATA), "the request does not work")
        for port in (CLIENTS, CONTROLLER, BROKERS, AGENT):
            expect(b"orders" not in exchange(host.connect(port), METADATA), f"port +{port} serves without credentials")
        for port in (CLIENTS, CONTROLLER, BROKERS, AGENT, HTTP_OFFSET, HTTP_OFFSET + 1):
            with socket.create_connection((host.name, host.port + port), 30 * PATIENCE) as plain:
                expect(exchange(plain, API_VERSIONS)[:1] in (b"", b"\x15"), f"port +{port} responds without TLS")
        for port, request in ((HTTP_OFFSET, "GET /v1/topics"), (HTTP_OFFSET + 1, "DELETE /v1/topics/orders")):
            response = exchange(host.connect(port), f"{request} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            expect(response.startswith(b"HTTP/1.1 4"), f"{request}: {response}")

        folder = hosts.dir / "billing"
        host.node("client", "billing", folder)
        host.node("client", "billing", hosts.dir / "again", code=6, says="--new-password")
        expect("authorization failed" in run_kcat(folder, "-C", "-e", "-t", "orders").stderr.lower(), "a user without ACLs reads")
        host.weir("node", "token", "list", "-b", f"{host.name}:{host.port}", "--command-config", folder / "java.properties", code=5)
        host.weir("acls", "allow", "billing", "read", "topics/orders")
        expect_eq(run_kcat(folder, "-C", "-e", "-t", "orders").stdout, RECORDS, "the records")


@test
def the_agent_renews_its_certificate_and_keeps_the_operators():
    require_tools("kcat")
    with Hosts() as hosts:
        authority, cert = Authority(hosts.dir), str(hosts.dir / "own.pem")
        authority.issue(cert)
        host, token = hosts.start_first("--cert", cert, "--ca", authority.pem)
        new = hosts.add()
        new.join(token, "--cert", cert, "--ca", authority.pem, code=2, says=f"do not work for clients of {new.name}")
        new.join(token, code=2, says="every broker or on none")
        expect(not exchange(host.connect(BROKERS, cert), API_VERSIONS), "the operator's certificate makes a node")

        host.stop("agent")
        (host.keys / "node.pem").write_bytes(issue_certificate(host, "issuer", 10))
        host.wait_for_output("cluster check", r"certificates +warning")
        host.start()
        host.wait_for_output("cluster check", r"certificates +ok")
        host.node("renew", says="the broker uses it")
        create_orders(host, 1)
        expect_eq(run_kcat(host.root / "etc/weir/client", "-C", "-e", "-t", "orders").stdout, RECORDS, "the records")


if __name__ == "__main__":
    main()
