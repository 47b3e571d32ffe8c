"""Reduces a failing sequence by removing steps."""


def shrink(steps, reproduce, attempts=150):
    """`reproduce(steps)` returns the steps that ran up to the same failure, or None if it did not occur.

    Unless the attempts run out, no single step can be removed from the result.
    """
    tried = set()
    while True:
        before = steps
        for drop in list_removals(steps):
            # A removal is repeated while it works, because other steps take the place of the removed ones.
            while len(candidate := drop(steps)) < len(steps) and tuple(candidate) not in tried and len(tried) < attempts:
                tried.add(tuple(candidate))
                ran = reproduce(candidate)
                steps = steps if ran is None else ran
        if steps == before:
            return steps


def list_removals(steps):
    """First all steps of one operation, since most operations play no part in a failure; then ever shorter runs."""
    for name in dict.fromkeys(step[0] for step in steps):
        yield lambda steps, name=name: [step for step in steps if step[0] != name]
    for size in (4, 2, 1):
        for at in range(0, len(steps), size):
            yield lambda steps, at=at, size=size: steps[:at] + steps[at + size:]
