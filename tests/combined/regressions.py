"""Sequences that once failed.  Each of their steps must run."""

REGRESSIONS = {
    "producer-writes-to-restored-records":
        "start 3 none; produce east; trim east a all; trash-restore east a trimmed d; produce east",
    "producer-writes-to-renamed-topic":
        "start 3 none; produce east; delete east a; create east a 1; undelete east a c; produce east",
    "aborted-transaction-stays-aborted":
        "start 1 none; transact east; delete east b; abort east; transact east; disk-out east 1; disk-in east 1; "
        "undelete east b b; transact east; commit east",
    "undelete-finds-an-earlier-deletion":
        "start 3 none; produce east; delete east a; kill east 2; undelete east a a; produce east; delete east a; "
        "swap east 1; undelete east a a",
    "rejoin-after-a-trim":
        "start 3 none; mirror-create east west keep; transact east; mirror-failover; produce east; produce west; "
        "trim west b all; mirror-rejoin",
    "rejoin-after-a-promotion-and-a-loss":
        "start 3 none; mirror-create east west keep; produce east; kill east 2; produce east; mirror-promote; swap east 1; "
        "elect-unclean east a; produce east; revive east 1; mirror-rejoin",
}
