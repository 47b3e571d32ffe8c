"""kafka_dump.py - Apache Kafka's own tools, and its dump tool as the judge of Weir's files."""
import glob
import os
import subprocess
import sys

from lib.cluster import PATIENCE, Skipped, expect

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "interop"))
from apps import fetch

DUMP = "org.apache.kafka.tools.DumpLogSegments"


def kafka_tools():
    """Returns the command that precedes a tool's class; skips the test without Java or the jars."""
    return fetch.java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")


def check_with_kafka(c, topic, number=0):
    """DumpLogSegments reads every file of every replica.  Without it only this check is skipped."""
    try:
        java = kafka_tools()
    except Skipped as why:
        print(f"SKIP kafka_reads_the_files_of_{sys._getframe(1).f_code.co_name} {why}")
        return
    files = [f for b in c.brokers for kind in ("log", "index", "timeindex", "snapshot")
             for f in sorted(glob.glob(f"{c.log_dir(b, topic, number)}/*.{kind}"))]
    done = subprocess.run([*java, DUMP, "--deep-iteration", "--files", ",".join(files)], capture_output=True, text=True,
                          timeout=120 * PATIENCE)
    bad = [x for x in (done.stdout + done.stderr).splitlines()
           if any(w in x.lower() for w in ("mismatch", "isvalid: false", "invalid", "not found", "corrupt", "exception"))]
    expect(done.returncode == 0 and not bad, f"DumpLogSegments: {bad[:5] or done.stderr[-300:]}")
