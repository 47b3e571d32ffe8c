/* commits.c - changes of committed offsets, between the request and the high watermark.
 *
 * One piece of memory for each: the rows, and behind them their texts. */
#include "broker/coord/group/commits.h"

#include "broker/coord/group/conf.h"
#include "broker/core/group/offset_cuts.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/internal_append.h"
#include "common/base/endian.h"
#include "kafka/offset_record.h"

#include <stdlib.h>

#define OFFSET_RECORD_VERSION 3     /* what every reader of the topic knows, Burrow among them */
#define OFFSET_RECORD_WITH_EXPIRY 1 /* the one that can say when */
#define HEADERS_BYTES_MAX 64
#define RECORD_FIXED_BYTES_MAX (HEADERS_BYTES_MAX + 64)
#define COMMIT_BYTES_MAX (INTERNAL_BATCH_BYTES_MAX - ((size_t)4 << 20)) /* leaves room for groups */

struct row {
	struct str topic;
	int32_t partition;
	bool is_removal;
	bool is_cancelled; /* of an open transaction: a later record removed its key */
	struct offset_entry entry;
};
struct coord_change {
	struct coord_write write;
	struct coord_group *group;
	struct coord_request *ask;
	void (*answer)(struct coord_request *, enum kerr);
	char *texts;
	int32_t n, n_max;
	bool ends_group, has_group;
	bool is_in_flight, is_own; /* counted in the group's n_changes; and n_own_changes */
	uint64_t topics;           /* coord_topics_version when it was made; 0: it was read back */
	int64_t producer_id;       /* of its transaction; -1 */
	struct list node;          /* in group_coord.pending */
	struct row rows[];
};

struct pending_key {
	const struct coord_group *group;
	struct str topic; /* a row's; null in a lookup that matches any key of the group */
	int32_t partition;
	struct row *row;
	const struct coord_change *change;
};
struct pending_index {
	size_t n;
	struct pending_key keys[];
};

static void add_pending(struct coord_change *);
static void committed(struct coord_write *, enum kerr);
static void finish(struct coord_change *, enum kerr);
static void late(struct coord_write *);
static void apply(struct coord_group *, const struct row *, int64_t log_end);

size_t coord_change_measure(struct str group, struct str topic, int32_t n)
{
	return (group.n + topic.n + RECORD_FIXED_BYTES_MAX) * (size_t)n;
}

enum kerr coord_change_check_size(const struct coord *c, size_t bytes)
{
	if (bytes > COMMIT_BYTES_MAX)
		return KERR_INVALID_COMMIT_OFFSET_SIZE;
	return c->builder.n + bytes > COMMIT_BYTES_MAX ? KERR_COORDINATOR_LOAD_IN_PROGRESS
						       : KERR_NONE;
}

struct coord_change *coord_change_new(struct coord_group *g, int32_t n, size_t texts)
{
	struct coord_change *c =
		mem_alloc(sizeof(*c) + sizeof(c->rows[0]) * (size_t)i32_max(n, 1) + texts);

	c->write = (struct coord_write){ .done = committed, .late = late };
	c->producer_id = -1;
	list_init(&c->node);
	c->group = g;
	c->n_max = n;
	c->topics = coord_topics_version(g->at);
	c->texts = (char *)&c->rows[i32_max(n, 1)];
	g->n_writes++;
	return c;
}

struct str coord_change_text(struct coord_change *c, struct str s)
{
	struct str copy = { c->texts, s.n };

	if (s.n > 0)
		memcpy(c->texts, s.at, s.n);
	c->texts += s.n;
	return copy;
}

static struct row *add(struct coord_change *c, struct str topic, int32_t partition)
{
	struct row *r = &c->rows[c->n++];

	ASSERT(c->n <= c->n_max);
	*r = (struct row){ .topic = topic, .partition = partition };
	return r;
}

static void record(struct coord_change *c, const struct row *r)
{
	const struct offset_entry *e = &r->entry;
	struct offset_record_key key = { c->group->id, r->topic, r->partition };
	struct offset_record_value value = { .offset = e->offset,
					     .leader_epoch = e->leader_epoch,
					     .metadata = e->metadata,
					     .commit_timestamp = e->committed_ms,
					     .expire_timestamp = e->expires_ms,
					     .topic_id = e->topic_id };

	coord_add_offset(c->group->at, &key,
			 e->expires_ms < 0 ? OFFSET_RECORD_VERSION : OFFSET_RECORD_WITH_EXPIRY,
			 r->is_removal ? NULL : &value, e->is_local, e->cut_epoch);
}

void coord_change_put(struct coord_change *c, struct str topic, int32_t partition,
		      const struct offset_entry *e)
{
	struct row *r = add(c, topic, partition);

	r->entry = *e;
	r->entry.is_id_assumed = false;
	r->entry.metadata = coord_change_text(c, e->metadata);
	record(c, r);
}

void coord_change_commit(struct coord_change *c, const struct image_topic *t, struct str name,
			 int32_t partition, struct offset_entry *e)
{
	offsets_stamp_commit(&c->group->offsets, t, partition, env_wall_ms(c->group->at->env), e);
	coord_change_put(c, name, partition, e);
}

void coord_change_remove(struct coord_change *c, struct str topic, int32_t partition)
{
	struct row *r = add(c, topic, partition);

	r->is_removal = true;
	record(c, r);
}

/* A header is its key and its value, each behind its length as a zigzag varint of one byte. */
static uint8_t *add_header(struct record *r, uint8_t *at, struct str key, const void *value,
			   size_t n)
{
	*at++ = (uint8_t)(2 * key.n);
	memcpy(at, key.at, key.n);
	at += key.n;
	*at++ = (uint8_t)(2 * n);
	memcpy(at, value, n);
	r->n_headers++;
	r->headers_end = at + n;
	return at + n;
}

void coord_add_offset(struct coord *c, const struct offset_record_key *key, int16_t version,
		      const struct offset_record_value *value, bool is_local, int32_t cut_epoch)
{
	uint8_t headers[HEADERS_BYTES_MAX], epoch[sizeof(cut_epoch)], *at = headers;
	struct record r = { 0 };

	if (value && !uuid_is_zero(value->topic_id)) {
		r.headers = headers;
		at = add_header(&r, at, STR(TOPIC_ID_HEADER), value->topic_id.b,
				sizeof(struct uuid));
		if (is_local)
			at = add_header(&r, at, STR(LOCAL_HEADER), "", 0);
		store_be32(epoch, (uint32_t)cut_epoch);
		if (cut_epoch > 0)
			(void)add_header(&r, at, STR(CUT_HEADER), epoch, sizeof(epoch));
	}
	coord_add_record(c, &r, RECORD_OFFSET, &offset_record_key_schema, key, version,
			 &offset_record_value_schema, value);
}

void coord_change_group(struct coord_change *c)
{
	c->has_group = true;
	c->group->type->write_records(c->group);
}

void coord_change_end_group(struct coord_change *c)
{
	c->ends_group = true;
	c->group->type->write_tombstones(c->group);
}

static void note_in_flight(struct coord_change *c, bool is_own)
{
	c->is_in_flight = true;
	c->is_own = is_own;
	c->group->n_changes++;
	c->group->n_own_changes += is_own;
}

void coord_change_go(struct coord_change *c, struct coord_request *ask,
		     void (*fn)(struct coord_request *, enum kerr))
{
	c->ask = ask;
	c->answer = fn;
	note_in_flight(c, !ask);
	if (c->n > 0 || c->ends_group || c->has_group)
		coord_write(c->group->at, &c->write);
	else
		committed(&c->write, KERR_NONE);
}

void coord_change_take(struct coord *c, struct str group, struct str topic, int32_t partition,
		       const struct offset_entry *e, int64_t at, int64_t producer_id)
{
	struct coord_group *g = coord_group_make(c, group);
	struct row r = { .topic = topic, .partition = partition, .is_removal = !e };
	struct coord_change *change;

	if (e)
		r.entry = *e;
	if (at < c->load_hw && producer_id < 0) {
		apply(g, &r, at + 1);
		return;
	}
	change = coord_change_new(g, 1, topic.n + r.entry.metadata.n);
	r.topic = coord_change_text(change, topic);
	r.entry.metadata = coord_change_text(change, r.entry.metadata);
	change->rows[change->n++] = r;
	change->producer_id = producer_id;
	change->topics = 0;
	change->write.end = at + 1;
	if (producer_id >= 0) {
		add_pending(change);
		return;
	}
	note_in_flight(change, false);
	coord_write_resume(c, &change->write, at + 1);
}

/* ---- in a transaction ------------------------------------------------------------------------ */

static void drop_index(struct group_coord *groups)
{
	mem_free(groups->index);
	groups->index = NULL;
}

static void add_pending(struct coord_change *c)
{
	list_push_back(&groups_of(c->group->at)->pending, &c->node);
	drop_index(groups_of(c->group->at));
}

static void remove_pending(struct coord_change *c)
{
	list_remove(&c->node);
	drop_index(groups_of(c->group->at));
}

/* In the log: the client may end its transaction. */
static void stored(struct coord_write *w, enum kerr e)
{
	struct coord_change *c = CONTAINER_OF(w, struct coord_change, write);
	struct coord_request *ask = c->ask;

	c->ask = NULL;
	if (ask)
		c->answer(ask, e);
}

void coord_change_go_in_txn(struct coord_change *c, struct coord_batch *aside, int64_t producer_id,
			    int16_t producer_epoch, struct coord_request *ask,
			    void (*fn)(struct coord_request *, enum kerr))
{
	struct coord *at = c->group->at;
	enum kerr e = KERR_NONE;
	int64_t end;

	c->ask = ask;
	c->answer = fn;
	c->producer_id = producer_id;
	if (c->n > 0)
		e = coord_batch_append(at, aside, producer_id, producer_epoch, &end);
	else
		coord_batch_cancel(at, aside);
	if (e == COORD_LOG_PENDING) {
		c->ask = NULL;
		coord_wait(at, ask);
	}
	if (e != KERR_NONE || c->n == 0) {
		finish(c, e);
		return;
	}
	add_pending(c);
	c->write.done = stored;
	coord_write_resume(at, &c->write, end);
	coord_committed(at);
}

/* One that is decided was written before its marker, so nobody waits for it any more. */
void coord_change_decide(struct coord *at, int64_t producer_id, bool commits)
{
	LIST_FOR (c, &groups_of(at)->pending, struct coord_change, node) {
		if (c->producer_id != producer_id)
			continue;
		remove_pending(c);
		for (int32_t i = 0; i < c->n && commits && !c->group->is_gone; i++)
			apply(c->group, &c->rows[i], c->write.end);
		finish(c, KERR_NONE);
	}
}

void coord_change_drop_pending(struct coord *at)
{
	LIST_FOR (c, &groups_of(at)->pending, struct coord_change, node) {
		remove_pending(c);
		finish(c, KERR_NOT_COORDINATOR);
	}
}

static int compare_keys(const void *a, const void *b)
{
	const struct pending_key *x = a, *y = b;

	if (x->group != y->group)
		return (uintptr_t)x->group < (uintptr_t)y->group ? -1 : 1;
	if (str_null(x->topic))
		return 0;
	if (x->partition != y->partition)
		return x->partition < y->partition ? -1 : 1;
	return str_cmp(x->topic, y->topic);
}

static struct pending_index *build_index(const struct group_coord *groups)
{
	struct pending_index *index;
	size_t n = 0;

	LIST_FOR (c, &groups->pending, struct coord_change, node)
		n += (size_t)c->n;
	index = mem_alloc(sizeof(*index) + sizeof(index->keys[0]) * n);
	LIST_FOR (c, &groups->pending, struct coord_change, node)
		for (struct row *r = c->rows; r < c->rows + c->n; r++)
			index->keys[index->n++] =
				(struct pending_key){ c->group, r->topic, r->partition, r, c };
	qsort(index->keys, index->n, sizeof(index->keys[0]), compare_keys);
	return index;
}

/* Returns one of the equal keys, or NULL.  A request looks up each of its partitions, so a scan
 * would make its cost quadratic. */
static const struct pending_key *find_pending(const struct coord_group *g, struct str topic,
					      int32_t partition)
{
	struct group_coord *groups = groups_of(g->at);
	struct pending_key key = { .group = g, .topic = topic, .partition = partition };

	if (list_empty(&groups->pending))
		return NULL;
	if (!groups->index)
		groups->index = build_index(groups);
	return bsearch(&key, groups->index->keys, groups->index->n, sizeof(key), compare_keys);
}

bool coord_change_is_pending(const struct coord_group *g, struct str topic, int32_t partition)
{
	return find_pending(g, topic, partition) != NULL;
}

struct decision {
	struct coord_write write;
	struct coord *at;
	int64_t producer_id;
	bool commits;
};

static void decided(struct coord_write *w, enum kerr e)
{
	struct decision *d = CONTAINER_OF(w, struct decision, write);

	if (e == KERR_NONE) {
		coord_change_decide(d->at, d->producer_id, d->commits);
		coord_release(d->at, KERR_NONE); /* who asked for what was undecided */
	}
	mem_free(d);
}

void coord_change_on_marker(struct coord *at, int64_t producer_id, bool commits, int64_t end)
{
	struct decision *d = mem_alloc(sizeof(*d));

	*d = (struct decision){ .write = { .done = decided },
				.at = at,
				.producer_id = producer_id,
				.commits = commits };
	coord_write_resume(at, &d->write, end);
	coord_committed(at); /* a partition without followers has moved on already */
}

/* ---- outcome --------------------------------------------------------------------------------- */

static void committed(struct coord_write *w, enum kerr e)
{
	struct coord_change *c = CONTAINER_OF(w, struct coord_change, write);
	struct coord_group *g = c->group;

	if (c->has_group && e != KERR_NONE && !g->is_gone && g->type->write_failed)
		g->type->write_failed(g);
	for (int32_t i = 0; i < c->n && e == KERR_NONE && !g->is_gone; i++)
		apply(g, &c->rows[i], w->end);
	if (c->ends_group && e == KERR_NONE && !g->is_gone && g->n_writes == 1 &&
	    g->type->is_empty(g)) /* no newer commit is in flight */
		coord_group_clear(g);
	finish(c, e);
}

static void finish(struct coord_change *c, enum kerr e)
{
	struct coord_group *g = c->group;
	struct coord_request *ask = c->ask;
	void (*fn)(struct coord_request *, enum kerr) = c->answer;

	g->n_changes -= c->is_in_flight;
	g->n_own_changes -= c->is_own;
	coord_rekey_after_change(g, c->topics, e);
	mem_free(c);
	coord_group_unpin(g);
	if (ask)
		fn(ask, e);
}

static void late(struct coord_write *w)
{
	struct coord_change *c = CONTAINER_OF(w, struct coord_change, write);
	struct coord_request *ask = c->ask;

	c->ask = NULL;
	if (ask)
		c->answer(ask, KERR_COORDINATOR_NOT_AVAILABLE);
}

/* A removal leaves no entry to compare with, so earlier rows of open transactions are marked. */
static void cancel_pending(const struct coord_group *g, const struct row *removal, int64_t log_end)
{
	const struct pending_key *found = find_pending(g, removal->topic, removal->partition);
	const struct pending_index *index = groups_of(g->at)->index;
	const struct pending_key *k = found;

	if (!found)
		return;
	while (k > index->keys && compare_keys(found, k - 1) == 0)
		k--;
	for (; k < index->keys + index->n && compare_keys(found, k) == 0; k++)
		k->row->is_cancelled |= k->change->write.end < log_end;
}

/* The record that is later in the log wins, as in compaction.  A transaction's row counts at its
 * own place in the log, not at that of its marker. */
static void apply(struct coord_group *g, const struct row *r, int64_t log_end)
{
	const struct offset_entry *have = offsets_find(&g->offsets, r->topic, r->partition);
	struct offset_entry e = r->entry;

	if (r->is_removal)
		cancel_pending(g, r, log_end);
	if (r->is_cancelled || (have && have->log_end > log_end))
		return;
	e.log_end = log_end;
	if (r->is_removal)
		offsets_remove(&g->offsets, r->topic, r->partition);
	else
		offsets_put(&g->offsets, r->topic, r->partition, &e);
}
