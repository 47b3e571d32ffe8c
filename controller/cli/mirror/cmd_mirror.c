/* cmd_mirror.c - the table of `weir mirror`. */
#include "controller/cli/mirror/cmd_mirror.h"

#include "controller/cli/client/visibility.h"
#include "controller/cli/commands.h"
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/source_cluster.h"

#define FLAGS_SETTINGS                                                                             \
	{ "exclude-topics", 0, "REGEX", "do not copy the topics that match this" },                \
		{ "groups", 0, "REGEX", "copy the offsets of these groups (default: all)" },       \
		{ "acls", 0, "=BOOL", "copy ACLs too" },                                           \
		{ "quotas", 0, "=BOOL", "copy client quotas too" },                                \
		{ "follow-deletions", 0, "=BOOL",                                                  \
		  "move to the trash the topics and records that the source deletes" },            \
		{ "limit", 0, "RATE",                                                              \
		  "read at most this from the source, as 50MB/s; 0: no limit" },                   \
		{ "replication-factor", 'r', "N", "the replicas per partition of new copies" },    \
		FLAG_DRY_RUN
#define FLAG_VERIFY_RATE { "rate", 0, "RATE", "read at most this from the source, e.g. 50MB/s" }
#define FLAG_SWITCH_WAIT { "wait", 0, "TIME", "how long the switch may take (default: 5m)" }
#define FLAG_SWITCH_NO_WAIT { "no-wait", 0, NULL, "start the switch and return at once" }

#define JSON_PLAN                                                                                  \
	"MirrorPlan{name:str result:str source_cluster_id:str? "                                   \
	"topics:[{topic:str partitions:int copied:bool problem:str?}]? groups:[str]? "             \
	"not_copied:[str]}"
#define JSON_CHANGES "MirrorChangeList[mirror:str topic:str? result:str]"
#define JSON_SWITCH                                                                                \
	"MirrorSwitch{name:str dry_run:bool "                                                      \
	"topics:[{topic:str state:str reason:str? " MIRROR_LAG_JSON " source_age_ms:int?}] "       \
	"transactions:[{producer_id:int partition:str first_offset:int aborted:bool "              \
	"committed_in:[str] checked:bool}] "                                                       \
	"source:{problem:str? quiet:bool growing:[{partition:str records:int}] "                   \
	"producers:[{producer_id:int transactional_id:str? partitions:[str] idle_ms:int? "         \
	"open_transaction:bool}] groups:[{group:str state:str topics:[str] copied:bool}]}?}"

const struct cmd mirror_commands[] = {
	{ "mirror list", "", 0, 0, "list the mirrors that copy topics from other clusters",
	  "The lag is in offsets, in estimated bytes, and as the time that the copy is behind.",
	  "weir mirror list",
	  .json = "MirrorList[name:str state:str topics:int partitions:int "
		  "stopped:int " MIRROR_LAG_JSON " from:str? security:str? source_cluster_id:str?]",
	  .can_watch = true, .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_list },
	{ "mirror describe", "NAME [TOPIC...]", 1, CLI_ARGS_MAX,
	  "show a mirror's settings, lag and problems",
	  "Each partition that is stopped or waiting is listed with its reason and the way out.",
	  "weir mirror describe old\nweir mirror describe old orders --partitions",
	  .json = "MirrorDescription{name:str state:str from:[str] source_cluster_id:str? "
		  "security:str? settings:{topics:str? exclude_topics:str? groups:str? acls:bool "
		  "quotas:bool follow_deletions:bool limit:int? replication_factor:int?}? "
		  "manager:int? synced_age_ms:int? offsets_age_ms:int? groups:int? " MIRROR_LAG_JSON
		  " topics:[{topic:str state:str writable:bool since:str "
		  "reason:str? " MIRROR_LAG_JSON " partitions:[{partition:int leader:int state:str "
		  "reason:str? start:int? end:int? "
		  "source_start:int? source_end:int? source_age_ms:int? " MIRROR_LAG_JSON "}]}] "
		  "notes:[{kind:str subject:str text:str}]}",
	  .complete = COMPLETE_MIRRORS, .can_watch = true, .sight = VISIBILITY_CLUSTER,
	  .run = cmd_mirror_describe,
	  .flags = { { "partitions", 0, NULL, "show a row for each partition" } } },
	{ "mirror create", "NAME", 1, 1, "start copying topics from another cluster",
	  "The source is Apache Kafka 2.8 or later, or Weir. The copies keep their offsets, and\n"
	  "are read-only until they are promoted. The command checks the source, and shows the\n"
	  "topics and groups that match. A pattern is a regular expression for the whole name.",
	  "weir mirror create old --from kafka1:9092 --topics 'orders|payments' --dry-run\n"
	  "weir mirror create old --from kafka1:9093 --source-config old.properties --topics '.*'",
	  .json = JSON_PLAN, .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_create,
	  .flags = { { "from", 0, "HOST:PORT,...", "the source's bootstrap brokers" },
		     { "source-config", 0, "FILE", "Kafka client properties for the source" },
		     { "source-profile", 0, "NAME",
		       "a profile with the source's address and properties" },
		     { "topics", 0, "REGEX", "copy these topics, also those created later" },
		     FLAGS_SETTINGS } },
	{ "mirror alter", "NAME", 1, 1,
	  "change a mirror's patterns, limit, addresses or credentials",
	  "Settings that are not named stay as they are. Patterns choose new topics: a topic that\n"
	  "is already copied stays in the mirror. --source-config replaces the stored credentials.",
	  "weir mirror alter old --limit 100MB/s --acls=false\n"
	  "weir mirror alter old --source-config renewed.properties",
	  .json = JSON_PLAN, .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_CLUSTER,
	  .run = cmd_mirror_alter,
	  .flags = { SOURCE_CLUSTER_FLAGS,
		     { "topics", 0, "REGEX", "copy these topics, also those created later" },
		     FLAGS_SETTINGS } },
	{ "mirror pause", "NAME [TOPIC...]", 1, CLI_ARGS_MAX, "stop copying until it is resumed",
	  "The copies stay read-only. The source's retention goes on meanwhile.",
	  "weir mirror pause old\nweir mirror pause old orders", .json = JSON_CHANGES,
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_pause,
	  .flags = { FLAG_DRY_RUN } },
	{ "mirror resume", "NAME [TOPIC...]", 1, CLI_ARGS_MAX,
	  "continue after a pause, or after partitions have stopped",
	  "It also cancels a promotion in progress. For stopped partitions it shows the records\n"
	  "that will move to the trash or stay missing, and needs confirmation.\n"
	  "It then waits up to 5 s, and says \"resumed\" only if every partition copies again.\n"
	  "It warns of those that stop or do not copy yet; the exit code is still 0.\n"
	  "It contacts the source only for a tiered copy that has diverged.",
	  "weir mirror resume old\nweir mirror resume old orders --dry-run",
	  .json = "MirrorResumeList[partition:str state:str from:int? to:int? records:int? "
		  "effect:str]",
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_resume,
	  .flags = { { "keep-stale", 0, NULL,
		       "keep a copy that may have missed tombstones, instead of copying it again" },
		     { "accept-loss", 0, NULL, "also truncate records in the object store" },
		     SOURCE_CLUSTER_FLAGS,
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "mirror verify", "NAME [TOPIC...]", 1, CLI_ARGS_MAX,
	  "compare a mirror's topics with the source",
	  "Reads the offsets that both sides have, checks the checksums, and names the first\n"
	  "difference of each partition. In compacted topics the records that both sides have\n"
	  "must be equal, and so must the latest value of each key. Before a switch the\n"
	  "partition counts and configs are compared too; after it, only the copied offsets.\n"
	  "Records that the source took after a promotion count as a difference, and so does a\n"
	  "selected topic of the source that has no copy.\n"
	  "Exits with 1 if something differs, and with 3, 4 or 5 if something was not compared.",
	  "weir mirror verify east\n"
	  "weir mirror verify east orders --source-config east.properties --rate 50MB/s",
	  .json = "MirrorVerificationList[topic:str partition:int? result:str start:int? "
		  "end:int? records:int? bytes:int? lag:int? first_difference:int? note:str?]",
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_ALL, .run = cmd_mirror_verify,
	  .flags = { SOURCE_CLUSTER_FLAGS, FLAG_VERIFY_RATE } },
	{ "mirror promote", "NAME [TOPIC...]", 1, CLI_ARGS_MAX,
	  "make copies writable once the source is quiet and fully copied",
	  "Stop the clients at the source first; --dry-run names those that are still active. The\n"
	  "switch goes on if this command is interrupted, and running it again waits again. If it\n"
	  "is not over after --wait, the topics go on as copies and the exit code is 6.\n"
	  "A whole mirror is refused while a selected topic of the source has no copy.",
	  "weir mirror promote old --dry-run\nweir mirror promote old orders\n"
	  "weir mirror promote old --wait 30m",
	  .json = JSON_SWITCH, .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_CLUSTER,
	  .run = cmd_mirror_promote,
	  .flags = { SOURCE_CLUSTER_FLAGS, FLAG_SWITCH_WAIT, FLAG_SWITCH_NO_WAIT, FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "mirror failover", "NAME [TOPIC...]", 1, CLI_ARGS_MAX,
	  "make copies writable now, when the source is gone",
	  "Records that were not copied are missing here, and open transactions are aborted. It\n"
	  "reports the last known lag and those transactions, and needs confirmation. It does not\n"
	  "stop writes at the source. At a cluster that a reversal has sealed, it lifts the seal.",
	  "weir mirror failover old --dry-run\nweir mirror failover old --yes", .json = JSON_SWITCH,
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_failover,
	  .flags = { SOURCE_CLUSTER_FLAGS, FLAG_SWITCH_WAIT, FLAG_SWITCH_NO_WAIT, FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "mirror reverse", "NAME", 1, 1, "swap the roles of two Weir clusters",
	  "Run it at the cluster that has the mirror, with an administrator's --source-config. It\n"
	  "seals the source's topics, promotes the copies, and makes the source copy from here.\n"
	  "After a failover the source's extra records move to its trash; they are shown first.\n"
	  "If it is interrupted, run it again, or lift the seal with --undo.",
	  "weir mirror reverse dr --dry-run\nweir mirror reverse dr --yes\n"
	  "weir mirror reverse dr --undo",
	  .json = "MirrorReverseList[partition:str step:str common_end:int? source_end:int? "
		  "set_aside:int?]",
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .run = cmd_mirror_reverse,
	  .flags = { SOURCE_CLUSTER_FLAGS,
		     { "reverse-from", 0, "HOST:PORT,...",
		       "where the other cluster reaches this one (default: the advertised "
		       "brokers)" },
		     { "reverse-config", 0, "FILE",
		       "Kafka client properties with which the other cluster reads this one" },
		     { "undo", 0, NULL, "lift the seal of the topics that are not yet promoted" },
		     { "accept-loss", 0, NULL, "also truncate records in the object store" },
		     FLAG_SWITCH_WAIT,
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "mirror can-stop-source", "NAME", 1, 1, "check whether the source can be switched off",
	  "Every topic that the source has now must be switched or excluded, its clients gone,\n"
	  "and its groups' positions here. Then the records are compared as by verify.\n"
	  "Exits with 0 for yes, with 6 for no, and with another code if that is unknown.",
	  "weir mirror can-stop-source old --source-config admin.properties",
	  .json = "MirrorSourceCheckList[check:str result:str subject:str? detail:str]",
	  .complete = COMPLETE_MIRRORS, .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .run = cmd_mirror_can_stop_source, .flags = { SOURCE_CLUSTER_FLAGS, FLAG_VERIFY_RATE } },
	{ "mirror delete", "NAME", 1, 1, "delete a mirror and its stored credentials",
	  "Promoted topics stay, as ordinary topics. It is refused while a topic is read-only.",
	  "weir mirror delete old --yes", .json = JSON_CHANGES, .complete = COMPLETE_MIRRORS,
	  .sight = VISIBILITY_CLUSTER, .run = cmd_mirror_delete,
	  .flags = { FLAG_DRY_RUN, FLAG_YES } },
	{ 0 },
};
