#!/usr/bin/env python3
"""app_stalled_producers.py - e2e/stalled_producers.py with a recent librdkafka: Debian 12's does not hang there."""
import subprocess

from apps.fetch import python
from apps.story import main
from lib.cluster import expect, test


@test
def a_recent_librdkafka_finds_the_new_group_coordinator():
    command = python("confluent-kafka", "../../e2e/stalled_producers.py")
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900)
    expect(done.returncode == 0 and "PASS" in done.stdout, repr(done.stdout[-2000:]))


if __name__ == "__main__":
    main()
