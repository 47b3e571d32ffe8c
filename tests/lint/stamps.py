#!/usr/bin/env python3
"""Static checks of C files, skipped for files that have passed with the same inputs.

  stamps.py format FILE...    clang-format would change nothing
  stamps.py headers FILE...   each compiles as the only include, with $CC and $CPPFLAGS
  stamps.py syntax FILE...    each compiles with $CC and $CPPFLAGS
  stamps.py cppcheck FILE...  cppcheck finds nothing in the files together

A stamp is an empty file in the cache.  Its name is a hash of the tool's version, its command line, its
settings, the file and the headers that the file can include.  A finding leaves no stamp.
"""
import contextlib
import functools
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "lib"))
import cache

JOBS = len(os.sched_getaffinity(0))
COMPILER = shlex.split(os.environ.get("CC") or subprocess.check_output(
    ["sh", Path(__file__).resolve().parents[2] / "deploy/compiler.sh"], text=True))
CPPFLAGS = shlex.split(os.environ.get("CPPFLAGS", "-D_GNU_SOURCE -I. -Ibuild/gen"))
INCLUDE_PATH = [flag[2:] for flag in CPPFLAGS if flag.startswith("-I") and not flag.startswith("-I/usr/include")]
INCLUDE = re.compile(rb'#[ \t]*include[ \t]*(?:["<]([^">\n]+)|[A-Za-z_])')


def run_command(command, text=None):
    """Returns the output of a command that fails, and "" for one that succeeds."""
    done = subprocess.run(command, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace")
    return f"{done.stdout}{command[0]}: exit {done.returncode}\n" if done.returncode else ""


def hash_values(*values):
    return hashlib.sha256(repr(values).encode()).hexdigest()


@functools.cache
def scan_file(path):
    """Returns the file's hash, and the files that it includes under any condition."""
    text = Path(path).read_bytes()
    names = INCLUDE.findall(text)
    # A macro could name any header, so such a file never matches a stamp.
    salt = b"" if all(names) else os.urandom(16)
    candidates = (os.path.join(folder, os.fsdecode(name)) for name in names
                  for folder in (os.path.dirname(path), *INCLUDE_PATH))
    return hashlib.sha256(text + salt).hexdigest(), {os.path.normpath(c) for c in candidates if os.path.isfile(c)}


def hash_sources(*files):
    hashes, pending = {}, [str(file) for file in files]
    while pending:
        path = pending.pop()
        if path not in hashes:
            hashes[path], included = scan_file(path)
            pending += included
    return hash_values(files, sorted(hashes.items()))


def hash_system_headers():
    listing = subprocess.run(["find", "/usr/include", "/usr/local/include", "-type", "f", "-printf", r"%p %s %T@\n"],
                             capture_output=True).stdout
    return hash_values(sorted(listing.splitlines()))


def read_version(*program):
    return subprocess.check_output([*program, "--version"])


def check_once(stamp, check):
    if cache.use_entry(stamp):
        return ""
    problems = check()
    if not problems:
        with contextlib.suppress(OSError):
            stamp.touch()
    return problems


def check_each(area, settings, files, check_file, hash_file=hash_sources):
    """Returns the problems that check_file finds in the files without a stamp."""
    folder = cache.open_area(area)
    stamps = {file: folder / hash_values(settings, hash_file(file)) for file in files}
    with ThreadPoolExecutor(JOBS) as pool:
        problems = "".join(pool.map(lambda file: check_once(stamps[file], lambda: check_file(file)), files))
    # If a file was edited meanwhile, the tool may not have seen the text that its stamp stands for.
    scan_file.cache_clear()
    for file, stamp in stamps.items():
        if stamp.name != hash_values(settings, hash_file(file)):
            stamp.unlink(missing_ok=True)
    return problems


def check_format(files):
    command = ["clang-format-19", "--style=file:.clang-format", "--dry-run", "-Werror"]
    settings = (command, read_version(command[0]), Path(".clang-format").read_bytes())

    def check_file(file):
        problems = run_command([*command, file])
        return problems and f"{problems.splitlines()[0]} (make format)\n"
    return check_each("format", settings, files, check_file, lambda file: (file, Path(file).read_bytes()))


def describe_compiler(*flags):
    """Returns the command that checks syntax, and its settings for a stamp."""
    command = [*COMPILER, "-std=gnu23", *CPPFLAGS, *flags, "-fsyntax-only", "-xc"]
    return command, (command, read_version(*COMPILER), hash_system_headers())


def check_headers(files):
    command, settings = describe_compiler("-Wall", "-Wextra", "-Wpedantic", "-Werror")
    return check_each("headers", settings, files, lambda file: run_command([*command, "-"], f'#include "{file}"\n'))


def check_syntax(files):
    command, settings = describe_compiler()
    return check_each("syntax", settings, files, lambda file: run_command([*command, file]))


def run_cppcheck(files):
    """It also analyzes calls between files, so they share one stamp.  It keeps its own results per file."""
    command = ["cppcheck", "--quiet", "--std=c11", "--inline-suppr", "--enable=warning,portability",
               "--suppressions-list=tests/lint/cppcheck.txt", "--template={file}:{line}: {id}: {message}",
               "-I.", "-Ibuild/gen", "-D_GNU_SOURCE"]
    settings = (command, read_version(command[0]), Path("tests/lint/cppcheck.txt").read_bytes())
    saved = cache.open_area("cppcheck") / f"{hash_values(settings)}.tar"

    def check_all(files):
        # Each run works on a copy of the saved results, because cppcheck does not lock them.
        with tempfile.TemporaryDirectory(dir=saved.parent) as work:
            results = f"{work}/results"
            os.mkdir(results)
            if run_command(["tar", "-xf", saved, "-C", work]):
                shutil.rmtree(results)
                os.mkdir(results)
            done = subprocess.run([*command, f"-j{JOBS}", f"--cppcheck-build-dir={results}", *files],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            if done.returncode:
                return f"{done.stdout}cppcheck: exit {done.returncode}\n"
            if not run_command(["tar", "-cf", f"{work}/new.tar", "-C", work, "results"]):
                os.rename(f"{work}/new.tar", saved)
            return done.stdout
    return check_each("cppcheck", settings, [tuple(files)], check_all, lambda files: hash_sources(*files))


def main(args):
    checks = {"format": check_format, "headers": check_headers, "syntax": check_syntax, "cppcheck": run_cppcheck}
    if not args or args[0] not in checks:
        return __doc__
    problems = checks[args[0]](args[1:]) if args[1:] else f"{args[0]}: no files to check\n"
    print(problems, end="")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
