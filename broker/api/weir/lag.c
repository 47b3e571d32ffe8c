/* lag.c - see lag.h.
 *
 *   lag_describe -> coordinators of this broker: names, then offsets of a few groups at a time
 *   (gather) -> the partitions' leaders (positions.h) -> lag_judge -> the answer
 *
 * Monitors ask this all day, of perhaps 100,000 offsets: clients have their turn between slices,
 * and a large answer is made by a job. */
#include "broker/api/weir/lag.h"

#include "broker/api/group/group_request.h"
#include "broker/api/weir/share_positions.h"
#include "broker/client/client.h"
#include "broker/client/authz.h"
#include "broker/coord/group/lag.h"
#include "broker/coord/txn/txns.h"
#include "kafka/weir_control.h"

#define SLICE_ROWS 64
#define SLICE_GROUPS 64
#define JOB_ROWS_MIN 1000

struct work {
	struct req *q;
	const Weir__DescribeLag *in;
	struct lag_list list;
	int32_t n_coords;    /* partitions of their topic */
	int32_t rows_before; /* this slice */
	struct timer more;
	struct lag_rules rules;
	struct job job;
	bool is_filtered;   /* rows were dropped for lack of rights */
	bool is_incomplete; /* a coordinator refused */
};

static void gather(void *work);
static void refused(struct group_request *, enum kerr);
static void ask_leaders(struct work *);
static void tell(struct req *, void *arg);
static Weir__GroupLag *group_of(struct req *, struct lag_group *, struct lag_row **);
static bool is_troubled(const Weir__GroupLag *);
static void answer(struct req *, Weir__Response *);

static struct work *work_of(const struct group_request *g)
{
	return CONTAINER_OF(g->ask.out, struct work, list);
}

static void ask_coords(struct work *w, int32_t n, void (*prepare)(struct group_request *),
		       void (*then)(struct group_request *))
{
	struct group_request *g = group_request_new(w->q, n, prepare, refused);

	g->ask.in = w->in;
	g->ask.out = &w->list;
	g->then = then;
	(void)group_request_send(g, NULL);
}

static void prepare_names(struct group_request *g)
{
	g->ask.work = coord_lag_names;
	g->partition = g->i;
	if (g->q->shard->clients->is_stopping)
		g->n = g->i + 1;
}

static void named(struct group_request *g)
{
	gather(work_of(g));
}

bool lag_has_all_coordinators(const struct image *im)
{
	const struct image_topic *home = image_topic_named(im, COORD_TOPIC);

	for (int32_t i = 0; home && i < home->n_partitions; i++)
		if (!image_broker_active(im, image_partition(home, i)->leader))
			return false;
	return true;
}

enum api_ret lag_describe(struct req *q, const Weir__DescribeLag *in)
{
	const struct image_topic *t = api_topic(q, COORD_TOPIC, (struct uuid){ { 0 } });
	struct work *w = ARENA_NEW(q, struct work, 1);

	*w = (struct work){ .q = q, .in = in, .n_coords = t ? t->n_partitions : 0 };
	timer_init(&w->more, gather, w);
	for (size_t i = in->n_groups; w->n_coords > 0 && i-- > 0;) {
		struct lag_name *name = ARENA_NEW(q, struct lag_name, 1);

		name->group = (struct str){ (const char *)in->groups[i].data, in->groups[i].len };
		name->next = w->list.names;
		w->list.names = name;
	}
	ask_coords(w, in->n_groups ? 0 : w->n_coords, prepare_names, named);
	return API_WAIT;
}

static void prepare_group(struct group_request *g)
{
	struct work *w = work_of(g);
	const struct lag_name *name = w->list.names;
	const struct image_topic *home = api_topic(g->q, COORD_TOPIC, (struct uuid){ { 0 } });

	g->ask.work = coord_lag;
	g->ask.group = str_null(name->group) ? STR("") : name->group;
	g->partition = home ? coord_partition_of(g->ask.group, home) : 0;
	w->list.names = name->next;
	if (!name->next || w->list.n_rows - w->rows_before >= SLICE_ROWS ||
	    g->q->shard->clients->is_stopping)
		g->n = g->i + 1;
}

static void hurry(struct req *q)
{
	struct work *w = q->work;

	timer_clear(q->shard->env, &w->more);
	gather(w);
}

static bool is_gathered(const struct work *w)
{
	return !w->list.names || w->list.is_cut || w->q->shard->clients->is_stopping;
}

static void rest(struct group_request *g)
{
	struct work *w = work_of(g);

	if (is_gathered(w)) {
		ask_leaders(w);
		return;
	}
	w->q->work = w;
	w->q->hurry = hurry;
	timer_after_ms(w->q->shard->env, &w->more, positions_pause_ms(w->q));
}

static void gather(void *work)
{
	struct work *w = work;

	w->rows_before = w->list.n_rows;
	ask_coords(w, is_gathered(w) ? 0 : SLICE_GROUPS, prepare_group, rest);
}

/* A list of all groups is expected to lack those that other brokers coordinate. */
static void refused(struct group_request *g, enum kerr e)
{
	const struct image_topic *home = api_topic(g->q, COORD_TOPIC, (struct uuid){ { 0 } });
	const struct image_partition *p = home ? image_partition(home, g->partition) : NULL;

	(void)e;
	if (g->prepare == prepare_group || (p && p->leader == g->q->shard->broker->conf->node_id))
		work_of(g)->is_incomplete = true;
}

/* Before anything is added up. */
static void drop_hidden(const struct req *q, struct lag_list *l)
{
	struct lag_row **at = &l->rows;

	while (*at) {
		if (authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of((*at)->said.topic))) {
			at = &(*at)->next;
			continue;
		}
		*at = (*at)->next;
		l->n_rows--;
	}
}

static void ask_leaders(struct work *w)
{
	struct position *v = ARENA_NEW(w->q, struct position, w->list.n_rows);
	int32_t n = 0, n_all = w->list.n_rows;

	if (authz_applies(w->q))
		drop_hidden(w->q, &w->list);
	w->is_filtered = w->list.n_rows < n_all;
	for (struct lag_row *r = w->list.rows; r; r = r->next) {
		r->at.topic_id.data = r->topic_id.b;
		v[n++] = (struct position){ &r->at, r->leader };
	}
	share_positions_read(w->q, v, n, tell, w);
}

/* Any thread: it touches nothing but the request's memory. */
static void judge(struct job *job)
{
	struct work *w = CONTAINER_OF(job, struct work, job);
	struct req *q = w->q;
	Weir__GroupLags out = WEIR__GROUP_LAGS__INIT;
	Weir__Response m = WEIR__RESPONSE__INIT;
	struct lag_row *rows = w->list.rows;

	for (struct lag_row *r = rows; r; r = r->next)
		lag_judge(r, &w->rules);
	out.groups = ARENA_NEW(q, Weir__GroupLag *, w->list.n_groups);
	out.has_is_cut = out.is_cut = w->list.is_cut;
	out.has_is_filtered = out.is_filtered = w->is_filtered;
	out.has_is_incomplete = out.is_incomplete = w->is_incomplete;
	for (struct lag_group *g = w->list.groups; g; g = g->next) {
		Weir__GroupLag *said = group_of(q, g, &rows);

		if (w->in->only_troubled || w->in->only_sums)
			said->n_partitions = 0;
		if (!w->in->only_troubled || is_troubled(said))
			out.groups[out.n_groups++] = said;
	}
	m.body_case = WEIR__RESPONSE__BODY_GROUP_LAGS;
	m.group_lags = &out;
	answer(q, &m);
}

static void judged(struct job *job)
{
	req_done(CONTAINER_OF(job, struct work, job)->q);
}

static void tell(struct req *q, void *arg)
{
	struct work *w = arg;

	w->rules = (struct lag_rules){ .now_ms = env_wall_ms(q->shard->env),
				       .stuck_ms = q->shard->broker->conf->group_stuck_ms };
	w->rules.has_transactions = api_topic(q, TXN_TOPIC, (struct uuid){ { 0 } }) != NULL;
	w->job = (struct job){ .work = judge,
			       .done = judged,
			       .priority = q->client ? JOB_URGENT : JOB_BACKGROUND };
	if (w->list.n_rows >= JOB_ROWS_MIN && !q->shard->clients->is_stopping) {
		env_submit(q->shard->env, &w->job);
		return;
	}
	judge(&w->job);
	req_done(q);
}

/* Its rows are the next ones of the list. */
static Weir__GroupLag *group_of(struct req *q, struct lag_group *g, struct lag_row **rows)
{
	int32_t n = 0;

	for (const struct lag_row *r = *rows; r && r->group == g; r = r->next)
		n++;
	g->said.partitions = ARENA_NEW(q, Weir__PartitionLag *, n);
	for (; *rows && (*rows)->group == g; *rows = (*rows)->next)
		g->said.partitions[g->said.n_partitions++] = &(*rows)->said;
	return &g->said;
}

static bool is_troubled(const Weir__GroupLag *g)
{
	return g->status == WEIR__LAG_STATUS__LAG_STUCK || g->has_expires_in_ms ||
	       g->n_awaited > 0 || g->deleted_records > 0;
}

static void answer(struct req *q, Weir__Response *m)
{
	struct weir_control_response *out = q->out;
	Weir__Status ok = WEIR__STATUS__INIT;
	uint8_t *packed;

	m->status = &ok;
	packed = ARENA_NEW(q, uint8_t, weir__response__get_packed_size(m));
	out->payload = (struct str){ (const char *)packed, weir__response__pack(m, packed) };
}

/* ---- asked by another broker ----------------------------------------------------------------- */

static void tell_positions(struct req *q, void *arg)
{
	Weir__Response m = WEIR__RESPONSE__INIT;

	m.body_case = WEIR__RESPONSE__BODY_POSITIONS;
	m.positions = arg;
	answer(q, &m);
	req_done(q);
}

enum api_ret lag_positions(struct req *q, const Weir__ReadPositions *in)
{
	struct position *v = ARENA_NEW(q, struct position, in->n_positions);
	Weir__ReadPositions *out = ARENA_NEW(q, Weir__ReadPositions, 1);
	int32_t n = 0;

	*out = *in;
	for (size_t i = 0; i < in->n_positions; i++)
		if (in->positions[i]->topic_id.len == sizeof(struct uuid) &&
		    in->positions[i]->partition >= 0)
			v[n++] = (struct position){ in->positions[i], -1 };
	positions_ask(q, v, n, true, tell_positions, out);
	return API_WAIT;
}
