"""The search for the highest rate. Unlike in `weir bench app --p99-under`, several systems take turns at each step."""
import math
from collections.abc import Callable, Mapping

MIN_RATE, MAX_RATE = 250, 1_024_000
PRECISION = 1.1


def find_highest_rates(first_rates: Mapping[str, int], passes: Callable[[str, int], bool]) -> dict[str, int]:
    """Doubles or halves each system's rate, then bisects. The result is 0 if no rate passed."""
    rates, passed, failed = dict(first_rates), dict.fromkeys(first_rates, 0), dict.fromkeys(first_rates, 0)
    while rates:
        for name, rate in list(rates.items()):
            (passed if passes(name, rate) else failed)[name] = rate
            low, high = passed[name], failed[name]
            rates[name] = round(math.sqrt(low * high)) or 2 * low or high // 2
            if 0 < high <= low * PRECISION or not MIN_RATE <= rates[name] <= MAX_RATE:
                del rates[name]
    return passed


def repeat_search(first_rates: Mapping[str, int], passes: Callable[[str, int], bool],
                  n_searches: Mapping[str, int]) -> dict[str, list[int]]:
    """One stall can halve the result of a search. Every other search reverses the order of the systems."""
    found: dict[str, list[int]] = {name: [] for name in first_rates}
    for i in range(max(n_searches.values())):
        order = reversed(found) if i % 2 else found
        starts = {name: first_rates[name] for name in order if i < n_searches[name]}
        for name, rate in find_highest_rates(starts, passes).items():
            found[name].append(rate)
    return found
