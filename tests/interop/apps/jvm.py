"""jvm.py - programs of Apache Kafka that run beside the test: workers, streams, copiers."""
import os
import signal
import subprocess

from .fetch import java
from .story import PATIENCE, Failed, expect_eq, wait_for

VERSION, EXAMPLES = "4.4.0", "4.3.1"    # the examples of 4.4.0 are not published
LOG4J = [f"org.apache.logging.log4j:{a}:2.26.1" for a in ("log4j-api", "log4j-core", "log4j-slf4j-impl")]
JAVA = java(f"kafka-{VERSION}", *(f"org.apache.kafka:{a}:{VERSION}" for a in ("kafka-tools", "kafka-streams", "kafka_2.13")),
            f"org.apache.kafka:kafka-streams-examples:{EXAMPLES}", *LOG4J)


class Program:
    """One JVM.  Its output is in a file beside the cluster's, whose end is shown when a test fails."""
    java = JAVA

    def __init__(self, c, name, main, *args):
        self.log = os.path.join(c.dir, f"{name}.out")
        with open(self.log, "a") as out:
            self.process = subprocess.Popen([*self.java, main, *args], stdout=out, stderr=subprocess.STDOUT)

    def text(self):
        with open(self.log, errors="replace") as f:
            return f.read()

    def is_up(self):
        if self.process.poll() is not None:
            raise Failed(f"{os.path.basename(self.log)}: ended with {self.process.returncode}")
        return True

    def end(self):
        """With its own shutdown, after which a JVM still says that it was a signal."""
        self.process.terminate()
        expect_eq(self.process.wait(60 * PATIENCE), 128 + signal.SIGTERM, f"exit code; {self.text()[-2000:]}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


def run(main, *args):
    """What one of Kafka's tools prints."""
    done = subprocess.run([*JAVA, main, *args], timeout=240 * PATIENCE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    expect_eq(done.returncode, 0, f"{main}: {done.stdout[-1500:]}{done.stderr[-1500:]}")
    return done.stdout


def properties(c, name, **lines):
    """A file of options; its path."""
    path = os.path.join(c.dir, name)
    with open(path, "w") as f:
        f.writelines(f"{k.replace('_', '.')}={v}\n" for k, v in lines.items())
    return path


def kill_each_broker(c, meanwhile):
    """One after the other, back before the next one goes."""
    for b in sorted(c.brokers):
        c.kill(b)
        meanwhile()
        c.restart(b)
        wait_for(lambda: not any(p["replicas"] != p["isr"] and len(p["isr"]) < len(p["replicas"])
                                 for p in c.json("partitions", "list")["items"]), 60, "all replicas to be in sync")
