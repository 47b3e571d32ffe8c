#!/usr/bin/env python3
"""cli_files.py - `weir` shows and restores all that a file holds: exported offsets, dumped records."""
from pathlib import Path

from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect, expect_eq, main, test

GROUPS = ["#ops", "billing", "=sum", 'a,"b"', "topic"]


def read_offsets(c: Cluster) -> dict[str, int]:
    return {item["group"]: item["offset"] for item in c.json("groups", "export")["items"]}


@test
def import_restores_every_exported_group_or_names_it() -> None:
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        p, path = producer(c), Path(c.dir, "offsets.csv")
        for _ in range(5):
            send_ok(p, "t", b"x")
        for group in GROUPS:
            c.weir("groups", "reset-offsets", group, "t", "--to", "3", "--yes")
        exported = c.weir("groups", "export").stdout

        path.write_text(exported.replace(",0,3,", ",0,4,"))
        c.weir("groups", "import", str(path), "--yes")
        expect_eq(read_offsets(c), dict.fromkeys(GROUPS, 4), "offsets after an import")

        path.write_text("group,topic,partition,offset\n#ops,t,0,1\n#billing,t,0,1\nnew,t,0,1\n")
        notes = c.weir("groups", "import", str(path), "--yes").stderr
        expect_eq(read_offsets(c), {**dict.fromkeys(GROUPS, 4), "#ops": 1, "new": 1}, "offsets after one without quotes")
        expect("line 3: skipped as a comment" in notes and "there is no group new yet" in notes, notes)

        for group in ("'=sum", "a\u2028b"):
            c.weir("groups", "reset-offsets", group, "t", "--to", "2", "--yes")
            expect("add -o json" in c.weir("groups", "export", group, check=False).stderr, f"{group!r} as CSV")
            path.write_text(c.weir("groups", "export", group, "-o", "json").stdout.replace('"offset":2', '"offset":1'))
            c.weir("groups", "import", str(path), "--yes")
            expect_eq(read_offsets(c)[group], 1, f"the offset of {group!r} after an import of JSON")


@test
def a_dump_shows_the_headers_of_records() -> None:
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"v", key=b"k", headers=[("trace", b"a\nb"), ("trace", None)])
        dump = c.weir("log", "dump", c.log_dir(1, "t"), "--records").stdout
        expect('"k"  "v"  "trace"="a\\nb"  "trace"=null\n' in dump, dump)


main()
