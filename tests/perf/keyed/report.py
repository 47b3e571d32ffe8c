"""The table: each system's median and range, the target, and how Weir and the floor compare with it."""
import statistics
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from method import FLOOR, WEIR, Figures, format_spread

RELEASED = "18147f7f"    # the targets are ratios to this commit
KAFKA = "Kafka tuned"
SYSTEMS = (WEIR, RELEASED, KAFKA, FLOOR)
HEADER = f"| measure | {' | '.join(SYSTEMS)} | target | result |\n{'|---' * (len(SYSTEMS) + 3)}|"
STOLEN_CORES_MAX = 0.2    # beyond this, turns grow: latency rises, and CPU time per record can even fall

Rounds = Mapping[str, Sequence[Figures]]    # by system


@dataclass(frozen=True)
class Target:
    """A bound on a median, or with `base` on its ratio to that system's median."""
    bound: float
    base: str = ""
    is_minimum: bool = False

    def __str__(self) -> str:
        return f"at {'least' if self.is_minimum else 'most'} {self.bound:g}" + (f" x {self.base}" if self.base else "")

    def judge_medians(self, medians: Mapping[str, float]) -> str:
        unit = medians.get(self.base) if self.base else 1
        if not unit or WEIR not in medians:
            return "not measured"
        value = medians[WEIR] / unit
        is_met = value >= self.bound if self.is_minimum else value <= self.bound
        floor = f" (the floor: {medians[FLOOR] / unit:.2f})" if FLOOR in medians else ""
        return f"{value:.2f}, {'met' if is_met else 'MISSED'}{floor}"


def describe_contention(rounds: Rounds) -> list[str]:
    """Judges each system by its median round, as the verdicts do."""
    stolen = max((statistics.median(figures.get("stolen_cores", 0) for figures in own) for own in rounds.values() if own),
                 default=0)
    return [f"UNRELIABLE: the host withheld {stolen:.2f} cores"] if stolen > STOLEN_CORES_MAX else []


def format_row(label: str, rounds: Rounds, key: str, *targets: Target) -> str:
    """A system with a round that lacks the figure gets no verdict: its other rounds would flatter it."""
    cells, medians = [label], {}
    for name in SYSTEMS:
        values = [figures[key] for figures in rounds.get(name, ()) if key in figures]
        n_failed = len(rounds.get(name, ())) - len(values)
        cells.append(format_spread(values) + (f" ({n_failed} failed)" if n_failed else ""))
        if values and not n_failed:
            medians[name] = statistics.median(values)
    verdicts = [target.judge_medians(medians) for target in targets]
    cells += ["; ".join(map(str, targets)), "; ".join(verdicts + describe_contention(rounds))]
    return f"| {' | '.join(cells)} |"


def print_row(label: str, rounds: Rounds, key: str, *targets: Target) -> None:
    print(format_row(label, rounds, key, *targets), flush=True)
