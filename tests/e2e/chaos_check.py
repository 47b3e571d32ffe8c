#!/usr/bin/env python3
"""chaos_check.py - `weir chaos check` on saved histories: verdicts, exit codes, JSON and the report."""
import json
import os
import re
import subprocess
import sys
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import history, shape
from lib.cluster import PATIENCE, WEIR, Failed, expect, expect_eq, main, test

MARKUP = "<img/src=x>'\"&amp;"
PLACE = "topic=0 partition=0"
LAST_READ = f"read at=4000000 client=1 {PLACE} offset=1 value=2\n"
SOUND = f"""weir-history 1
info at=1 name={MARKUP} text={MARKUP}%1B[2J
topic at=1 topic=0 partition=1 name={MARKUP}
client at=1 client=0 flags=idempotent
client at=1 client=1 flags=final
send at=1001000 client=0 {PLACE} offset=0 value=1 began=1000000 outcome=ok
fault at=1500000 fault=0 outcome=ok name={MARKUP} text={MARKUP}
fault-end at=2000000 fault=0
fault at=2500000 fault=1 outcome=failed name=power-loss text=needs root {MARKUP}
send at=3000000 client=0 {PLACE} offset=1 value=2 began=1400000 outcome=ok
read at=4000000 client=1 {PLACE} offset=0 value=1
{LAST_READ}read-end at=4000000 client=1 {PLACE} offset=2 outcome=ok
end at=5000000
"""
LOSSY = SOUND.replace(LAST_READ, "")


def weir(*args, cwd=None):
    return subprocess.run([WEIR, *args], capture_output=True, text=True, timeout=60 * PATIENCE, check=False, cwd=cwd)


def check(text, *flags, name="history"):
    """The command's result, and the files that are there afterwards."""
    with tempfile.TemporaryDirectory() as d:
        Path(d, "history").write_bytes(text.encode())
        done = weir("chaos", "check", name, *flags, cwd=d)
        return done, {f.name: f.read_text() for f in Path(d).iterdir()}


@test
def each_result_has_its_exit_code_and_the_documented_json():
    documented = re.search(r"`(ChaosVerdict\{.*)`", weir("reference").stdout).group(1)
    for text, result, code, lost in ((SOUND, "passed", 0, 0), (SOUND.replace("\n", "\r\n"), "passed", 0, 0),
                                     (LOSSY, "failed", 1, 1),
                                     (LOSSY + "info at=1 name=allow text=loss\n", "allowed", 0, 1),
                                     (SOUND + "info at=1 name=incomplete text=why\n", "inconclusive", 4, 0),
                                     (SOUND[:-3], "inconclusive", 4, 0), ("", "inconclusive", 4, 0)):
        done, _ = check(text, "-o", "json")
        verdict = json.loads(done.stdout)
        shape.check(verdict, documented)
        expect_eq((verdict["result"], done.returncode, verdict["lost"]), (result, code, lost), "the verdict")


@test
def the_verdict_names_the_lost_record_and_the_outage():
    out = check(LOSSY, name=".")[0].stdout
    for words in ("value 2 was acknowledged at offset 1 (line 10)", "1  1.5s", "skipped: needs root", "\\x1b[2J"):
        expect(words in out, f"{words!r} is not in {out}")
    expect(out.endswith("FAILED: 1 lost\n") and "\x1b" not in out, out)


@test
def a_hook_is_without_effect_only_if_clients_had_no_outage():
    flagged = SOUND.replace("fault-end at=2000000 fault=0", "fault-end at=2000000 fault=0 flags=unnoticed")
    for text, is_reported in ((flagged, False), (flagged.replace("began=1400000", "began=2900000"), True)):
        out = check(text)[0].stdout
        expect_eq(out.endswith("1 fault; 1 had no visible effect\n"), is_reported, out)
        expect(re.search("health +not checked", out) and "missed-outage" not in out, out)


@test
def a_file_that_cannot_be_checked_is_refused():
    for (done, files), code, words in ((check(SOUND + SOUND), 2, "line 17: the topic's number is in use"),
                                       (check("{}\n"), 2, "not a history"),
                                       (check(SOUND, name="none"), 7, "cannot read the history none"),
                                       (check(SOUND, "--report", "./history"), 2, "would replace the history"),
                                       (check(SOUND, "--report", "no/report"), 2, "cannot write the report")):
        expect(done.returncode == code and words in done.stderr, f"exit {done.returncode}: {done.stderr}")
        expect("html" not in files["history"], "the history was replaced")


@test
def the_report_is_self_contained_and_keeps_markup_as_text():
    tags, attributes, texts = [], set(), []
    parser = HTMLParser()
    parser.handle_starttag = lambda tag, pairs: (tags.append(tag), attributes.update(name for name, _ in pairs))
    parser.handle_data = texts.append
    page = check(LOSSY, "--report", "report.html")[1]["report.html"]
    parser.feed(page)
    expect_eq((tags.count("svg"), tags.count("rect")), (2, 2), "charts, and the fault's mark in each")
    expect(not {"img", "script", "link"} & set(tags) and not {"src", "href"} & attributes, "markup or a resource")
    expect(not re.search(r"url\(|@import|\bnan\b|\binf\b", page), "a resource, or a point without a place")
    expect(MARKUP in texts and any(t.startswith(f"{MARKUP}-0: value 2") for t in texts), "the names as text")


@test
def the_load_of_the_tests_fails_on_a_damaged_log():
    def passes(final, seen=()):
        load = history.Load(SimpleNamespace(bootstrap=""), "t")
        load.acked[0], load.seen[0] = list(enumerate([a, b, c])), seen
        messages = [mock.Mock(**{"offset.return_value": i, "value.return_value": v}) for i, v in enumerate(final)]
        with tempfile.TemporaryDirectory() as d, mock.patch("tempfile.tempdir", d), \
                mock.patch.object(history, "read_all", return_value=messages):
            try:
                load.check_partition(0)
            except Failed:
                return False
        return True
    a, b, c = b"0.0.", b"0.1.x", b"0.2.xx"
    expect(passes([a, b, c], [(0, a), (1, b)]), "a sound log")
    for final in ([a, b], [a, b, c, c], [a, c, b], [a, b, c + b"y"]):
        expect(not passes(final), f"the log {final}")
    for seen in ([(1, b)], [(0, a), (0, a)], [(0, b)]):
        expect(not passes([a, b, c], seen), f"the reads {seen}")


if __name__ == "__main__":
    main()
