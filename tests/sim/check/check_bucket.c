/* check_bucket.c - the objects in the store, compared with the metadata and the committed log. */
#include <stdlib.h>

#include "common/tier/object.h"
#include "tests/sim/check/check_tier.h"

enum object_role { OBJECT_UNNAMED, OBJECT_UPLOAD, OBJECT_COMMITTED, OBJECT_GARBAGE };

static enum object_role find_role(const struct remote_log *r, uint64_t id)
{
	if (!r)
		return OBJECT_UNNAMED;
	if (id == r->checkpoint_id)
		return OBJECT_COMMITTED;
	for (int32_t i = 0; i < r->n_segments; i++)
		if (remote_log_get_segment(r, i).id == id)
			return OBJECT_COMMITTED;
	for (int32_t i = 0; i < r->n_garbage; i++)
		if (remote_log_get_garbage(r, i).id == id)
			return OBJECT_GARBAGE;
	return id == r->upload_id ? OBJECT_UPLOAD : OBJECT_UNNAMED;
}

/* False for the store's id, which belongs to no partition. */
static bool parse_key(struct str key, struct tier_object *out)
{
	struct str cluster, topic, partition;

	if (str_has_suffix(key, STR("/store-id")))
		return false;
	if (!str_cut(&key, '/', &cluster) || !str_cut(&key, '/', &topic) ||
	    !str_cut(&key, '/', &partition) || str_null(key) || uuid_parse(topic, &out->topic_id))
		rule_broken(97, "an object's key names no partition");
	out->partition = (int32_t)strtol(partition.at, NULL, 10);
	out->id = strtoull(key.at, NULL, 16);
	return true;
}

static struct str find_object(const struct cluster *c, const struct remote_log *r, uint64_t id,
			      enum tier_part part)
{
	char key[STORE_KEY_BYTES];

	tier_format_key(&(struct tier_object){ c->bucket_folder, r->topic_id, r->partition, id },
			part, key);
	return bucket_find(c->world->bucket, key);
}

/* NULL: it is absent. */
static const Weir__TierIndex *read_index(const struct cluster *c, const struct remote_log *r,
					 uint64_t id, struct arena *mem)
{
	struct tier_object object = { c->bucket_folder, r->topic_id, r->partition, id };
	struct str bytes = find_object(c, r, id, TIER_INDEX);
	Weir__TierIndex *index = NULL;
	char message[STORE_WHY_BYTES];
	struct text why;

	text_init(&why, message, sizeof(message));
	if (!str_null(bytes) && tier_decode_index(bytes, &object, mem, &index, &why))
		rule_broken(95, "%s", message);
	return index;
}

static uint64_t find_newest_index(const struct cluster *c, const struct remote_log *r)
{
	uint64_t newest = 0;

	STRMAP_FOR (slot, &c->world->bucket->objects) {
		const struct bucket_object *o = slot->value;
		struct tier_object name;

		if (o->is_present && str_has_suffix(o->key, STR(".index")) &&
		    parse_key(o->key, &name) && uuid_eq(name.topic_id, r->topic_id) &&
		    name.partition == r->partition && name.id > newest)
			newest = name.id;
	}
	return newest;
}

/* Whether a restore from the bucket would now read this object.  The metadata may be ahead. */
static bool is_needed_by_restore(const struct cluster *c, const struct remote_log *r, uint64_t id)
{
	const Weir__TierIndex *newest, *at;
	bool is_needed = false;
	struct arena mem;

	if (r->n_segments == 0 && r->checkpoint_id == 0)
		return false;
	arena_init(&mem, SIZE_MAX);
	newest = at = read_index(c, r, find_newest_index(c, r), &mem);
	while (at && (at->records ? at->records->base_offset : at->log_end) > newest->log_start) {
		is_needed |= at->previous_id == id;
		at = read_index(c, r, at->previous_id, &mem);
	}
	arena_fini(&mem);
	return is_needed;
}

void check_bucket_write(void *cluster, const struct bucket_object *o, struct str bytes)
{
	struct cluster *c = cluster;
	struct tier_object name;
	const struct remote_log *r;
	enum object_role role;

	if (!parse_key(o->key, &name))
		return;
	memcpy(c->bucket_folder, o->key.at,
	       size_min(strcspn(o->key.at, "/"), sizeof(c->bucket_folder) - 1));
	r = remote_log_find(c->decided, name.topic_id, name.partition);
	role = find_role(r, name.id);
	if (str_null(bytes) && role == OBJECT_GARBAGE && is_needed_by_restore(c, r, name.id))
		rule_broken(95, "%s is removed, but the newest index needs it", o->key.at);
	if (str_null(bytes) && (role == OBJECT_COMMITTED || role == OBJECT_UPLOAD))
		rule_broken(95, "%s is removed, but is no garbage", o->key.at);
	if (!str_null(bytes) && !str_null(o->bytes) && !str_eq(bytes, o->bytes))
		rule_broken(96, "%s", o->key.at);
	if (!str_null(bytes) && role == OBJECT_UNNAMED)
		rule_broken(97, "%s is written", o->key.at);
}

static void check_named(const struct cluster *c, const struct remote_log *before, uint64_t id)
{
	const struct remote_log *r =
		remote_log_find(c->decided, before->topic_id, before->partition);

	if (id != 0 && find_role(r, id) == OBJECT_UNNAMED &&
	    (find_object(c, before, id, TIER_LOG).at || find_object(c, before, id, TIER_INDEX).at))
		rule_broken(97, "%016llx of partition %d is forgotten, but still exists",
			    (unsigned long long)id, before->partition);
}

void check_forgotten_objects(const struct cluster *c, const struct remote_log *before)
{
	check_named(c, before, before->upload_id);
	check_named(c, before, before->checkpoint_id);
	for (int32_t i = 0; i < before->n_segments; i++)
		check_named(c, before, remote_log_get_segment(before, i).id);
	for (int32_t i = 0; i < before->n_garbage; i++)
		check_named(c, before, remote_log_get_garbage(before, i).id);
}

/* ---- a segment's content -------------------------------------------------------------------- */

no_return static void report_segment(struct remote_segment s, const char *problem, int64_t offset)
{
	rule_broken(95, "%016llx, from %lld to %lld, %s at offset %lld", (unsigned long long)s.id,
		    (long long)s.base, (long long)s.end, problem, (long long)offset);
}

static void check_batches(const struct truth *truth, struct remote_segment s, struct str bytes)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	int64_t left = (int64_t)bytes.n;
	struct batch b;

	for (int64_t next = s.base; next < s.end; next = batch_last_offset(&b) + 1) {
		const struct fact *f;

		if (batch_view(&b, at, left) != BATCH_OK || b.size > left || !batch_crc_ok(&b) ||
		    b.base_offset > next || batch_last_offset(&b) < next)
			report_segment(s, "lacks the batch", next);
		if (next < truth->base || next >= truth->n)
			report_segment(s, "has an uncommitted batch", next);
		f = truth_at(truth, next);
		if (f->base_offset != UNSEEN && (f->crc != b.crc || f->epoch != b.leader_epoch ||
						 f->base_offset != b.base_offset))
			report_segment(s, "differs from the committed batch", next);
		if (b.max_timestamp_ms > s.max_timestamp_ms)
			report_segment(s, "has a later timestamp than its metadata", next);
		if (batch_last_offset(&b) + 1 == s.end && b.leader_epoch != s.last_epoch)
			report_segment(s, "has another epoch than its metadata", next);
		at += b.size;
		left -= b.size;
	}
}

static bool is_listed_as_aborted(const Weir__TierRecords *r, int64_t producer_id, int64_t offset)
{
	for (size_t i = 0; i < r->n_aborted_producers; i++)
		if (r->aborted_producers[i] == producer_id && r->aborted_firsts[i] <= offset &&
		    offset < r->aborted_markers[i])
			return true;
	return false;
}

static void check_aborted(const struct truth *truth, struct remote_segment s,
			  const Weir__TierRecords *records)
{
	for (int64_t at = s.base; at < s.end; at++) {
		const struct fact *f = truth_at(truth, at);
		const struct past_txn *txn;

		if (f->txn < 0 || f->is_marker)
			continue;
		txn = &truth->txns[f->txn];
		if (txn->marker < 0)
			report_segment(s, "has an open transaction", at);
		if (txn->is_committed == is_listed_as_aborted(records, txn->producer_id, at))
			report_segment(s, "has the wrong outcome of the transaction", at);
	}
}

void check_segment(const struct cluster *c, const struct truth *truth, const struct remote_log *r,
		   struct remote_segment s)
{
	struct str bytes = find_object(c, r, s.id, TIER_LOG);
	const Weir__TierIndex *index;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	index = read_index(c, r, s.id, &mem);
	if (!index || !index->records || str_null(bytes) || (int64_t)bytes.n != s.bytes)
		report_segment(s, "is committed without its objects", s.base);
	check_batches(truth, s, bytes);
	check_aborted(truth, s, index->records);
	arena_fini(&mem);
}

/* ---- the bucket's description of itself ----------------------------------------------------- */

static bool describes_topic(const Weir__TierIndex *index, const struct image_topic *t)
{
	for (size_t i = 0; i < index->n_configs; i++)
		if (!str_eq(image_topic_config(t, str_of(index->configs[i]->name)),
			    str_of(index->configs[i]->value)))
			return false;
	return !index->is_deleted && str_eq(t->name, str_of(index->topic)) &&
	       index->partitions == t->n_partitions && (int32_t)index->n_configs == t->n_configs;
}

bool check_is_described(const struct cluster *c, const struct remote_log *r)
{
	const Weir__TierIndex *index;
	struct arena mem;
	bool is_described;

	arena_init(&mem, SIZE_MAX);
	index = read_index(c, r, find_newest_index(c, r), &mem);
	is_described = index && index->log_start == r->start && index->log_end == r->end &&
		       describes_topic(index, image_topic_by_id(c->decided, r->topic_id));
	for (int32_t i = r->n_segments - 1; is_described && i >= 0; i--) {
		if (!index->records || i < r->n_segments - 1)
			index = read_index(c, r, index->previous_id, &mem);
		is_described = index && index->id == remote_log_get_segment(r, i).id;
	}
	arena_fini(&mem);
	return is_described;
}
