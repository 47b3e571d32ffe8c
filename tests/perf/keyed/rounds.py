"""One round: a new topic, a load, and what the load cost the servers."""
import contextlib
import itertools
import os
import resource
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from keyed.loads import Bulk, Keyed
from machine_cpu import read_stolen_cpu_s
from method import Figures
from peers import NODES, Peer, Settings, wait_for, wait_until_quiet
from weir_bench import Load

topic_numbers = itertools.count()


@contextlib.contextmanager
def open_topic(peer: Peer, partitions: int, config: Settings | None = None) -> Iterator[str]:
    """Afterwards the files are gone and the disk is synced, so that the next system pays for neither."""
    topic = f"keyed{next(topic_numbers)}"

    def has_files() -> bool:
        return any(f"/{topic}-" in folder for folder, _, _ in os.walk(peer.dir))
    peer.create_topic(topic, partitions, {"file.delete.delay.ms": 0, **(config or {})})    # 0 skips Weir's trash
    try:
        touch_partitions(peer, topic, partitions)
        wait_until_quiet([peer])
        yield topic
    finally:
        if not isinstance(sys.exception(), KeyboardInterrupt):    # Ctrl-C also stops the servers
            peer.delete_topic(topic)
            wait_for(lambda: not has_files(), 120, f"{peer.name} to delete the files of {topic}")
            os.sync()


def touch_partitions(peer: Peer, topic: str, partitions: int) -> None:
    """A partition's first append opens files and waits for the followers to start, which no round should count."""
    load = Load(connections=3, in_flight=min(partitions, 500), record_size=100, batch_size=200, rate=20 * partitions,
                warmup=0, seconds=0.1)
    command = load.build_command(peer.bootstrap, topic)
    wait_for(lambda: not subprocess.run(command, stdout=subprocess.DEVNULL, timeout=60, check=False).returncode,
             10, f"{peer.name} to accept records for {topic}")


def sum_status(path: Path, *fields: str) -> int:
    try:
        return sum(int(line.split()[1]) for line in path.read_text().splitlines() if line.startswith(fields))
    except (FileNotFoundError, ProcessLookupError):    # the thread has ended
        return 0


def read_switches(peer: Peer) -> dict[Path, int]:
    return {path: sum_status(path, "voluntary_ctxt", "nonvoluntary_ctxt")
            for pid in peer.pids().values() for path in Path(f"/proc/{pid}/task").glob("*/status")}


def read_client_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


@contextlib.contextmanager
def measure_stolen_cores() -> Iterator[Figures]:
    """Fills in the figure when the block ends."""
    host: dict[str, float] = {}
    stolen_s, start = read_stolen_cpu_s(), time.monotonic()
    yield host
    host["stolen_cores"] = (read_stolen_cpu_s() - stolen_s) / (time.monotonic() - start)


def measure_load(peer: Peer, topic: str, load: Keyed | Bulk, seconds: float) -> Figures:
    """Costs are those of the client's whole run, divided by all its records. Latencies exclude the warm-up."""
    brokers = [Path(f"/proc/{peer.pids()[node]}") for node in NODES]
    for broker in brokers:
        (broker / "clear_refs").write_text("5")    # resets VmHWM
    switches, client_s, server_s = read_switches(peer), read_client_cpu_s(), peer.cpu_s()
    with measure_stolen_cores() as host:
        got = load.run(peer, topic, min(2, seconds / 3), seconds)
    totals = {"server_us": (peer.cpu_s() - server_s) * 1e6, "client_us": (read_client_cpu_s() - client_s) * 1e6,
              "switches": sum(max(0, n - switches.get(thread, 0)) for thread, n in read_switches(peer).items())}
    # Only the floor has shared memory: its ring, which stands in for the page cache.
    peak_kib = max(sum_status(b / "status", "VmHWM") - sum_status(b / "status", "RssShmem") for b in brokers)
    return {**{key: total / got["total_records"] for key, total in totals.items()}, **got, **host,
            "peak_mb": peak_kib * 1024 / 1e6}


def run_round(peer: Peer, load: Keyed | Bulk, seconds: float, config: Settings | None = None) -> Figures:
    with open_topic(peer, load.partitions, config) as topic:
        return measure_load(peer, topic, load, seconds)


def count_system_calls(peer: Peer, load: Keyed, seconds: float) -> Figures:
    """Takes a round of its own, because the tracepoint slows every call. Empty if perf may not trace."""
    with open_topic(peer, load.partitions) as topic:
        command = ["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", ",".join(map(str, peer.pids().values())),
                   "--", "sh", "-c", "echo counting; exec cat"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as perf:
            assert perf.stdout
            if not perf.stdout.readline():
                return {}
            records = load.run(peer, topic, 0, seconds)["total_records"]
            count = perf.communicate(timeout=30)[1].split(",")[0]
    return {"calls": int(count) / records} if count.isdigit() else {}
