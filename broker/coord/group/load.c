/* load.c - replays the records of __consumer_offsets into offsets and groups.  Each type of group
 * reads its own records; those that no type knows are skipped. */
#include "broker/coord/group/commits.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include "kafka/offset_record.h"

#define TURN_BYTES ((int64_t)256 << 10) /* of groups and their records; see serve/replay.c */

struct restoring {
	struct timer more;
	uint32_t n, at;
	struct coord_group *v[];
};

static struct uuid read_topic_id(const struct record *r)
{
	struct uuid id = { { 0 } };
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, r);
	while (header_walk_next(&walk, &key, &value))
		if (str_eq(key, STR(TOPIC_ID_HEADER)) && value.n == sizeof(id.b))
			memcpy(id.b, value.at, sizeof(id.b));
	return id;
}

static bool has_local_header(const struct record *r)
{
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, r);
	while (r->n_headers > 1 && header_walk_next(&walk, &key, &value))
		if (str_eq(key, STR(LOCAL_HEADER)))
			return true;
	return false;
}

static int32_t read_cut_epoch(const struct record *r)
{
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, r);
	while (r->n_headers > 1 && header_walk_next(&walk, &key, &value))
		if (str_eq(key, STR(CUT_HEADER)) && value.n == sizeof(int32_t))
			return (int32_t)load_be32((const uint8_t *)value.at);
	return 0;
}

/* A record without an id, of an earlier release, is taken to be of the topic that has its name now;
 * rekey.c then records that id. */
static void find_topic_id(const struct coord *c, const struct record *r, struct str name,
			  struct offset_entry *e)
{
	const struct image_topic *t;

	if (uuid_is_zero(e->topic_id))
		e->topic_id = read_topic_id(r);
	if (!uuid_is_zero(e->topic_id) || !(t = image_topic_named(c->p->shard->image, name)))
		return;
	e->topic_id = t->id;
	e->is_id_assumed = true;
}

/* Arrays and texts of an offset are views: no memory is needed, and a million of them load. */
static bool take_offset(struct coord *c, struct reader *key, const struct record *r,
			int64_t producer_id)
{
	struct offset_record_key k;
	struct offset_record_value v;
	struct offset_entry e;
	struct reader value;
	int16_t version;

	if (schema_decode(&offset_record_key_schema, 0, key, NULL, &k))
		return false;
	if (str_null(r->value)) {
		coord_change_take(c, k.group, k.topic, k.partition, NULL, r->offset, producer_id);
		return true;
	}
	reader_init(&value, r->value.at, r->value.n);
	version = reader_i16(&value);
	if (version < 0 || version > 4 ||
	    schema_decode(&offset_record_value_schema, version, &value, NULL, &v))
		return false;
	e = (struct offset_entry){ .offset = v.offset,
				   .leader_epoch = v.leader_epoch,
				   .committed_ms = v.commit_timestamp,
				   .expires_ms = v.expire_timestamp,
				   .topic_id = v.topic_id,
				   .is_local = has_local_header(r),
				   .cut_epoch = read_cut_epoch(r),
				   .metadata = v.metadata };
	find_topic_id(c, r, k.topic, &e);
	coord_change_take(c, k.group, k.topic, k.partition, &e, r->offset, producer_id);
	return true;
}

/* A record that cannot be read is logged and skipped, so that the others still load. */
void coord_replay_group_record(struct coord *c, const struct batch *b, const struct record *r)
{
	const struct group_type *const *owner = group_shard_of(c)->types;
	struct reader key;
	bool is_ok = true;
	int16_t type;

	reader_init(&key, r->key.at, r->key.n);
	type = reader_i16(&key);
	while (*owner && !(*owner)->owns_record(type))
		owner++;
	if (type == RECORD_OFFSET || type == RECORD_OFFSET_OLD)
		is_ok = take_offset(c, &key, r,
				    b->attributes & BATCH_TRANSACTIONAL ? b->producer_id : -1);
	else if (*owner)
		is_ok = (*owner)->replay(c, type, &key, r);
	else
		groups_of(c)->has_unknown_records = true;
	groups_of(c)->has_unknown_records |= !is_ok;
	if (!is_ok || key.bad)
		log_warn("group", "a record cannot be read and is left out",
			 F_Z("partition", c->p->dir_name), F_I64("offset", r->offset),
			 F_I64("type", type));
}

/* ---- when all is read ------------------------------------------------------------------------ */

static void restore_some(void *arg)
{
	struct coord *c = arg;
	struct restoring *r = groups_of(c)->restoring;

	for (int64_t left = TURN_BYTES; left > 0 && r->at < r->n;) {
		struct coord_group *g = r->v[r->at++];
		left -= (int64_t)(sizeof(*g) + g->loaded.n);
		g->type->restore(g);
		coord_group_set_clock(g);
		coord_group_unpin(g);
	}
	if (r->at < r->n) {
		timer_after_ms(c->env, &r->more, 0);
		return;
	}
	coord_restore_stop(c);
	coord_loaded(c, groups_of(c)->by_id.n);
}

/* Groups of which nothing is left go, and the map changes with it: so by a list of them, each
 * pinned. */
void coord_restore_groups(struct coord *c)
{
	struct restoring *r;

	r = groups_of(c)->restoring =
		mem_alloc(sizeof(*r) + sizeof(r->v[0]) * groups_of(c)->by_id.n);
	timer_init(&r->more, restore_some, c);
	STRMAP_FOR (slot, &groups_of(c)->by_id) {
		struct coord_group *g = r->v[r->n++] = slot->value;
		g->n_writes++;
	}
	restore_some(c);
}

void coord_restore_stop(struct coord *c)
{
	struct restoring *r = groups_of(c)->restoring;

	groups_of(c)->restoring = NULL;
	if (!r)
		return;
	timer_clear(c->env, &r->more);
	while (r->at < r->n)
		r->v[r->at++]->n_writes--;
	mem_free(r);
}
