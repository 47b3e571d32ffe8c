"""kafka_dump.py - Apache Kafka's own tool as the judge of Weir's files."""
import glob
import os
import shutil
import subprocess

from lib.cluster import PATIENCE, expect

JARS = os.environ.get("KAFKA_JARS") or os.path.abspath("build/kafka/jars")


def check_with_kafka(c, topic, number=0):
    """DumpLogSegments reads every file of every replica, or the test goes on without it."""
    if not shutil.which("java") or not glob.glob(JARS + "/kafka_2.13-*.jar"):
        return
    for b in c.brokers:
        files = [f for kind in ("log", "index", "timeindex", "snapshot")
                 for f in sorted(glob.glob(f"{c.log_dir(b, topic, number)}/*.{kind}"))]
        done = subprocess.run(["java", "-Xmx256m", "-cp", JARS + "/*", "org.apache.kafka.tools.DumpLogSegments",
                               "--deep-iteration", "--files", ",".join(files)], capture_output=True, text=True,
                              timeout=120 * PATIENCE)
        bad = [x for x in (done.stdout + done.stderr).splitlines()
               if any(w in x.lower() for w in ("mismatch", "isvalid: false", "invalid", "not found", "corrupt", "exception"))]
        expect(done.returncode == 0 and not bad, f"broker {b}: {bad[:5]}")
