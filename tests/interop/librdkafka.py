#!/usr/bin/env python3
"""librdkafka.py - librdkafka's own test suite, one process per test, with both protocols of consumer groups
and with share groups.

    make interop T=librdkafka N=0090        one of them

Left out is what fails with Apache Kafka, too, or needs more than a cluster: ACL tests whose user must not be
a super user (0115, 0119), a timing profile (0127), Java classes (0098), brokers in racks (0101)."""
import os
import re
import subprocess

from apps.fetch import ask, need, once, skip
from apps.story import PATIENCE, Cluster, Failed, expect, main, test
from lib.cluster import WEIR

NPM = "@confluentinc/kafka-javascript@1.10.1"      # carries the sources of librdkafka 2.15 with their tests
GROUPS = """0014 0018 0020 0022 0029 0030 0033 0040 0050 0053 0056 0060 0061 0064 0067 0083 0118 0122 0130 0140
0011 0026 0031 0042 0044 0045 0069 0084 0085 0089 0091 0093 0099 0102 0112 0113 0114 0125 0132 0137""".split()
OTHERS = """0048 0086 0090 0094 0103 0129 0049 0068 0075 0076 0088 0019 0081
0001 0002 0003 0005 0007 0008 0012 0013 0015 0017 0021 0034 0035 0036 0038 0039 0041 0051 0052 0054 0057 0059
0063 0065 0070 0073 0077 0082 0110 0123""".split()
SHARE = "0170 0171 0172 0173 0174 0175 0176 0177 0178 0179 0180 0181 0184 0185".split()    # the others use only mocks
# Some count rebalances: members that start together must be in the first generation, for which Kafka waits 3 s.
OPTIONS = {"num.partitions": 4, "group.initial.rebalance.delay.ms": 3000,
           "authorizer.class.name": "weir", "super.users": "User:ANONYMOUS",
           "group.share.min.record.lock.duration.ms": 1000}    # as in the suite's own cluster
# These count the assignments of the consumer protocol, between which Kafka waits a second; and 0113 destroys
# consumers without closing them, which can hang in librdkafka when an assignment comes at that moment.
PACED = {"0045", "0091", "0113"}


def build(d):
    ask("npm", "pack", "--silent", NPM, cwd=d, seconds=300)
    subprocess.run("tar xzf *.tgz --strip-components=3 package/deps/librdkafka && rm *.tgz", shell=True, cwd=d, check=True)
    with open(os.path.join(d, "build.log"), "w") as log:
        for command in ("./configure", "make -j2 libs", "make -j2 -C tests build"):
            if subprocess.run(command, shell=True, cwd=d, stdout=log, stderr=log, timeout=1200).returncode:
                skip(f"{command} fails; see {log.name}")


def run(c, number, protocol):
    """One test in a process of its own; Failed says which subtest and why."""
    conf, tools = os.path.join(c.dir, "test.conf"), os.path.join(c.dir, "kafka", "bin")
    with open(conf, "w") as f:
        f.write(f"bootstrap.servers={c.bootstrap}\nbroker.address.family=v4\ntest.timeout.multiplier=3\n")
    os.makedirs(tools)
    for tool in ("topics", "configs", "acls"):
        os.symlink(WEIR, os.path.join(tools, f"kafka-{tool}.sh"))
    env = {**os.environ, "TESTS": number, "TEST_KAFKA_VERSION": "4.2.0" if protocol == "share" else "4.1.0",
           "RDKAFKA_TEST_CONF": conf, "BROKERS": c.bootstrap, "KAFKA_PATH": os.path.dirname(tools),
           "TEST_CONSUMER_GROUP_PROTOCOL": "classic" if protocol == "share" else protocol,
           "LD_LIBRARY_PATH": "../src:../src-cpp"}
    done = subprocess.run(["./test-runner", "-L", "-K", "-p1"], cwd=os.path.join(FOLDER, "tests"), env=env, text=True,
                          errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=1800 * PATIENCE)
    if done.returncode:
        why = [line for line in done.stdout.splitlines() if re.search(r"FAILED|assert|exit", line, re.I)]
        raise Failed("\n".join([f"exit {done.returncode}", *why[-12:]]))
    expect(re.search(rf" {number}_\S+ +\| +PASSED \| +(?!0\.0)", done.stdout), f"nothing was tested: {done.stdout[-1000:]}")


def story(number, protocol):
    def one():
        pace = {"group.consumer.assignment.interval.ms": 1000} if number in PACED else {}
        with Cluster(conf={**OPTIONS, **pace}) as c:
            run(c, number, protocol)
    one.__name__ = f"librdkafka_{number}_{protocol}"
    test(one)


need("npm", "g++")
if not os.path.isdir("/usr/include/rapidjson"):
    print("SKIP librdkafka_0053 needs rapidjson-dev\nSKIP librdkafka_0110 needs rapidjson-dev")
    GROUPS.remove("0053")
    OTHERS.remove("0110")
FOLDER = once("librdkafka-2.15", build)
for each in GROUPS:
    story(each, "classic")
    if each not in ("0084", "0132"):     # they skip themselves
        story(each, "consumer")
for each in OTHERS:
    story(each, "classic")
for each in SHARE:
    story(each, "share")
main()
