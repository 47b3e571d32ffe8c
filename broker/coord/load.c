/* load.c - a coordinator's partition read back, from its start to where this leader began.
 *
 * A group's last record is kept as bytes and taken apart once, when all are there: a long log has
 * thousands of them.  Records of kinds that this version does not know are passed over. */
#include "broker/coord/group/consumer_state.h"

#include "broker/core/group/consumer_record.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include "kafka/consumer_epoch_record.h"
#include "kafka/consumer_member_record.h"
#include "common/wire/marker.h"
#include "kafka/group_record.h"
#include "kafka/offset_record.h"

static void take(void *arg, const struct batch *, const struct record *);
static void take_marker(struct coord *, const struct batch *, const struct record *);
static void done(void *arg, enum err);
static void restore_some(void *coord);
static bool take_offset(struct coord *, struct reader *key, const struct record *);
static bool take_group(struct coord *, struct reader *key, const struct record *);
static bool is_of_consumer(int16_t type);
static bool take_consumer(struct coord *, int16_t type, struct reader *key, const struct record *);

#define TURN_BYTES ((int64_t)256 << 10) /* of groups and their records; see serve/replay.c */

struct restoring {
	struct timer more;
	uint32_t n, at;
	struct coord_group *v[];
};

static const struct replay_ops ops = { take, done };

void coord_load(struct coord *c)
{
	c->state = COORD_LOADING;
	c->load_from_us = env_mono_us(c->env);
	c->load_end = c->p->replica.log_end;
	c->load_hw = c->p->replica.high_watermark;
	c->replay = replay_start(c->p, c->p->replica.log_start, c->load_end, &ops, c);
}

/* One that cannot be read must not take the others along: it is named and left out. */
static void take(void *arg, const struct batch *b, const struct record *r)
{
	struct coord *c = arg;
	struct reader key;
	bool is_ok = true;
	int16_t type;

	if (b->attributes & BATCH_CONTROL)
		take_marker(c, b, r);
	if (b->attributes & BATCH_CONTROL || str_null(r->key))
		return;
	c->n_loaded++;
	if (c->kind) {
		c->kind->take(c, r);
		return;
	}
	c->load_txn = b->attributes & BATCH_TRANSACTIONAL ? b->producer_id : -1;
	reader_init(&key, r->key.at, r->key.n);
	type = reader_i16(&key);
	if (type == RECORD_OFFSET || type == RECORD_OFFSET_OLD)
		is_ok = take_offset(c, &key, r);
	else if (type == RECORD_GROUP)
		is_ok = take_group(c, &key, r);
	else if (is_of_consumer(type))
		is_ok = take_consumer(c, type, &key, r);
	else
		c->is_strange = true;
	c->is_strange |= !is_ok;
	if (!is_ok || key.bad)
		log_warn("group", "a record cannot be read and is left out",
			 F_Z("partition", c->p->dir_name), F_I64("offset", r->offset),
			 F_I64("type", type));
}

/* Its outcome is final wherever the marker lies: were it lost here, the same would come again. */
static void take_marker(struct coord *c, const struct batch *b, const struct record *r)
{
	if (b->producer_id >= 0 && r->key.n >= 4)
		coord_change_decide(c, b->producer_id,
				    load_be16((const uint8_t *)r->key.at + 2) == MARKER_COMMIT);
}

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
static bool take_offset(struct coord *c, struct reader *key, const struct record *r)
{
	struct offset_record_key k;
	struct offset_record_value v;
	struct offset_entry e;
	struct reader value;
	int16_t version;

	if (schema_decode(&offset_record_key_schema, 0, key, NULL, &k))
		return false;
	if (str_null(r->value)) {
		coord_change_take(c, k.group, k.topic, k.partition, NULL, r->offset);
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
				   .metadata = v.metadata };
	find_topic_id(c, r, k.topic, &e);
	coord_change_take(c, k.group, k.topic, k.partition, &e, r->offset);
	return true;
}

static bool take_group(struct coord *c, struct reader *key, const struct record *r)
{
	struct group_record_key k;
	struct coord_group *g;

	if (schema_decode(&group_record_key_schema, 0, key, NULL, &k))
		return false;
	g = coord_group_make(c, k.group);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
	if (!str_null(r->value)) {
		char *copy = mem_alloc(r->value.n + 1);
		memcpy(copy, r->value.at, r->value.n);
		g->loaded = (struct str){ copy, r->value.n };
	}
	return true;
}

static bool is_of_consumer(int16_t type)
{
	return (type >= RECORD_CONSUMER_EPOCH && type <= RECORD_CONSUMER_CURRENT) ||
	       type == RECORD_CONSUMER_PATTERN;
}

/* Their keys are a group, and behind it a member or a pattern, or nothing. */
static bool take_consumer(struct coord *c, int16_t type, struct reader *key, const struct record *r)
{
	struct consumer_member_record_key k = { { 0 }, { 0 } };
	bool has_second = type != RECORD_CONSUMER_EPOCH && type != RECORD_CONSUMER_TARGET_EPOCH &&
			  type != RECORD_CONSUMER_PARTITIONS;

	if (schema_decode(has_second ? &consumer_member_record_key_schema
				     : &consumer_epoch_record_key_schema,
			  0, key, NULL, &k))
		return false;
	if (type != RECORD_CONSUMER_PARTITIONS)
		coord_next_load(coord_group_make(c, k.group), type, k.member, r->value, r->offset);
	return true;
}

/* ---- when all is read ------------------------------------------------------------------------ */

/* Groups of which nothing is left go, and the map changes with it: so by a list of them, each
 * pinned. */
static void done(void *arg, enum err e)
{
	struct coord *c = arg;
	struct restoring *r;

	c->replay = NULL;
	if (e || c->kind) {
		coord_loaded(c, e);
		return;
	}
	r = c->restoring = mem_alloc(sizeof(*r) + sizeof(r->v[0]) * c->groups.n);
	timer_init(&r->more, restore_some, c);
	STRMAP_FOR (slot, &c->groups) {
		struct coord_group *g = r->v[r->n++] = slot->value;
		g->n_writes++;
	}
	restore_some(c);
}

static void restore_some(void *arg)
{
	struct coord *c = arg;
	struct restoring *r = c->restoring;

	for (int64_t left = TURN_BYTES; left > 0 && r->at < r->n;) {
		struct coord_group *g = r->v[r->at++];
		left -= (int64_t)(sizeof(*g) + g->loaded.n);
		coord_group_restore(g);
		coord_group_unpin(g);
	}
	if (r->at < r->n) {
		timer_after_ms(c->env, &r->more, 0);
		return;
	}
	coord_load_stop(c);
	coord_loaded(c, ERR_OK);
}

void coord_load_stop(struct coord *c)
{
	struct restoring *r = c->restoring;

	if (c->replay)
		replay_cancel(c->replay);
	c->replay = NULL;
	c->restoring = NULL;
	if (!r)
		return;
	timer_clear(c->env, &r->more);
	while (r->at < r->n)
		r->v[r->at++]->n_writes--;
	mem_free(r);
}
