#!/usr/bin/env python3
"""ignored_options.py - an option that this release ignored does not stop a later node, even with an invalid value."""
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
from lib.cluster import BUILD, Cluster, expect, main, test

RELEASED = Path(os.environ["RELEASED"])


def list_ignored_options():
    table = (RELEASED / "common/meta/kafka_option_table.c").read_text()
    return re.findall(r'IGNORED\("([^"*]+)"', table)


def check_config(program, path, names, value):
    overrides = [word for name in names for word in ("--override", f"{name}={value}")]
    return subprocess.run([program, path, "--check-config", *overrides], capture_output=True, text=True, timeout=60, check=False)


def list_accepted_options(program, path, value):
    """The release checked some values although it did not use them."""
    return [name for name in list_ignored_options() if check_config(program, path, [name], value).returncode == 0]


@test
def invalid_values_of_ignored_options_only_warn():
    with Cluster(1) as c:
        for node, kind in ((1, "broker"), (101, "controller")):
            path = f"{c.nodes[node]['dir']}/{kind}.properties"
            for value in ("", "-9", "many", '"1"'):
                names = list_accepted_options(RELEASED / f"build/debug/weir-{kind}", path, value)
                done = check_config(f"{BUILD}/weir-{kind}", path, names, value)
                expect(names and done.returncode == 0, f"the {kind} refuses {value!r}: {done.stderr[-400:]}")
                expect(kind != "broker" or "remote.log.reader.threads" in done.stderr, f"no warning for {value!r}")


main()
