/* delayed_produce.c - the purgatory of acks=all produces: one list per partition, in the order of
 * the offsets.
 *
 *   delayed_produce_park   append.c, below the high watermark
 *   delayed_produce_wake   partition_step.c, the high watermark moved: everything up to it is done
 *   delayed_produce_fail   leadership, log or enough of the ISR lost
 *   expired     the request's timeout.ms: the batch stays in the log, the client is told so */
#include "broker/shard/serve/delayed_produce.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/mark.h"

static void expired(void *arg);
static void finish(struct delayed_produce *, enum kerr);

/* A timeout of 0 or less fires with the next turn. */
void delayed_produce_park(struct delayed_produce *w, struct partition *p, int64_t required,
			  int64_t timeout_ms)
{
	struct list *pos = &p->waits;

	/* New appends come last; only a duplicate, which waits for its first copy, goes before. */
	while (pos->prev != &p->waits &&
	       CONTAINER_OF(pos->prev, struct delayed_produce, node)->required > required)
		pos = pos->prev;
	w->partition = p;
	w->required = required;
	w->since_us = env_mono_us(p->shard->env);
	w->synced_us = p->replica.flushed >= required ? w->since_us : 0;
	list_insert_before(pos, &w->node);
	suspects_add(p);
	timer_init(&w->deadline, expired, w);
	timer_after_ms(p->shard->env, &w->deadline, i64_max(timeout_ms, 0));
}

/* The list is in the order of the offsets required: the first that is not done ends the walk. */
void delayed_produce_wake(struct partition *p)
{
	struct delayed_produce *w;

	while ((w = LIST_FIRST(&p->waits, struct delayed_produce, node)) &&
	       w->required <= p->replica.high_watermark)
		finish(w, replica_kept_enough(&p->replica) ? KERR_NONE
							   : KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
}

/* From the newest, so that those which only wait for a follower are not visited again. */
void delayed_produce_note_sync(struct partition *p)
{
	int64_t now_us = env_mono_us(p->shard->env);

	for (struct list *at = p->waits.prev; at != &p->waits; at = at->prev) {
		struct delayed_produce *w = CONTAINER_OF(at, struct delayed_produce, node);

		if (w->synced_us)
			break;
		if (w->required <= p->replica.flushed)
			w->synced_us = now_us;
	}
}

void delayed_produce_fail(struct partition *p, enum kerr e)
{
	struct delayed_produce *w;

	while ((w = LIST_FIRST(&p->waits, struct delayed_produce, node))) {
		MARK(waiting_produce_failed);
		finish(w, e);
	}
}

static void expired(void *arg)
{
	MARK(produce_timed_out);
	finish(arg, KERR_REQUEST_TIMED_OUT);
}

static void note_failure(const struct delayed_produce *w, enum kerr e)
{
	struct outage failure = { .since_ms = w->since_us / 1000, .end_offset = w->required };

	failure.cause =
		e == KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ? OUTAGE_MIN_ISR : OUTAGE_UNREPLICATED;
	suspects_note_failure(w->partition, failure);
}

/* Off the list before done runs: it may free the request. */
static void finish(struct delayed_produce *w, enum kerr e)
{
	struct shard *s = w->partition->shard;
	int64_t now_us = env_mono_us(s->env), synced_us = w->synced_us ? w->synced_us : now_us;
	int32_t laggard = partition_find_laggard(w->partition, now_us / 1000);

	w->disk_us = synced_us - w->since_us;
	w->remote_us = now_us - synced_us;
	w->follower = laggard == w->partition->replica.self ? -1 : laggard;
	if (e == KERR_NONE)
		metric_time(&s->counts.commits, now_us - w->since_us);
	else
		note_failure(w, e);
	timer_clear(s->env, &w->deadline);
	list_remove(&w->node);
	w->done(w, e);
}
