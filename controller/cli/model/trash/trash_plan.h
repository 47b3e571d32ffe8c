/* trash_plan.h - what the entries in the brokers' trash add up to, and which of them a restore may
 * use.  Functions of their arguments alone. */
#pragma once
#include "cluster/trash.pb-c.h"
#include "common/base/arena.h"
#include "common/meta/image.h"
#include "common/meta/restoring.h"

struct trash_copy {
	int32_t broker;
	const Weir__TrashEntry *entry;
};
enum trash_kind {
	TRASH_KIND_TOPIC, /* whole replicas: deleted, or stray */
	TRASH_KIND_START, /* trimmed or expired records */
	TRASH_KIND_TAIL,  /* what one truncation took from one partition */
};
struct trash_item {
	char id[9];
	enum trash_kind kind;
	struct uuid topic_id;
	const Weir__TrashEntry *newest;
	int64_t metadata_offset;         /* the highest of its entries */
	const struct trash_copy *copies; /* by partition, broker and start */
	int32_t n_copies, n_partitions;
	/* Instead of the longest run of records: the first that reaches `at`, or else the last. */
	bool has_at, prefers_doubtful; /* the latter: a run that is doubtful at `at` */
	int64_t at;
};
/* Sorts the copies; the items point into them, the oldest first.  Returns how many. */
int32_t trash_plan_items(struct arena *, struct trash_copy *, int32_t n, struct trash_item **out);
bool trash_plan_has_records(const struct trash_item *); /* or ever had one */

/* One broker's records of one partition, in one entry or in several that follow each other. */
struct trash_holder {
	int32_t broker;
	char **directories;
	size_t n_directories;
	int64_t start, end;
	int64_t cut; /* from here on, groups may have read other records than its own */
	int64_t open_from; /* once staged: its first open transaction; -1: none */
	int64_t end_min; /* a staged log that ends below this has lost records */
	/* Once staged: the first offset that its files lacked, or -1; and the copy's directory. */
	int64_t damaged_from;
	char *staged;
	/* Of trimmed records: from here on they may be ones that a later leader replaced; or -1. */
	int64_t doubtful_from;
	bool has_remaining_log; /* which has the markers of their transactions */
};
struct trash_partition_plan {
	struct trash_holder holders[IMAGE_REPLICAS_MAX]; /* the longest log first */
	int32_t n_holders;
	struct image_ids replicas; /* registered brokers; the holders are among them */
	bool may_lack_records;     /* committed ones: no holder is known to have all */
	const Weir__TrashEntry *omitted; /* the last one with records outside the run; or NULL */
	int64_t doubtful_at; /* a doubtful run that was not chosen has this offset; or -1 */
};
struct trash_range {
	int64_t start, end;
};
struct remote_log;
/* The offsets that the restored partition has, together with its remote log, if any. */
struct trash_range trash_plan_get_range(const struct trash_partition_plan *,
					const struct remote_log *);
/* Only brokers that the image has in service become holders. */
struct trash_partition_plan trash_plan_partition(struct arena *, const struct trash_item *,
						 int32_t partition, const struct image *);
