#!/usr/bin/env python3
"""changed.py [--list] [COMMIT]: runs the steps of tests/run.sh that the changes since COMMIT can affect.

Uncommitted and untracked files count.  The default COMMIT is where this branch left its upstream, or else main.
A file that no rule covers selects every step.  --list only prints the command.  Build the programs first.
"""
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

UNIT = {"plain", "sanitized-unit", "clang"}
E2E = {"e2e", "sanitized-e2e"}
PROCESSES = E2E | {"combined", "upgrade", "pages", "packages", "hosts", "interop"}
EVERYTHING = UNIT | PROCESSES | {"lint", "sim", "fuzz"}
E2E_SCRIPT = r"tests/e2e/\w+\.(py|sh)"
# The first match counts.  Any change also selects lint.
RULES = (
    (r"deploy/(docs/(hosts|machines|upgrade)|debian/README)\.md", {"pages", "packages", "hosts"}),
    (r"(README|tests/README|deploy/.*)\.(md|png)", {"pages", "packages"}),
    (r"deploy/setup\.sh", EVERYTHING),
    (r"deploy/.*", PROCESSES | {"plain"}),
    (r"controller/cli/.*", EVERYTHING - {"sim"}),
    (r"tests/(unit|wire|story)/.*(_test\.c|\.txt|\.golden)", UNIT),
    (r"tests/(unit|wire|story)/.*", UNIT | E2E | {"fuzz"}),    # libtest.a has their other sources
    (r"tests/sim/.*", UNIT | {"sim"}),
    (r"tests/fuzz/.*", {"fuzz", "clang"}),
    (E2E_SCRIPT, E2E),
    (r"tests/e2e/.*", PROCESSES | {"plain", "clang"}),
    (r"tests/perf/.*\.py", {"plain", "pages"}),
    (r"tests/lint/purity\..*", {"sim"}),
    (r"tests/lint/.*", set()),
    *((f"tests/{step}/.*", {step}) for step in ("combined", "upgrade", "pages", "packages", "hosts", "interop")),
)


def read_output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def run_git(*args):
    return read_output("git", "-c", f"safe.directory={os.getcwd()}", *args)


def find_base():
    try:
        return run_git("merge-base", "HEAD", "@{upstream}").strip()
    except subprocess.CalledProcessError:
        return run_git("merge-base", "HEAD", "main").strip()


def list_changes(base):
    names = run_git("diff", "--name-only", "--no-renames", "-z", base, "--")
    return set((names + run_git("ls-files", "--others", "--exclude-standard", "-z")).split("\0")) - {""}


def list_simulated_cli_files(build):
    """The simulator links a few objects of the command-line tool.  Returns their sources, and all that it includes."""
    def list_symbols(*files):
        lines = read_output("nm", "-A", "-g", "--defined-only", *files).splitlines()
        return [(Path(line.split(":")[0]), line.split()[-1]) for line in lines]

    def list_objects(folder):
        objects = (build / "obj" / source.with_suffix(".o") for source in Path(folder).rglob("*.c"))
        return [file for file in objects if file.exists()]

    linked = {name for _, name in list_symbols(build / "weir-sim")} - {"main"}
    objects = {file for file, name in list_symbols(*list_objects("controller/cli")) if name in linked}
    objects.update(list_objects("tests/sim"))
    return {word for file in objects for word in file.with_suffix(".d").read_text().replace(":", " ").split()
            if word.startswith("controller/cli/")}


def read_tests():
    return {str(path): path.read_text(errors="replace") for path in Path("tests").glob("*/**/*")
            if path.suffix in (".py", ".sh", ".c", ".h") and path.parts[1] not in ("lib", "lint")}


def add_readers(changes, tests):
    """Adds the tests that import a changed file or end a string with its name, directly or through others."""
    found, pending = set(changes), list(changes)
    while pending:
        path = Path(pending.pop())
        if path.parts[0] not in ("tests", "deploy"):
            continue
        pattern = rf'["/]{re.escape(path.name)}"'
        if path.suffix == ".py":
            # A script is imported by its bare name, and a module also through its package.
            stem, package = re.escape(path.stem), re.escape(path.parent.name)
            pattern += rf"|from ({package})?\.?{stem} import|(^\s*|from ({package}|\.) )import .*\b{stem}\b"
        readers = {name for name, text in tests.items() if path.stem in text and re.search(pattern, text, re.M)}
        pending += readers - found
        found |= readers
    return found


def select_steps(changes, tests, simulated):
    """Returns the steps, and the scripts to which the e2e steps can be limited: none means no limit."""
    steps, e2e_causes = set(), set()
    for path in add_readers(changes, tests):
        selected = next((steps for pattern, steps in RULES if re.fullmatch(pattern, path)), EVERYTHING)
        steps |= selected | {"lint"} | ({"sim"} if path in simulated else set())
        if selected & E2E:
            e2e_causes.add(path)
    is_limited = all(re.fullmatch(E2E_SCRIPT, path) and path in tests for path in e2e_causes)
    return steps, sorted(e2e_causes) if is_limited else []


def main(args):
    os.chdir(Path(__file__).resolve().parents[2])
    commits = [arg for arg in args if arg != "--list"]
    if len(commits) > 1 or any(arg.startswith("-") for arg in commits):
        return __doc__
    try:
        base = commits[0] if commits else find_base()
        steps, scripts = select_steps(list_changes(base), read_tests(), list_simulated_cli_files(Path("build/release")))
    except (OSError, subprocess.CalledProcessError) as error:
        why = str(getattr(error, "stderr", "") or error).strip()
        return f"cannot tell what has changed: {why}\nRun `make changed SINCE=COMMIT`, or tests/run.sh for everything."
    if not steps:
        return f"nothing has changed since {base}, so nothing was tested; try `make changed SINCE=HEAD~1`"
    command = ["env", f"E2E={' '.join(scripts)}", "tests/run.sh", *sorted(steps)]
    print(shlex.join(command), flush=True)
    return 0 if "--list" in args else os.execvp("env", command)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
