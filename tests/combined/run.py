#!/usr/bin/env python3
"""Runs seeded sequences of operations against two real clusters, and shrinks those that fail."""
import argparse
import collections
import concurrent.futures
import multiprocessing
import os
import subprocess
import sys
import time
import traceback

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import PATIENCE, Failed
from model import Violation
from operations import OPERATIONS, draw_steps, list_steps
from regressions import REGRESSIONS
from shrink import shrink
from sites import Refused
from world import World

# `rule` is None if the sequence passed.
Result = collections.namedtuple("Result", "rule detail steps counts commands seconds")


def run_step(world, step, args, counts):
    world.transcript.append("# " + " ".join(step))
    n_values = len(world.outcomes)
    at = len(world.transcript) - 1
    try:
        OPERATIONS[step[0]].run(world, *args)
        counts[step[0]] += 1
    except Refused:
        counts[f"{step[0]} (refused)"] += 1
    if len(world.outcomes) > n_values:
        world.transcript[at] += f": values {n_values + 1} to {len(world.outcomes)}"
    if "--accept-loss" in world.transcript[-1]:
        counts[f"{step[0]} (with --accept-loss)"] += 1
    if step[0] != "consume":
        world.check()


def run_sequence(source, timeout):
    """`source` is a seed or a list of steps.  A step whose precondition does not hold is left out."""
    world, ran, counts, failures, began = World(timeout), [], collections.Counter(), [], time.monotonic()
    try:
        for step in draw_steps(world, source) if isinstance(source, int) else source:
            if (args := list_steps(world, step[0]).get(step)) is not None:
                ran.append(step)
                run_step(world, step, args, counts)
    except Violation as why:
        failures.append(why.args)
    except Exception:
        failures.append(("exception", traceback.format_exc()))
    finally:
        try:
            world.close()    # also verifies the files, and searches the servers' logs for crashes
        except (Failed, subprocess.TimeoutExpired) as why:
            failures.insert(0, ("servers", str(why)))
    commands = "\n".join(line if line[0] == "#" else "    " + line for line in world.transcript)
    for site in [] if os.environ.get("KEEP") else world.sites:
        commands = commands.replace(site.bootstrap, f"${site.name.upper()}").replace(site.dir, f"$PWD/{site}")
    return Result(*(failures[0] if failures else (None, None)), ran, counts, commands, time.monotonic() - began)


def shrink_failure(failure, timeout):
    """Returns the shortest candidate that fails again with the full timeout, so not by chance or for lack of time."""
    start, *rest = failure.steps
    candidates = []

    def reproduce(steps):
        result = run_sequence([start, *steps], min(timeout, 6 * PATIENCE))
        if result.rule != failure.rule:
            return None
        candidates.append(result.steps)
        return result.steps[1:]
    shrink(rest, reproduce)
    results = (run_sequence(steps, timeout) for steps in reversed(candidates))
    return next((result for result in results if result.rule == failure.rule), failure)


def format_replay(result):
    return f"tests/combined/run.py --replay '{'; '.join(' '.join(step) for step in result.steps)}'"


def parse_steps(text):
    steps = [tuple(step.split()) for step in text.split(";") if step.strip()]
    if not steps or steps[0][0] != "start" or any(step[0] not in OPERATIONS for step in steps):
        raise argparse.ArgumentTypeError(f"the first step must be start; the operations are: {' '.join(OPERATIONS)}")
    return steps


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, epilog="BUILD= names the programs; KEEP=1 keeps the clusters' files.")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--count", type=int, default=1, help="the number of seeds")
    parser.add_argument("--jobs", type=int, default=1, help="sequences that run at the same time")
    parser.add_argument("--replay", type=parse_steps, metavar="STEPS", help="run these steps instead of seeds")
    parser.add_argument("--regressions", action="store_true", help="also run the sequences of regressions.py")
    parser.add_argument("--no-shrink", action="store_true", help="print failing sequences as they ran")
    parser.add_argument("--timeout", type=float, default=40 * PATIENCE, help="seconds to wait for a condition")
    args = parser.parse_args()
    if min(args.count, args.jobs, args.timeout) <= 0:
        parser.error("--count, --jobs and --timeout must be positive")
    return args


def main():
    args = parse_arguments()
    sources = {"replay": args.replay} if args.replay else {f"seed-{n}": n for n in range(args.seed, args.seed + args.count)}
    if args.regressions:
        sources |= {name: parse_steps(text) for name, text in REGRESSIONS.items()}
    counts, failures, n_failed = collections.Counter(dict.fromkeys(OPERATIONS, 0)), {}, 0
    with concurrent.futures.ProcessPoolExecutor(min(args.jobs, len(sources)), multiprocessing.get_context("fork")) as pool:
        for name, result in zip(sources, pool.map(run_sequence, sources.values(), [args.timeout] * len(sources))):
            counts.update(result.counts)
            if result.rule:
                n_failed += 1
                failures.setdefault(result.rule, (name, result))
                print(f"FAIL combined/{name} {result.rule}: {result.detail}\n    {format_replay(result)}", flush=True)
            elif name in REGRESSIONS and result.steps != sources[name]:
                n_failed += 1
                print(f"FAIL combined/{name}: only these steps were possible\n    {format_replay(result)}", flush=True)
            else:
                planned = f" of {len(args.replay)}" if name == "replay" else ""
                print(f"PASS combined/{name} ({len(result.steps)}{planned} steps, {result.seconds:.1f} s)", flush=True)
        # Shrinking takes minutes, so it is done for the first failure of each rule.
        results = [result for _, result in failures.values()]
        if not args.no_shrink:
            results = pool.map(shrink_failure, results, [args.timeout] * len(results))
        for (name, failure), result in zip(failures.values(), results):
            print(f"\n{name}, {len(result.steps)} of {len(failure.steps)} steps:\n{result.commands}\n"
                  f"# {result.rule}: {result.detail}\n{format_replay(result)} --no-shrink\n", flush=True)
    print("operations that ran:", ", ".join(f"{name} {n}" for name, n in sorted(counts.items())))
    print(f"{len(sources) - n_failed} passed, {n_failed} failed, 0 skipped")
    return int(n_failed > 0)


if __name__ == "__main__":
    sys.exit(main())
