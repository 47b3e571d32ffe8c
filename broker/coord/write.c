/* write.c - gathers the records of one turn of the loop into one batch, appends it, and completes
 * each write when the high watermark has passed it.
 *
 *   coord_add, coord_write -> gathered -> flush -> writes -> coord_committed -> done */
#include "broker/coord/write.h"

#include "broker/shard/serve/internal_append.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

#define BATCH_BYTES_FIRST ((size_t)4 << 10)
#define BATCH_BYTES_KEPT ((size_t)1 << 20) /* of the memory that batches are made in */
#define COMMIT_TIMEOUT_MS 5000             /* offsets.commit.timeout.ms */

static void flush_gathered(struct nudge *);
static enum kerr append_gathered(struct coord *, int64_t *end);
static enum kerr append_batch(struct coord *, struct batch_builder, int64_t *end);
static void free_batch(struct coord *);
static void overdue(void *arg);

void coord_write_init(struct coord *c)
{
	list_init(&c->gathered);
	list_init(&c->leaving);
	list_init(&c->writes);
	nudge_init(&c->flush, flush_gathered);
	timer_init(&c->overdue, overdue, c);
}

/* ---- gathering ------------------------------------------------------------------------------- */

void coord_add(struct coord *c, int16_t type, const struct schema *key_schema, const void *key,
	       int16_t version, const struct schema *value_schema, const void *value)
{
	coord_add_record(c, &(struct record){ 0 }, type, key_schema, key, version, value_schema,
			 value);
}

static struct str encode(struct coord *c, struct buf **kept, int16_t prefix, const struct schema *s,
			 int version, const void *in)
{
	struct writer w;

	writer_init(&w, c->env->bufs, 256);
	writer_u16(&w, (uint16_t)prefix);
	schema_encode(s, version, in, &w);
	*kept = writer_take(&w);
	writer_fini(&w);
	ASSERT(*kept); /* texts come from requests, whose lengths the protocol bounds alike */
	return (struct str){ (const char *)(*kept)->at, (*kept)->len };
}

/* The builder writes into memory of ours, which may move between two records. */
static void make_room(struct coord *c, size_t more)
{
	if (!c->batch) {
		c->batch_cap = BATCH_BYTES_FIRST;
		c->batch = mem_alloc(c->batch_cap);
	}
	if (c->builder.n == 0)
		batch_builder_init(&c->builder, c->batch, c->batch_cap);
	if (c->builder.cap - c->builder.n >= more)
		return;
	while (c->batch_cap - c->builder.n < more)
		c->batch_cap *= 2;
	c->batch = mem_grow(c->batch, c->batch_cap);
	c->builder.at = c->batch;
	c->builder.cap = c->batch_cap;
}

void coord_add_record(struct coord *c, struct record *r, int16_t type,
		      const struct schema *key_schema, const void *key, int16_t version,
		      const struct schema *value_schema, const void *value)
{
	struct buf *kept[2] = { NULL, NULL };

	if (c->builder.n > INTERNAL_BATCH_BYTES_MAX)
		return; /* the append will fail all writes of this batch */
	r->timestamp_ms = env_wall_ms(c->env);
	r->key = encode(c, &kept[0], type, key_schema, 0, key);
	if (value)
		r->value = encode(c, &kept[1], version, value_schema, version, value);
	make_room(c, record_size_max(r));
	if (!batch_builder_add(&c->builder, r))
		UNREACHABLE();
	buf_put(kept[0]);
	buf_put(kept[1]);
}

int64_t coord_get_next_offset(const struct coord *c)
{
	return c->p->replica.log_end + (c->builder.n > 0 ? c->builder.head.n_records : 0);
}

bool coord_has_large_batch(const struct coord *c)
{
	return c->builder.n > BATCH_BYTES_KEPT;
}

void coord_write(struct coord *c, struct coord_write *w)
{
	w->is_late = false;
	list_push_back(&c->gathered, &w->node);
	nudge_send(c->env, &c->flush);
}

void coord_write_behind(struct coord *c, struct coord_write *w)
{
	w->is_late = false;
	if (!list_empty(&c->gathered))
		list_push_back(&c->gathered, &w->node);
	else
		coord_write_resume(c, w, c->p->replica.log_end);
}

bool coord_is_behind(const struct coord *c)
{
	return !list_empty(&c->gathered) || c->p->replica.high_watermark < c->p->replica.log_end;
}

void coord_batch_begin(struct coord *c, struct coord_batch *aside)
{
	*aside = (struct coord_batch){ c->batch, c->batch_cap, c->builder };
	c->batch = NULL;
	c->batch_cap = c->builder.n = 0;
}

static void restore_gathered(struct coord *c, const struct coord_batch *aside)
{
	c->batch = aside->at;
	c->batch_cap = aside->cap;
	c->builder = aside->builder;
}

/* The gathered batch comes back first: an append that moves the high watermark runs other
 * requests, which add their records to it. */
enum kerr coord_batch_append(struct coord *c, struct coord_batch *aside, int64_t producer_id,
			     int16_t producer_epoch, int64_t *end)
{
	struct batch_builder own = c->builder;
	enum kerr e;

	own.head.attributes |= BATCH_TRANSACTIONAL;
	own.head.producer_id = producer_id;
	own.head.producer_epoch = producer_epoch;
	restore_gathered(c, aside);
	e = append_batch(c, own, end);
	c->has_queued_requests |= e == COORD_LOG_PENDING;
	mem_free(own.at);
	return e;
}

void coord_batch_cancel(struct coord *c, struct coord_batch *aside)
{
	free_batch(c);
	restore_gathered(c, aside);
}

/* ---- the log --------------------------------------------------------------------------------- */

static void fail_all(struct list *l, enum kerr e)
{
	struct coord_write *w;

	while ((w = LIST_FIRST(l, struct coord_write, node))) {
		list_remove(&w->node);
		w->done(w, e);
	}
}

static void move_writes(struct list *from, struct list *to)
{
	LIST_FOR (w, from, struct coord_write, node) {
		list_remove(&w->node);
		list_push_back(to, &w->node);
	}
}

static void fail_leaving(struct coord *c, enum kerr e)
{
	if (c->kind->append_failed)
		c->kind->append_failed(c);
	fail_all(&c->leaving, e);
}

/* What is told of a failure may write again, and the failure may evict this coordinator: then
 * coord_write_stop has told them all, and who asked is gone. */
static void flush(struct coord *c)
{
	int64_t end = -1;
	enum kerr e;

	move_writes(&c->gathered, &c->leaving);
	if ((e = append_gathered(c, &end)) == COORD_LOG_PENDING) {
		move_writes(&c->leaving, &c->gathered);
		return;
	}
	if (e != KERR_NONE) {
		fail_leaving(c, e);
		return;
	}
	LIST_FOR (w, &c->leaving, struct coord_write, node) {
		list_remove(&w->node);
		coord_write_resume(c, w, end);
	}
	coord_committed(c); /* a partition without followers has moved on already */
}

static void flush_gathered(struct nudge *n)
{
	struct coord *c = CONTAINER_OF(n, struct coord, flush);

	if (c->state == COORD_GONE)
		coord_free(c);
	else if (!list_empty(&c->gathered) && !c->queued.p)
		flush(c);
}

static void release_requests(struct coord *c, enum kerr e)
{
	if (!c->has_queued_requests)
		return;
	c->has_queued_requests = false;
	coord_release(c, e);
}

static void retry_queued(struct append_waiter *w, struct str unused)
{
	struct coord *c = CONTAINER_OF(w, struct coord, queued);
	bool is_short = c->p->appends.shortage != ERR_OK;

	(void)unused;
	c->disk_wait_us += w->waited_us;
	if (!list_empty(&c->gathered))
		flush(c);
	release_requests(c, is_short ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_NONE);
}

static void fail_queued(struct append_waiter *w, struct partition *p, enum kerr e)
{
	struct coord *c = CONTAINER_OF(w, struct coord, queued);

	(void)p;
	(void)e;
	c->disk_wait_us += w->waited_us;
	if (!list_empty(&c->gathered)) {
		c->builder.n = 0;
		move_writes(&c->gathered, &c->leaving);
		fail_leaving(c, KERR_COORDINATOR_NOT_AVAILABLE);
	}
	release_requests(c, KERR_COORDINATOR_NOT_AVAILABLE);
}

static void wait_for_log(struct coord *c)
{
	if (c->queued.p)
		return;
	c->queued = (struct append_waiter){ .retry = retry_queued, .fail = fail_queued };
	c->queued_us = env_mono_us(c->env);
	append_queue_park(c->p, &c->queued, COMMIT_TIMEOUT_MS);
}

void coord_write_resume(struct coord *c, struct coord_write *w, int64_t end)
{
	w->end = end;
	w->until_ms = env_mono_ms(c->env) + COMMIT_TIMEOUT_MS;
	list_push_back(&c->writes, &w->node);
	if (!c->overdue.set)
		timer_after_ms(c->env, &c->overdue, COMMIT_TIMEOUT_MS);
}

static enum kerr append_gathered(struct coord *c, int64_t *end)
{
	struct batch_builder gathered = c->builder;
	enum kerr e;

	c->builder.n = 0;
	if ((e = append_batch(c, gathered, end)) == COORD_LOG_PENDING)
		c->builder = gathered;
	else if (c->batch_cap > BATCH_BYTES_KEPT && c->builder.n == 0)
		free_batch(c); /* large batches are rare */
	return e;
}

/* Kafka's clients know three errors of a coordinator that cannot write, and how to react. */
static enum kerr append_batch(struct coord *c, struct batch_builder builder, int64_t *end)
{
	size_t n = batch_builder_finish(&builder);
	enum err e = ERR_NOSPACE;

	if (replica_has_enough(&c->p->replica))
		e = partition_append_internal(c->p, builder.at, n, end);
	else
		suspects_note_refusal(c->p, OUTAGE_MIN_ISR);
	if (e == ERR_PENDING) {
		wait_for_log(c);
		return COORD_LOG_PENDING;
	}
	if (e == ERR_LIMIT)
		return KERR_UNKNOWN_SERVER_ERROR;
	if (plog_is_shortage(e))
		return KERR_COORDINATOR_NOT_AVAILABLE;
	return e ? KERR_NOT_COORDINATOR : KERR_NONE;
}

void coord_committed(struct coord *c)
{
	struct coord_write *w;

	while ((w = LIST_FIRST(&c->writes, struct coord_write, node)) &&
	       w->end <= c->p->replica.high_watermark) {
		list_remove(&w->node);
		w->done(w, KERR_NONE);
	}
}

/* They are in the log and may be committed yet; but who asked has waited long enough. */
static void overdue(void *arg)
{
	struct coord *c = arg;
	int64_t now = env_mono_ms(c->env);

	LIST_FOR (w, &c->writes, struct coord_write, node) {
		if (w->until_ms > now) {
			timer_after_ms(c->env, &c->overdue, w->until_ms - now);
			return;
		}
		suspects_note_failure(c->p,
				      (struct outage){ .cause = OUTAGE_UNREPLICATED,
						       .since_ms = w->until_ms - COMMIT_TIMEOUT_MS,
						       .end_offset = w->end });
		if (!w->is_late && w->late)
			w->late(w);
		w->is_late = true;
	}
}

void coord_write_stop(struct coord *c)
{
	timer_clear(c->env, &c->overdue);
	append_queue_cancel(&c->queued);
	fail_all(&c->writes, KERR_NOT_COORDINATOR);
	fail_all(&c->leaving, KERR_NOT_COORDINATOR);
	fail_all(&c->gathered, KERR_NOT_COORDINATOR);
	free_batch(c);
}

static void free_batch(struct coord *c)
{
	mem_free(c->batch);
	c->batch = NULL;
	c->batch_cap = c->builder.n = 0;
}
