/* commands_backup.h - the rows of commands.c for weir backup. */
#pragma once
#include "controller/cli/base/cli.h"

int cmd_backup_list(struct cli *);
int cmd_backup_create(struct cli *);
int cmd_backup_verify(struct cli *);
int cmd_backup_restore(struct cli *);

/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define BACKUP_GENERATION                                                                          \
	{ "generation", 0, "N", "an earlier run of weir backup create (default: the newest)" }
#define COMMANDS_BACKUP                                                                            \
	{ "backup list", "DIR", 1, 1, "the generations that a backup directory holds", NULL,       \
	  "weir backup list /backup/weir",                                                         \
	  .json = "BackupList[generation:int time:str cluster_id:str topics:int partitions:int "   \
		  "bytes:int]",                                                                    \
	  .complete = COMPLETE_FILES, .run = cmd_backup_list },                                    \
	{ "backup create", "DIR [TOPIC...]", 1, SOME, "back up a running cluster, incrementally",  \
	  "Copies records, topic configs, committed offsets, ACLs and quotas; no passwords. "      \
	  "Each run\nadds a generation and copies only what is new. An interrupted run leaves "    \
	  "the earlier ones valid.",                                                               \
	  "weir backup create /backup/weir\nweir backup create /backup/weir orders --keep 30",     \
	  .json = "BackupTopicList[topic:str partitions:int bytes:int copied_bytes:int "           \
		  "generation:int atomic:bool note:str?]",                                         \
	  .complete = COMPLETE_FILES, .sight = VISIBILITY_ALL | VISIBILITY_PLANS, .run = cmd_backup_create,  \
	  .flags = { { "keep", 0, "N", "how many generations stay in DIR (default: 7)" },          \
		     { "full", 0, NULL, "copy all records again" } } },                            \
	{ "backup verify", "DIR", 1, 1, "check every file of a backup, without a cluster",         \
	  "Exit code 1 when a file is damaged or missing.", "weir backup verify /backup/weir",     \
	  .json = "BackupCheck{generation:int time:str cluster_id:str topics:int files:int "       \
		  "bytes:int records:int problems:[{file:str problem:str}]}",                      \
	  .complete = COMPLETE_FILES, .run = cmd_backup_verify, .flags = { BACKUP_GENERATION } },  \
	{ "backup restore", "DIR [TOPIC...]", 1, SOME, "fill a cluster from a backup",             \
	  "Records keep their offsets and timestamps. An existing topic is never written to "      \
	  "(exit code 6).\nACLs and quotas are restored only when no topic is named. If it is "    \
	  "interrupted, run it again.",                                                            \
	  "weir backup restore /backup/weir\n"                                                     \
	  "weir backup restore /backup/weir orders --as orders-old --until 2026-03-01T12:00",      \
	  .json = "RestoredTopicList[topic:str source:str result:str partitions:int "              \
		  "replication_factor:int records:int bytes:int open_transactions:int "            \
		  "note:str?]",                                                                    \
	  .complete = COMPLETE_FILES, .sight = VISIBILITY_ALL | VISIBILITY_PLANS,                            \
	  .run = cmd_backup_restore,                                                               \
	  .flags = { { "as", 0, "NAME", "a new name for the one topic" },                          \
		     { "until", 0, "TIME", "stop each partition at its first later record" },      \
		     BACKUP_GENERATION,                                                            \
		     { "replication-factor", 0, "N",                                               \
		       "replicas (default: as before, at most one per broker)" },                  \
		     { "keep-retention", 0, NULL, "even if it deletes restored records at once" }, \
		     { "no-offsets", 0, NULL, "do not restore committed offsets" },                \
		     { "no-acls", 0, NULL, "do not restore ACLs" },                                \
		     { "force", 0, NULL, "even if the ACLs leave the cluster no administrator" },  \
		     DRY_RUN } }
/* clang-format on */
