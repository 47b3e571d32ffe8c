"""method.py - how every comparison with Apache Kafka is run and reported.

Each peer is warmed up until three rounds in a row agree within 10 %. Then the peers take turns for
rounds of equal length. A row shows medians and ranges, and counts the better of the Kafka peers.
This module starts no process and reads no clock: the caller supplies the rounds.
"""
import statistics
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

WEIR = "Weir"
FLOOR = "the floor"    # every other peer is a configuration of Kafka
AGREEING_ROUNDS = 3
TOLERANCE = 0.10
SUSPECT_RATIO = 10

Figures = Mapping[str, float]
Round = Callable[[], Figures]


@dataclass(frozen=True)
class Row:
    """One line of the table. `cause` names the mechanism behind a ratio above 10."""
    label: str
    key: str
    more_is_better: bool = False
    cause: str = ""


@dataclass(frozen=True)
class Plan:
    """Numbers of rounds for each peer. Without warm-up rounds the peer must be warm already."""
    rounds: int = 5
    max_warmups: int = 10


@dataclass
class Result:
    """The counted rounds of each peer, and the peers whose warm-up reached its limit."""
    rounds: dict[str, list[Figures]] = field(default_factory=dict)
    unsettled: list[str] = field(default_factory=list)


def log_progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def has_settled(values: Sequence[float]) -> bool:
    last = values[-AGREEING_ROUNDS:]
    return len(last) == AGREEING_ROUNDS and max(last) <= min(last) * (1 + TOLERANCE)


def run_rounds(peers: Mapping[str, Round], key: str, plan: Plan,
               log: Callable[[str], None] = log_progress) -> Result:
    """Warms each peer up until its figure `key` settles, then lets the peers take turns."""
    def run_round(name: str, phase: str) -> Figures:
        figures = peers[name]()
        log(f"{name}, {phase}: " + " ".join(f"{k}={v:.6g}" for k, v in figures.items()))
        return figures

    names = list(peers)
    result = Result({name: [] for name in names})
    for name in names:
        values: list[float] = []
        while len(values) < plan.max_warmups and not has_settled(values):
            values.append(run_round(name, f"warm-up {len(values) + 1}")[key])
        if values and not has_settled(values):
            result.unsettled.append(name)
    for n in range(plan.rounds):
        first = n % len(names)    # no peer always runs after the same other one
        for name in names[first:] + names[:first]:
            result.rounds[name].append(run_round(name, f"round {n + 1}"))
    return result


def format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 else f"{value:.1f}" if value >= 1 else f"{value:.2g}"


def format_spread(values: Sequence[float]) -> str:
    """The median and, of several values, the range."""
    if not values:
        return "-"
    median, low, high = map(format_number, (statistics.median(values), min(values), max(values)))
    return f"{median} ({low} to {high})" if len(values) > 1 else median


def format_ratio(row: Row, kafka: Sequence[float], weir: Sequence[float]) -> tuple[str, str]:
    """The ratio of the medians, above 1 where Weir is better, and its cause if it needs one."""
    if not kafka or not weir:
        return "-", ""
    k, w = statistics.median(kafka), statistics.median(weir)
    if min(k, w) <= 0:
        return "-", "too small to measure"
    ratio = w / k if row.more_is_better else k / w
    is_suspect = max(ratio, 1 / ratio) > SUSPECT_RATIO
    return f"{format_number(ratio)}x", (row.cause or "RATIO ABOVE 10: FIND THE CAUSE") if is_suspect else ""


def format_header(kafka_version: str) -> str:
    return (f"| measure | Apache Kafka {kafka_version} | its settings | Weir | ratio | note |\n"
            "|---|---|---|---|---|---|")


def format_row(row: Row, result: Result) -> str:
    values = {name: [r[row.key] for r in rounds] for name, rounds in result.rounds.items()}
    weir, floor = values.pop(WEIR, []), values.pop(FLOOR, [])
    choose = max if row.more_is_better else min
    best = choose(values, key=lambda name: statistics.median(values[name])) if values else "-"
    kafka = values.get(best, [])
    ratio, cause = format_ratio(row, kafka, weir)
    notes = [cause, *(f"{name} did not settle" for name in result.unsettled)]
    if floor:
        notes.append(f"{FLOOR}: {format_spread(floor)}, {format_ratio(row, kafka, floor)[0]}")
    cells = [row.label, format_spread(kafka), best.removeprefix("Kafka "), format_spread(weir), ratio,
             "; ".join(filter(None, notes))]
    return "| " + " | ".join(cells) + " |"


def compare(peers: Mapping[str, Round], rows: Sequence[Row], plan: Plan) -> Result:
    """Runs one workload and prints its rows at once. The first row's figure decides the warm-up."""
    log_progress(f"# {rows[0].label}")
    result = run_rounds(peers, rows[0].key, plan)
    for row in rows:
        print(format_row(row, result), flush=True)
    return result
