/* coord.c - opens and closes a coordinator with the leadership of its partition, replays the
 * partition, and passes requests to the coordinator.
 *
 *   lead -> load -> coord_loaded -> start -> waiting requests are served
 *   leave -> waiting requests fail with NOT_COORDINATOR, and clients find the next leader */
#include "broker/coord/write.h"

#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include "common/meta/topic_names.h"
#include "common/wire/marker.h"

#define LOAD_AGAIN_MS 1000
#define PATIENCE_MS 5000 /* of a request, while the coordinator reads its log */

struct coords {
	struct coord_hooks hooks;
	struct shard *shard;
	struct list gone; /* struct coord, until the end of the turn */
	const struct coord_kind *const *kinds;
	void *shared[]; /* of each kind */
};

static void lead(struct coord_hooks *, struct partition *);
static void leave(struct partition *);
static void committed(struct partition *);
static bool admits(const struct partition *);
static void marked(struct partition *, int64_t producer_id, bool commits, int64_t end);
static void topic_gone(struct coord_hooks *, const struct image_topic *);
static void ask_work(struct call *);
static void ask_done(struct call *);
static void out_of_patience(void *arg);
static void load(void *arg);
static uint32_t next_char(struct str *);

struct coords *coords_new(struct shard *s, const struct coord_kind *const *kinds)
{
	struct coords *all;
	size_t n = 0;

	while (kinds[n])
		n++;
	all = mem_alloc(sizeof(*all) + n * sizeof(all->shared[0]));
	all->hooks = (struct coord_hooks){ .lead = lead,
					   .committed = committed,
					   .admits = admits,
					   .marked = marked,
					   .leave = leave,
					   .topic_gone = topic_gone };
	all->shard = s;
	all->kinds = kinds;
	list_init(&all->gone);
	for (size_t i = 0; i < n; i++)
		all->shared[i] = kinds[i]->open_shard ? kinds[i]->open_shard(s) : NULL;
	s->coord_hooks = &all->hooks;
	return all;
}

void coords_free(struct coords *all)
{
	all->shard->coord_hooks = NULL;
	for (size_t i = 0; all->kinds[i]; i++)
		if (all->kinds[i]->close_shard)
			all->kinds[i]->close_shard(all->shared[i]);
	LIST_FOR (c, &all->gone, struct coord, node)
		coord_free(c);
	mem_free(all);
}

/* ---- with the leadership --------------------------------------------------------------------- */

static void lead(struct coord_hooks *t, struct partition *p)
{
	struct coords *all = CONTAINER_OF(t, struct coords, hooks);
	struct coord *c;
	size_t i = 0;

	while (all->kinds[i] && !str_eq(p->topic, str_of(all->kinds[i]->topic)))
		i++;
	if (p->coord || !all->kinds[i])
		return; /* elected again: nothing was written by others meanwhile */
	c = p->coord = mem_alloc(sizeof(*c));
	c->home = all;
	c->p = p;
	c->env = p->shard->env;
	c->kind = all->kinds[i];
	c->shared = all->shared[i];
	c->data = mem_alloc(c->kind->data_bytes);
	c->kind->open(c);
	list_init(&c->waiting);
	timer_init(&c->reload, load, c);
	coord_write_init(c);
	load(c);
}

/* A marker's outcome is final even above the high watermark: a lost one would be sent again. */
static void replay_record(void *arg, const struct batch *b, const struct record *r)
{
	struct coord *c = arg;

	if (b->attributes & BATCH_CONTROL) {
		if (c->kind->replay_marker && b->producer_id >= 0 && r->key.n >= 4)
			c->kind->replay_marker(c, b->producer_id,
					       load_be16((const uint8_t *)r->key.at + 2) ==
						       MARKER_COMMIT);
	} else if (!str_null(r->key)) {
		c->n_loaded++;
		c->kind->replay(c, b, r);
	}
}

/* File descriptors become free again; after other errors another leader may have better files. */
static void end_replay(void *arg, enum err e)
{
	struct coord *c = arg;

	c->replay = NULL;
	if (e == ERR_NOFILES || e == ERR_PENDING) {
		timer_after_ms(c->env, &c->reload, LOAD_AGAIN_MS);
	} else if (e) {
		c->state = COORD_FAILED;
		log_error("group",
			  "the coordinator cannot read its partition and is unavailable until "
			  "another broker leads it",
			  F_Z("partition", c->p->dir_name), F_Z("error", err_text(e)));
		coord_release(c, KERR_COORDINATOR_NOT_AVAILABLE);
	} else if (c->kind->restore) {
		c->kind->restore(c);
	} else {
		coord_loaded(c, 0);
	}
}

static void load(void *arg)
{
	static const struct replay_ops ops = { .take = replay_record,
					       .done = end_replay,
					       .awaits_lost_records = true };
	struct coord *c = arg;

	c->state = COORD_LOADING;
	c->load_from_us = env_mono_us(c->env);
	c->load_end = c->p->replica.log_end;
	c->load_hw = c->p->replica.high_watermark;
	c->replay = replay_start(c->p, c->p->replica.log_start, c->load_end, &ops, c);
}

static void start(struct coord *c)
{
	c->kind->start(c);
	coord_watch_replication(c);
	coord_release(c, KERR_NONE);
}

/* Releases the requests that wait until the replayed records are committed: before that, the next
 * coordinator may not have them. */
static void settle(struct coord *c)
{
	if (c->state != COORD_READY || c->load_end < 0 ||
	    c->p->replica.high_watermark < c->load_end)
		return;
	c->load_end = -1;
	if (c->kind->waits_for_commit)
		start(c);
	else
		coord_release(c, KERR_NONE);
}

void coord_loaded(struct coord *c, uint32_t n_restored)
{
	c->state = COORD_READY;
	if (c->n_loaded > 0)
		log_info("group", "coordinator ready", F_Z("partition", c->p->dir_name),
			 F_I64("groups", n_restored), F_I64("records", c->n_loaded),
			 F_I64("took_us", env_mono_us(c->env) - c->load_from_us));
	if (c->kind->waits_for_commit)
		settle(c);
	else
		start(c);
}

/* Nobody waits here when this returns.  Its memory stays for the turn: it may be evicted by an
 * append of its own that failed. */
static void leave(struct partition *p)
{
	struct coord *c = p->coord;

	p->coord = NULL;
	if (c->replay)
		replay_cancel(c->replay);
	c->replay = NULL;
	c->state = COORD_GONE;
	timer_clear(c->env, &c->reload);
	timer_clear(c->env, &c->replication);
	coord_release(c, KERR_NOT_COORDINATOR);
	coord_write_stop(c);
	c->kind->close(c);
	list_push_back(&c->home->gone, &c->node);
	nudge_send(c->env, &c->flush);
}

void coord_free(struct coord *c)
{
	list_remove(&c->node);
	mem_free(c->data);
	mem_free(c);
}

static void committed(struct partition *p)
{
	struct coord *c = p->coord;

	coord_committed(c);
	settle(c);
}

static bool admits(const struct partition *p)
{
	const struct coord *c = p->coord;

	return c->state == COORD_READY;
}

static void marked(struct partition *p, int64_t producer_id, bool commits, int64_t end)
{
	struct coord *c = p->coord;

	if (c->kind->marker)
		c->kind->marker(c, producer_id, commits, end);
}

static void topic_gone(struct coord_hooks *t, const struct image_topic *topic)
{
	struct coords *all = CONTAINER_OF(t, struct coords, hooks);

	(void)topic;
	for (size_t i = 0; all->kinds[i]; i++)
		if (all->kinds[i]->topic_deleted)
			all->kinds[i]->topic_deleted(all->shared[i]);
}

/* ---- requests -------------------------------------------------------------------------------- */

void coord_ask(struct coord_request *a, struct shard *from, struct shard *owner)
{
	a->call = (struct call){ .from = from, .to = owner, .work = ask_work, .done = ask_done };
	a->error = KERR_NONE;
	call_send(&a->call);
}

struct coord *coord_find(const struct coord_request *a)
{
	struct partition *p = partition_find(a->call.to, a->topic_id, a->partition);

	return p ? p->coord : NULL;
}

static int64_t coord_sum_disk_waits(const struct coord *c, int64_t now_us)
{
	return c->disk_wait_us + (c->queued.p ? now_us - c->queued_us : 0);
}

/* Once per request.  The wait for a commit is charged to the replica that was last. */
static void measure_delay(struct coord_request *a)
{
	const struct coord *c = a->since_us ? coord_find(a) : NULL;
	int64_t now_us, us;
	int32_t laggard;

	if (!c)
		return;
	now_us = env_mono_us(c->env);
	us = now_us - a->since_us;
	laggard = partition_find_laggard(c->p, now_us / 1000);
	a->since_us = 0;
	a->delay.disk_us = laggard == c->p->replica.self
				   ? us
				   : coord_sum_disk_waits(c, now_us) - a->disk_before_us;
	a->delay.remote_us = us - a->delay.disk_us;
	a->delay.follower = laggard;
}

static void ask_work(struct call *call)
{
	struct coord_request *a = CONTAINER_OF(call, struct coord_request, call);
	struct coord *c = coord_find(a);

	a->at = c;
	a->delay = (struct partition_delay){ a->topic_id, a->partition, -1, 0, 0 };
	a->since_us = env_mono_us(call->to->env);
	a->disk_before_us = c ? coord_sum_disk_waits(c, a->since_us) : 0;
	if (!c || c->state == COORD_FAILED) {
		/* NOT_COORDINATOR would make a list of groups skip the partition silently. */
		coord_respond(a, c ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_NOT_COORDINATOR);
	} else if (c->state == COORD_READY && !(c->kind->waits_for_commit && c->load_end >= 0)) {
		a->work(c, a);
	} else {
		coord_wait(c, a);
	}
}

bool coord_is_taking_over(const struct coord *c)
{
	return c->state == COORD_LOADING || c->p->replica.high_watermark < c->load_end;
}

/* The wait for a takeover counts from the request's arrival.  Otherwise each group of a request,
 * and each request that is queued on its connection, would wait in turn. */
void coord_wait(struct coord *c, struct coord_request *a)
{
	int64_t waited_ms = 0;

	if (a->arrived_us && coord_is_taking_over(c))
		waited_ms = i64_min((env_mono_us(c->env) - a->arrived_us) / 1000, PATIENCE_MS);
	list_push_back(&c->waiting, &a->node);
	timer_init(&a->patience, out_of_patience, a);
	timer_after_ms(c->env, &a->patience, PATIENCE_MS - waited_ms);
}

bool coord_wait_for_takeover(struct coord *c, struct coord_request *a)
{
	if (!coord_is_taking_over(c))
		return false;
	coord_wait(c, a);
	return true;
}

static void retry_work(void *arg)
{
	struct coord_request *a = arg;

	list_remove(&a->node);
	a->work(a->at, a);
}

void coord_wait_briefly(struct coord *c, struct coord_request *a, int64_t ms)
{
	list_push_back(&c->waiting, &a->node);
	timer_init(&a->patience, retry_work, a);
	timer_after_ms(c->env, &a->patience, ms);
}

void coord_respond(struct coord_request *a, enum kerr e)
{
	measure_delay(a);
	a->error = e;
	call_return(&a->call);
}

void coord_respond_all(struct list *requests, enum kerr e)
{
	struct coord_request *a;

	while ((a = LIST_FIRST(requests, struct coord_request, node))) {
		list_remove(&a->node);
		coord_respond(a, e);
	}
}

static void send_parked(void *arg)
{
	coord_unpark(arg);
	coord_respond(arg, KERR_NONE);
}

void coord_park(struct coord_request *a, struct list *l, int64_t at_us)
{
	measure_delay(a);
	a->is_parked = true;
	list_push_back(l, &a->node);
	timer_init(&a->patience, send_parked, a);
	a->at->env->ops->timer_set(a->at->env, &a->patience, at_us);
}

void coord_unpark(struct coord_request *a)
{
	a->is_parked = false;
	list_remove(&a->node);
	timer_clear(a->at->env, &a->patience);
}

void coord_hurry(struct coord_request *a)
{
	a->may_wait = false;
	if (a->is_parked)
		send_parked(a);
}

static void ask_done(struct call *call)
{
	struct coord_request *a = CONTAINER_OF(call, struct coord_request, call);

	a->done(a);
}

static void out_of_patience(void *arg)
{
	struct coord_request *a = arg;
	const struct coord *c = coord_find(a);

	if (c && c->p->replica.high_watermark < c->load_end)
		suspects_note_failure(
			c->p,
			(struct outage){ .cause = OUTAGE_UNREPLICATED,
					 .since_ms = i64_max(env_mono_ms(c->env) - PATIENCE_MS,
							     c->load_from_us / 1000),
					 .end_offset = c->load_end });
	list_remove(&a->node);
	coord_respond(a, KERR_COORDINATOR_LOAD_IN_PROGRESS);
}

/* In the order in which they came; one that waits again is not met twice. */
void coord_release(struct coord *c, enum kerr e)
{
	const struct list *last = c->waiting.prev;
	bool is_last = false;
	struct coord_request *a;

	while (!is_last && (a = LIST_FIRST(&c->waiting, struct coord_request, node))) {
		is_last = &a->node == last;
		list_remove(&a->node);
		timer_clear(c->env, &a->patience);
		if (e == KERR_NONE)
			a->work(c, a);
		else
			coord_respond(a, e);
	}
}

/* ---- names ----------------------------------------------------------------------------------- */

/* String.hashCode sees UTF-16: a character beyond U+FFFF counts as two. */
static uint32_t hash_name(struct str name)
{
	uint32_t h = 0;

	while (name.n > 0) {
		uint32_t c = next_char(&name);
		if (c > 0xffff) {
			h = 31 * h + (0xd800 + ((c - 0x10000) >> 10));
			c = 0xdc00 + ((c - 0x10000) & 0x3ff);
		}
		h = 31 * h + c;
	}
	return h;
}

/* Kafka takes the absolute value of a negative hash.  Weir's releases clear its sign bit instead,
 * and the topics that they wrote must keep that rule. */
int32_t coord_partition_of(struct str name, const struct image_topic *home)
{
	uint32_t h = hash_name(name);

	if (h >> 31 && (str_eq(home->name, SHARE_TOPIC) ||
			!str_null(image_topic_config(home, STR(TOPIC_KEY_HASH_CONFIG)))))
		h = 0 - h;
	return (int32_t)((h & 0x7fffffff) % (uint32_t)home->n_partitions);
}

/* What is no UTF-8 is U+FFFD, one for each byte. */
static uint32_t next_char(struct str *s)
{
	const uint8_t *at = (const uint8_t *)s->at;
	size_t n = at[0] < 0x80 ? 1 : at[0] < 0xc2 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
	uint32_t c = n < 2 ? at[0] : at[0] & (0x7fu >> n);
	bool is_bad = n == 0 || n > s->n || at[0] > 0xf4;

	for (size_t i = 1; i < n && !is_bad; i++) {
		is_bad = (at[i] & 0xc0) != 0x80;
		c = c << 6 | (at[i] & 0x3fu);
	}
	n = is_bad ? 1 : n;
	*s = (struct str){ s->at + n, s->n - n };
	return is_bad ? 0xfffd : c;
}
