"""fetch.py - software that others wrote, from its own registry, once, into the cache of tests/lib/cache.py.

What a machine lacks (a tool, the registry) skips the test, or the whole script when no test is running.
Software that was fetched and then does not build is a failure."""
import glob
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "lib"))
import cache
from lib.cluster import Skipped

APPS = os.path.dirname(os.path.abspath(__file__))
NAME = os.path.splitext(os.path.basename(sys.argv[0]))[0]
GO_VERSION = "1.27.5"


def report_uncaught(kind, error, trace):
    """A skip outside a test is the script's one verdict."""
    if not issubclass(kind, Skipped):
        return sys.__excepthook__(kind, error, trace)
    print(f"SKIP {NAME} {error}", flush=True)
    sys.exit(0)


sys.excepthook = report_uncaught


def skip(why):
    raise Skipped(why)


def need(*tools):
    for tool in tools:
        if not shutil.which(tool):
            skip(f"{tool} is not installed")


def ask(*command, seconds=300, **more):
    """A command that asks a registry."""
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=seconds, **more)
    except subprocess.TimeoutExpired:
        skip(f"{command[0]} did not get it from its registry within {seconds} s")
    if done.returncode:
        skip(f"{' '.join(command[:3])}: {' '.join(done.stdout.split())[-300:]}")
    return done.stdout


def once(name, fill):
    """A folder in the cache, which fill(folder) makes.  The name must change when the content does."""
    return str(cache.fill_once(f"clients-{os.uname().machine}", name, fill))


def name_content(name, *inputs):
    return f"{name}-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:8]}"


def read_pinned_version(package):
    lines = (Path(APPS).parents[1] / "requirements.txt").read_text().splitlines()
    return dict(line.split("==") for line in lines)[package]


def python(package, program):
    """The command that runs a program of apps/ with this package of tests/requirements.txt, also under Debian's Python."""
    need("python3")
    version = read_pinned_version(package)
    name = name_content(f"{package}-{version}", ask("python3", "--version"))
    there = once(name, lambda d: ask("python3", "-m", "pip", "install", "-q", "--no-deps", "--target", d,
                                     "--only-binary=:all:", f"{package}=={version}"))
    return ["env", f"PYTHONPATH={there}", "python3", os.path.join(APPS, program)]


def node(package, version, program):
    need("node", "npm")
    there = once(f"{package}-{version}", lambda d: ask("npm", "install", "--silent", "--ignore-scripts", "--prefix", d,
                                                       f"{package}@{version}"))
    return ["env", f"NODE_PATH={there}/node_modules", "node", os.path.join(APPS, program)]


def download_go(folder):
    """Go publishes its toolchains as modules.  Debian 12's Go can download and verify one, but cannot switch to it."""
    platform = "-".join(ask("go", "env", "GOHOSTOS", "GOHOSTARCH").split())
    module, cache = f"golang.org/toolchain@v0.0.1-go{GO_VERSION}.{platform}", f"{folder}/modules"
    ask("go", "mod", "download", "-modcacherw", module, cwd=folder, env={**os.environ, "GOMODCACHE": cache})
    os.rename(f"{cache}/{module}", f"{folder}/go")
    shutil.rmtree(cache)
    # A module has no executable files and no nested go.mod.
    for program in glob.glob(f"{folder}/go/bin/*") + glob.glob(f"{folder}/go/pkg/tool/*/*"):
        os.chmod(program, 0o755)
    for hidden in glob.glob(f"{folder}/go/src/**/_go.mod", recursive=True):
        shutil.copy(hidden, os.path.join(os.path.dirname(hidden), "go.mod"))


def select_go():
    """Puts a Go that is new enough first on the PATH."""
    def parse_release(text):
        return [int(n) for n in re.findall(r"\d+", text)[:2]]
    need("go")
    if parse_release(ask("go", "version")) < parse_release(GO_VERSION):
        root = once(f"go-{GO_VERSION}", download_go) + "/go"
        os.environ.update(GOROOT=root, PATH=f"{root}/bin:{os.environ['PATH']}")


def go(name, *modules):
    """The folder of a Go module that has these, MODULE@VERSION each."""
    select_go()

    def fill(d):
        ask("go", "mod", "init", "interop", cwd=d)
        ask("go", "get", "-t", *modules, cwd=d)
    return once(name_content(name, modules), fill)


def franz_go():
    return go("franz-go-1.22.6", "github.com/twmb/franz-go/pkg/kgo@v1.22.6")


def go_program(there, *sources):
    """Compiles sources of apps/ with the modules of that folder."""
    program = Path(sources[0]).stem
    files = [Path(there, "go.mod"), Path(there, "go.sum"), *(Path(APPS, s) for s in sources)]

    def build(d):
        for file in files:
            shutil.copy(file, d)
        subprocess.run(["go", "build", "-o", program, *(Path(s).name for s in sources)], cwd=d, check=True, timeout=600)
    name = name_content(program, ask("go", "version"), [file.read_bytes() for file in files])
    return os.path.join(once(name, build), program)


def java(name, *artifacts):
    """The command before a main class, with GROUP:ARTIFACT:VERSION each and what they need; $KAFKA_JARS may have them."""
    need("java")
    jars = [f"{a}-{v}.jar" for a, v in (x.split(":")[1:] for x in artifacts)]
    there = os.environ.get("KAFKA_JARS")
    if not there or any(not os.path.exists(os.path.join(there, j)) for j in jars):
        need("mvn")
        there = once(name_content(name, artifacts), lambda d: copy_jars(d, artifacts))
    return ["java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", there + "/*"]


def copy_jars(d, artifacts):
    rows = "".join("<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
                   .format(*a.split(":")) for a in artifacts)
    with open(os.path.join(d, "pom.xml"), "w") as f:
        f.write('<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion><groupId>weir</groupId>'
                f"<artifactId>interop</artifactId><version>1</version><dependencies>{rows}</dependencies></project>")
    ask("mvn", "-q", "-f", f"{d}/pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={d}", seconds=600)
