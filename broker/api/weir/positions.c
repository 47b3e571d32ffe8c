/* positions.c - a call for each shard with such partitions, a WeirControl for each other broker.
 *
 *   positions_ask -> shards: look (in slices: each may read a batch header)  -> \
 *                 -> brokers: peer_send, answered                           -> one_less -> done */
#include "broker/api/weir/positions.h"

#include "broker/log/lookup.h"
#include "broker/peer/peer_client.h"
#include "broker/shard/base/ctl.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/remote_lookup.h"
#include "broker/share/status.h"
#include "kafka/weir_control.h"

#define REQUEST_BYTES_MAX ((size_t)64 << 20)
#define LATELY_MS 10000
#define SLICE 32 /* partitions that a shard looks at before it does other work */

struct positions {
	struct req *q;
	int32_t n_out, pause_ms;
	struct list asked; /* struct asked: brokers that have not answered */
	void (*done)(struct req *, void *arg);
	void *arg;
};
struct local { /* questions to one shard */
	struct call call;
	struct positions *all;
	struct timer more;
	struct disk_waiter waiter;
	const Weir__Position *pending;
	int64_t offset, now_ms; /* its retry uses the same ones */
	struct env *env;
	Weir__Position **v;
	int32_t n, at;
};
struct asked { /* another broker */
	struct list node;
	struct positions *all;
	struct peer_client *remote;
	struct peer_call call;
	Weir__Position **v;
	int32_t id, n;
};

static void look(struct call *);
static void look_on(void *arg);
static void looked(struct call *);
static void ask_broker(struct positions *, struct asked *);
static void answered(struct peer_call *, enum err, struct reader *);
static void end(struct asked *);
static void hurry(struct req *);
static void one_less(struct positions *);

/* ---- sharing out ----------------------------------------------------------------------------- */

static int32_t shard_of(const struct req *q, const Weir__Position *p)
{
	struct uuid id;

	memcpy(id.b, p->topic_id.data, sizeof(id.b));
	return broker_shard(q->shard->broker, id, p->partition)->id;
}

static void send_here(struct positions *all, const struct position *v, int32_t n, bool only_here)
{
	const struct broker *b = all->q->shard->broker;
	struct local *l = ARENA_NEW(all->q, struct local, b->n_shards);

	for (int i = 0; i < b->n_shards; i++)
		l[i].v = ARENA_NEW(all->q, Weir__Position *, n);
	for (int32_t i = 0; i < n; i++)
		if (only_here || v[i].leader == b->conf->node_id) {
			struct local *to = &l[shard_of(all->q, v[i].said)];
			to->v[to->n++] = v[i].said;
		}
	for (int i = 0; i < b->n_shards; i++) {
		if (l[i].n == 0)
			continue;
		l[i].all = all;
		l[i].call = (struct call){
			.from = all->q->shard, .to = b->shards[i], .work = look, .done = looked
		};
		all->n_out++;
		call_send(&l[i].call);
	}
}

static struct asked *asked_of(struct positions *all, int32_t id, int32_t n)
{
	struct asked *a;

	LIST_FOR (have, &all->asked, struct asked, node)
		if (have->id == id)
			return have;
	a = ARENA_NEW(all->q, struct asked, 1);
	a->all = all;
	a->id = id;
	a->v = ARENA_NEW(all->q, Weir__Position *, n);
	list_push_back(&all->asked, &a->node);
	return a;
}

void positions_ask(struct req *q, struct position *v, int32_t n, bool only_here,
		   void (*done)(struct req *, void *arg), void *arg)
{
	struct positions *all = ARENA_NEW(q, struct positions, 1);

	*all = (struct positions){
		.q = q, .n_out = 1, .pause_ms = positions_pause_ms(q), .done = done, .arg = arg
	};
	list_init(&all->asked);
	for (int32_t i = 0; i < n && !only_here; i++)
		if (v[i].leader >= 0 && v[i].leader != q->shard->broker->conf->node_id) {
			struct asked *a = asked_of(all, v[i].leader, n);
			a->v[a->n++] = v[i].said;
		}
	q->work = all;
	q->hurry = hurry;
	LIST_FOR (a, &all->asked, struct asked, node)
		ask_broker(all, a);
	send_here(all, v, n, only_here);
	one_less(all);
}

static void one_less(struct positions *all)
{
	if (--all->n_out > 0)
		return;
	all->q->hurry = NULL;
	all->done(all->q, all->arg);
}

/* ---- here ------------------------------------------------------------------------------------ */

static bool is_aborted(const void *aborted, int64_t producer_id, int64_t offset)
{
	return aborted_contains(aborted, producer_id, offset);
}

/* Returns the offset at which the group reads next, or -1. */
static int64_t locate_share_group(const struct partition *p, Weir__Position *to)
{
	struct str group = position_share_group(to);
	struct share_progress loaded;

	share_status_fill(p, group, share_leaders_describe(p, group, &loaded) ? &loaded : NULL,
			  to->share);
	return to->offset < 0 ? -1 : to->share->start_offset;
}

/* The key is the group's offset and a time; the data are the aborted transactions. */
static enum err find_ages(struct plog *log, struct log_lookup *q)
{
	struct aborted aborted = { .v = (struct aborted_txn *)(uintptr_t)q->data.at,
				   .n = (int32_t)(q->data.n / sizeof(struct aborted_txn)) };
	struct readable next;
	enum err e = plog_find_readable(log, q->key[0], q->in.bound,
					(struct aborted_test){ is_aborted, &aborted }, &next);

	q->out.numbers[0] = next.offset;
	q->out.numbers[1] = next.timestamp_ms;
	return e ? e : plog_first_since(log, q->key[1], &q->out.numbers[2]);
}

static enum err fill_ages(const struct partition *p, Weir__Position *to, int64_t from,
			  int64_t now_ms)
{
	struct log_lookup q = {
		.run = find_ages,
		.key = { from, now_ms - LATELY_MS },
		.in.bound = to->end,
		.data = { (const char *)p->aborted.v,
			  (size_t)p->aborted.n * sizeof(*p->aborted.v) },
	};
	enum err e = plog_look_up(p->log, &q);

	if (e)
		return e;
	to->skipped = q.out.numbers[0] - from;
	to->has_skipped = to->skipped > 0;
	to->next_ms = q.out.numbers[1];
	to->has_next_ms = to->next_ms >= 0;
	to->lately = i64_max(to->end - q.out.numbers[2], 0);
	to->has_lately = true;
	return ERR_OK;
}

/* Lag is polled, so it is estimated without the object store. */
static void add_remote_backlog(const struct partition *p, Weir__Position *to, int64_t from)
{
	struct remote_backlog backlog = remote_lookup_estimate_backlog(p, from);

	to->bytes += backlog.bytes;
	to->skipped = 0;
	to->has_skipped = false;
	to->next_ms = backlog.timestamp_ms;
	to->has_next_ms = to->next_ms >= 0;
}

static enum err look_at(const struct partition *p, Weir__Position *to, int64_t offset,
			int64_t now_ms)
{
	int64_t from = i64_max(offset, partition_get_start(p));
	enum err e;

	to->has_start = to->has_end = to->has_bytes = true;
	to->start = partition_get_start(p);
	to->end = p->replica.high_watermark;
	to->unstable = to->end - partition_last_stable(p);
	to->has_unstable = to->unstable > 0;
	/* A group that has yet to read hidden records is not current. */
	if (replica_hides_records(&p->replica))
		to->end = p->replica.epoch_start;
	if (offset < 0 || from >= to->end)
		return ERR_OK;
	to->bytes = plog_bytes_between(p->log, from, to->end);
	e = fill_ages(p, to, from, now_ms);
	if (from < p->replica.log_start)
		add_remote_backlog(p, to, from);
	return e;
}

static void resume_positions(struct disk_waiter *w)
{
	look_on(CONTAINER_OF(w, struct local, waiter));
}

/* False: it waits for the disk.  With a stalled disk the position has no ages. */
static bool fill_position(struct local *l, struct partition *p, Weir__Position *to)
{
	if (l->pending != to) {
		l->now_ms = env_wall_ms(l->env);
		l->offset = to->share ? locate_share_group(p, to) : to->offset;
	}
	if (look_at(p, to, l->offset, l->now_ms) != ERR_PENDING || cold_read_check_wait(p))
		return true;
	l->pending = to;
	cold_read_wait(p, &l->waiter, resume_positions);
	return false;
}

static void look(struct call *call)
{
	struct local *l = CONTAINER_OF(call, struct local, call);

	l->env = call->to->env;
	timer_init(&l->more, look_on, l);
	look_on(l);
}

static void look_on(void *arg)
{
	struct local *l = arg;

	for (int32_t i = 0; i < SLICE && l->at < l->n; i++, l->at++) {
		struct partition *p;
		struct uuid id;

		memcpy(id.b, l->v[l->at]->topic_id.data, sizeof(id.b));
		p = partition_find(l->call.to, id, l->v[l->at]->partition);
		if (p && p->state == PARTITION_OPEN && partition_refusal(p) == KERR_NONE &&
		    !fill_position(l, p, l->v[l->at]))
			return;
	}
	if (l->at < l->n)
		timer_after_ms(l->env, &l->more, l->all->pause_ms);
	else
		call_return(&l->call);
}

static void looked(struct call *call)
{
	one_less(CONTAINER_OF(call, struct local, call)->all);
}

/* ---- other brokers --------------------------------------------------------------------------- */

static bool find(void *arg, struct peer_addr *at)
{
	const struct asked *a = arg;
	const struct shard *s = a->all->q->shard;

	return broker_addr(s->broker, s->image, a->id, at);
}

static void ask_broker(struct positions *all, struct asked *a)
{
	Weir__ReadPositions ask = WEIR__READ_POSITIONS__INIT;
	Weir__Request m = WEIR__REQUEST__INIT;
	struct weir_control_request in;
	int32_t timeout_ms = positions_timeout_ms(all->q);
	uint8_t *packed;
	size_t bytes;

	ask.positions = a->v;
	ask.n_positions = (size_t)a->n;
	m.body_case = WEIR__REQUEST__BODY_READ_POSITIONS;
	m.read_positions = &ask;
	bytes = weir__request__get_packed_size(&m);
	if (bytes > REQUEST_BYTES_MAX) { /* each position of a share group repeats its name */
		list_remove(&a->node);
		return;
	}
	packed = ARENA_NEW(all->q, uint8_t, bytes);
	schema_init(&weir_control_request_schema, &in);
	in.payload = (struct str){ (const char *)packed, weir__request__pack(&m, packed) };
	a->remote = peer_client_new(all->q->shard->env,
				    &(struct peer_conf){ .broker = a->id,
							 .area = "group",
							 .name = STR("broker"),
							 .patience_ms = timeout_ms,
							 .find = find },
				    a);
	a->call = (struct peer_call){ .done = answered, .timeout_ms = timeout_ms };
	all->n_out++;
	peer_send(a->remote, &a->call, API_WEIR_CONTROL, 0, &in);
}

/* The answers are in the order of the questions. */
static void take(struct asked *a, const Weir__ReadPositions *in)
{
	for (int32_t i = 0; i < a->n && (size_t)i < in->n_positions; i++) {
		const Weir__Position *from = in->positions[i];
		Weir__Position *to = a->v[i];

		if (from->partition != to->partition || from->offset != to->offset)
			return;
		to->has_start = from->has_start;
		to->has_end = from->has_end;
		to->has_bytes = from->has_bytes;
		to->has_next_ms = from->has_next_ms;
		to->has_lately = from->has_lately;
		to->start = from->start;
		to->end = from->end;
		to->bytes = from->bytes;
		to->next_ms = from->next_ms;
		to->lately = from->lately;
		to->unstable = from->unstable;
		to->skipped = from->skipped;
		if (to->share && from->share)
			to->share = from->share;
	}
}

static void answered(struct peer_call *call, enum err e, struct reader *answer)
{
	struct asked *a = CONTAINER_OF(call, struct asked, call);
	struct arena *mem = &a->all->q->arena;
	struct weir_control_response out;
	const Weir__Response *m = NULL;

	schema_init(&weir_control_response_schema, &out);
	if (!e && !schema_decode(&weir_control_response_schema, 0, answer, mem, &out) &&
	    out.error_code == KERR_NONE)
		m = ctl_unpack(&weir__response__descriptor, mem, (const uint8_t *)out.payload.at,
			       out.payload.n);
	if (m && m->body_case == WEIR__RESPONSE__BODY_POSITIONS)
		take(a, m->positions);
	end(a);
}

/* Nobody waits for the answer any more, or must not. */
static void hurry(struct req *q)
{
	struct positions *all = q->work;
	struct asked *a;

	if (positions_must_be_whole(q)) {
		q->hurry = hurry;
		return;
	}
	all->n_out++;
	while ((a = LIST_FIRST(&all->asked, struct asked, node)))
		end(a);
	one_less(all);
}

static void end(struct asked *a)
{
	peer_client_free(a->remote);
	list_remove(&a->node);
	one_less(a->all);
}
