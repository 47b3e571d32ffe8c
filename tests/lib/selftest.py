#!/usr/bin/env python3
"""Tests the scripts that select, isolate and schedule tests, and their cache."""
import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

HERE = Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent / "e2e"))
import cache
import changed
from changed import E2E, EVERYTHING, UNIT, read_output
from lib.cluster import BUILD, Skipped, expect, expect_eq, main, require_tools, test, wait_for


@contextlib.contextmanager
def enter_scratch_folder():
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        with mock.patch.dict(os.environ, XDG_CACHE_HOME=f"{folder}/cache", TMPDIR=folder, KEEP="", ISOLATE="", N=""):
            yield Path(folder)


@test
def changes_select_the_steps_that_they_can_affect():
    tests = {"tests/e2e/a.py": "", "tests/e2e/b.py": "from a import x", "tests/upgrade/c.py": "import b",
             "tests/e2e/d.py": 'from lib.a import x\nopen("../../deploy/docs/read.md")'}
    for changes, steps, scripts in (
        ("new/thing", EVERYTHING, ""), ("tests/new/thing.py", EVERYTHING, ""), ("Makefile", EVERYTHING, ""),
        ("broker/log/read.c", EVERYTHING, ""), ("tests/lib/test.c", EVERYTHING, ""),
        ("controller/cli/alone.c", EVERYTHING - {"sim"}, ""), ("controller/cli/linked.c", EVERYTHING, ""),
        ("README.md", {"pages", "packages"}, ""), ("deploy/docs/read.md", E2E | {"pages", "packages"}, "d"),
        ("tests/unit/base/map_test.c", UNIT, ""), ("tests/sim/run.c", UNIT | {"sim"}, ""),
        ("tests/e2e/a.py", E2E | {"upgrade"}, "ab"), ("tests/e2e/deleted.py", E2E, ""),
        ("tests/e2e/d.py common/base/map.h", EVERYTHING, ""),
    ):
        expect_eq(changed.select_steps(changes.split(), tests, {"controller/cli/linked.c"}),
                  (steps | {"lint"}, [f"tests/e2e/{name}.py" for name in scripts]), changes)


@test
def an_unknown_file_selects_every_part_of_the_full_run():
    parts = re.findall(r"^\s*run_part ([a-z0-9,-]+) ", (HERE.parent / "run.sh").read_text(), re.M)
    expect_eq({steps for steps in parts if not EVERYTHING & set(steps.split(","))}, {"quick"}, "parts left out")


@test
def the_simulators_part_of_the_cli_is_found():
    files = changed.list_simulated_cli_files(Path(BUILD))
    expect(any(name.endswith("/trash_plan.c") for name in files) and "controller/cli/main.c" not in files, str(files))


@test
def moved_edited_and_untracked_files_are_changes():
    require_tools("git")
    with enter_scratch_folder():
        for name in ("old", "edited", "same"):
            Path(name).write_text(name)
        changed.run_git("init")
        changed.run_git("add", ".")
        base = changed.run_git("write-tree").strip()
        changed.run_git("mv", "old", "moved")
        for name in ("edited", "a new one"):
            Path(name).write_text("other text")
        expect_eq(changed.list_changes(base), {"old", "moved", "edited", "a new one"}, "changes")


@test
def a_cache_entry_is_filled_once_and_never_in_part():
    with enter_scratch_folder(), ThreadPoolExecutor(4) as pool:
        with contextlib.suppress(subprocess.CalledProcessError):
            cache.fill_once("area", "entry", lambda folder: read_output("touch", f"{folder}/half", f"{folder}/no/such"))
        fills = []
        entry, = set(pool.map(lambda _: cache.fill_once("area", "entry", fills.append), range(4)))
        expect_eq((len(fills), os.listdir(entry)), (1, []), "fills and files")


@test
def an_unwritable_cache_falls_back_to_the_checkout():
    with enter_scratch_folder() as folder, mock.patch.object(cache, "FALLBACK", folder / "build"):
        Path("cache").touch()    # permissions would not stop root
        expect_eq(cache.open_area("area"), folder / "build/area", "the folder")


@test
def trimming_removes_the_oldest_entries_but_none_in_use():
    with enter_scratch_folder():
        area = cache.open_area("area")
        for seconds, name in enumerate(("used", "oldest", "old")):
            (area / name).mkdir()
            os.utime(area / name, (seconds, seconds))
        cache.use_entry(area / "used")
        for n_entries, left in ((2, {"used", "old"}), (0, {"used"})):
            cache.trim(n_entries * cache.MIN_ENTRY_BYTES)
            expect_eq(set(os.listdir(area)), left, "entries")


@test
def a_test_has_its_own_ports_and_mounts():
    require_tools("ip", "mount")
    if subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True).returncode:
        raise Skipped("needs root, and network and mount namespaces")
    with enter_scratch_folder(), socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        use_port = f"from socket import *; s = create_server({address}); create_connection({address})"
        read_output(HERE / "isolate.sh", sys.executable, "-c", use_port)
        read_output(HERE / "isolate.sh", "--online", sys.executable, "-c", f"import socket; socket.create_connection({address})")
        os.mkdir("disk")
        read_output(HERE / "isolate.sh", "mount", "-t", "tmpfs", "weir-test", "disk")
        expect(not os.path.ismount("disk"), "the mount is visible outside")


@test
def temporary_files_stay_only_after_a_failure():
    with enter_scratch_folder():
        for code in (0, 3):
            done = subprocess.run([HERE / "isolate.sh", "sh", "-c", f"mktemp; exit {code}"], capture_output=True, text=True)
            expect_eq((done.returncode, os.path.exists(done.stdout.strip())), (code, code != 0), "exit code, and the file")


@test
def new_programs_start_first_and_then_the_longest():
    with enter_scratch_folder():
        for name, seconds in (("short", 9), ("long", 10), ("new", None)):
            Path(name).write_text(f"#!/bin/sh\necho PASS {name}\n")
            Path(name).chmod(0o755)
            if seconds:
                (cache.open_area("durations") / f"release-._{name}").write_text(f"{seconds}\n")
        out = read_output("env", "BUILD=build/release", HERE / "run_programs.sh", "1", "./short", "./long", "./new")
        expect_eq(re.findall(r"PASS (\w+)", out), ["new", "long", "short"], "the order")


@test
def an_idle_command_regains_its_share_and_ends_on_a_signal():
    if not os.path.exists("/proc/self/autogroup"):
        raise Skipped("the kernel has no autogroups")
    with enter_scratch_folder():
        Path("marker").touch()
        idle = subprocess.Popen([HERE / "idle.py", "marker", "sh", "-c", "echo $$; exec sleep 600"], stdout=subprocess.PIPE)
        try:
            group = Path(f"/proc/{int(idle.stdout.readline())}/autogroup")
            expect_eq(group.read_text().split()[-1], "19", "the session's niceness")
            os.unlink("marker")
            wait_for(lambda: group.read_text().split()[-1] == "0", 60, "the normal niceness")
        finally:
            idle.terminate()
        expect_eq(idle.wait(), 143, "the exit code")


if __name__ == "__main__":
    main()
