/* coord.c - a coordinator comes and goes with the leadership of its partition; in between it is
 * asked.
 *
 *   lead -> coord_load -> coord_loaded -> waiting questions are worked on
 *   leave -> everybody who waits is told NOT_COORDINATOR, and finds the next one */
#include "broker/coord/txn/verifier.h"
#include "broker/coord/txn/marker_channel.h"
#include "broker/coord/txn/txns.h"
#include "broker/coord/write.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

#define LOAD_AGAIN_MS 1000
#define PATIENCE_MS 5000 /* of a question, while the coordinator reads its log */

static void lead(struct coord_hooks *, struct partition *);
static void leave(struct partition *);
static void committed(struct partition *);
static bool admits(const struct partition *);
static void settle(struct coord *);
static void topic_gone(struct coord_hooks *, const struct image_topic *);
static void ask_work(struct call *);
static void ask_done(struct call *);
static void out_of_patience(void *arg);
static void load_again(void *arg);
static uint32_t next_char(struct str *);

struct coords *coords_new(struct shard *s)
{
	const struct broker_conf *conf = s->broker->conf;
	struct coords *all = mem_alloc(sizeof(*all));

	all->hooks = (struct coord_hooks){ .lead = lead,
					   .committed = committed,
					   .admits = admits,
					   .marked = coord_marked,
					   .leave = leave,
					   .topic_gone = topic_gone };
	all->shard = s;
	all->rules = (struct classic_rules){ .session_min_ms = conf->group_session_min_ms,
					     .session_max_ms = conf->group_session_max_ms,
					     .size_max = conf->group_size_max,
					     .initial_delay_ms = conf->group_initial_delay_ms };
	list_init(&all->there);
	list_init(&all->gone);
	all->lines = connections_new(s);
	all->bags = marker_channels_new(s->env, all->lines);
	all->verifier = verifier_new(s, all->lines);
	s->txn_verifier = verifier_ops(all->verifier);
	s->coord_hooks = &all->hooks;
	return all;
}

void coords_free(struct coords *all)
{
	all->shard->coord_hooks = NULL;
	all->shard->txn_verifier = NULL;
	connections_free(all->lines);
	marker_channels_free(all->bags);
	verifier_free(all->verifier);
	meta_rows_put(all->acls);
	LIST_FOR (c, &all->gone, struct coord, node)
		coord_free(c);
	mem_free(all);
}

/* ---- with the leadership --------------------------------------------------------------------- */

static void lead(struct coord_hooks *t, struct partition *p)
{
	struct coords *all = CONTAINER_OF(t, struct coords, hooks);
	struct coord *c;

	bool is_txns = str_eq(p->topic, TXN_TOPIC);

	if (p->coord || !(is_txns || str_eq(p->topic, COORD_TOPIC)))
		return; /* elected again: nothing was written by others meanwhile */
	c = p->coord = mem_alloc(sizeof(*c));
	c->home = all;
	c->p = p;
	c->env = p->shard->env;
	c->kind = is_txns ? &coord_txns : NULL;
	strmap_init(&c->groups, prng_u64(&c->env->prng));
	strmap_init(&c->txns, c->groups.seed);
	list_init(&c->open_txns);
	list_init(&c->held);
	list_init(&c->waiting);
	list_push_back(&all->there, &c->node);
	coord_write_init(c);
	coord_load(c);
}

/* Descriptors come back; another leader may have better files. */
void coord_loaded(struct coord *c, enum err e)
{
	if (e == ERR_NOFILES) {
		timer_init(&c->expiry, load_again, c);
		timer_after_ms(c->env, &c->expiry, LOAD_AGAIN_MS);
		return;
	}
	c->state = e ? COORD_FAILED : COORD_READY;
	if (e)
		log_error("group",
			  "the partition's records cannot be read; its groups wait for another "
			  "leader",
			  F_Z("partition", c->p->dir_name), F_Z("error", err_text(e)));
	else if (c->n_loaded > 0)
		log_info("group", "coordinator ready", F_Z("partition", c->p->dir_name),
			 F_I64("groups", c->groups.n), F_I64("records", c->n_loaded),
			 F_I64("took_us", env_mono_us(c->env) - c->load_from_us));
	if (!e && c->kind) {
		settle(c);
	} else if (!e) {
		coord_rekey_start(c);
		coord_committed(c); /* the high watermark may have passed while we read */
		coord_expire_start(c);
		if (!c->is_strange) /* its log is all there is of them */
			coord_tidy_start(c);
		coord_widen_start(c);
	}
	if (e || !c->kind)
		coord_release(c, e ? KERR_NOT_COORDINATOR : KERR_NONE);
}

/* What was read back is committed: nobody is answered before, for the next coordinator may not know
 * it. */
static void settle(struct coord *c)
{
	if (c->state != COORD_READY || c->load_end < 0 ||
	    c->p->replica.high_watermark < c->load_end)
		return;
	c->load_end = -1;
	if (c->kind)
		c->kind->settled(c);
	coord_release(c, KERR_NONE);
}

static void load_again(void *arg)
{
	coord_load(arg);
}

/* Nobody waits here when this returns.  Its memory stays for the turn: it may be evicted by an
 * append of its own that failed. */
static void leave(struct partition *p)
{
	struct coord *c = p->coord;
	struct strmap all = c->groups;

	p->coord = NULL;
	coord_load_stop(c);
	c->state = COORD_GONE;
	timer_clear(c->env, &c->expiry);
	timer_clear(c->env, &c->rekey.timer);
	coord_tidy_stop(c);
	coord_widen_stop(c);
	coord_release(c, KERR_NOT_COORDINATOR);
	coord_write_stop(c);
	if (c->kind)
		c->kind->stop(c);
	coord_change_drop_held(c);
	strmap_init(&c->groups, all.seed);
	STRMAP_FOR (slot, &all)
		coord_group_drop(slot->value);
	strmap_fini(&all);
	list_remove(&c->node);
	list_push_back(&c->home->gone, &c->node);
	nudge_send(c->env, &c->flush);
}

void coord_free(struct coord *c)
{
	list_remove(&c->node);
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

static void topic_gone(struct coord_hooks *t, const struct image_topic *topic)
{
	struct coords *all = CONTAINER_OF(t, struct coords, hooks);

	(void)topic;
	all->topics.n_deleted++;
	all->topics.offset = -1;
	LIST_FOR (c, &all->there, struct coord, node)
		coord_rekey_soon(c);
}

/* ---- questions ------------------------------------------------------------------------------- */

void coord_ask(struct coord_request *a, struct shard *from, struct shard *owner)
{
	a->call = (struct call){ .from = from, .to = owner, .work = ask_work, .done = ask_done };
	a->error = KERR_NONE;
	call_send(&a->call);
}

static void ask_work(struct call *call)
{
	struct coord_request *a = CONTAINER_OF(call, struct coord_request, call);
	struct partition *p = partition_find(call->to, a->topic_id, a->partition);
	struct coord *c = p ? p->coord : NULL;

	a->at = c;
	if (!c || c->state == COORD_FAILED) {
		coord_respond(a, KERR_NOT_COORDINATOR);
	} else if (c->state == COORD_READY && !(c->kind && c->load_end >= 0)) {
		a->work(c, a);
	} else {
		coord_wait(c, a);
	}
}

void coord_wait(struct coord *c, struct coord_request *a)
{
	list_push_back(&c->waiting, &a->node);
	timer_init(&a->patience, out_of_patience, a);
	timer_after_ms(c->env, &a->patience, PATIENCE_MS);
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
	a->error = e;
	call_return(&a->call);
}

static void ask_done(struct call *call)
{
	struct coord_request *a = CONTAINER_OF(call, struct coord_request, call);

	a->done(a);
}

static void out_of_patience(void *arg)
{
	struct coord_request *a = arg;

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
int32_t coord_partition_of(struct str name, int32_t n_partitions)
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
	return (int32_t)((h & 0x7fffffff) % (uint32_t)n_partitions);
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
