#include "broker/mirror/core/group_offsets.h"

#include <stdlib.h>

static int compare_keys(const void *left, const void *right)
{
	const struct mirror_offset *a = left, *b = right;
	int order = memcmp(a->topic_id.b, b->topic_id.b, sizeof(a->topic_id.b));

	return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

struct mirror_offset *mirror_offsets_find(const struct mirror_offsets *all, struct uuid topic_id,
					  int32_t partition)
{
	struct mirror_offset key = { .topic_id = topic_id, .partition = partition };

	return all->n ? bsearch(&key, all->v, (size_t)all->n, sizeof(key), compare_keys) : NULL;
}

static struct mirror_offset merge_offset(const struct mirror_offset *old,
					 struct mirror_offset fetched, int64_t now_ms)
{
	if (str_null(fetched.metadata))
		fetched.metadata = STR("");
	if (old && fetched.offset < 0) {
		fetched = *old;
		fetched.moved_ms = now_ms;
		return fetched;
	}
	if (old && old->offset == fetched.offset && str_eq(old->metadata, fetched.metadata))
		return *old;
	fetched.moved_ms = now_ms;
	fetched.has_moved |= old && old->offset >= 0;
	fetched.stored = -1;
	fetched.stored_for = 0;
	return fetched;
}

void mirror_offsets_update(struct mirror_offsets *all, struct mirror_offset *fetched, int32_t n,
			   int64_t now_ms)
{
	struct mirror_offsets next = { 0 };
	size_t bytes = sizeof(*fetched) * (size_t)n + 1;
	char *texts;

	if (n > 0)
		qsort(fetched, (size_t)n, sizeof(*fetched), compare_keys);
	for (int32_t i = 0; i < n; i++) {
		struct mirror_offset *o = &fetched[i];

		*o = merge_offset(mirror_offsets_find(all, o->topic_id, o->partition), *o, now_ms);
		bytes += o->metadata.n;
	}
	next.v = mem_alloc(bytes);
	texts = (char *)(next.v + n);
	for (int32_t i = 0; i < n; i++) {
		struct mirror_offset *o = &fetched[i];

		if (i > 0 && compare_keys(o, o - 1) == 0)
			continue;
		next.v[next.n] = *o;
		next.v[next.n++].metadata.at = memcpy(texts, o->metadata.at, o->metadata.n);
		texts += o->metadata.n;
	}
	mirror_offsets_fini(all);
	*all = next;
}

void mirror_offsets_fini(struct mirror_offsets *all)
{
	mem_free(all->v);
	*all = (struct mirror_offsets){ 0 };
}

bool mirror_offset_is_moving(const struct mirror_offset *o, bool has_members, int64_t now_ms)
{
	return now_ms - o->moved_ms <
	       (has_members ? MIRROR_STILL_WITH_MEMBERS_MS : MIRROR_STILL_MS);
}

bool mirror_offset_is_due(const struct mirror_offset *o, uint64_t topic_version)
{
	return o->offset >= 0 && (o->stored != o->offset || o->stored_for != topic_version);
}

/* A consumer that is given an epoch above its partition's refreshes its metadata for ever, and one
 * whose epoch does not fit the offset reports a truncation.  Without an epoch it does neither. */
struct mirror_commit mirror_offset_clamp(const struct mirror_offset *o,
					 const struct switch_partition *p)
{
	int64_t limit = p->high_watermark;
	bool is_epoch_known =
		o->leader_epoch <= p->source_epoch && o->leader_epoch < p->leader_epoch;

	/* From there on the source's offsets name other records than the copy's. */
	if (p->state == MIRROR_PARTITION_DIVERGED && p->truncate_offset >= 0)
		limit = i64_min(limit, p->truncate_offset);
	if (o->offset > limit)
		return (struct mirror_commit){ limit, -1 };
	return (struct mirror_commit){ o->offset, is_epoch_known ? o->leader_epoch : -1 };
}
