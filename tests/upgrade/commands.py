#!/usr/bin/env python3
"""commands.py - scripts written for the released `weir` go on working: its commands, flags, exit codes and
JSON fields, as the released reference and the released tests have them, against the programs in $BUILD."""
import importlib.util
import os
import re
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib import cluster, command_table, shape
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test
from rolling import IS_BEFORE_0_3

RELEASED = os.environ["RELEASED"]
OLD_WEIR = os.path.join(RELEASED, "build/debug/weir")


def reference(text):
    """{command: its section}; what stands before the first one is called ""."""
    parts = re.split(r"^## weir (.*)\n", text, flags=re.M)
    return dict(zip(["", *parts[1::2]], [parts[0], *parts[2::2]]))


def read(*path):
    with open(os.path.join(RELEASED, *path), encoding="utf-8") as f:
        return f.read()


def flags(section):
    """-n and --last of "- `-n`, `--last N`: ...", with whether they take a value."""
    lines = re.findall(r"^- ((?:`-[^`]*`,? ?)+):", section, re.M)
    return {(word, bool(rest)) for line in lines for word, rest in re.findall(r"`(--?[\w-]+)([^`]*)`", line)}


# The same meanings in today's words.
REWORDED = {
    "It worked; what was asked about is well.": "The command succeeded, and any check passed.",
    "It did not work, or something is not well.": "The command failed, or a check found a problem.",
    "The command line makes no sense.": "The command line is invalid.",
    "No connection, or no answer in time.": "The connection failed or the request timed out.",
    "Not authorised.": "The operation is not authorized.",
    "A safety check refused it.": "A safety check refused the operation.",
    "There is no such thing.": "The named object does not exist.",
}
OLD = reference(read("deploy/docs/commands.md"))
NOW = reference(subprocess.run([WEIR, "reference"], stdout=subprocess.PIPE, text=True, check=True).stdout)


@test
def commands_flags_and_exit_codes_are_still_there():
    expect(len(OLD) > 50, f"only {len(OLD)} commands in the released reference")
    for path, section in OLD.items():
        expect(path in NOW, f"weir {path} is gone")
        gone = flags(section) - flags(NOW[path])
        expect_eq(gone, set(), f"flags of weir {path} that are gone or changed")
    codes = [code + REWORDED.get(text, text) for code, text in re.findall(r"^(- \d: )(.*)$", OLD[""], re.M)]
    expect_eq([c for c in codes if c not in NOW[""]], [], "exit codes that mean something else")
    names = re.findall(r"`[\w ]+` = `[\w ]+`", OLD[""])
    expect_eq([n for n in names if n not in NOW[""]], [], "other names that are gone")


@test
def new_columns_follow_the_released_ones():
    """Scripts read CSV by position. TopicDescriptions is nested, and has no CSV."""
    def list_fields(sections):
        shapes = re.findall(r"(\w+)\[(\w+:[^`]*)`", "".join(sections.values()))
        return {kind: re.findall(r"(\w+):", fields) for kind, fields in shapes if kind != "TopicDescriptions"}

    old, now = list_fields(OLD), list_fields(NOW)
    expect(len(old) > 30, f"only {len(old)} tables in the released reference")
    expect_eq([kind for kind, fields in old.items() if now[kind][:len(fields)] != fields], [], "tables whose columns moved")


def released_tests(name):
    """The released tests of the command, with the released reference: what they call and expect is what
    scripts do.  More fields than they know are no fault."""
    spec = importlib.util.spec_from_file_location(f"released_{name}", os.path.join(RELEASED, f"tests/e2e/{name}.py"))
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    module.sections = lambda: {path: section for path, section in OLD.items() if path}
    return module


@test
def mistakes_and_refusals_have_the_released_exit_codes():
    reworded = {"is no address": "is not an address", "cannot hold a comma": "cannot contain a comma"}
    cli = released_tests("cli")
    refused = cli.refused
    cli.refused = lambda *args, says="", **more: refused(*args, says=reworded.get(says, says), **more)
    cli.mistakes_get_one_sentence_and_an_exit_code()
    released_tests("cli_table").what_destroys_asks_first()


@test
def kafkas_tools_have_the_released_exit_codes_without_a_cluster():
    rows = command_table.OVERVIEWS + command_table.INDEPENDENT + command_table.SEQUENTIAL
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))

        def read_code(program, line):
            tool, *rest = line.split()
            return subprocess.run([tool, "--bootstrap-server", f"127.0.0.1:{closed.getsockname()[1]}", *rest], executable=program,
                                  stdin=subprocess.DEVNULL, capture_output=True, timeout=60 * cluster.PATIENCE).returncode
        codes = {row.line: (read_code(OLD_WEIR, row.line), read_code(WEIR, row.line)) for row in rows if row.line.startswith("kafka-")}
    known = {line: pair for line, pair in codes.items() if pair[0] != 2}    # 2: the release lacks the tool or a flag
    expect(known, "the release has none of the tools")
    expect_eq({line: pair for line, pair in known.items() if pair[0] != pair[1]}, {}, "released and current exit codes that differ")


@test
def answers_have_the_released_fields():
    shape.ONLY_DOCUMENTED = False
    try:
        released_tests("cli_table").every_answer_has_its_documented_shape()
    finally:
        shape.ONLY_DOCUMENTED = True


@test
def the_released_command_asks_new_servers():
    """It lies on other machines, too, which are upgraded later."""
    table = released_tests("cli_table")
    with Cluster(brokers=4) as c:
        getattr(table, "begin_all", table.begin)(c)    # f73277c has no groups
        # As scripts do, deploy/demo.sh of that version among them.
        brokers = subprocess.run(f"{WEIR} local env --dir {c.dir} | sed 's/.*=//'", shell=True, text=True,
                                 stdout=subprocess.PIPE, check=True).stdout.strip()
        expect_eq(brokers, c.bootstrap, "what sed cuts out of weir local env")
        c.program = OLD_WEIR
        for path, args in table.LOOKS.items():
            table.answer(c, OLD, path, args)
        for path, args in table.CHANGES:
            if path.split()[0] in ("topics", "configs", "leaders", "replicas"):
                table.answer(c, OLD, path, args)


@test
def clients_list_names_released_brokers():
    c = Cluster(brokers=2)
    c.program = OLD_WEIR
    with c:
        c.program = WEIR
        c.restart(1)
        done = c.weir("clients", "list", "--columns", "broker", "--no-headers", check=False)
        if not IS_BEFORE_0_3:
            expect_eq(done.returncode, 0, f"exit code ({done.stderr})")
            return
        expect_eq((done.returncode, set(done.stdout.split())), (4, {"1"}), f"exit code and brokers ({done.stderr})")
        expect("broker 2 runs an older release" in done.stderr, done.stderr)
        expect(c.nodes[1]["console"] and not c.nodes[2]["console"], f"consoles: {c.nodes}")


if __name__ == "__main__":
    main()
