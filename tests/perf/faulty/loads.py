"""Loads in the background: `weir bench`, and loops that only use CPU."""
import contextlib
import os
import subprocess
import sys

from lib.cluster import expect
from peers import ENDS_WITH_PARENT
from weir_bench import parse_summary

# Busy for a share of every 10 ms.
CPU_LOOP = """
import sys, time
while True:
    end, cpu = time.monotonic() + 0.01, time.process_time() + 0.01 * float(sys.argv[1])
    while time.process_time() < cpu:
        pass
    time.sleep(max(0, end - time.monotonic()))
"""


@contextlib.contextmanager
def start_process(*command):
    with subprocess.Popen([*ENDS_WITH_PARENT, *command], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def start_bench(cluster, topic, load, *more):
    """Yields a function that waits for the figures. Failed requests are a result here, and raise no error."""
    def wait_for_figures():
        summary = process.communicate(timeout=load.seconds + load.warmup + 120)[0]
        expect('"requests"' in summary, f"weir bench {load.mode} {topic}: exit {process.returncode}: {summary}")
        return parse_summary(summary)
    with start_process(*load.build_command(cluster.bootstrap, topic, *more)) as process:
        yield wait_for_figures


def run_bench(cluster, topic, load, *more):
    with start_bench(cluster, topic, load, *more) as wait_for_figures:
        return wait_for_figures()


@contextlib.contextmanager
def use_cpu(cores):
    n = len(os.sched_getaffinity(0))
    with contextlib.ExitStack() as running:
        for _ in range(n):
            running.enter_context(start_process(sys.executable, "-c", CPU_LOOP, str(cores / n)))
        yield
