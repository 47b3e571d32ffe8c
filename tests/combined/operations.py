"""The table of operations, and how a seed draws steps from it.

A step is an operation's name and arguments, as words.  `choices(world)` lists the arguments that are possible now.
`run(world, *arguments)` runs the commands, and tells the model what they announced.
"""
import collections
import functools
import random

import ops_backup as backup
import ops_clients as clients
import ops_mirror as mirror
import ops_nodes as nodes
import ops_tier as tier
import ops_topics as topics
from ops_mirror import Mirror, require
from world import World

Operation = collections.namedtuple("Operation", "name families weight choices run")
STARTS = [(n, flush, *more) for n in (1, 3) for flush in ("none", "fsync") for more in ((), ("tiered",))]

# An operation whose precondition is rarely met has a high weight.
OPERATIONS = {row[0]: Operation(*row) for row in (
    ("start", "", 0, lambda w: [] if w.sites else STARTS, World.start),
    ("produce", "clients", 3, clients.find_writable_sites, clients.produce),
    ("transact", "clients", 2, clients.find_transaction_sites, clients.write_in_transaction),
    ("commit", "clients", 1, clients.find_open_transactions, clients.commit),
    ("abort", "clients", 1, clients.find_open_transactions, clients.abort),
    ("consume", "clients", 4, clients.find_groups, clients.consume),
    ("txn-abort", "trash restarts", 1, clients.find_abortable, clients.abort_by_command),
    ("create", "trash mirror", 1, topics.find_creations, World.create_topic),
    ("delete", "trash stale", 4, topics.find_deletions, topics.delete_topic),
    ("delete-moving", "trash moves", 1, topics.find_deletions_during_moves, topics.delete_during_move),
    ("undelete-paused", "stale", 2, topics.find_pausable_replicas, topics.undelete_from_paused),
    ("undelete", "trash stale", 8, topics.find_deleted, topics.undelete_topic),
    ("trim", "trims", 3, topics.find_trims, topics.trim_topic),
    ("trash-restore", "trims trash", 3, topics.find_removed_records, topics.restore_records),
    ("trash-purge", "trims", 1, topics.find_purges, topics.purge_trash),
    ("note-time", "backup", 6, lambda w: [()] if w.outcomes and not w.noted_time else [], backup.note_time),
    ("backup", "backup", 3, backup.find_backups, backup.create_backup),
    ("backup-prune", "backup", 3, backup.find_prunings, backup.prune_backup),
    ("restore-earlier", "backup", 4, backup.find_earlier_restores, backup.restore_generation),
    ("restore", "backup", 3, backup.find_restores, backup.restore_backup),
    ("restore-until", "backup", 3, backup.find_timed_restores, backup.restore_until),
    ("restart", "restarts", 3, nodes.find_restarts, nodes.restart_node),
    ("restart-cluster", "restarts", 2, nodes.find_cluster_restarts, nodes.restart_cluster),
    ("kill", "outages stale", 6, nodes.find_kills, nodes.kill_broker),
    ("swap", "outages stale", 6, nodes.find_swaps, nodes.swap_brokers),
    ("revive", "outages", 3, nodes.find_stopped, nodes.start_broker),
    ("elect-unclean", "outages stale disks", 12, nodes.find_leaderless, nodes.elect_unclean),
    ("disk-out", "disks", 3, nodes.find_present_disks, nodes.remove_disk),
    ("disk-in", "disks", 5, nodes.find_missing_disks, nodes.return_disk),
    ("move-disk", "disks moves", 2, nodes.find_disk_moves, nodes.move_to_other_disk),
    ("move", "moves", 3, nodes.find_moves, nodes.move_replicas),
    ("mirror-create", "mirror", 20, mirror.find_directions, mirror.create_mirror),
    ("mirror-alter", "mirror", 3, require("active", condition=mirror.can_add_topics), mirror.add_topics),
    ("mirror-pause", "mirror", 3, require("active"), mirror.pause_mirror),
    ("mirror-resume", "mirror", 5, require("active", "paused", condition=mirror.can_resume), mirror.resume_mirror),
    ("mirror-verify", "mirror", 1, require("active", condition=Mirror.is_intact), mirror.verify_mirror),
    ("mirror-promote", "mirror", 1, require("active", condition=Mirror.is_intact), mirror.promote_mirror),
    ("mirror-failover", "mirror", 2, require("active", "paused", condition=Mirror.is_target_online), mirror.fail_over),
    ("mirror-reverse", "mirror", 1, require("active", condition=Mirror.is_intact), mirror.reverse_mirror),
    ("mirror-undo", "mirror", 1, require("active", condition=Mirror.is_intact), mirror.undo_reversal),
    ("mirror-rejoin", "mirror", 6, require("switched", condition=Mirror.is_intact), mirror.reverse_mirror),
    ("mirror-delete", "mirror", 1, require("switched"), mirror.delete_mirror),
    ("offload", "tier", 1, lambda w: [()] if tier.find_topics_in(w, "copying") else [], tier.offload),
    ("store-outage", "tier", 4, tier.find_outages, tier.run_without_store),
    ("tier-stop", "tier", 2, lambda w: tier.find_topics_in(w, "copying"), functools.partial(tier.set_state, state="stopped")),
    ("tier-off", "tier", 2, tier.find_switches_off, tier.switch_off),
    ("tier-on", "tier", 8, lambda w: tier.find_topics_in(w, "stopped", "off", "defaults"),
     functools.partial(tier.set_state, state="copying")),
)}
FAMILIES = sorted({family for op in OPERATIONS.values() for family in op.families.split()} - {"clients", "tier"})
LENGTH = 15    # operations of a sequence, without the clients' steps


def list_steps(world, name):
    """{step: its arguments} for the steps of this operation that are possible now."""
    return {(name, *map(str, args)): args for args in OPERATIONS[name].choices(world)}


def draw_steps(world, seed):
    """Each seed uses only a few families (swarm testing), so that their operations meet often."""
    rng = random.Random(seed)
    families = set(rng.sample(FAMILIES, rng.choice((2, 3, 3, 4))))
    families |= {family for family in ("mirror", "trims") if rng.random() < 0.2}
    is_tiered = seed % 4 == 0
    weights = {name: op.weight * rng.choice((1, 2)) for name, op in OPERATIONS.items() if is_tiered or op.families != "tier"}

    def draw(wanted):
        names = [name for name, op in OPERATIONS.items() if wanted & set(op.families.split()) and op.choices(world)]
        if names:
            name, = rng.choices(names, [weights[name] for name in names])
            yield rng.choice(list(list_steps(world, name)))
    yield rng.choice([step for step in list_steps(world, "start") if ("tiered" in step) == is_tiered])
    for _ in range(LENGTH):
        for _ in range(rng.randint(1, 5)):
            yield from draw({"clients"})
        yield from list_steps(world, "offload")
        yield from draw(families | {"tier"})
    # Everything comes back, so that no loss hides behind a partition that is offline.
    for name in ("revive", "disk-in", "undelete", "mirror-resume", "produce", "transact", "commit", "consume"):
        yield from list_steps(world, name)
