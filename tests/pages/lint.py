#!/usr/bin/env python3
"""lint.py - what pages say of files, functions, options and commands is so.  Prints `pages FILE -: text`, for
tests/lint/run.sh; B is the folder of the programs."""
import glob
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from markdown import GENERATED, HOST_PAGES, KINDS, TOP, blocks, list_hosts, pages, prose, read, reference, unknown_targets

README_MAX = 150
COMMANDS = "deploy/docs/commands.md"
ARCHITECTURE = "deploy/docs/architecture.md"
MONITORING = "deploy/docs/monitoring.md"
ALERTS = "deploy/prometheus/alerts.yml"
# Names with dots that are no options of ours: systemd's, Kafka's clients', files.
OTHER_NAMES = re.compile(r".*\.(md|c|h|py|sh|txt|awk|msg|proto|properties|log|index|timeindex|corrupt|target|service|"
                         r"weir|snapshot|metadata|com|jsonl|pem|conf)$|listener\.name\.|enable\.|group\.protocol|retry\.|request\.timeout|"
                         r"ctl\.|delivery\.|.*\.version$|kafka\.|org\.|localhost|message\.timeout|auto\.offset|linger|"
                         r"socket\.timeout|reconnect\.|client\.(id|rack)$|"
                         r"(fault|quiet)\.duration$|(recovery|hook)\.timeout$|replication\.factor$|topic\.|node\.replica\.")


def say(page, text):
    print(f"pages {page} -: {text}")


def sources():
    out = {}
    for folder in ("common", "broker", "controller", "proto", "tests", "deploy"):
        for path in glob.glob(f"{TOP}/{folder}/**/*", recursive=True):
            if os.path.isfile(path):
                out[os.path.relpath(path, TOP)] = None
    return out


def text_of(files, path):
    if files[path] is None:
        with open(os.path.join(TOP, path), encoding="utf-8", errors="replace") as f:
            files[path] = f.read()
    return files[path]


def find(files, page, path):
    """A path as pages write it: from the top, or from the page's own folder."""
    here = os.path.dirname(page)
    for one in (path, os.path.normpath(os.path.join(here, path))):
        if one in files or os.path.isdir(os.path.join(TOP, one)):
            return one
    return None


def check_links(page):
    for target in re.findall(r"\]\(([^)#]+)[^)]*\)", prose(page)):
        if not target.startswith("http") and \
                not os.path.exists(os.path.join(TOP, os.path.dirname(page), target)):
            say(page, f"there is no {target}")


def check_places(page, files):
    """A function stands where the page says: "`name` in `file`"; otherwise somewhere in the code."""
    text = re.sub(r"\s+", " ", prose(page))
    path = r"[\w./-]+/[\w.-]+\.(?:c|h|py|sh|txt|msg|proto|md)"
    for one in set(re.findall(rf"`({path})`", text)):
        if not find(files, page, one):
            say(page, f"there is no {one}")
    for names, one in re.findall(rf"((?:`[a-z_]+`(?:, | and )?)+) in `({path})`", text):
        where = find(files, page, one)
        for name in re.findall(r"`(\w+)`", names) if where else ():
            if not re.search(rf"\b{name}\b", text_of(files, where)):
                say(page, f"{name} is not in {where}")
    for name in set(re.findall(r"`([a-z]+(?:_[a-z]+)+)`", text)) - words_of_code(files):
        say(page, f"the code has no {name}")


def words_of_code(files, known=set()):    # one set, filled by the first call
    if not known:
        for path in files:
            known.update(os.path.basename(path).split(".")[:1])
            if path.endswith((".c", ".h", ".py", ".sh", ".msg", ".proto", ".txt")):
                known.update(re.findall(r"\b[a-z]+(?:_[a-z]+)+\b", text_of(files, path)))
    return known


def check_options(page, known):
    for name in re.findall(r"`([a-z]+(?:\.[a-z]+)+)(?:=[^`]*)?`", prose(page)):
        if name not in known and not OTHER_NAMES.match(name):
            say(page, f"there is no option {name}")


def check_command(page, known, text):
    """`weir topics create orders -p 6`: the longest known beginning is the command."""
    words = re.split(r"\s+", re.sub(r"\s#.*|[|;&<>].*", "", text).strip())[1:]
    for n in (3, 2, 1):
        path = " ".join(words[:n])
        if path in known or any(k.startswith(path + " ") for k in known):
            break
    else:
        if words and re.match(r"[a-z]", words[0]):
            say(page, f"there is no command `{text}`")
        return
    takes = known[""].union(*(flags for k, flags in known.items() if k == path or k.startswith(path + " ")))
    for flag in re.findall(r"(?<!\S)(--?[a-z][\w-]*)", " ".join(words[n:])):
        if flag not in takes and flag not in ("--version",):
            say(page, f"weir {path} has no {flag}")


def check_reference(weir):
    if subprocess.run([weir, "reference"], stdout=subprocess.PIPE, text=True, check=True).stdout != read(COMMANDS):
        say(COMMANDS, "is old: build/release/weir reference > deploy/docs/commands.md")


def check_alerts():
    """The page has a row for every alert, and for no other."""
    rules = set(re.findall(r"- alert: (\w+)", read(ALERTS)))
    rows = set(re.findall(r"^\| `(Weir\w+)` \|", read(MONITORING), re.M))
    for name in sorted(rules - rows):
        say(MONITORING, f"the alert {name} has no row")
    for name in sorted(rows - rules):
        say(MONITORING, f"{ALERTS} has no alert {name}")


def check_code_map(files):
    """The page has a row for every folder of the product."""
    folders = {os.path.dirname(path) for path in files
               if path.endswith((".c", ".msg", ".proto")) and not path.startswith("tests/")}
    rows = set(re.findall(r"^\| \[?`([\w/]+)`", read(ARCHITECTURE), re.M))
    for folder in sorted(folders - rows):
        say(ARCHITECTURE, f"the code map has no row for {folder}")


def main():
    weir = os.path.join(os.environ.get("B", "build/release"), "weir")
    files, known = sources(), reference(weir)
    check_reference(weir)
    check_alerts()
    check_code_map(files)
    options = set(re.findall(r"`([\w.]+\*?)`", read("deploy/docs/options.md")))
    for page in pages():
        if page in GENERATED:
            continue
        for kind, at, lines in blocks(page):
            if kind not in KINDS and not (page in HOST_PAGES and list_hosts(kind)):
                say(page, f"line {at - 1}: a block is one of {', '.join(KINDS)}")
            for line in lines if kind.startswith(("sh", "console")) else ():
                if re.match(r"(\$ )?(sudo )?weir ", line):
                    check_command(page, known, re.sub(r"^(\$ )?(sudo )?", "", line))
        for span in re.findall(r"`(weir [a-z][^`]*)`", prose(page)):
            check_command(page, known, span)
        for span in re.findall(r"`(make [^`]*)`", prose(page)):
            for target in unknown_targets(span):
                say(page, f"there is no make {target}")
        check_links(page)
        check_places(page, files)
        check_options(page, options)
    lines = read("README.md").count("\n")
    if lines > README_MAX:
        say("README.md", f"{lines} lines, at most {README_MAX}")


if __name__ == "__main__":
    main()
