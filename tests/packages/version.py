#!/usr/bin/env python3
"""version.py - everything that states Weir's version agrees with common/base/version.h, and
`weir version --deps` names the libraries that the programs link."""
import gzip
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/e2e"))
from lib import web
from lib.cluster import BUILD, Cluster, expect, expect_eq, main, test

VERSION = re.search(r'WEIR_VERSION "(.*)"', (TOP / "common/base/version.h").read_text())[1]
PROGRAMS = ("weir", "weir-broker", "weir-controller", "weir-sim")
LAST_RELEASED_PACKAGE = "0.1.0+git99991231.235959"    # the latest possible date of 0.1.0 and 0.2.0
C_LIBRARY = re.compile(r"lib(c|m|pthread|gcc_s|stdc|[a-z]*san)|ld")    # and the compiler's runtimes
LIBRARY_NAMES = {"libevent_core": "libevent", "libprotobuf": "protobuf-c", "libz": "zlib",
                 "liblz4": "lz4", "libzstd": "zstd", "libsnappy": "snappy", "libpcre2": "PCRE2",
                 "libssl": "OpenSSL", "libcrypto": "OpenSSL", "libjansson": "Jansson",
                 "libexpat": "Expat", "libkrb5": "krb5", "libgssapi_krb5": "krb5"}


def run(*command):
    return subprocess.check_output(command, text=True).strip()


@test
def programs_print_the_version():
    for program in PROGRAMS:
        expect_eq(run(f"{BUILD}/{program}", "--version"), f"{program} {VERSION}", "--version")
    expect_eq(run(f"{BUILD}/weir", "version"), f"weir {VERSION}", "weir version")
    for spelling in ("version", "--version"):
        expect_eq(json.loads(run(f"{BUILD}/weir", spelling, "-o", "json")),
                  {"kind": "Version", "version": 1, "weir": VERSION}, f"weir {spelling} -o json")


@test
def metrics_report_the_version():
    with Cluster(brokers=1, conf=web.CONF, controller_conf=web.CONTROLLER_CONF) as c:
        for node in (1, 101):
            metrics = web.get(c, node, "/metrics")[2]
            expect_eq(re.findall(r'^weir_build_info\{.*version="(.*?)"', metrics, re.M), [VERSION],
                      f"weir_build_info of node {node}")


@test
def package_and_manual_pages_have_the_version():
    package, = (TOP / "build").glob("weir_*.deb")
    version = run("dpkg-deb", "--field", package, "Version")
    expect_eq(version.split("+git")[0], VERSION, "the package's version")
    expect(subprocess.call(["dpkg", "--compare-versions", version, "gt", LAST_RELEASED_PACKAGE]) == 0,
           f"apt would not upgrade a released package to {version}")
    with tempfile.TemporaryDirectory(prefix="weir-version-") as root:
        run("dpkg-deb", "--extract", package, root)
        footers = [re.findall(r"^\.Os.*", gzip.decompress(page.read_bytes()).decode(), re.M)
                   for page in Path(root).glob("usr/share/man/*/*.gz")]
    expect_eq(footers, [[f".Os Weir {VERSION}"]] * 3, "footers of the manual pages")


@test
def image_manifests_and_release_notes_have_the_version():
    differing = {}
    for path, pattern in (("container/Dockerfile", r"(?:image\.version=|-t weir:?)(\S*)"),
                          ("container/compose.yml", r"image: weir:?(\S*)"),
                          ("container/single-node.yml", r"image: weir:?(\S*)"),
                          ("container/README.md", r"-t weir:?(\S*)"),
                          ("kubernetes/kustomization.yaml", r"newTag: (\S*)"),
                          ("helm/Chart.yaml", r"(?m)^(?:version|appVersion): (\S*)"),
                          ("docs/releases.md", r"(?s)\A.*?\n## (\d\S*)")):
        found = set(re.findall(pattern, (TOP / "deploy" / path).read_text()))
        if found != {VERSION}:
            differing[f"deploy/{path}"] = found
    expect(not differing, f"not {VERSION}: {differing}")


@test
def deps_lists_every_linked_library():
    needed = {name for program in PROGRAMS for name in re.findall(
        r"\(NEEDED\).*\[(\w+)", run("readelf", "--dynamic", f"{BUILD}/{program}"))}
    linked = {LIBRARY_NAMES.get(name, name) for name in needed if not C_LIBRARY.fullmatch(name)}
    if "re2::RE2::" in run("nm", "--demangle", "--defined-only", f"{BUILD}/weir-broker"):
        linked.add("RE2")
    lines = run(f"{BUILD}/weir", "version", "--deps").splitlines()[1:]
    expect_eq(sorted(line.split()[0] for line in lines), sorted(linked), "libraries")


if __name__ == "__main__":
    main()
