"""records.py - runs `weir topics produce` and `consume` with bytes as their input and output."""
import contextlib
import json
import os
import select
import subprocess

from lib.cluster import NEVER_FENCED, PATIENCE, WEIR, expect, expect_eq

LIMIT_S = 90 * PATIENCE
# One broker, whose groups form without a delay, and which keeps records with old timestamps.
SMALL = {"brokers": 1, "conf": {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1,
                                "transaction.state.log.num.partitions": 1, "log.retention.ms": -1},
         "controller_conf": NEVER_FENCED}


def command(c, verb, *args):
    return [WEIR, "topics", verb, *([] if "-b" in args else ["-b", c.bootstrap]), *map(str, args)]


def run(c, verb, *args, data=b"", code=0, says=""):
    """Expects the exit code, and `says` on stderr.  Returns stdout."""
    done = subprocess.run(command(c, verb, *args), input=data, capture_output=True, timeout=LIMIT_S, check=False)
    said = done.stderr.decode(errors="replace")
    expect_eq(done.returncode, code, f"exit code of {verb} {args} ({said})")
    for part in [says] if isinstance(says, str) else says:
        expect(part in said, f"{verb} {args} does not say {part!r}: {said}")
    return done.stdout


def produce(c, *args, **more):
    return run(c, "produce", *args, **more)


def consume(c, *args, **more):
    return run(c, "consume", *args, **more)


def consume_json(c, *args):
    return [json.loads(line) for line in consume(c, *args, "-o", "jsonl").split(b"\n")[:-1]]


def number_lines(start, stop):
    return b"".join(b"%d\n" % i for i in range(start, stop))


@contextlib.contextmanager
def start(c, verb, *args, **streams):
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}
    with subprocess.Popen(command(c, verb, *args), bufsize=0, **streams) as child:
        try:
            yield child
        finally:
            child.kill()


def read_until(fd, ending):
    """Reads byte by byte, so that nothing after `ending` leaves the pipe."""
    got = bytearray()
    while not got.endswith(ending):
        expect(select.select([fd], [], [], LIMIT_S)[0], f"no {ending!r} after {bytes(got[-200:])!r}")
        byte = os.read(fd, 1)
        expect(byte, f"the output ended without {ending!r}: {bytes(got[-200:])!r}")
        got += byte
    return bytes(got)
