#!/usr/bin/env python3
"""franz_go.py - franz-go's own tests of groups, share groups and transactions: chains of members that come and go
while they copy a topic, at whose end there must be the same."""
import os
import re
import subprocess

from apps.fetch import franz_go
from apps.story import Cluster, expect_eq, main, test

FOLDER = franz_go()


def run(*tests):
    with Cluster() as c:
        env = {**os.environ, "KGO_SEEDS": c.bootstrap, "KGO_TEST_RF": "3", "KGO_TEST_RECORDS": "50000"}
        done = subprocess.run(["go", "test", "-count", "1", "-timeout", "8m", "-v", "-run", f"^({'|'.join(tests)})$",
                               "github.com/twmb/franz-go/pkg/kgo"], cwd=FOLDER, env=env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600)
        expect_eq(done.returncode, 0, f"go test: {done.stdout[-4000:]}")
        expect_eq(sorted(re.findall(r"^--- PASS: (\w+)", done.stdout, re.M)), sorted(tests), "tests that passed")


@test
def groups_copy_a_topic():
    run("TestGroupETL")


@test
def groups_copy_a_topic_in_transactions():
    run("TestTxnEtl")


@test
def share_groups_copy_a_topic():
    run("TestShareGroupETL")


@test
def share_groups_acknowledge_on_close_and_are_administered():
    run("TestShareGroup", "TestShareGroupAckOnClose", "TestShareGroupOffsetsAdmin")


main()
