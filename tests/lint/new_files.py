#!/usr/bin/env python3
"""Runs ruff, mypy, shellcheck, ESLint and clang-tidy on every file that exempt.txt does not list.

  new_files.py                          check the tree; run it from the top, after `make gen`
  new_files.py FILE...                  check only these files
  new_files.py --follow-renames COMMIT  update exempt.txt for the files moved since COMMIT
"""
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import stamps
from stamps import cache, run_command

HERE = Path(__file__).resolve().parent
EXEMPT = Path("tests/lint/exempt.txt")
EXEMPT_MAX = 1559  # lower it when entries go; never raise it
RUFF_VERSION = "0.17.9"  # Debian 12 has no ruff, and its rules change between versions
ESLINT_PACKAGES = ("eslint@10.17.0", "@eslint/js@10.0.1", "globals@17.16.0")
NODE_MAJOR = 26
LANGUAGES = {".py": "python", ".sh": "shell", ".c": "c", ".h": "c", ".js": "js", ".mjs": "js", ".cjs": "js"}


class Unavailable(Exception):
    """A linter is not installed and cannot be fetched."""


def detect_language(path):
    if path.suffix:
        return LANGUAGES.get(path.suffix)
    with path.open("rb") as file:
        shebang = re.match(rb"#!.*\b(python3?|sh|bash|dash)\b", file.readline(200))
    return shebang and ("python" if shebang[1].startswith(b"python") else "shell")


def list_files():
    """Walks the tree instead of asking git, which a tarball does not have."""
    for folder, folders, names in os.walk("."):
        if folder == ".":
            folders[:] = [name for name in folders if name not in ("build", ".git")]
        paths = (Path(folder, name) for name in names)
        yield from (path for path in paths if path.is_file() and not path.is_symlink())


def read_exempt():
    return [Path(line) for line in EXEMPT.read_text().splitlines() if not line.startswith("#")]


def check_exempt(exempt):
    problems = [f"{EXEMPT}: {path} does not exist: rename the entry if the file has moved "
                "(tests/lint/new_files.py --follow-renames COMMIT), or remove it\n"
                for path in exempt if not path.is_file()]
    if len(exempt) > EXEMPT_MAX:
        problems.append(f"{EXEMPT}: the list may only shrink; fix the new file instead\n")
    return "".join(problems)


def follow_renames(commit):
    diff = subprocess.check_output(
        ["git", "diff", "--name-status", "--find-renames", "-l0", "--diff-filter=R", commit], text=True)
    renamed = dict(line.split("\t")[1:] for line in diff.splitlines())
    lines = EXEMPT.read_text().splitlines()
    comments = [line for line in lines if line.startswith("#")]
    paths = sorted(renamed.get(str(path), str(path)) for path in read_exempt())
    EXEMPT.write_text("\n".join(comments + paths) + "\n")


def find_program(name):
    path = shutil.which(name)
    if not path:
        raise Unavailable(f"{name} is not installed")
    return path


def fetch_tool(name, command):
    """The command installs the tool into the folder that is appended to it."""
    def install(folder):
        if error := run_command([*command, folder]):
            raise Unavailable(f"cannot fetch {name}: {' '.join(error.splitlines()[-2:])}")
    return cache.fill_once("tools", f"{name}-{os.uname().machine}", install)


def fetch_ruff():
    return fetch_tool(f"ruff-{RUFF_VERSION}", [sys.executable, "-m", "pip", "install", "--quiet", "--retries=1",
                                               "--only-binary=:all:", f"ruff=={RUFF_VERSION}", "--target"]) / "bin/ruff"


def run_ruff(files):
    return run_command([fetch_ruff(), "check", "--no-cache", "--output-format=concise",
                        "--config", HERE / "ruff.toml", *files])


def run_mypy(files):
    # One run for each file, because scripts in different folders may share a module name.
    mypy = [find_program("mypy"), "--strict", "--follow-imports=silent", "--cache-dir", HERE.parents[1] / "build/mypy"]
    return "".join(run_command([*mypy, file]) for file in files)


def run_shellcheck(files):
    return run_command([find_program("shellcheck"), "--external-sources", "--format=gcc", *files])


def run_eslint(files):
    if int(re.search(rb"\d+", stamps.read_version(find_program("node")))[0]) < NODE_MAJOR:
        raise Unavailable(f"Node.js {NODE_MAJOR} is not installed")
    install = [find_program("npm"), "install", "--ignore-scripts", "--no-audit", "--fetch-retries=1", *ESLINT_PACKAGES, "--prefix"]
    modules = fetch_tool("-".join(ESLINT_PACKAGES).replace("/", "-"), install) / "node_modules"
    return run_command(["env", f"NODE_PATH={modules}", find_program("node"), modules / "eslint/bin/eslint.js",
                        "--max-warnings=0", "--config", HERE / "eslint.config.cjs", *files])


def run_clang_tidy(files):
    tidy = [find_program(os.environ.get("CLANG_TIDY", "clang-tidy-19")), "--quiet",
            f"--config-file={HERE}/.clang-tidy"]
    flags = ["-xc", "-std=gnu23", *stamps.CPPFLAGS]
    settings = stamps.read_version(tidy[0]) + (HERE / ".clang-tidy").read_bytes()

    def check_file(file):
        # A second stamp, of the preprocessed text, outlasts edited comments and newly installed headers.
        done = subprocess.run([*stamps.COMPILER, "-E", "-dD", *flags, file], capture_output=True)
        if done.returncode:
            return f"{done.stderr.decode(errors='replace')}{file}: cannot be preprocessed\n"
        stamp = cache.open_area("clang-tidy") / hashlib.sha256(settings + file.read_bytes() + done.stdout).hexdigest()
        return stamps.check_once(stamp, lambda: run_command([*tidy, file, "--", *flags]))

    return stamps.check_each("clang-tidy", (settings, flags, stamps.hash_system_headers()), files, check_file)


def report(name, problems):
    print(f"{problems}FAIL lint/{name} see above" if problems else f"PASS lint/{name}", flush=True)
    return not problems


def check_files(named):
    exempt = read_exempt()
    files = {"python": [], "shell": [], "c": [], "js": [], None: []}
    for path in sorted({Path(os.path.relpath(path)) for path in named or list_files()} - set(exempt)):
        files[detect_language(path)].append(path)
    is_clean = report("exempt", check_exempt(exempt))
    for name, run_linter, paths in (
        ("ruff", run_ruff, files["python"]),
        ("mypy", run_mypy, [path for path in files["python"] if path.parts[0] != "tests"]),
        ("shellcheck", run_shellcheck, files["shell"]),
        ("eslint", run_eslint, files["js"]),
        # A *_rows.h is a table that does not compile alone.
        ("clang-tidy", run_clang_tidy, [path for path in files["c"] if not path.match("*_rows.h")]),
    ):
        try:
            if paths:
                is_clean &= report(name, run_linter(paths))
            elif not named:
                print(f"SKIP lint/{name} no files to check")
        except Unavailable as why:
            print(f"SKIP lint/{name} {why}")
    return is_clean


def main(args):
    if len(args) == 2 and args[0] == "--follow-renames":
        follow_renames(args[1])
        return 0
    if not EXEMPT.exists() or not all(os.path.isfile(arg) for arg in args):
        print(__doc__, file=sys.stderr)
        return 2
    return 0 if check_files(args) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
