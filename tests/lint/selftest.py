#!/usr/bin/env python3
"""Runs the lint scripts on small trees with known faults: a linter that finds nothing is no use."""
import os
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import new_files

HERE = Path(__file__).resolve().parent
BAD_SHELL = "#!/bin/sh\nrm $1\n"
# linter: a file's name, a bad text, the finding, and a good text
CASES = {
    "ruff": ("tests/a.py", "import os\n", "F401", "def f(x):\n    return x\n"),
    "mypy": ("deploy/a.py", "def f(x):\n    return x\n", "no-untyped-def", "A: int = 1\n"),
    "shellcheck": ("deploy/hook", BAD_SHELL, "SC2086", '#!/bin/sh\nrm "$1"\n'),
    "eslint": ("common/web/a.js", "export const a = process.pid;\n", "no-undef", "export const a = document.body?.id ?? 1;\n"),
    "clang-tidy": ("tests/a.c", "int f(void)\n{\n\tint *p = 0;\n\treturn *p;\n}\n",
                   "NullDereference", "int f(void)\n{\n\treturn 0;\n}\n"),
}
DRAWING_HEADER = "int draw(void)\n{\n\treturn prng_u64(p);\n}\n#define DRAW() draw()\n"
UNORDERED = ["f(draw(), draw());", "x = draw() - helper();", "a[draw()] = DRAW();",
             "int a[] = { draw(), 1, draw() };", "return (struct s){ .a = draw(), .b = draw() };",
             "f(x ? draw() : 0, g(draw()));"]
ORDERED = ["x = draw(); y = draw();", "if (draw()) x = draw();", "x = draw() ? draw() : draw();",
           "x = draw() && draw();", "int a = draw(), b = draw();", "helper(draw());",
           "for (i = draw(); i < draw(); i++) { f(draw(), 1); } draw();", 'f(draw(), "draw()");']


def run_script(tree, script, *args, **env):
    done = subprocess.run([HERE / script, *args], cwd=tree, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env={**os.environ, **env})
    return done.returncode, done.stdout


def write_file(tree, name, text):
    (tree / name).parent.mkdir(parents=True, exist_ok=True)
    (tree / name).write_text(text)


def check_only_new_files_are_linted(linter, tree):
    name, bad, finding, good = CASES[linter]
    write_file(tree, name, bad)
    write_file(tree, new_files.EXEMPT, "")
    code, out = run_script(tree, "new_files.py")
    if f"SKIP lint/{linter} " in out:
        raise new_files.Unavailable(out.split(f"SKIP lint/{linter} ")[1].splitlines()[0])
    assert code == 1 and finding in out and f"FAIL lint/{linter} " in out, out

    write_file(tree, new_files.EXEMPT, f"{name}\n")
    write_file(tree, Path(name).parent / "new" / Path(name).name, good)
    code, out = run_script(tree, "new_files.py")
    assert code == 0 and f"PASS lint/{linter}\n" in out, out


def check_no_files_are_no_pass(tree):
    write_file(tree, new_files.EXEMPT, "")
    _, out = run_script(tree, "new_files.py")
    assert all(f"SKIP lint/{linter} no files" in out for linter in CASES), out
    for command in (["stamps.py", "format"], ["purity.sh", ".", HERE], ["run.sh"]):
        code, out = run_script(tree, *command, B=".")
        assert code == 1 and " to check" in out, out


def check_stamps_cover_all_inputs(tree):
    def check_syntax(flags=""):
        write_file(tree, "calls", "")
        code, _ = run_script(tree, "stamps.py", "syntax", "a.c", CC="sh cc.sh", CPPFLAGS=f"-I. {flags}",
                             XDG_CACHE_HOME=str(tree))
        return code, "a.c" in (tree / "calls").read_text()

    write_file(tree, "cc.sh", 'echo "$@" >>calls; exec cc "$@"\n')
    write_file(tree, "a.c", '#include "x/a.h"\nnumber a;\n')
    write_file(tree, "x/a.h", '#include "b.h"\n')
    write_file(tree, "x/b.h", "typedef int number;\n")
    results = [check_syntax(), check_syntax(), check_syntax("-Da=1")]
    write_file(tree, "x/b.h", "\n")
    results += [check_syntax(), check_syntax()]
    assert results == [(0, True), (0, False), (1, True), (1, True), (1, True)], results


def check_cppcheck_repeats_its_findings(tree):
    new_files.find_program("cppcheck")
    _, bad, _, good = CASES["clang-tidy"]
    write_file(tree, "tests/lint/cppcheck.txt", "")
    for text in (good, bad, bad):
        write_file(tree, "a.c", text)
        code, out = run_script(tree, "stamps.py", "cppcheck", "a.c", XDG_CACHE_HOME=str(tree))
        assert bool(code) == ("nullPointer" in out) == (text == bad), out


def check_large_folders_are_found(tree):
    for folder, n_files in (("broker/a", 60), ("broker/a/b", 61)):
        for i in range(n_files):
            write_file(tree, f"{folder}/{i}.c", "")
    _, out = run_script(tree, "folders.sh", "broker")
    assert out.startswith("folders broker/a/b 61: ") and out.count("\n") == 1, out


def check_exempt_list_cannot_grow(tree):
    write_file(tree, "a.sh", BAD_SHELL)
    write_file(tree, new_files.EXEMPT, "a.sh\n" * (new_files.EXEMPT_MAX + 1))
    code, out = run_script(tree, "new_files.py")
    assert code == 1 and "may only shrink" in out, out


def check_moved_file_stays_exempt(tree):
    if not shutil.which("git"):
        raise new_files.Unavailable("git is not installed")
    git = partial(subprocess.check_output, cwd=tree, text=True)
    write_file(tree, "old.sh", BAD_SHELL)
    write_file(tree, new_files.EXEMPT, "old.sh\n")
    git(["git", "init", "-q"])
    git(["git", "add", "."])
    before = git(["git", "write-tree"]).strip()
    git(["git", "mv", "old.sh", "moved.sh"])
    code, out = run_script(tree, "new_files.py")
    assert code == 1 and "old.sh does not exist: rename the entry" in out, out

    run_script(tree, "new_files.py", "--follow-renames", before)
    code, out = run_script(tree, "new_files.py")
    assert code == 0, out


def check_unordered_draws_are_found(tree):
    write_file(tree, "a.h", DRAWING_HEADER)
    write_file(tree, "a.c", "static int helper(void) { return draw(); }\n" + "".join(
        f"void f{i}(void) {{ {code} }}\n" for i, code in enumerate(UNORDERED + ORDERED)))
    _, out = run_script(tree, "draw_order.py", "a.c", "a.h")
    found = [line.split()[2] for line in out.splitlines()]
    assert found == [f"f{i}:" for i in range(len(UNORDERED))], out


def find_cycles_in_ring(tree, n_files, level, tables=""):
    """Each file calls the next one through an inline function, and the last calls the first."""
    for i in range(n_files):
        callee = f"f{(i + 1) % n_files}"
        write_file(tree, f"broker/f{i}.c",
                   f"int {callee}(int);\nstatic inline int next(int x) {{ return {callee}(x); }}\n"
                   f"int f{i}(int x) {{ return x ? next(x - 1) : 0; }}\n")
        subprocess.check_call(["cc", level, "-c", f"f{i}.c"], cwd=tree / "broker")
    write_file(tree, "tables.txt", tables)
    return run_script(tree, "cycles.py", ".", "tables.txt")


def check_large_cycles_are_found(tree):
    if not shutil.which("cc"):
        raise new_files.Unavailable("cc is not installed")
    for level in ("-O0", "-O2"):
        code, out = find_cycles_in_ring(tree, 8, level)
        assert (code, out) == (0, ""), out
        code, out = find_cycles_in_ring(tree, 9, level)
        assert code == 1 and out.startswith("cycles broker/f0.c 9: "), out
    code, out = find_cycles_in_ring(tree, 9, "-O0", "broker/f3.c: a table\n")
    assert (code, out) == (0, ""), out
    code, out = find_cycles_in_ring(tree, 2, "-O0", "broker/f1.c:\nbroker/gone.c: a table\n")
    assert code == 1 and out.count("must exist and have a reason") == 2, out


def main():
    tests = {f"{linter}_checks_only_new_files": partial(check_only_new_files_are_linted, linter)
             for linter in CASES}
    tests["no_files_are_no_pass"] = check_no_files_are_no_pass
    tests["stamps_cover_all_inputs"] = check_stamps_cover_all_inputs
    tests["cppcheck_repeats_its_findings"] = check_cppcheck_repeats_its_findings
    tests["large_folders_are_found"] = check_large_folders_are_found
    tests["exempt_list_cannot_grow"] = check_exempt_list_cannot_grow
    tests["moved_file_stays_exempt"] = check_moved_file_stays_exempt
    tests["unordered_draws_are_found"] = check_unordered_draws_are_found
    tests["large_cycles_are_found"] = check_large_cycles_are_found
    n_failed = 0
    for name, test in tests.items():
        with tempfile.TemporaryDirectory(prefix="weir-lint-") as tree:
            try:
                test(Path(tree))
                print(f"PASS lint/selftest/{name}")
            except new_files.Unavailable as why:
                print(f"SKIP lint/selftest/{name} {why}")
            except AssertionError as output:
                print(f"FAIL lint/selftest/{name} {str(output)!r}")
                n_failed += 1
    return 1 if n_failed else 0


if __name__ == "__main__":
    sys.exit(main())
