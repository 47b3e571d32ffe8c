"""The clients. Each runs one load on an existing topic and returns its figures, with times in milliseconds."""
import functools
import json
import os
import subprocess
from dataclasses import dataclass

import drivers
import weir_bench
from method import Figures
from peers import Failed, Peer, parse_figures

TIMEOUT_S = 120    # beyond the planned length


class Incomplete(Failed):
    """Requests failed, or records were still undelivered when the client gave up."""


@functools.cache
def build_franz_go() -> str:
    return str(drivers.fetch.go_program(drivers.fetch.franz_go(), os.path.join(drivers.HERE, "keyed.go")))


@dataclass(frozen=True)
class Keyed:
    """Idempotent producers with acks=all, and consumers that divide the partitions."""
    producers: int
    rate: int
    partitions: int = 100
    record_size: int = 1024
    linger_ms: int = 1
    uses_franz_go: bool = False
    more_flags: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.producers} producer{'s' * (self.producers > 1)}, {self.rate:,} records/s"

    def run(self, peer: Peer, topic: str, warmup: float, seconds: float) -> Figures:
        flags = {"producers": self.producers, "consumers": min(4, self.partitions), "rate": self.rate,
                 "partitions": self.partitions, "record-size": self.record_size, "linger": f"{self.linger_ms}ms",
                 "warmup": f"{round(warmup * 1000)}ms", "duration": f"{round(seconds * 1000)}ms"}
        if self.uses_franz_go:
            command = [build_franz_go(), "--topic", topic, "--bootstrap", peer.bootstrap]
        else:
            command = [weir_bench.WEIR, "bench", "app", topic, "--yes", "-b", peer.bootstrap, "-o", "json"]
        command += [*(f"--{name}={value}" for name, value in flags.items()), *self.more_flags]
        done = subprocess.run(command, capture_output=True, text=True, timeout=warmup + seconds + TIMEOUT_S, check=False)
        if done.returncode:
            error = Incomplete if done.stdout or "timed out" in done.stderr else Failed
            raise error(f"{peer.name}, {self}: exit {done.returncode}: {done.stderr.strip() or done.stdout}")
        return parse_figures(done.stdout) if self.uses_franz_go else parse_app_summary(done.stdout)


def parse_app_summary(text: str) -> Figures:
    got = json.loads(text)
    figures = {key: float(got[key] or 0) for key in ("total_records", "records_per_batch", "errors")}
    for prefix in ("", "ack_"):
        figures |= {f"{prefix}{name}_ms": us / 1000 for name, us in (got[f"{prefix}latency_us"] or {}).items()}
    if got["backlog"] and got["backlog"]["drained"]:
        figures["drain_mb_s"] = got["backlog"]["drain_bytes_per_s"] / 1e6
    return figures


@dataclass(frozen=True)
class Bulk:
    """`weir bench produce` with large batches; flat out if the rate is 0."""
    mb_s: float = 0
    partitions: int = 6

    def run(self, peer: Peer, topic: str, warmup: float, seconds: float) -> Figures:
        size = weir_bench.Load.record_size
        load = weir_bench.Load(rate=round(self.mb_s * 1e6 / size) or "max", warmup=warmup, seconds=max(1, seconds))
        got = load.run(peer.bootstrap, topic)
        return {"total_records": got["total_bytes"] / size, "mb_s": got["records_s"] * size / 1e6,
                **{f"ack_{name}_ms": got[f"{name}_us"] / 1000 for name in ("p50", "p99", "p999")}}
