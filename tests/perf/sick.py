#!/usr/bin/env python3
"""sick.py - hung, slow and busy disks, and a slow network: `make perf-sick`. Needs root.

  neighbours  a quiet topic beside a writer, a cold reader, and the floors of both (5 s each)
  hung        a stalled device, and a frozen file system (up to 20 s each)
  slow        a device with 100 ms per request (up to 20 s)
  calm        false alarms under full load, and with all disks slow (600 s each); only if named
  distant     250 ms round trips, 1 % loss, 2 s lookups (20 s, and two failovers)
  handover    an append on the calling thread, and on another one

Kafka takes part in the first three. The exit status is 1 if a story fails or Weir misses a target.
"""
import argparse
import contextlib
import itertools
import os
import signal
import subprocess
import sys
import tempfile

from peers import BUILD, Failed, parse_figures    # first: it makes the tests' library importable

from faulty import calm, distant, neighbours, one_disk
from faulty.clusters import make_cluster
from faulty.machine import HOST, enter_namespaces, mount_disks
from faulty.table import Table
from lib.cluster import Skipped
from method import Plan, format_spread, run_rounds
from outage import build_java_and_librdkafka

SECONDS = {"neighbours": 5, "hung": 20, "slow": 20, "calm": 600, "distant": 20, "handover": 0}
DISK_GB = 3
WRITER_GB_PER_S = 0.2


def run_shared_stories(report, system, fs, stories, clients):
    """The stories that share one cluster. `stories` has the seconds of each."""
    gigabytes = DISK_GB + WRITER_GB_PER_S * stories.get("neighbours", 0)
    with mount_disks(fs, gigabytes) as disks, make_cluster(system, disks) as cluster:
        if "neighbours" in stories:
            with report.catch_failure("neighbours"):
                neighbours.run_story(report, cluster, stories["neighbours"])
        if fs != HOST and stories.keys() & {"hung", "slow"}:
            one_disk.run_stories(report, cluster, clients, stories)


def measure_handover(report):
    def bind_round(size, in_flight):
        command = [f"{BUILD}/tests/perf/handover", tempfile.gettempdir(), size, min(4000, 30_000_000 // size), in_flight]
        return lambda: parse_figures(subprocess.check_output(map(str, command), text=True, timeout=120))

    ways = {"on the calling thread": 0, "handed over": 1, "handed over 16 at a time": 16}
    for size in (200, 1100, 65100):
        result = run_rounds({way: bind_round(size, n) for way, n in ways.items()}, "us", Plan(5, 0), lambda _: None)
        for way, rounds in result.rounds.items():
            report.add_row(f"{size:,} B {way}: time; CPU, us",
                           "; ".join(format_spread([r[key] for r in rounds]) for key in ("us", "cpu_us")))


def run_stories(table, options, clients):
    stories = {name: options.seconds or SECONDS[name] for name in options.stories}
    for fs, system in itertools.product(options.fs, options.system):
        report = table.open_report(fs, system)
        if stories.keys() & {"neighbours", "hung", "slow"}:
            with report.catch_failure("the cluster"):
                run_shared_stories(report, system, fs, stories, clients)
        if "calm" in stories and system != "kafka":
            with (report.catch_failure("calm"), mount_disks(fs, DISK_GB) as disks,
                  make_cluster(system, disks, calm.SETTINGS) as cluster):
                calm.run_story(report, cluster, stories["calm"], can_delay=fs != HOST)
    for system in options.system:
        if "distant" in stories and system != "kafka":
            report = table.open_report("distant", system)
            with report.catch_failure("the cluster"):
                distant.run_story(report, system, clients, stories["distant"])
    if "handover" in stories:
        measure_handover(table.open_report("append", "weir"))


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--fs", action="append", choices=("ext4", "xfs", HOST),
                        help="may be repeated; default: ext4 and xfs; host is the disk of $TMPDIR, which cannot be delayed")
    parser.add_argument("--system", action="append", metavar="weir|kafka|FOLDER",
                        help="may be repeated; default: weir and kafka; FOLDER has the programs of another Weir")
    parser.add_argument("--seconds", type=float, help="replaces the durations above")
    parser.add_argument("stories", nargs="*", metavar="STORY")
    o = parser.parse_args()
    o.fs, o.system = o.fs or ["ext4", "xfs"], o.system or ["weir", "kafka"]
    if set(o.stories) - set(SECONDS):
        parser.error(f"the stories are {', '.join(SECONDS)}")
    if o.seconds is not None and o.seconds < 1:
        parser.error("--seconds is at least 1")
    if o.fs == [HOST] and set(o.stories) & {"hung", "slow"}:
        parser.error("hung and slow need --fs ext4 or --fs xfs")
    if o.system == ["kafka"] and set(o.stories) & {"calm", "distant"}:
        parser.error("calm and distant measure only Weir")
    for system in set(o.system) - {"weir", "kafka"}:
        if not os.access(f"{system}/weir-broker", os.X_OK):
            parser.error(f"--system {system}: write weir, kafka, or a folder that has weir-broker")
    o.stories = o.stories or [name for name in SECONDS if name != "calm"]
    return o


def main():
    options, table = parse_options(), Table()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="weir-sick-") as folder, contextlib.ExitStack() as at_exit:
        clients = build_java_and_librdkafka(folder)    # also fetches Kafka: the namespace has no route to a registry
        enter_namespaces()
        at_exit.callback(table.print_rows)
        run_stories(table, options, clients)
    return int(table.has_failed)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failed, Skipped, KeyboardInterrupt) as why:
        sys.exit(f"sick: {str(why) or 'interrupted'}")
