/* state.h - the cluster as JSON, out of its image: the same from brokers and controllers.  What
 * keys and values are: broker/http/README.md. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/image.h"
#include "common/wire/writer.h"

struct arena;
struct state_node { /* who answers, and to whom */
	const char *role;
	int32_t id;
	struct str cluster_id, principal; /* null: nobody was asked who he is */
	bool has_actions, has_messages;
	const Weir__ControllerState *controller; /* NULL: none answers */
	/* Returns the text, or a replacement if the caller may not see it; may be NULL. */
	const char *(*redact)(const void *arg, const char *text);
	const void *redact_arg;
};
/* What the asker may know; a NULL pointer to it: everything. */
struct state_sight {
	bool (*may)(const void *arg, enum acl_op, enum acl_type, struct str name);
	const void *arg;
};
void state_cluster(struct writer *, struct arena *, const struct image *,
		   const struct state_node *);
/* Writes the part of state_cluster that a caller without describe on the cluster may see. */
void state_node_only(struct writer *, const struct state_node *);
void state_partitions(struct writer *, const struct image *, const struct state_sight *);

/* Which records a query's "from=" and "before=" ask for, of a log that ends at `end`. */
Weir__ReadLog state_range(struct str query, int64_t end);
#define STATE_RANGE_NAMES ((const char *const[]){ "from", "before", NULL })
/* What happened, out of that part of the metadata log.  Nothing about users and rights, and no
 * broker's configs. */
void state_events(struct writer *, struct arena *, const struct image *now,
		  const Weir__LogEntries *, int64_t before, const struct state_sight *);
