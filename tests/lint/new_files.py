#!/usr/bin/python3
"""Runs ruff, mypy, shellcheck and clang-tidy on every file that exempt.txt does not list.

  new_files.py                          check the tree; run it from the top, after `make gen`
  new_files.py FILE...                  check only these files
  new_files.py --follow-renames COMMIT  update exempt.txt for the files moved since COMMIT
"""
import contextlib
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
BUILD = HERE.parents[1] / "build"
STAMPS = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "weir", "clang-tidy")
EXEMPT = Path("tests/lint/exempt.txt")
EXEMPT_MAX = 1559  # lower it when entries go; never raise it
RUFF_VERSION = "0.17.8"  # Debian 12 has no ruff, and its rules change between versions


class Unavailable(Exception):
    """A linter is not installed and cannot be fetched."""


def detect_language(path):
    if path.suffix:
        return {".py": "python", ".sh": "shell", ".c": "c", ".h": "c"}.get(path.suffix)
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


def fetch_ruff():
    target = BUILD / f"ruff-{RUFF_VERSION}"
    if not (target / "bin/ruff").exists():
        error = run_command([sys.executable, "-m", "pip", "install", "--quiet", "--upgrade",
                             "--retries=1", "--only-binary=:all:", "--target", target,
                             f"ruff=={RUFF_VERSION}"])
        if error:
            raise Unavailable(f"pip cannot fetch ruff: {' '.join(error.splitlines()[-2:])}")
    return target / "bin/ruff"


def run_command(command):
    """Returns the output of a command that fails, and "" for one that succeeds."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return f"{done.stdout}{command[0]}: exit {done.returncode}\n" if done.returncode else ""


def run_ruff(files):
    return run_command([fetch_ruff(), "check", "--no-cache", "--output-format=concise",
                        "--config", HERE / "ruff.toml", *files])


def run_mypy(files):
    # One run for each file, because scripts in different folders may share a module name.
    mypy = [find_program("mypy"), "--strict", "--follow-imports=silent", "--cache-dir", BUILD / "mypy"]
    return "".join(run_command([*mypy, file]) for file in files)


def run_shellcheck(files):
    return run_command([find_program("shellcheck"), "--external-sources", "--format=gcc", *files])


def find_stamp(file, flags, settings):
    """The stamp's name covers everything that clang-tidy reads.  None: the file cannot be preprocessed."""
    done = subprocess.run(["cc", "-E", "-dD", *flags, file], capture_output=True)
    return None if done.returncode else STAMPS / hashlib.sha256(settings + file.read_bytes() + done.stdout).hexdigest()


def run_clang_tidy(files):
    tidy = [find_program(os.environ.get("CLANG_TIDY", "clang-tidy")), "--quiet",
            f"--config-file={HERE}/.clang-tidy"]
    flags = ["-xc", "-std=gnu11", *shlex.split(os.environ.get("CPPFLAGS", "-D_GNU_SOURCE -I. -Ibuild/gen"))]
    settings = subprocess.check_output([tidy[0], "--version"]) + (HERE / ".clang-tidy").read_bytes()

    def check_file(file):
        stamp = find_stamp(file, flags, settings)
        if stamp and os.path.exists(stamp):
            return ""
        problems = run_command([*tidy, file, "--", *flags])
        if stamp and not problems:
            with contextlib.suppress(OSError):    # a read-only home only costs time
                STAMPS.mkdir(parents=True, exist_ok=True)
                stamp.touch()
        return problems

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(check_file, files))


def report(name, problems):
    print(f"{problems}FAIL lint/{name} see above" if problems else f"PASS lint/{name}", flush=True)
    return not problems


def check_files(named):
    exempt = read_exempt()
    files = {"python": [], "shell": [], "c": [], None: []}
    for path in sorted({Path(os.path.relpath(path)) for path in named or list_files()} - set(exempt)):
        files[detect_language(path)].append(path)
    is_clean = report("exempt", check_exempt(exempt))
    for name, run_linter, paths in (
        ("ruff", run_ruff, files["python"]),
        ("mypy", run_mypy, [path for path in files["python"] if path.parts[0] != "tests"]),
        ("shellcheck", run_shellcheck, files["shell"]),
        # A *_rows.h is a table that does not compile alone.
        ("clang-tidy", run_clang_tidy, [path for path in files["c"] if not path.match("*_rows.h")]),
    ):
        try:
            is_clean &= report(name, run_linter(paths) if paths else "")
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
