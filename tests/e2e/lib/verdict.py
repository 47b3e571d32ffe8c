"""verdict.py - writes what a test's clients did as a history, and gets the verdict of `weir chaos check`."""
import json
import os
import subprocess
import tempfile

from .cluster import PATIENCE, WEIR, expect

PRODUCER, FINAL_READER, LIVE_READER = range(3)


class History:
    """One idempotent producer and its consumers on one partition.  Values are numbers that increase."""

    def __init__(self, topic, partition):
        self.place = f"at=0 topic=0 partition={partition}"
        self.lines = ["weir-history 1", f"topic at=0 topic=0 partition=0 name={topic}",
                      f"client at=0 client={PRODUCER} flags=idempotent",
                      f"client at=0 client={FINAL_READER} flags=final", f"client at=0 client={LIVE_READER}"]

    def add_send(self, value, offset=None, outcome="ok"):
        self.lines.append(f"send {self.place} client={PRODUCER} offset={-1 if offset is None else offset} "
                          f"value={value} began=0 outcome={outcome}")

    def add_reads(self, client, records):
        """Pairs of offset and value, from the partition's start on.  The value None is corrupt."""
        where = f"{self.place} client={client}"
        self.lines.append(f"assign {where} offset=0")
        end = 0
        for offset, value in records:
            self.lines.append(f"read {where} offset={offset} value={'0 flags=corrupt' if value is None else value}")
            end = offset + 1
        if client == FINAL_READER:
            self.lines.append(f"read-end {where} offset={end} outcome=ok")

    def check(self, keep_failed=False):
        """The verdict as JSON.  It comes from this build, whichever release the cluster runs."""
        with tempfile.NamedTemporaryFile("w", prefix="weir-history-", delete=False) as f:
            f.write("\n".join([*self.lines, "end at=0\n"]))
        done = subprocess.run([WEIR, "chaos", "check", f.name, "-o", "json"], capture_output=True, text=True,
                              timeout=120 * PATIENCE, check=False)
        if not (keep_failed and done.returncode):
            os.unlink(f.name)
        expect(done.returncode in (0, 1, 4) and done.stdout, f"chaos check: exit {done.returncode}: {done.stderr}")
        return json.loads(done.stdout)

    def expect_passed(self):
        verdict = self.check(keep_failed=True)
        examples = [a["examples"][0] for a in verdict["anomalies"]]
        expect(verdict["result"] == "passed", f"{verdict['history']}: {verdict['reason']}: {examples}")
