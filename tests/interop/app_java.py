#!/usr/bin/env python3
"""app_java.py - an application on Apache Kafka's Java client, and Kafka's tools with each way to log in."""
import os
import subprocess
import tempfile

from apps.fetch import APPS, java, need
from apps.story import DELEGATED, MECHANISMS, PATIENCE, Logins, application, expect, expect_eq, main, test

need("javac")
*JAVA, JARS = java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")
CLASSES = tempfile.TemporaryDirectory()
subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", JARS, "-d", CLASSES.name, os.path.join(APPS, "App.java")],
               check=True, timeout=600)


def tool(name, login, *args, code=0):
    done = subprocess.run([*JAVA, JARS, f"org.apache.kafka.tools.{name}", "--bootstrap-server", login["servers"][0],
                           "--command-config", login["properties"], *args], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=120 * PATIENCE)
    expect_eq(done.returncode, code, f"{name} {args}: {done.stdout[-1500:]}")
    return done.stdout


@test
def kafkas_tools_log_in_with_each_mechanism():
    with Logins() as c:
        for topic in "of-alice", "of-bob":
            c.weir("topics", "create", topic)
        c.weir("acls", "allow", "alice", "describe", "topics/of-alice")
        for m in MECHANISMS:
            said = tool("TopicCommand", c.login(m), "--list")
            expect("of-alice" in said and "of-bob" not in said, f"with {m}: {said}")


@test
def kafka_delegation_tokens_creates_describes_renews_and_expires():
    def tokens(*args):
        return tool("DelegationTokenCommand", c.login("SCRAM-SHA-512"), *args)
    with Logins() as c:
        said = tokens("--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob")
        name, hmac, *people = next(line for line in said.splitlines() if "User:alice" in line).split()[:5]
        expect_eq(people, ["User:alice", "User:alice", "[User:bob]"], "owner, requester and renewers")
        expect(hmac in tokens("--describe", "--owner-principal", "User:alice"), "the token is not described")
        expect("Completed renew" in tokens("--renew", "--renew-time-period", "-1", "--hmac", hmac), "not renewed")
        delegate = c.login("delegated-SCRAM-SHA-256", user=name, password=hmac)
        tool("TopicCommand", delegate, "--list")
        tokens("--expire", "--expiry-time-period", "-1", "--hmac", hmac)
        expect("Authentication failed" in tool("TopicCommand", delegate, "--list", code=1), "an expired token")


application("java", [*JAVA, f"{JARS}:{CLASSES.name}", "App"], protocols=("classic", "consumer"), mechanisms=MECHANISMS + DELEGATED)
main()
