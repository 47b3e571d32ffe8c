/* command_shapes.h - flags and JSON shapes that several rows of commands.c share; for it alone. */
#pragma once
#include "controller/cli/base/cli.h"

#define SOME CLI_ARGS_MAX
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define YES                                                                                        \
	{                                                                                          \
		"yes", 'y', NULL, "do not ask"                                                     \
	}
#define DRY_RUN                                                                                    \
	{                                                                                          \
		"dry-run", 0, NULL, "check, change nothing"                                        \
	}
#define DIR                                                                                        \
	{                                                                                          \
		"dir", 0, "DIR",                                                                   \
			"directory of the cluster (default: the state directory of this user)"     \
	}
#define NAME                                                                                       \
	{                                                                                          \
		"name", 0, "NAME", "which cluster (default: WEIR_LOCAL_DIR, else the last one up)" \
	}
#define AT                                                                                         \
	{                                                                                          \
		"at", 0, "OFFSET", "the state after the record with this offset"                   \
	}
#define MOVES                                                                                      \
	{ "throttle", 0, "RATE", "at most so much between brokers, as 50MB/s" },                   \
		{ "dry-run", 0, NULL, "show what would move, move nothing" },                      \
		{ "wait", 0, "TIME", "wait so long for the end (default: 1h)" },                   \
	{                                                                                          \
		"no-wait", 0, NULL, "ask for it and go"                                            \
	}
/* clang-format on */

/* Shapes that several commands share. */
#define TOPIC_CHANGES                                                                              \
	"TopicChangeList[topic:str result:str partitions:int? replication_factor:int? error:str?]"
#define TOPIC_DELETIONS                                                                            \
	"TopicChangeList[topic:str result:str partitions:int? replication_factor:int? error:str? " \
	"records:int? readers:[{group:str members:int unread:int?}]? "                             \
	"open_transactions:[{transactional_id:str open_ms:int}]?]"
#define PARTITIONS                                                                                 \
	"[topic:str partition:int leader:int leader_epoch:int replicas:[int] isr:[int] "           \
	"out_of_sync:[int] elr:[int] partition_epoch:int preferred:bool min_insync_replicas:int?]"
#define COMPARISONS                                                                                \
	"ComparisonList[partition:str replicas:int from:int to:int hw:int batches:int "            \
	"bytes:int verdict:str]"
#define OFFSETS                                                                                    \
	"topic:str partition:int broker:int role:str start:int? lso:int? hw:int? leo:int? "        \
	"lag:int?"
#define USAGE                                                                                      \
	" replicas:int bytes:int share:num hourly_bytes:int next_in_ms:int? day_bytes:int "        \
	"older_bytes:int?"
#define LEADS " leaders:int preferred:int not_preferred:int"
#define CONFIG_CHANGES                                                                             \
	"ConfigChangeList[resource:str key:str old:str? new:str? dry_run:bool "                    \
	"deletes:[{topic:str records:int bytes:int? unchecked_partitions:int}]]"
#define QUORUM_MEMBERS                                                                             \
	"QuorumMemberList[id:int role:str state:str? address:str? log_end:int? lag:int? "          \
	"last_heard_ms:int? caught_up_ms:int? directory_id:str leader:int epoch:int "              \
	"high_watermark:int]"
#define PASSWORD_FLAGS                                                                             \
	{ "password-file", 0, "FILE", "read the password from its first line" },                   \
	{                                                                                          \
		"iterations", 0, "N",                                                              \
			"how slow a guess at the password is: 4096 to 16384 (default: 4096)"       \
	}
#define USER_CHANGES "UserChangeList[user:str result:str error:str?]"
#define FEATURE_CHANGES "FeatureChangeList[feature:str old:int new:int result:str error:str?]"
#define BROKER_STATES "BrokerStateChangeList[id:int old:str new:str leaders:int result:str]"
#define ELECTIONS                                                                                  \
	"ElectionList[topic:str partition:int result:str error:str? old_leader:int "               \
	"old_leader_epoch:int leader:int leader_epoch:int]"
#define REASSIGNMENTS "ReassignmentList[partition:str old:[int] new:[int] result:str error:str?]"
#define RECORDS "[offset:int epoch:int? time:str? type:str record:any]"
#define LOCAL_NODES                                                                                \
	"LocalNodeList[id:int role:str state:str pid:int? rss_bytes:int? uptime_ms:int? port:int " \
	"address:str dir:str log:str]"
#define LOCAL_CHANGES "LocalChangeList[id:int role:str done:str pid:int? took_ms:int?]"
