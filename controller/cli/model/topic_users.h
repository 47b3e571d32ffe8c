/* topic_users.h - the groups and open transactions that use a topic, for a delete's dry run. */
#pragma once
#include "controller/cli/model/groups/groups.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/model/txns.h"

struct topic_users { /* of all topics; in cli->mem, and valid as long as the view */
	const struct image *image; /* the view's */
	struct offsets offsets;
	struct group_look *groups;
	int n_groups;
	struct txn_listing txns;
	int code; /* not CLI_OK: there may be more users */
};

/* For the topics that the command line names.  Explains on stderr what cannot be read. */
void topic_users_load(struct cli *, const struct view *, struct topic_users *);
/* Prints the topic's records, readers and open transactions, one indented line each. */
void topic_users_print(struct cli *, const struct topic_users *, const struct image_topic *);
struct out;
/* Adds the same as three JSON cells: records, readers, open_transactions.  topic NULL: nulls. */
void topic_users_add_cells(struct out *, const struct topic_users *, const struct image_topic *);
