#!/usr/bin/env python3
"""run.py [PLAN...] - `make chaos`: runs every built-in plan of `weir chaos`, or those that are named.

Every run must pass, the two lossy plans must show their loss, and a run of all plans must inject at
least 300 faults: the plans are repeated with new seeds until they have.  FOR is the length of each run
(120s), JOBS the number of runs at a time (2), SEED the first seed.  Failed runs stay in build/chaos.
"""
import collections
import itertools
import json
import os
import random
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

WEIR = os.path.join(os.environ.get("BUILD", "build/release"), "weir")
RUNS = "build/chaos"
FAULTS_WANTED = 300
PASSES_MAX = 4
RATE = 200
LOSSY = ("acks-1", "unclean")
SEEDS = itertools.count(int(os.environ.get("SEED") or random.randrange(1_000_000)))


def run_plan(plan, seed):
    """Returns whether the run was as it must be, and the types of the faults that it injected."""
    name = plan["name"]
    folder = f"{RUNS}/{name}-{seed}"
    os.makedirs(folder)
    settings = {"rate": RATE}
    if name not in LOSSY:    # --for would also remove the overtime
        settings["duration"] = "10s" if name == "none" else os.environ.get("FOR", "120s")
    with open(f"{folder}/plan.properties", "w") as f:
        f.write(re.sub(rf"^({'|'.join(settings)})=.*\n", "", plan["text"], flags=re.M))
        f.writelines(f"{key}={value}\n" for key, value in settings.items())
    with open(f"{folder}/progress", "w") as progress:
        done = subprocess.run([WEIR, "chaos", "run", "--plan", f.name, "--seed", str(seed),
                               "--dir", f"{folder}/run", "-o", "json"],
                              stdout=subprocess.PIPE, stderr=progress, text=True, check=False)
    if not done.stdout:
        print(f"FAIL chaos/{name} exit code {done.returncode} and no verdict; see {folder}", flush=True)
        return False, []
    verdict = json.loads(done.stdout)
    if name in LOSSY:
        is_good = verdict["result"] == "allowed" and verdict["lost"] > 0
    else:
        is_good = verdict["result"] == "passed"
    for skipped in verdict["skipped_faults"]:
        print(f"SKIP chaos/{name}/{skipped['type']} {skipped['count']} times: {skipped['reason']}")
    is_good = is_good and done.returncode == 0
    print(f"{'PASS' if is_good else 'FAIL'} chaos/{name} seed {seed}: {verdict['result']}, "
          f"{len(verdict['faults'])} faults, {verdict['acknowledged']} acknowledged, {verdict['lost']} lost, "
          f"longest outage {verdict['longest_outage_ms']:.0f} ms{'' if is_good else f'; see {folder}'}", flush=True)
    if is_good:
        shutil.rmtree(folder)
    return is_good, [fault["type"] for fault in verdict["faults"]]


def main():
    plans = json.loads(subprocess.check_output([WEIR, "chaos", "plans", "-o", "json"]))["items"]
    named = set(sys.argv[1:])
    if unknown := named - {plan["name"] for plan in plans}:
        sys.exit(f"there is no plan {', '.join(sorted(unknown))}; see: weir chaos plans")
    plans = [plan for plan in plans if not named or plan["name"] in named]
    shutil.rmtree(RUNS, ignore_errors=True)
    results, faults = [], collections.Counter()
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or 2)) as pool:
        for _ in range(PASSES_MAX):
            for is_good, types in pool.map(run_plan, plans, SEEDS):
                results.append(is_good)
                faults.update(types)
            if named or faults.total() >= FAULTS_WANTED or not all(results):
                break
            plans = [plan for plan in plans if plan["name"] not in (*LOSSY, "none")]
    print(", ".join(f"{count} {name}" for name, count in faults.most_common()))
    if not named:
        results.append(faults.total() >= FAULTS_WANTED)
        print(f"{'PASS' if results[-1] else 'FAIL'} chaos/faults {faults.total()} injected, {FAULTS_WANTED} wanted")
    print(f"{sum(results)} passed, {results.count(False)} failed")
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
