/* shares_stored.c - checks each committed record of __share_group_state and of the dead-letter
 * topic: a record is finished, or gets a dead letter, only for a reason. */
#include <stdio.h>

#include "common/base/text.h"
#include "common/wire/schema.h"
#include "kafka/share_snapshot_record.h"
#include "kafka/share_update_record.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/check/shares.h"
#include "tests/sim/workload/table.h"

#define STATE_BYTES_MAX ((size_t)1 << 20)

enum { TYPE_SNAPSHOT, TYPE_UPDATE };

static struct sim_topic *get_topic(const struct sim_share_partition *p)
{
	return &p->group->cluster->topic[p->topic];
}

static struct sim_share_group *find_group(const struct cluster *c, struct str name)
{
	for (int i = 0; i < c->n_share_groups; i++)
		if (str_eq(name, str_of(c->share_group[i]->name)))
			return c->share_group[i];
	story_fail(EXIT_SAFETY, "a stored record names the share group %.*s", (int)name.n, name.at);
}

bool sim_share_may_lag(const struct cluster *c, const char *name)
{
	const struct sim_topic *t = cluster_find_topic(c, str_of(name));

	for (int i = 0; i < t->n_partitions; i++)
		if (t->truth[i].may_lag)
			return true;
	return false;
}

/* ---- finished records ------------------------------------------------------------------------ */

static bool is_aborted(const struct truth *truth, const struct fact *f)
{
	return f->txn >= 0 && truth->txns[f->txn].marker >= 0 && !truth->txns[f->txn].is_committed;
}

/* True if the offset certainly has a record that the group must process. */
static bool is_owed(const struct sim_share_partition *p, int64_t offset)
{
	const struct cluster *c = p->group->cluster;
	const struct truth *truth = &get_topic(p)->truth[p->number];
	const struct fact *f;

	if (offset < truth->highest_start || truth->may_lag)
		return false;
	if (truth->is_unclean) /* the truth cannot tell which offsets have such a record */
		return !is_table(c, get_topic(p)) && c->n_ids_of_txns == 0;
	if (offset >= truth->n)
		return true;
	f = truth_at(truth, offset);
	if (f->base_offset == UNSEEN || f->is_marker ||
	    (p->group->o.is_read_committed && is_aborted(truth, f)))
		return false;
	return !is_table(c, get_topic(p)) ||
	       !(table_is_tombstone(f->value) || table_is_void(c, truth, offset));
}

static void add_doubt(const struct sim_share_partition *p, int64_t offset, bool lacks_dead_letter)
{
	struct sim_share_group *g = p->group;

	g->doubts = mem_grow(g->doubts, sizeof(*g->doubts) * (size_t)(g->n_doubts + 1));
	g->doubts[g->n_doubts++] =
		(struct sim_share_doubt){ .partition = p,
					  .topic_id = p->topic_id,
					  .offset = offset,
					  .at_us = g->cluster->world->now_us,
					  .round = p->n_rounds,
					  .lacks_dead_letter = lacks_dead_letter };
}

no_return static void report_missing_dead_letter(const struct sim_share_partition *p,
						 int64_t offset, const struct sim_share_record *r)
{
	bool is_given_up = r->is_rejected || r->delivery_count >= p->group->o.deliveries_max;

	rule_broken(
		is_given_up ? 86 : 82,
		"%s: offset %lld of %s-%d is finished after %d deliveries, without an accept or "
		"a dead letter",
		p->group->name, (long long)offset, get_topic(p)->name, p->number,
		r->delivery_count);
}

static void finish_record(struct sim_share_partition *p, int64_t offset, struct sim_share_record *r)
{
	const struct sim_share_group *g = p->group;

	r->is_finished = true;
	if (r->n_accepts > 0 || r->has_dead_letter || (offset < p->first && !r->is_delivered))
		return;
	if (!r->needs_dead_letter && !is_owed(p, offset))
		return;
	if (g->o.has_dead_letters && !sim_share_may_lag(g->cluster, SIM_DEAD_LETTER_TOPIC))
		report_missing_dead_letter(p, offset, r);
	if (g->o.has_dead_letters || !r->is_rejected)
		add_doubt(p, offset, g->o.has_dead_letters);
}

static void finish_range(struct sim_share_partition *p, int64_t first, int64_t end)
{
	if (sim_share_had_unclean_election(p))
		return;
	for (int64_t offset = i64_max(first, p->base); offset < end; offset++) {
		struct sim_share_record *r = sim_share_find_record(p, offset);

		if (!r)
			rule_broken(82, "%s: %s-%d is finished up to %lld, far beyond its end",
				    p->group->name, get_topic(p)->name, p->number, (long long)end);
		if (!r->is_finished)
			finish_record(p, offset, r);
	}
}

/* ---- __share_group_state --------------------------------------------------------------------- */

static void begin_round(struct sim_share_partition *p, int64_t first, const char *cause)
{
	const struct cluster *c = p->group->cluster;
	bool keeps_acks = sim_share_may_lag(c, SIM_SHARE_STATE_TOPIC);

	if (p->is_initialized && p->n_resets > 0)
		p->n_resets--;
	else if (p->has_deliveries && !get_topic(p)->may_go && !sim_share_had_unclean_election(p))
		rule_broken(84, "%s: the state of %s-%d is %s without a reset", p->group->name,
			    get_topic(p)->name, p->number, cause);
	for (int64_t i = 0; i < p->n_records; i++) {
		struct sim_share_record *r = &p->records[i];

		*r = (struct sim_share_record){ .delivery_count = r->delivery_count,
						.n_accepts = keeps_acks ? r->n_accepts : 0,
						.is_rejected = keeps_acks && r->is_rejected };
	}
	p->n_rounds++;
	p->round_us = c->world->now_us;
	p->has_deliveries = false;
	p->first = p->start = first;
}

static void store_start(struct sim_share_partition *p, int64_t start)
{
	if (start <= p->start)
		return;
	if (p->first < 0 && p->group->o.starts_at_latest)
		p->first = start;
	finish_range(p, p->start, start);
	p->start = start;
}

static void store_range(struct sim_share_partition *p, struct state_range range)
{
	if (range.delivery_count > p->group->o.deliveries_max)
		rule_broken(85, "%s: offset %lld of %s-%d is stored with the count %d",
			    p->group->name, (long long)range.first, get_topic(p)->name, p->number,
			    range.delivery_count);
	if (record_state_is_final(range.state))
		finish_range(p, range.first, range.last + 1);
}

static void store_snapshot(struct sim_share_partition *p,
			   const struct share_snapshot_record_value *v)
{
	if (!p->is_initialized || v->state_epoch != p->state_epoch || v->start_offset < p->start)
		begin_round(p, v->start_offset, "initialized again");
	p->is_initialized = true;
	p->state_epoch = v->state_epoch;
	store_start(p, v->start_offset);
	for (int32_t i = 0; i < v->n_state_batches; i++) {
		const struct share_snapshot_record_value_batch *b = &v->state_batches[i];

		store_range(p, (struct state_range){ b->first_offset, b->last_offset,
						     (enum record_state)b->delivery_state,
						     b->delivery_count });
	}
}

static void store_update(struct sim_share_partition *p, const struct share_update_record_value *v)
{
	store_start(p, v->start_offset);
	for (int32_t i = 0; i < v->n_state_batches; i++) {
		const struct share_update_record_value_batch *b = &v->state_batches[i];

		store_range(p, (struct state_range){ b->first_offset, b->last_offset,
						     (enum record_state)b->delivery_state,
						     b->delivery_count });
	}
}

static void store_value(struct sim_share_partition *p, int type, struct str bytes)
{
	struct share_snapshot_record_value snapshot;
	struct share_update_record_value update;
	struct reader value;
	struct arena arena;

	arena_init(&arena, STATE_BYTES_MAX);
	reader_init(&value, bytes.at, bytes.n);
	if (reader_i16(&value) != 0)
		story_fail(EXIT_SAFETY, "the value of a share partition's state has a new version");
	if (type == TYPE_SNAPSHOT &&
	    !schema_decode(&share_snapshot_record_value_schema, 0, &value, &arena, &snapshot))
		store_snapshot(p, &snapshot);
	else if (type == TYPE_UPDATE &&
		 !schema_decode(&share_update_record_value_schema, 0, &value, &arena, &update))
		store_update(p, &update);
	else
		story_fail(EXIT_SAFETY, "the value of a share partition's state is malformed");
	arena_fini(&arena);
}

static void check_state_record(struct cluster *c, const struct record *r)
{
	struct share_snapshot_record_key key; /* an update has the same fields */
	struct sim_share_partition *p;
	struct sim_share_group *g;
	struct reader reader;
	int type;

	reader_init(&reader, r->key.at, r->key.n);
	type = reader_i16(&reader);
	if (schema_decode(&share_snapshot_record_key_schema, 0, &reader, NULL, &key))
		story_fail(EXIT_SAFETY, "the key of a share partition's state is malformed");
	g = find_group(c, key.group_id);
	sim_share_poll_lost_fetches(g);
	p = sim_share_find(g, key.topic_id, key.partition);
	if (p && !str_null(r->value)) {
		store_value(p, type, r->value);
	} else if (p && p->is_initialized) {
		begin_round(p, -1, "deleted");
		p->is_initialized = false;
	}
}

struct sim_topic *sim_share_add_state_topic(struct cluster *c, int n_partitions, int min_isr)
{
	struct sim_topic *t =
		cluster_internal_topic(c, SIM_SHARE_STATE_TOPIC, n_partitions, min_isr);

	t->on_committed = check_state_record;
	return t;
}

/* ---- dead letters ---------------------------------------------------------------------------- */

static struct str read_header(const struct record *r, const char *name)
{
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, r);
	while (header_walk_next(&walk, &key, &value))
		if (str_eq(key, str_of(name)))
			return value;
	rule_broken(86, "the dead letter at %lld lacks the header %s", (long long)r->offset, name);
}

static int64_t read_number(const struct record *r, const char *name)
{
	int64_t n;

	if (parse_i64(read_header(r, name), &n))
		rule_broken(86, "the dead letter at %lld has no number in the header %s",
			    (long long)r->offset, name);
	return n;
}

static void check_copy(const struct sim_share_partition *p, int64_t offset,
		       const struct record *letter)
{
	const struct truth *truth = &get_topic(p)->truth[p->number];
	const struct fact *f;

	if (truth->is_unclean || offset < truth->base || offset >= truth->n ||
	    str_null(letter->value))
		return;
	f = truth_at(truth, offset);
	if (f->base_offset != UNSEEN && f->value != cluster_value(letter))
		rule_broken(86, "%s: the dead letter of offset %lld of %s-%d has another value",
			    p->group->name, (long long)offset, get_topic(p)->name, p->number);
	if (p->group->o.is_read_committed && !f->is_marker && is_aborted(truth, f))
		rule_broken(87, "%s: offset %lld of %s-%d is aborted, and has a dead letter",
			    p->group->name, (long long)offset, get_topic(p)->name, p->number);
}

static void check_dead_letter(struct cluster *c, const struct record *letter)
{
	struct sim_share_group *g = find_group(c, read_header(letter, "__dlq.errors.group"));
	const struct sim_topic *t =
		cluster_find_topic(c, read_header(letter, "__dlq.errors.topic"));
	int64_t offset = read_number(letter, "__dlq.errors.offset");
	struct sim_share_partition *p;
	struct sim_share_record *r;

	if (!t)
		rule_broken(86, "the dead letter at %lld names no topic",
			    (long long)letter->offset);
	p = sim_share_find(g, t->id, (int32_t)read_number(letter, "__dlq.errors.partition"));
	r = sim_share_find_record(p, offset);
	g->n_dead_letters++;
	g->n_dead_copies += !str_null(letter->value);
	if (!r)
		return;
	r->has_dead_letter = true;
	if (t->past) /* it may be of an earlier topic of that name */
		return;
	check_copy(p, offset, letter);
	if (!r->is_rejected && p->n_rounds == 1 && !sim_share_had_unclean_election(p))
		add_doubt(p, offset, false);
}

struct sim_topic *sim_share_add_dead_letter_topic(struct cluster *c, int n_partitions, int rf,
						  int min_isr)
{
	static const char *const conf[] = { "errors.deadletterqueue.group.enable=true", NULL };
	struct sim_topic *t =
		cluster_internal_topic(c, SIM_DEAD_LETTER_TOPIC, n_partitions, min_isr);

	t->rf = rf;
	t->conf = conf;
	t->on_committed = check_dead_letter;
	return t;
}

/* ---- the end --------------------------------------------------------------------------------- */

static bool is_partition_done(const struct sim_share_partition *p)
{
	const struct truth *truth = &get_topic(p)->truth[p->number];

	if (!p->is_initialized)
		return false;
	for (int64_t offset = i64_max(p->start, truth->log_start); offset < truth->n; offset++)
		if (is_owed(p, offset) || (truth->is_unclean && offset >= p->start))
			return false;
	return true;
}

bool sim_share_is_done(struct sim_share_group *g, char *why, size_t cap)
{
	const struct cluster *c = g->cluster;

	for (const struct sim_topic *t = c->topic; t < c->topic + c->n_topics; t++)
		for (int i = 0; !t->is_internal && i < t->n_partitions; i++) {
			const struct sim_share_partition *p = sim_share_find(g, t->id, i);

			if (p && is_partition_done(p))
				continue;
			snprintf(why, cap, "rule 88, %s: %s has finished %s-%d up to %lld of %lld",
				 rule_find(88)->text, g->name, t->name, i,
				 p ? (long long)p->start : -1, (long long)t->truth[i].n);
			return false;
		}
	return true;
}

static int count_unseen_deliveries(const struct sim_share_doubt *d)
{
	const struct sim_share_partition *p = d->partition;
	int n = 0;

	for (int k = 0; k < p->group->n_lost; k++) {
		const struct sim_lost_fetch *f = &p->group->lost[k];

		n += f->request.use[p->topic][p->number].is_in_session &&
		     f->request.sent_us <= d->at_us &&
		     (f->over_us == 0 || d->offset < f->end[p->topic][p->number]);
	}
	return n;
}

static void resolve_doubt(const struct sim_share_doubt *d)
{
	const struct sim_share_partition *p = d->partition;
	const struct sim_share_record *r;
	int n_unseen;

	if (!uuid_eq(p->topic_id, d->topic_id))
		return;
	r = &p->records[d->offset - p->base];
	if (d->lacks_dead_letter) {
		if (!r->has_dead_letter && d->round == p->n_rounds)
			report_missing_dead_letter(p, d->offset, r);
		return;
	}
	n_unseen = count_unseen_deliveries(d);
	if (r->delivery_count + n_unseen < p->group->o.deliveries_max)
		rule_broken(82,
			    "%s: offset %lld of %s-%d was given up at %lld ms, after %d deliveries "
			    "and %d fetches without a response; the limit is %d",
			    p->group->name, (long long)d->offset, get_topic(p)->name, p->number,
			    (long long)d->at_us / 1000, r->delivery_count, n_unseen,
			    p->group->o.deliveries_max);
}

void sim_shares_check_end(struct cluster *c)
{
	for (int i = 0; i < c->n_share_groups; i++) {
		const struct sim_share_group *g = c->share_group[i];

		for (int k = 0; k < g->n_doubts; k++)
			resolve_doubt(&g->doubts[k]);
		story_tell(c->world,
			   "---- %s: %lld deliveries, %lld confirmed, %lld dead letters ----",
			   g->name, (long long)g->n_deliveries, (long long)g->n_confirmed,
			   (long long)g->n_dead_letters);
	}
}
