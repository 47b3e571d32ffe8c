#!/usr/bin/env python3
"""idle.py FILE COMMAND...: while FILE exists, the command gets only CPU time that nothing else wants.

With autogroups the kernel divides the CPU among sessions first, and every server of a test is a session.
SCHED_IDLE counts only inside one, so the command also gets a session with the lowest weight.  That weight
returns to normal when FILE is removed, so that other work on the machine cannot starve the command.
"""
import contextlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path


def set_session_niceness(pid, niceness):
    for _ in range(20):
        try:
            Path(f"/proc/{pid}/autogroup").write_text(str(niceness))
            return
        except BlockingIOError:    # users may make ten changes per second
            time.sleep(0.1)
        except OSError:    # no autogroups
            return


def lower_priority():
    os.nice(19)
    with contextlib.suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    set_session_niceness("self", 19)


def main(marker, command):
    is_idle = os.path.exists(marker)
    child = subprocess.Popen(command, start_new_session=True, preexec_fn=lower_priority if is_idle else None)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.killpg(child.pid, signal.SIGTERM))
    while child.poll() is None:
        if not os.path.exists(marker):
            set_session_niceness(child.pid, 0)
            break
        time.sleep(0.1)
    status = child.wait()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]) if sys.argv[2:] else __doc__)
