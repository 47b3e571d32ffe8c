"""The comparisons and their targets."""
import functools
import math
import os
import shutil
import statistics
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from keyed import chart, distance, search
from keyed.floor import Floor
from keyed.loads import Bulk, Incomplete, Keyed
from keyed.report import KAFKA, RELEASED, SYSTEMS, Rounds, Target, print_row
from keyed.rounds import count_system_calls, run_round
from method import FLOOR, WEIR, Figures, Plan, log_progress, run_rounds
from peers import KAFKA_VERSION, Failed, Peer, Settings, Weir, wait_until_quiet

LOADS = (Keyed(4, 2000), Keyed(4, 20000), Keyed(100, 10000))
P99_LIMIT_MS = 100
SUSTAINED_FACTOR = 30    # times a round's length; by default that writes 3 GB at 20,000 records/s
MIN_PAUSE_US, MAX_PAUSE_US = 50, 20000    # the timer slack of Linux makes no pause shorter
CPU, P50, MEMORY = Target(0.5, RELEASED), Target(1, RELEASED), Target(100)
WITHOUT_KAFKA = (WEIR, RELEASED, FLOOR)
JOURNAL_WAITS = {"log.journal.sync.interval.us": 1000, "replica.fetch.linger.ms": 5}


@dataclass
class Run:
    peers: Mapping[str, Peer]
    rounds: int
    seconds: float
    bulk_mb_s: float
    chart_file: Path

    def measure_round(self, peer: Peer, load: Keyed | Bulk, config: Settings | None = None) -> Figures:
        """A round that overloads its system has no figures."""
        wait_until_quiet(list(self.peers.values()))
        try:
            return run_round(peer, load, self.seconds, config)
        except Incomplete as why:
            log_progress(str(why))
            return {}

    def take_turns(self, measure: Callable[[Peer], Figures], names: Collection[str] = SYSTEMS, rounds: int = 0) -> Rounds:
        turns = {name: functools.partial(measure, peer) for name, peer in self.peers.items() if name in names}
        return run_rounds(turns, "", Plan(rounds or self.rounds, max_warmups=0)).rounds if turns else {}

    def compare_load(self, load: Keyed | Bulk, names: Collection[str] = SYSTEMS, rounds: int = 0) -> Rounds:
        log_progress(f"# {load!r}")
        return self.take_turns(lambda peer: self.measure_round(peer, load), names, rounds)

    def measure_step(self, name: str, load: Keyed) -> Figures:
        """One rate of a search or of the chart. If only p99 is over the limit, the better of two rounds
        counts, so that one pause of the machine does not halve a result."""
        got = self.measure_round(self.peers[name], load)
        if got and got["p50_ms"] < P99_LIMIT_MS <= got["p99_ms"] and self.rounds > 1:
            got = min(got, self.measure_round(self.peers[name], load), key=get_p99)
        log_progress(f"{name}, {load}: p99_ms={get_p99(got):g} stolen_cores={got.get('stolen_cores', math.nan):.2f}")
        return got


def get_p99(figures: Figures) -> float:
    return figures.get("p99_ms", math.inf)


def settle_kafka(run: Run, seconds: float) -> bool:
    """Runs every load with both clients, whose request versions differ. Then three rounds must agree on p50."""
    kafka = run.peers[KAFKA]
    loads = [replace(load, uses_franz_go=franz) for load in LOADS for franz in (False, True)]
    for load in loads:
        log_progress(f"{KAFKA}, settling: {load}")
        replace(run, seconds=seconds / len(loads)).measure_round(kafka, load)
    check = {KAFKA: lambda: run_round(kafka, LOADS[0], run.seconds)}
    return not run_rounds(check, "p50_ms", Plan(rounds=0, max_warmups=6)).unsettled


def print_cost(label: str, rounds: Rounds, has_targets: bool = False) -> None:
    cpu, p50 = ([CPU], [P50]) if has_targets else ([], [])
    print_row(f"**{label}**: servers' CPU per record, us", rounds, "server_us", *cpu)
    print_row("end-to-end p50, ms", rounds, "p50_ms", *p50)
    print_row("end-to-end p99, ms", rounds, "p99_ms")


def compare_pausing_floor(run: Run, load: Keyed, rounds: Rounds) -> None:
    """The target allows the release's p50, and the floor can trade its lead for larger turns. A record waits for up to four."""
    p50s = [[figures["p50_ms"] for figures in rounds.get(name, ()) if figures] for name in (RELEASED, FLOOR)]
    if not all(p50s):
        return
    pause_us = min(MAX_PAUSE_US, round(1000 * (statistics.median(p50s[0]) - statistics.median(p50s[1])) / 4))
    if pause_us >= MIN_PAUSE_US:
        with Floor(pause_us=pause_us) as floor:
            rounds = replace(run, peers={**run.peers, FLOOR: floor}).compare_load(load, WITHOUT_KAFKA)
        print_row(f"CPU per record if the floor pauses {pause_us:,} us after each turn, us", rounds, "server_us", CPU)
        print_row("end-to-end p50 then, ms", rounds, "p50_ms", P50)


def compare_cost(run: Run) -> None:
    for load in LOADS:
        rounds = run.compare_load(load)
        print_cost(str(load), rounds, has_targets=True)
        print_row("records per batch", rounds, "records_per_batch")
        print_row("peak memory of a broker, MB", rounds, "peak_mb", MEMORY)
        print_row("context switches per record", rounds, "switches")
        if shutil.which("perf"):
            count = functools.partial(count_system_calls, load=load, seconds=run.seconds)
            print_row("system calls per record", run.take_turns(count, rounds=1), "calls")
        compare_pausing_floor(run, load, rounds)
        confirm_cost(run, replace(load, uses_franz_go=True))


def confirm_cost(run: Run, load: Keyed) -> None:
    """Kafka gets one round, because its rounds are slow and no target here depends on it."""
    rounds = {**run.compare_load(load, WITHOUT_KAFKA), **run.compare_load(load, [KAFKA], rounds=1)}
    print_cost("the same from franz-go", rounds, has_targets=True)
    compare_pausing_floor(run, load, rounds)


def search_rates(run: Run, n_searches: Mapping[str, int]) -> None:
    def passes(producers: int, name: str, rate: int) -> bool:
        return get_p99(run.measure_step(name, Keyed(producers, rate))) < P99_LIMIT_MS
    first_rates = {name: {KAFKA: 4000, FLOOR: 64000}.get(name, 32000) for name in run.peers}
    for producers in (4, 100):
        found = search.repeat_search(first_rates, functools.partial(passes, producers), n_searches)
        print_row(f"**{producers} producers**: highest rate with p99 under {P99_LIMIT_MS} ms for {run.seconds:g} s, records/s",
                  {name: [{"rate": rate} for rate in rates] for name, rates in found.items()}, "rate",
                  Target(2, RELEASED, is_minimum=True), Target(5, KAFKA, is_minimum=True))


def compare_rate(run: Run) -> None:
    """Bursts: the files of a short round are deleted before the kernel writes them to the disk."""
    search_rates(run, dict.fromkeys(SYSTEMS, run.rounds))


def compare_sustained(run: Run) -> None:
    """A step gets no second round, which could miss the kernel's write-back. Kafka gets one search, to save time.
    The floor does not pace its write-back, so it is no lower bound here."""
    long_run = replace(run, seconds=SUSTAINED_FACTOR * run.seconds, rounds=1)
    search_rates(long_run, {WEIR: run.rounds, RELEASED: run.rounds, KAFKA: 1, FLOOR: 0})


def write_chart(run: Run) -> None:
    """Doubles the rate. A curve ends where its median, too, is over the limit."""
    curves: dict[str, dict[int, Figures]] = {name: {} for name in run.peers}
    names, rate = list(curves), 500
    while names and rate <= search.MAX_RATE:
        for name in list(names):
            if got := run.measure_step(name, Keyed(4, rate)):
                curves[name][rate] = got
            if not got or got["p50_ms"] >= P99_LIMIT_MS:
                names.remove(name)
        rate *= 2
    if not any(curves.values()):
        raise Failed("no round of the chart was completed")
    labels = {RELEASED: f"Weir at {RELEASED}", KAFKA: f"Kafka {KAFKA_VERSION}, tuned"}
    caption = ("records per second (1 KiB, 100 partitions, 4 producers, 4 consumers, 3 replicas, acks=all; "
               f"all on {len(os.sched_getaffinity(0))} cores)")
    run.chart_file.write_text(chart.draw_chart(curves, labels, caption))
    log_progress(f"wrote {run.chart_file}")


def compare_shapes(run: Run) -> None:
    """The shapes of the OpenMessaging benchmark. They have no targets, and get a third of the rounds."""
    names, n_rounds, rate = (WEIR, RELEASED, KAFKA), max(1, run.rounds // 3), 10000
    for partitions, producers in (1, 1), (16, 1), (100, 4):
        for size in (100, 1024):
            load = Keyed(producers, rate, partitions, size)
            print_cost(f"{load}, {size:,} B, partitions: {partitions}", run.compare_load(load, names, n_rounds))
    megabytes = math.ceil(rate * run.seconds / 1000)
    load = Keyed(4, rate, 16, more_flags=(f"--backlog={megabytes}MB",))
    rounds = replace(run, seconds=2 * run.seconds).compare_load(load, names, n_rounds)
    print_row(f"**{load}, 16 partitions, a backlog of {megabytes} MB**: drained at MB/s", rounds, "drain_mb_s")
    print_row("produce p99, ms", rounds, "ack_p99_ms")


def compare_bulk(run: Run) -> None:
    mb_s = run.bulk_mb_s
    if KAFKA in run.peers:    # large batches take paths that the JVMs have not compiled yet
        run_round(run.peers[KAFKA], Bulk(), 3 * run.seconds)
    if not mb_s:
        rounds = run.compare_load(Bulk())
        print_row("**large batches, flat out**: MB/s", rounds, "mb_s")
        mb_s = statistics.median(figures["mb_s"] for figures in rounds[KAFKA])
    rounds = run.compare_load(Bulk(mb_s))
    print_row(f"**large batches at {mb_s:.0f} MB/s**: produce p99.9, ms", rounds, "ack_p999_ms", Target(0.25, KAFKA))
    print_row("produce p50, ms", rounds, "ack_p50_ms")


def compare_partitions(run: Run) -> None:
    """At this rate nearly every batch has one record, with either number of partitions."""
    load, counts = Keyed(4, 4000), (100, 1000)

    def measure_both(peer: Peer) -> Figures:
        got = {f"{key}_{n}": value for n in counts
               for key, value in run_round(peer, replace(load, partitions=n), run.seconds).items()}
        return {**got, "growth": got["server_us_1000"] / got["server_us_100"],
                "stolen_cores": max(got[f"stolen_cores_{n}"] for n in counts)}
    rounds = run.take_turns(measure_both, (WEIR, FLOOR))
    for n in counts:
        print_row(f"**{load}, {n:,} partitions**: servers' CPU per record, us", rounds, f"server_us_{n}")
        print_row("records per batch", rounds, f"records_per_batch_{n}")
    print_row("CPU per record, times that with 100 partitions", rounds, "growth", Target(1.3))
    print_row("peak memory of a broker, MB", rounds, "peak_mb_1000", MEMORY)


def compare_journal(run: Run) -> None:
    if WEIR not in run.peers:
        return
    with Weir(JOURNAL_WAITS) as waiting, Weir(dict.fromkeys(JOURNAL_WAITS, 0)) as prompt:
        for load in LOADS:
            turns = {name: functools.partial(run.measure_round, peer, load, {"flush.ack": "fsync"})
                     for name, peer in (("with the two waits", waiting), ("without waits", prompt))}
            for name, rounds in run_rounds(turns, "", Plan(run.rounds, max_warmups=0)).rounds.items():
                print_cost(f"{load}, flush.ack=fsync {name}", {WEIR: rounds})


def compare_distance(run: Run) -> None:
    """Starts clusters of its own. Kafka takes no part, because it would have to settle again."""
    def measure_pair(peer: Peer) -> Figures:
        return distance.run_round(peer.programs if isinstance(peer, Weir) else None, LOADS[0], run.seconds / 2)
    with distance.run_network():
        rounds = run.take_turns(measure_pair, WITHOUT_KAFKA)
    print_row(f"**{LOADS[0]}, 2 ms between brokers**: produce p50, ms", rounds, "far_ms")
    print_row("the same on loopback, ms", rounds, "near_ms")
    print_row("measured round trip, ms", rounds, "round_trip_ms")
    print_row("round trips above loopback", rounds, "round_trips", Target(1.5))
