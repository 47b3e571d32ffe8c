"""weir_bench.py - runs `weir bench` on an existing topic for the benchmarks.

The program is always this tree's, also when the cluster runs an older release.
"""
import json
import os
import subprocess
import sys
from dataclasses import dataclass

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import WEIR, Failed


@dataclass(frozen=True)
class Load:
    """Every setting is passed, so that a new default of the command changes no figure."""
    mode: str = "produce"
    connections: int = 6
    in_flight: int = 5
    record_size: int = 1024
    batch_size: int = 65536    # of a fetch, too
    rate: int | str = "max"
    seconds: float = 5
    warmup: float = 1
    partitions: int = 0        # only the first ones; 0: all

    def build_command(self, bootstrap: str, topic: str, *more: str) -> list[str]:
        flags: dict[str, object] = {"connections": self.connections, "rate": self.rate,
                                    "duration": f"{round(self.seconds * 1000)}ms",
                                    "warmup": f"{round(self.warmup * 1000)}ms"}
        if self.mode == "consume":
            flags["fetch-size"] = self.batch_size
        else:
            flags |= {"in-flight": self.in_flight, "record-size": self.record_size, "batch-size": self.batch_size,
                      "acks": "all"}
            more += ("--yes",)
        if self.partitions:
            flags["partitions"] = self.partitions
        return [WEIR, "bench", self.mode, topic, "-b", bootstrap, "-o", "json", *more,
                *(f"--{name}={value}" for name, value in flags.items())]

    def start(self, bootstrap: str, topic: str, *more: str) -> "subprocess.Popen[str]":
        return subprocess.Popen(self.build_command(bootstrap, topic, *more), stdout=subprocess.PIPE, text=True)

    def run(self, bootstrap: str, topic: str, *more: str) -> dict[str, float]:
        return wait_for_figures(self.start(bootstrap, topic, *more))


ONE_IN_FLIGHT = Load(connections=1, in_flight=1, batch_size=1100, partitions=1)


def parse_summary(text: str) -> dict[str, float]:
    """The figures under the names that the other clients of the benchmarks use."""
    got = json.loads(text)
    return {"requests": got["requests"], "records": got["records"], "mb_s": got["bytes_per_s"] / 1e6,
            "records_s": got["records_per_s"], **{f"{name}_us": us for name, us in (got["latency_us"] or {}).items()},
            "client_ns_per_byte": got["client_cpu_s"] * 1e9 / max(1, got["bytes"]),
            "total_bytes": got["total_bytes"], "first_us": got["first_response_us"], "errors": got["errors"]}


def wait_for_figures(process: "subprocess.Popen[str]") -> dict[str, float]:
    """A round with errors measures a failover and not the load, so it fails."""
    text, _ = process.communicate()
    if process.returncode or json.loads(text)["errors"]:
        raise Failed(f"{process.args!r}: exit {process.returncode}: {text}")
    return parse_summary(text)
