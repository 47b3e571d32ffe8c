#!/usr/bin/env python3
"""unclean_ranking.py - brokers of this release do not tell the epochs of their logs."""
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("e2e", "upgrade")]
from lib.clients import producer, send_ok
from lib.cluster import WEIR, expect_eq, main, test, wait_for
from rolling import Old


@test
def an_unclean_election_warns_if_it_cannot_compare_epochs():
    def show_candidates():
        shown = c.weir("leaders", "elect", "t-0", "--unclean", "-o", "json", check=False)
        return shown if shown.stdout.count('"candidate"') == 2 else None

    for program in (Old.program, WEIR):
        with Old() as c:
            c.create("t", [[1, 2, 3]], min_insync_replicas=1)
            send_ok(producer(c), "t", b"shared")
            c.kill(2)
            c.kill(3)
            c.wait_isr("t", [1])
            c.kill(1)
            c.program = program
            c.restart(2)
            c.restart(3)
            c.program = WEIR
            said = wait_for(show_candidates, 30, "both candidates").stderr
            expect_eq("could not be compared" in said, program != WEIR, f"the warning in {said!r}")


if __name__ == "__main__":
    main()
