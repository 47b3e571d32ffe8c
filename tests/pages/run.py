#!/usr/bin/env python3
"""run.py [PAGE...] - types every command of the pages, in their order, and expects exit code 0 or what the
comment behind it says (`# exit code 1: ...`).  markdown.py has the kinds of blocks.

V=1 shows what they say.  Each page begins in a fresh copy of the tree's top folder, with an empty home.
Pages use fixed ports, so each has a network namespace of its own where the machine allows that.
What needs root runs in namespaces of its own, where systemctl is tests/pages/systemctl.py."""
import functools
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from markdown import GENERATED, TOP, blocks, commands, list_hosts, pages, unknown_targets

BUILD = os.environ.get("BUILD", os.path.join(TOP, "build/release"))
PAGE_SECONDS = 840    # only ends a page that hangs: apt takes minutes on a loaded machine
PAUSE = 0.1    # between two commands: nobody types faster, and a killed broker is missed after 30 ms
PAGES_AT_ONCE = 3
# Readers install these from elsewhere, and no test runs them.
FOREIGN_COMMANDS = ("docker", "helm", "kubectl")

# Commands that run a script from stdin.  The processes that it leaves behind in a MACHINE end with it.
STAGE = [sys.executable, os.path.join(TOP, "tests/pages/machine.py")]
MACHINE = ["unshare", "--fork", "--pid", "--kill-child", "--mount-proc", "--mount", "--net", *STAGE]
NETWORK = ["unshare", "--net", *(["--map-current-user", "--keep-caps"] if os.geteuid() else []), *STAGE, "--network-only"]


def checkout(where):
    """The tree as links: make finds everything built.  `make deb` writes to this copy's own build/."""
    os.mkdir(os.path.join(where, "build"))
    for name in {*os.listdir(TOP), "build/gen", "build/release"} - {".git", "build"}:
        os.symlink(os.path.join(TOP, name), os.path.join(where, name))


def environment(home):
    env = {k: v for k, v in os.environ.items() if not re.match(r"WEIR_|XDG_|MAKE|MFLAGS|BUILD$|T$", k)}
    return {**env, "HOME": home, "LC_ALL": "C.UTF-8", "NO_COLOR": "1", "DEBIAN_FRONTEND": "noninteractive"}


def step(page, at, command):
    """Bash that runs it in the page's one shell and stops at the wrong exit code."""
    want = re.search(r"# exit code (\d+)", command)
    return (f"sleep {PAUSE}; echo '::: {page}:{at}'\n{command}\n"
            f"rc=$?; [ $rc = {want.group(1) if want else 0} ] || {{ echo \"::! exit code $rc\"; exit 1; }}\n")


def script(page):
    out = ["set -o pipefail"]
    for kind, begin, lines in blocks(page):
        if kind in ("sh", "sh root"):
            out += [step(page, at, command) for at, command in commands(lines, begin)]
    return "\n".join(out) + "\necho '::: end'\n"


def probe_shell(command):
    """Why the command cannot run a script here, or None."""
    done = subprocess.run(command, input="true", text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return (done.stdout.strip() or f"exit {done.returncode}").splitlines()[-1] if done.returncode else None


@functools.cache
def why_no_machine():
    if os.geteuid():
        return "needs root"
    why = probe_shell(MACHINE)
    return why and f"needs mount namespaces and overlayfs: {why}"


@functools.cache
def has_private_network():
    return not probe_shell(NETWORK)


def needs_root(page):
    return any(kind == "sh root" for kind, _, _ in blocks(page))


def run_page(page):
    root = needs_root(page)
    if root and why_no_machine():
        return "SKIP", why_no_machine()
    shell = MACHINE if root else NETWORK if has_private_network() else ["bash"]
    with tempfile.TemporaryDirectory(prefix="weir-pages-") as d:
        home, tree = os.path.join(d, "home"), os.path.join(d, "weir")
        os.mkdir(home), os.mkdir(tree)
        checkout(tree)
        env = environment(home)
        limit = ["timeout", "-k", "10", str(PAGE_SECONDS)]
        done = subprocess.run(limit + shell, input=script(page), text=True, cwd=tree, env=env,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if not root:    # whatever the page has left running
            subprocess.run([os.path.join(BUILD, "weir"), "local", "purge", "--yes"], env=env, cwd=tree,
                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if os.environ.get("V"):
        print(done.stdout)
    if done.returncode == 0 and done.stdout.rstrip().endswith("::: end"):
        return "PASS", ""
    return "FAIL", done.stdout[-3000:]


# ---- transcripts --------------------------------------------------------------------------------

def shape(text):
    """Numbers, and how many blanks stand between words, differ from run to run."""
    return [re.sub(r"\d[\d.,]*", "N", re.sub(r"\s+", " ", line.strip())) for line in text.strip().splitlines()]


def run_transcript(lines, begin):
    text = "\n".join(lines)
    for command, want in re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n?)*)", text, re.M):
        got = subprocess.run(["bash", "-c", command], cwd=TOP, stdout=subprocess.PIPE, text=True, timeout=PAGE_SECONDS,
                             env={**os.environ, "PATH": f"{BUILD}:{os.environ['PATH']}"}).stdout
        if shape(got) != shape(want):
            return f"line {begin}: {command} says\n{got}"
    return None


# ---- what is too long to run --------------------------------------------------------------------

def missing(command):
    """`make TARGET` has a rule, a script is there and may be run."""
    words = command.split("#")[0].split()
    words = [w for w in words if not re.match(r"[A-Z_]+=", w)]
    if words[0] == "make":
        return unknown_targets(command)
    path = os.path.join(TOP, words[0])
    return not (os.access(path, os.X_OK) or os.access(os.path.join(BUILD, words[0]), os.X_OK) or
                words[0] in FOREIGN_COMMANDS or shutil.which(words[0]))


def refused(lines):
    """What the program that they are for says against them, on top of the example file."""
    role = "controller" if any(line.startswith("metadata.log.dir") for line in lines) else "broker"
    options = [word for line in lines if "=" in line and line[0] != "#" for word in ("--override", line)]
    done = subprocess.run([os.path.join(BUILD, f"weir-{role}"), f"{TOP}/deploy/configs/{role}.properties", *options,
                           "--check-config"], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.stdout if done.returncode or "WARN" in done.stdout else None


def check_rest(page):
    for kind, begin, lines in blocks(page):
        if kind == "properties" and refused(lines):
            return f"line {begin}: {refused(lines)}"
        if kind == "console":
            why = run_transcript(lines, begin)
            if why:
                return why
        if kind == "sh long":
            for at, command in commands(lines, begin):
                if missing(command):
                    return f"line {at}: there is no {command}"
    return None


def check_page(page):
    """Prints the page's verdicts and returns them."""
    began = time.monotonic()
    verdict, why = run_page(page)
    rest = check_rest(page)
    if rest:
        verdict, why = "FAIL", f"{why}\n{rest}"
    if verdict != "SKIP":
        why = f"({time.monotonic() - began:.1f} s) {why}".rstrip()
    results = [(verdict, page, why)]
    if verdict == "PASS" and needs_root(page) and not shutil.which("systemd-analyze"):
        results.append(("SKIP", f"{page}:units", "systemd-analyze is not installed"))
    print("".join(" ".join(result) + "\n" for result in results), end="", flush=True)
    return [result[0] for result in results]


def main():
    chosen = [page for page in pages() if page not in GENERATED and any(not list_hosts(kind) for kind, _, _ in blocks(page))
              and any(a in page for a in sys.argv[1:] or [""])]
    with ThreadPoolExecutor(PAGES_AT_ONCE if has_private_network() else 1) as pool:
        verdicts = [verdict for of_page in pool.map(check_page, chosen) for verdict in of_page]
    print(f"{verdicts.count('PASS')} passed, {verdicts.count('FAIL')} failed, {verdicts.count('SKIP')} skipped")
    sys.exit("FAIL" in verdicts or not verdicts)


if __name__ == "__main__":
    main()
