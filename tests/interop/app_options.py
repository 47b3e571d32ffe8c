#!/usr/bin/env python3
"""app_options.py - the list against which the unit tests check Weir's options is the one in Kafka's jars.

After a change of Kafka's version, GOLDEN=update writes the list anew; `make unit T=kafka_options` then names the options
that common/meta/config/kafka_option_table.c lacks."""
import os
import subprocess
from pathlib import Path

from apps.fetch import APPS, java
from apps.story import expect_eq, main, test

VERSION = "4.4.0"
JAVA = java(f"kafka-server-{VERSION}", f"org.apache.kafka:kafka_2.13:{VERSION}")
LIST = Path("tests/unit/meta/kafka_options.txt")


@test
def the_list_of_options_is_kafkas() -> None:
    printed = subprocess.run([*JAVA, f"{APPS}/ListOptions.java"], stdout=subprocess.PIPE, text=True, check=True, timeout=600)
    if os.environ.get("GOLDEN") == "update":
        LIST.write_text(printed.stdout)
    differing = set(printed.stdout.splitlines()) ^ set(LIST.read_text().splitlines())
    expect_eq(sorted(differing), [], f"lines that only Kafka or only {LIST} has")


main()
