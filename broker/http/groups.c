/* groups.c - see groups.h.
 *
 *   /metrics     on_timer -> lag_describe -> keep -> a job writes the samples -> groups_last
 *   /v1/groups   groups_answer -> every broker (with ACLs, ListGroups first) -> fill_groups */
#include "broker/http/groups.h"

#include "broker/api/weir/lag.h"
#include "broker/client/authz.h"
#include "broker/http/share_metrics.h"
#include "common/meta/share_counts.h"
#include "common/web/prom.h"
#include "kafka/apis.h"
#include "kafka/list_groups.h"
#include "kafka/weir_control.h"

/* Between two looks.  Each offset costs a read of its log, so the rest grows with the answer: about
 * 1 % of a core, up to 100,000 offsets. */
#define REST_MS_MIN 5000
#define REST_MS_MAX 30000
#define BYTES_PER_REST_MS 150
#define WANTED_MS 360000 /* after the last scrape; Prometheus forgets a sample in five minutes */
#define LIST_VERSION 3
#define UNPACKED_BYTES_MAX ((size_t)512 << 20)

struct groups {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	struct buf *packed, *samples; /* of the last look */
	struct job job;
	struct job_text paper;
	struct share_totals share_totals; /* the job's while it runs */
	int64_t wanted_ms;
	bool is_asking, is_stopping;
};

/* ---- this broker's own groups ---------------------------------------------------------------- */

static void put_families(struct writer *, const struct buf *packed, struct share_totals *);

static void fill_samples(void *arg, struct writer *w)
{
	struct groups *g = arg;

	put_families(w, g->packed, &g->share_totals);
}

static void write_samples(struct job *job)
{
	struct groups *g = CONTAINER_OF(job, struct groups, job);

	job_text_write(&g->paper, fill_samples, g);
}

static void written(struct job *job)
{
	struct groups *g = CONTAINER_OF(job, struct groups, job);
	const struct buf *text = g->paper.text;

	buf_put(g->samples);
	g->samples = text ? job_text_copy(g->env->bufs, text->at, text->len) : NULL;
	job_text_fini(&g->paper);
	g->is_asking = false;
	if (!g->is_stopping)
		timer_after_ms(g->env, &g->timer,
			       i64_min(i64_max(g->packed->len / BYTES_PER_REST_MS, REST_MS_MIN),
				       REST_MS_MAX));
}

static void keep(struct req *q)
{
	const struct weir_control_response *out = q->out;
	struct groups *g = q->in;

	if (g->is_stopping)
		return;
	buf_put(g->packed);
	g->packed = job_text_copy(g->env->bufs, out->payload.at, out->payload.n);
	g->job = (struct job){ .work = write_samples, .done = written, .priority = JOB_BACKGROUND };
	env_submit(g->env, &g->job);
}

static void forget(struct groups *g)
{
	buf_put(g->packed);
	buf_put(g->samples);
	g->packed = g->samples = NULL;
	share_totals_clear(&g->share_totals);
}

static void on_timer(void *arg)
{
	static const Weir__DescribeLag all = WEIR__DESCRIBE_LAG__INIT;
	struct groups *g = arg;
	struct req *q;

	if (env_mono_ms(g->env) - g->wanted_ms > WANTED_MS) {
		forget(g);
		return;
	}
	g->is_asking = true;
	q = req_own(g->broker->shards[0], keep);
	q->in = g;
	q->out = ARENA_NEW(q, struct weir_control_response, 1);
	if (!q->image || lag_describe(q, &all) == API_DONE)
		req_done(q);
}

struct groups *groups_new(struct broker *b)
{
	struct groups *g = mem_alloc(sizeof(*g));

	g->broker = b;
	g->env = b->shards[0]->env;
	timer_init(&g->timer, on_timer, g);
	share_totals_init(&g->share_totals, prng_u64(&g->env->prng));
	return g;
}

void groups_stop(struct groups *g)
{
	g->is_stopping = true;
	timer_clear(g->env, &g->timer);
}

void groups_free(struct groups *g)
{
	forget(g);
	mem_free(g);
}

struct buf *groups_last(struct groups *g, bool is_detailed)
{
	struct buf *last = is_detailed ? g->packed : g->samples;

	g->wanted_ms = env_mono_ms(g->env);
	if (!g->is_stopping && !g->is_asking && !g->timer.set)
		timer_after_ms(g->env, &g->timer, 0);
	return last ? buf_get(last) : NULL;
}

/* ---- metrics --------------------------------------------------------------------------------- */

static struct str name_of(const Weir__GroupLag *g)
{
	return g->group.len ? (struct str){ (const char *)g->group.data, g->group.len } : STR("");
}

static const Weir__GroupLags *unpack(struct arena *mem, const uint8_t *at, size_t n)
{
	const Weir__Response *m = n ? ctl_unpack(&weir__response__descriptor, mem, at, n) : NULL;

	return m && m->body_case == WEIR__RESPONSE__BODY_GROUP_LAGS ? m->group_lags : NULL;
}

/* Which number a family shows of a partition; false: it is not known. */
static bool value_of(const Weir__PartitionLag *p, bool is_lag, int64_t *v)
{
	*v = is_lag ? p->records : p->committed;
	return is_lag ? p->has_records : p->committed >= 0;
}

/* Partitions of one topic stand one after the other. */
static void put_sums(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	for (size_t i = 0, first = 0; i < g->n_partitions; first = i) {
		const char *topic = g->partitions[first]->topic;
		int64_t sum = 0, v, n = 0;

		for (; i < g->n_partitions && strcmp(g->partitions[i]->topic, topic) == 0; i++)
			if (value_of(g->partitions[i], is_lag, &v)) {
				sum += v;
				n++;
			}
		if (n > 0)
			prom_sample(w, name,
				    PROM_LABELS({ .name = "consumergroup", .text = name_of(g) },
						{ .name = "topic", .text = str_of(topic) }),
				    sum);
	}
}

static void put_each(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	int64_t v;

	for (size_t i = 0; i < g->n_partitions; i++) {
		const Weir__PartitionLag *p = g->partitions[i];

		if (value_of(p, is_lag, &v))
			prom_sample(w, name,
				    PROM_LABELS({ .name = "consumergroup", .text = name_of(g) },
						{ .name = "topic", .text = str_of(p->topic) },
						{ .name = "partition", .number = p->partition }),
				    v);
	}
}

static void put_members(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	(void)is_lag;
	prom_sample(w, name, PROM_LABELS({ .name = "consumergroup", .text = name_of(g) }),
		    g->members);
}

static void put_seconds(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	(void)is_lag;
	if (g->has_age_ms)
		prom_seconds(w, name, PROM_LABELS({ .name = "consumergroup", .text = name_of(g) }),
			     g->age_ms * 1000);
}

static void put_stuck(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	(void)is_lag;
	prom_sample(w, name, PROM_LABELS({ .name = "consumergroup", .text = name_of(g) }),
		    g->status == WEIR__LAG_STATUS__LAG_STUCK);
}

static void put_deleted(struct writer *w, const char *name, const Weir__GroupLag *g, bool is_lag)
{
	(void)is_lag;
	if (g->has_deleted_records)
		prom_sample(w, name, PROM_LABELS({ .name = "consumergroup", .text = name_of(g) }),
			    g->deleted_records);
}

/* Without totals it writes the samples by partition, which have no counters. */
static void put_families(struct writer *w, const struct buf *packed, struct share_totals *totals)
{
	static const struct {
		const char *name, *help;
		void (*put)(struct writer *, const char *name, const Weir__GroupLag *, bool is_lag);
		bool is_lag, is_detailed;
	} families[] = {
		{ "kafka_consumergroup_members", "Members of each group.", put_members, false,
		  false },
		{ "kafka_consumergroup_lag_sum", "Records that a group has yet to read.", put_sums,
		  true, false },
		{ "kafka_consumergroup_current_offset_sum", "Sum of a group's committed offsets.",
		  put_sums, false, false },
		{ "weir_consumergroup_lag_seconds", "Age of the oldest record yet to be read.",
		  put_seconds, true, false },
		{ "weir_consumergroup_stuck",
		  "1 if the group has lag and members, but has not committed for group.stuck.ms.",
		  put_stuck, true, false },
		{ "weir_consumergroup_deleted_records",
		  "Records that were deleted before the group read them.", put_deleted, true,
		  false },
		{ "kafka_consumergroup_lag", "Records that a group has yet to read.", put_each,
		  true, true },
		{ "kafka_consumergroup_current_offset", "Committed offsets.", put_each, false,
		  true },
	};
	bool is_detailed = !totals;
	const Weir__GroupLags *m;
	struct arena mem;

	arena_init(&mem, UNPACKED_BYTES_MAX);
	m = packed ? unpack(&mem, packed->at, packed->len) : NULL;
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		if (families[f].is_detailed != is_detailed)
			continue;
		prom_family(w, families[f].name, "gauge", families[f].help);
		for (size_t i = 0; m && i < m->n_groups; i++)
			if (!m->groups[i]->share)
				families[f].put(w, families[f].name, m->groups[i],
						families[f].is_lag);
	}
	if (m && totals)
		share_totals_advance(totals, m);
	share_metrics_write(w, m, is_detailed);
	arena_fini(&mem);
}

void groups_detail(struct writer *w, const struct buf *last)
{
	put_families(w, last, NULL);
}

/* ---- all groups, now ------------------------------------------------------------------------- */

struct group_list {
	struct web_call **calls; /* one for each broker: of ListGroups, then of the lag */
	struct str topic;        /* only the groups that read it; empty: all */
	bool is_whole;
};

struct web_call *groups_call_lag(struct web_request *v, int32_t broker, Weir__DescribeLag *what)
{
	Weir__Request m = WEIR__REQUEST__INIT;
	struct weir_control_request in;
	char *packed;

	m.body_case = WEIR__REQUEST__BODY_DESCRIBE_LAG;
	m.describe_lag = what;
	packed = arena_must(&v->ask->mem, weir__request__get_packed_size(&m));
	schema_init(&weir_control_request_schema, &in);
	in.payload = (struct str){ packed, weir__request__pack(&m, (uint8_t *)packed) };
	return web_call_broker(v, broker, API_WEIR_CONTROL, 0, &in);
}

const Weir__GroupLags *groups_read_lag(struct web_request *v, const struct web_call *call)
{
	const struct weir_control_response *out = call->response;

	return out ? unpack(&v->ask->mem, (const uint8_t *)out->payload.at, out->payload.n) : NULL;
}

const char *groups_status_name(Weir__LagStatus status)
{
	static const char *const names[] = { "unknown", "current", "lagging", "stopped", "stuck" };

	return names[(size_t)status < ARRAY_LEN(names) ? (size_t)status : 0];
}

void groups_put_share(struct json *j, Weir__ShareProgress *p)
{
	if (!p)
		return;
	json_bool(j, "share", true);
	for (enum share_count c = 0; p->is_counted && c < SHARE_COUNTS; c++)
		json_i64(j, share_count_key(c), *share_count_at(p, c));
}

void groups_put_summary(struct json *j, const Weir__GroupLag *g, int32_t coordinator)
{
	json_str(j, "group", name_of(g));
	json_str(j, "state", str_of(g->state));
	json_i64(j, "members", g->members);
	json_str(j, "status", str_of(groups_status_name(g->status)));
	json_i64(j, "coordinator", coordinator);
	if (g->has_records)
		json_i64(j, "lag", g->records);
	if (g->has_without_end)
		json_i64(j, "without_end", g->without_end);
	if (g->has_deleted_records)
		json_i64(j, "deleted_records", g->deleted_records);
	if (g->has_age_ms)
		json_i64(j, "age_ms", g->age_ms);
	groups_put_share(j, g->share);
}

/* Replaces the group's sums by those of one topic.  False: it does not read that topic. */
static bool narrow_to_topic(Weir__GroupLag *g, struct str topic)
{
	Weir__GroupLag sums = {
		.group = g->group, .state = g->state, .members = g->members, .share = g->share
	};
	bool reads_topic = false;

	for (size_t i = 0; i < g->n_partitions; i++) {
		const Weir__PartitionLag *p = g->partitions[i];

		if (!str_eq(str_of(p->topic), topic))
			continue;
		reads_topic = true;
		sums.status = p->status > sums.status ? p->status : sums.status;
		sums.has_records |= p->has_records;
		sums.records += p->records;
		sums.has_deleted_records |= p->has_deleted_records;
		sums.deleted_records += p->deleted_records;
		sums.has_age_ms |= p->has_age_ms;
		sums.age_ms = i64_max(sums.age_ms, p->age_ms);
		sums.without_end += (!p->has_end && p->committed >= 0) ||
				    (p->share && p->share->state_epoch < 0);
	}
	sums.has_without_end = sums.without_end > 0;
	if (sums.share) /* its counts are of all topics */
		sums.share->is_counted = false;
	*g = sums;
	return reads_topic;
}

static void fill_groups(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	const struct group_list *all = v->work;
	struct json j = { .w = w };
	bool is_whole = all->is_whole, is_filtered = false;

	json_object(&j, NULL);
	json_array(&j, "groups");
	for (struct web_call **call = all->calls; *call; call++) {
		const Weir__GroupLags *m = groups_read_lag(v, *call);

		is_whole &= m && !m->is_cut && !m->is_incomplete;
		is_filtered |= m && m->is_filtered && all->topic.n == 0;
		for (size_t i = 0; m && i < m->n_groups; i++) {
			if (all->topic.n > 0 && !narrow_to_topic(m->groups[i], all->topic))
				continue;
			json_object(&j, NULL);
			groups_put_summary(&j, m->groups[i], (*call)->broker);
			json_close(&j);
		}
	}
	json_close(&j);
	json_bool(&j, "whole", is_whole);
	json_bool(&j, "filtered", is_filtered);
	json_close(&j);
}

static void on_lag(struct web_request *v)
{
	http_reply_long(v->ask, JSON_TYPE, fill_groups, v);
}

/* Asks for the sums of the listed groups; without a list, of all that the broker coordinates. */
static struct web_call *call_sums(struct web_request *v, int32_t broker,
				  const struct list_groups_response *listed)
{
	Weir__DescribeLag what = WEIR__DESCRIBE_LAG__INIT;
	const struct group_list *all = v->work;

	what.has_only_sums = what.only_sums = all->topic.n == 0;
	what.n_groups = listed ? (size_t)listed->n_groups : 0;
	what.groups = arena_must(&v->ask->mem, (what.n_groups + 1) * sizeof(*what.groups));
	for (size_t i = 0; i < what.n_groups; i++) {
		struct str name = listed->groups[i].group_id;

		what.groups[i] = (ProtobufCBinaryData){ name.n, (uint8_t *)(uintptr_t)name.at };
	}
	return groups_call_lag(v, broker, &what);
}

static void on_listed(struct web_request *v)
{
	struct group_list *all = v->work;
	int32_t n = 0;

	for (struct web_call **call = all->calls; *call; call++) {
		const struct list_groups_response *out = (*call)->response;

		all->is_whole &= out && out->error_code == KERR_NONE;
		if (out && out->n_groups > 0)
			all->calls[n++] = call_sums(v, (*call)->broker, out);
	}
	all->calls[n] = NULL;
	web_await_calls(v, on_lag);
}

void groups_answer(struct web_request *v)
{
	struct group_list *all = v->work = WEB_REQUEST_NEW(v, struct group_list);
	const struct image *im = v->q->image;
	bool sees_all = authz_allows(v->q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER);

	all->topic = http_text(&v->ask->mem, v->ask->request.query, "topic");
	if (all->topic.n > 0 && !web_request_topic(v, ACL_DESCRIBE))
		return;
	all->is_whole = lag_has_all_coordinators(im);
	if (sees_all) {
		all->calls =
			arena_must(&v->ask->mem, ((size_t)im->n_brokers + 1) * sizeof(*all->calls));
		for (int32_t i = 0, n = 0; i < im->n_brokers; i++)
			if (image_broker_active(im, im->brokers[i]->id))
				all->calls[n++] = call_sums(v, im->brokers[i]->id, NULL);
	} else {
		all->calls = web_call_brokers(v, API_LIST_GROUPS, LIST_VERSION,
					      WEB_SCHEMA_NEW(v, list_groups_request, 1));
	}
	if (!all->calls[0])
		http_say(v->ask, 503, "no broker is in service: weir brokers list");
	else
		web_await_calls(v, sees_all ? on_lag : on_listed);
}
