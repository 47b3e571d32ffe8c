/* commands_anew.h - the rows of commands.c that begin a new quorum out of what there is. */
#pragma once
#include "controller/cli/commands.h"

int cmd_quorum_recover(struct cli *);
int cmd_storage_adopt(struct cli *);

/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define COMMAND_RECOVER                                                                            \
	{ "quorum recover", "DIR", 1, 1,                                                           \
	  "begin a new quorum when most controllers have lost their disks for good",               \
	  "DIR is the metadata.log.dir of one that still has it, and is stopped: it leads alone "  \
	  "when it is\nstarted again. Says first what is there and what may be missing, and "      \
	  "asks.\nIf none has, or DIR was restored from a backup, it is filled --from-brokers; "   \
	  "an empty one\nalso from --saved FILE.",                                                 \
	  "weir quorum recover /var/lib/weir/controller-101\n"                                     \
	  "weir quorum recover /var/lib/weir/controller-101 --id 101 --from-brokers",              \
	  .json = "QuorumRecovery{controller:int cluster_id:str voters_before:[int] offset:int "   \
		  "epoch:int written:str? topics:int brokers:int brokers_asked:int users:int "     \
		  "users_lost:int copy:str}",                                                      \
	  .complete = COMPLETE_FILES, .run = cmd_quorum_recover,                                   \
	  .flags = { { "accept-loss", 0, NULL,                                                     \
		       "even if brokers have seen newer metadata; what this lacks is -stray" },    \
		     { "from-brokers", 0, NULL, "take the metadata that running brokers have" },   \
		     { "id", 0, "N", "node.id of the controller, for an empty DIR" },              \
		     { "force", 0, NULL, "although another one was recovered: that is gone" },     \
		     YES } }
#define COMMAND_ADOPT                                                                              \
	{ "storage adopt", "DIR...", 1, SOME,                                                      \
	  "take over the directories of an Apache Kafka that is stopped",                          \
	  "DIR: its log.dirs and metadata.log.dir on this machine. Checks them, says what comes "  \
	  "along and\nwhat does not, and asks. Records stay where they are.",                      \
	  "weir storage adopt /var/lib/kafka --dry-run\n"                                          \
	  "weir storage adopt /var/lib/kafka --into /var/lib/weir/controller-101 --id 101",        \
	  .json = "Adoption{cluster_id:str metadata:str offset:int topics:int brokers:int "        \
		  "users:int acls:int quotas:int replicas:int bytes:int indexes:int risks:int "    \
		  "notes:[{what:str note:str}]}",                                                  \
	  .complete = COMPLETE_FILES, .run = cmd_storage_adopt,                                    \
	  .flags = { { "into", 0, "DIR", "also make the first controller's metadata.log.dir" },    \
		     { "id", 0, "N", "node.id of that controller" },                               \
		     { "accept-loss", 0, NULL, "even if logs are damaged, or metadata is old" },   \
		     DRY_RUN, YES } }
/* clang-format on */
