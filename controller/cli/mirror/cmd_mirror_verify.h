/* cmd_mirror_verify.h - `weir mirror verify`: its row in the table of `weir mirror`. */
#pragma once
#include "controller/cli/client/visibility.h"
#include "controller/cli/mirror/source_cluster.h"

int cmd_mirror_verify(struct cli *);

#define MIRROR_VERIFY_COMMAND                                                                      \
	{ .path = "mirror verify",                                                                 \
	  .args = "NAME [TOPIC...]",                                                               \
	  .args_min = 1,                                                                           \
	  .args_max = CLI_ARGS_MAX,                                                                \
	  .one_line = "compare a mirror's topics with the source",                                 \
	  .details =                                                                               \
		  "Reads the offsets that both sides have, checks the checksums, and names the "   \
		  "first\ndifference of each partition. In compacted topics the records that "     \
		  "both sides have\nmust be equal, and so must the latest value of each key. "     \
		  "After a switch only the\ncopied offsets are compared; before it, also the "     \
		  "partition counts and configs.\nExits with 1 if something differs, and with 3, " \
		  "4 or 5 if something could not be read.",                                        \
	  .examples = "weir mirror verify east\n"                                                  \
		      "weir mirror verify east orders --source-config east.properties --rate "     \
		      "50MB/s",                                                                    \
	  .json = "MirrorVerificationList[topic:str partition:int? result:str start:int? "         \
		  "end:int? records:int? bytes:int? lag:int? first_difference:int? note:str?]",    \
	  .complete = COMPLETE_MIRRORS,                                                            \
	  .sight = VISIBILITY_ALL,                                                                 \
	  .flags = { SOURCE_CLUSTER_FLAGS,                                                         \
		     { "rate", 0, "RATE", "read at most this from the source, e.g. 50MB/s" } },    \
	  .run = cmd_mirror_verify }
