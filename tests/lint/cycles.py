#!/usr/bin/env python3
"""cycles.py OBJDIR TABLES [-v]: no call cycle has more than MAX_FILES files.

A file calls another if its object uses a symbol that the other object defines.  Files in a cycle
can only be understood and tested together.  TABLES lists the dispatch tables, whose calls do not
count.  With -v, the calls inside each reported cycle are printed too.

Inlining does not change the result: an inline function's calls belong to the file that uses it
at every optimization level.  Only a call in code that the compiler proves dead can disappear.
"""
import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

MAX_FILES = 8
FOLDERS = ("common", "broker", "controller", "tests")

Calls = dict[str, dict[str, list[str]]]  # caller, callee, symbols


def read_calls(objdir: Path) -> Calls:
    """Reads the objects whose source still exists."""
    objects = [str(o.relative_to(objdir)) for f in FOLDERS for o in sorted(objdir.glob(f"{f}/**/*.o"))]
    objects = [o for o in objects if Path(o).with_suffix(".c").exists()]
    if not objects:
        sys.exit(f"cycles {objdir} -: the folder has no object files")
    definers = defaultdict(list)
    uses = []
    for line in subprocess.check_output(["nm", "-APg", *objects], cwd=objdir, text=True).splitlines():
        name, symbol, kind = line.split()[:3]
        source = name.removesuffix(".o:") + ".c"
        if kind == "U":
            uses.append((source, symbol))
        else:
            definers[symbol].append(source)
    calls: Calls = defaultdict(lambda: defaultdict(list))
    for source, symbol in uses:
        # A test may replace a function, but the product never calls a test.
        found = [d for d in definers[symbol] if source.startswith("tests/") or not d.startswith("tests/")]
        if found:
            # Two programs may define the same name: the nearest definition is the linked one.
            nearest = max((len(os.path.commonpath([source, d])), d) for d in found)[1]
            calls[source][nearest].append(symbol)
    return calls


def find_reachable(calls: Calls, start: str) -> set[str]:
    seen, todo = {start}, [start]
    while todo:
        new = calls.get(todo.pop(), {}).keys() - seen
        seen |= new
        todo += new
    return seen


def find_cycles(calls: Calls) -> list[tuple[str, ...]]:
    """Returns the sets of files in which each file reaches every other."""
    reach = {f: find_reachable(calls, f) for f in calls}
    return sorted({tuple(sorted(g for g in reach[f] if f in reach.get(g, ()))) for f in calls})


def main() -> int:
    calls = read_calls(Path(sys.argv[1]))
    findings = []
    for line in Path(sys.argv[2]).read_text().splitlines():
        if not line or line.startswith("#"):
            continue
        table, _, reason = line.partition(":")
        if not Path(table).exists() or not reason.strip():
            findings.append(f"cycles {table} -: a dispatch table must exist and have a reason")
        calls.pop(table, None)
    for cycle in find_cycles(calls):
        if len(cycle) <= MAX_FILES:
            continue
        findings.append(f"cycles {cycle[0]} {len(cycle)}: files in one cycle: {' '.join(cycle)}")
        if "-v" in sys.argv[3:]:
            findings += [f"  {f} -> {g}: {' '.join(calls[f][g])}"
                         for f in cycle for g in cycle if g in calls[f]]
    for finding in findings:
        print(finding)
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
