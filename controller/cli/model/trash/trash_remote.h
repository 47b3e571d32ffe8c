/* trash_remote.h - the part of the trash that lies in the object store: the remote logs of deleted
 * topics, and segments that were trimmed. */
#pragma once
#include "common/meta/remote_log.h"
#include "controller/cli/model/trash/trash.h"

#define TRASH_IN_STORE INT32_MAX /* in place of a broker */

/* The remote log that a restore of the item brings back, or NULL. */
const struct remote_log *trash_remote_find(const struct image *, const struct trash_item *,
					   int32_t partition);
/* Makes a copy for each remote log of a deleted topic, so that the topic is listed even if no
 * broker has an entry.  topic NULL: all.  Returns how many. */
size_t trash_remote_list(struct cli *, const struct image *, const char *topic,
			 struct trash_copy *out);
/* Prints a warning if the topic has records in the store. */
void trash_remote_warn_of_deletion(struct cli *, const struct image *, const char *topic);

/* Has the brokers delete a topic's former segments, or all of a deleted topic, and prints on stderr
 * what remains.  partition -1: all.  An exit code. */
must_check int trash_remote_purge(struct cli *, const struct image *, const char *topic,
				  struct uuid id, int32_t partition);
