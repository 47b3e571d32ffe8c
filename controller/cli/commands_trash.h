/* commands_trash.h - the rows of commands.c that list, restore and purge the brokers' trash. */
#pragma once
#include "controller/cli/base/cli.h"

int cmd_trash_list(struct cli *);
int cmd_trash_restore(struct cli *);
int cmd_trash_purge(struct cli *);
int cmd_topics_undelete(struct cli *);

/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define TRASH_ITEMS                                                                                \
	"TrashList[id:str topic:str reason:str partitions:int records:int bytes:int "              \
	"brokers:[int] removed:str? expires_in_ms:int? topic_id:str?]"
#define RESTORED "RestoreList[partition:str start:int end:int brokers:[int] result:str]"
#define RESTORE_FLAGS                                                                              \
	{ { "as", 0, "NAME", "the name of the restored topic" },                                   \
	  { "accept-loss", 0, NULL, "even if records or whole partitions are missing" }, DRY_RUN }
#define PURGE { "purge", 0, NULL, "empty its trash, earlier trims too: it cannot be undone" }
#define COMMAND_UNDELETE                                                                           \
	{ "topics undelete", "TOPIC", 1, 1, "bring a deleted topic back from the trash",           \
	  "With its records, configs and committed offsets. Of several deleted topics with this "  \
	  "name it takes\nthe last one; weir trash restore takes any.",                            \
	  "weir topics undelete orders\nweir topics undelete orders --as orders-old",              \
	  .json = RESTORED, .run = cmd_topics_undelete, .flags = RESTORE_FLAGS }
#define COMMANDS_TRASH                                                                             \
	{ "trash list", "[TOPIC]", 0, 1, "what was removed and can still be restored",             \
	  "Deleted topics, trimmed records, what a shortened retention dropped, records "          \
	  "truncated after an\nunclean election, and -stray directories. Bytes are those of all "  \
	  "brokers.",                                                                              \
	  "weir trash list", .json = TRASH_ITEMS, .can_watch = true, .run = cmd_trash_list },      \
	{ "trash restore", "ID|TOPIC", 1, 1, "make a topic of something in the trash",             \
	  "The records keep their offsets. Records of a topic that still exists become a new "     \
	  "topic, --as NAME,\nwithout a retention limit.",                                         \
	  "weir trash restore orders --as orders-trimmed", .json = RESTORED,                       \
	  .run = cmd_trash_restore, .flags = RESTORE_FLAGS },                                      \
	{ "trash purge", "[ID|TOPIC]", 0, 1, "remove something from the trash for good",           \
	  "Asks on a terminal; elsewhere --yes is needed.",                                        \
	  "weir trash purge orders --yes\nweir trash purge --all --dry-run", .json = TRASH_ITEMS,  \
	  .run = cmd_trash_purge,                                                                  \
	  .flags = { { "all", 0, NULL, "everything, -stray directories too" }, DRY_RUN, YES } }
/* clang-format on */
