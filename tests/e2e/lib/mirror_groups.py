"""mirror_groups.py - commits, configs and notes, for the tests of a mirror's manager."""
import contextlib

from lib import mirror, records
from lib.cluster import Failed, wait_for
from lib.member import coordinator
from lib.msg import call, call_at

TOPIC_OVERRIDE = 1


def write(c, topic, count):
    records.produce(c, topic, "--partition", 0, data=records.number_lines(0, count))


def read_overrides(c, topic):
    asked = [{"resource_type": 2, "resource_name": topic, "configuration_keys": None}]
    found = call(c, "DescribeConfigs", 4, resources=asked)["results"][0]
    return {row["name"]: row["value"] for row in found["configs"] if row["config_source"] == TOPIC_OVERRIDE}


def ask_coordinator(c, group, api, version, is_good, **fields):
    def ask():
        address = coordinator(c, group)
        with contextlib.suppress(OSError, Failed):
            response = address and call_at(address, api, version, group_id=group, **fields)
            return response if response and is_good(response) else None
        return None
    return wait_for(ask, 60, f"the coordinator of {group}")


def commit(c, group, topic, offset, epoch=-1, metadata="", member=None):
    row = {"partition_index": 0, "committed_offset": offset, "committed_leader_epoch": epoch, "committed_metadata": metadata}
    ask_coordinator(c, group, "OffsetCommit", 9, lambda r: not r["topics"][0]["partitions"][0]["error_code"],
                    generation_id_or_member_epoch=member.epoch if member else -1, member_id=member.id if member else "",
                    topics=[{"name": topic, "partitions": [row]}])


def reset_share(c, group, topic, offset):
    ask_coordinator(c, group, "AlterShareGroupOffsets", 0,
                    lambda r: not r["error_code"] and not r["responses"][0]["partitions"][0]["error_code"],
                    topics=[{"topic_name": topic, "partitions": [{"partition_index": 0, "start_offset": offset}]}])


def read_commit(c, group, topic):
    row = ask_coordinator(c, group, "OffsetFetch", 7, lambda r: not r["error_code"],
                          topics=[{"name": topic, "partition_indexes": [0]}])["topics"][0]["partitions"][0]
    return row["committed_offset"], row["committed_leader_epoch"], row["metadata"]


def wait_offset(c, group, topic, offset):
    wait_for(lambda: read_commit(c, group, topic)[0] == offset, 60, f"{group} to be at {offset} in {topic}")


def find_note(copy, text):
    done = copy.weir("mirror", "describe", mirror.NAME, "-o", "json", check=False)
    return text in done.stdout


def wait_note(copy, text):
    wait_for(lambda: find_note(copy, text), 60, f"a note with '{text}'")


def read_expiry(c, group):
    return c.json("groups", "describe", group)["items"][0]["expires_in_ms"]


def let_rounds_pass(copy, source, topic):
    """Each change needs a round that begins after the last one's result."""
    for offset in (1, 2, 0):
        commit(source, "probe", topic, offset)
        wait_offset(copy, "probe", topic, offset)
