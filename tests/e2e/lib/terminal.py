"""terminal.py - runs a command on a pseudo-terminal."""
import os
import pty
import select
import subprocess

from lib.cluster import PATIENCE


def run_on_terminal(command, reply="", meanwhile=lambda: None):
    """If the command prompts, calls `meanwhile` and types the reply.  Returns the exit code and the output."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs) as child:
        os.close(theirs)
        output = b""
        try:
            while select.select([ours], [], [], 45 * PATIENCE)[0] and (more := os.read(ours, 4096)):
                output += more
                if output.endswith(b"to confirm: "):
                    meanwhile()
                    os.write(ours, reply.encode() + b"\n")
        except OSError:    # Linux reports the closed terminal as EIO
            pass
        code = child.wait(45 * PATIENCE)
        os.close(ours)
    return code, output.decode()
