/* check_health.c - compares what health said with what the clients experienced.
 *
 * Each kind of evidence becomes a list of time spans, and an anomaly is a long overlap of all of
 * them.  Missing evidence ends a span, so a starved sampler or workload proves nothing. */
#include "controller/cli/chaos/check/check_priv.h"

#define OUTAGE_US 10000000
#define PROMPT_US 100000
#define ALIVE_GAP_US 3000000 /* the workload reports once a second */
#define RETRY_GAP_US 3000000 /* between two attempts of a client that is still trying */

/* Lists of spans have the start as their key. */
struct span {
	int64_t from_us, to_us;
	const struct check_role *role;           /* that waited */
	const struct check_partition *partition; /* for which it waited */
	const struct check_sample *sample;       /* the last one */
};

struct check_sample {
	int64_t began_us, at_us;
	enum history_outcome outcome;
	int32_t line;
	const char *text;
};

/* The operations of one kind on one partition. */
struct attempts {
	const struct check_partition *partition;
	struct check_list successes; /* only keys: their times */
	struct check_list waits;     /* struct span */
	const struct check_role *last_role;
	bool has_two_roles; /* in all partitions so far */
};

void check_health_add_sample(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_sample *s = arena_must(&c->mem, sizeof *s);

	*s = (struct check_sample){ i64_min(e->began_us ? e->began_us : e->at_us, e->at_us),
				    e->at_us, e->outcome, line, "" };
	if (e->text.n)
		s->text = arena_printf(&c->mem, "%.*s", (int)e->text.n, e->text.at).at;
	if (e->kind != HISTORY_HEALTH) {
		check_list_add(e->kind == HISTORY_ALIVE ? &c->heartbeats : &c->calms, e->at_us, s);
		return;
	}
	for (int i = 0; i < N_SUBJECTS; i++)
		if (str_eq(e->name, str_of(health_subject_names[i])))
			check_list_add(&c->claims[i], e->at_us, s);
}

/* ---- spans ---------------------------------------------------------------------------------- */

static void add_span(struct checker *c, struct check_list *spans, struct span span)
{
	check_list_add(spans, span.from_us,
		       memcpy(arena_must(&c->mem, sizeof span), &span, sizeof span));
}

/* A sample describes some moment of its own duration, so the first and the last do not count. */
static struct check_list join_samples(struct checker *c, struct check_list *samples,
				      enum history_outcome outcome, int64_t gap_us)
{
	const struct check_sample *previous = NULL;
	struct check_list spans = { 0 };

	check_list_sort(samples);
	CHECK_LIST_FOR (e, samples) {
		const struct check_sample *s = e->item;

		if (s->outcome != outcome) {
			previous = NULL;
			continue;
		}
		if (!previous || s->at_us - previous->at_us > gap_us)
			add_span(c, &spans,
				 (struct span){ .from_us = s->at_us, .to_us = s->at_us });
		struct span *last = spans.v[spans.n - 1].item;

		last->to_us = i64_max(last->to_us, s->began_us);
		last->sample = previous = s;
	}
	return spans;
}

/* Adds the parts of `span` that lie in one of `within`, which are disjoint and in order. */
static void add_overlaps(struct checker *c, struct check_list *out, struct span span,
			 const struct check_list *within, int64_t min_us)
{
	size_t i = 0;

	for (size_t end = within->n; i < end;) {
		size_t middle = i + (end - i) / 2;

		if (((const struct span *)within->v[middle].item)->to_us <= span.from_us)
			i = middle + 1;
		else
			end = middle;
	}
	for (; i < within->n && within->v[i].key < span.to_us; i++) {
		const struct span *other = within->v[i].item;
		struct span part = span;

		part.from_us = i64_max(span.from_us, other->from_us);
		part.to_us = i64_min(span.to_us, other->to_us);
		part.sample = other->sample;
		if (part.to_us - part.from_us >= min_us)
			add_span(c, out, part);
	}
}

/* ---- outages that health missed ------------------------------------------------------------- */

/* Nearly all operations succeed at once; leaving them out saves their memory. */
static void add_wait(struct checker *c, struct attempts *a, const struct check_role *role,
		     int64_t from_us, int64_t to_us, enum history_outcome outcome)
{
	if (!role)
		return;
	a->has_two_roles |= a->last_role && a->last_role != role;
	a->last_role = role;
	if (outcome != HISTORY_OK || to_us - from_us >= PROMPT_US)
		add_span(c, &a->waits, (struct span){ from_us, to_us, role, a->partition, NULL });
}

/* A send in a transaction may wait for its client's earlier transaction, so it is no evidence. */
static void collect_writes(struct checker *c, const struct check_partition *p, struct attempts *a)
{
	CHECK_LIST_FOR (e, &p->records) {
		const struct check_record *r = e->item;

		if (r->outcome == HISTORY_OK)
			check_list_add(&a->successes, r->ended_us, NULL);
		if (!r->txn)
			add_wait(c, a, r->producer->role, r->began_us, r->ended_us, r->outcome);
	}
}

/* A consumer waits for a record from its acknowledgement on, unless it was compacted or lost. */
static void collect_reads(struct checker *c, const struct check_partition *p, struct attempts *a)
{
	if (!p->reader || c->allows_loss)
		return;
	CHECK_LIST_FOR (e, &p->read_times)
		check_list_add(&a->successes, e->key, NULL);
	CHECK_LIST_FOR (e, &p->records) {
		const struct check_record *r = e->item;

		if (r->outcome == HISTORY_OK &&
		    (r->witnessed_us || r->offset > p->witnessed_offset))
			add_wait(c, a, p->reader, r->ended_us,
				 r->witnessed_us ? r->witnessed_us : INT64_MAX, HISTORY_OK);
	}
}

static void collect_commits(struct checker *c, const struct check_partition *p, struct attempts *a)
{
	CHECK_LIST_FOR (e, &p->witness_commits) {
		const struct check_offset *o = e->item;

		if (o->outcome == HISTORY_OK)
			check_list_add(&a->successes, o->ended_us, NULL);
		if (o->began_us)
			add_wait(c, a, o->client->role, o->began_us, o->ended_us, o->outcome);
	}
}

/* Adds the long times within `claimed` in which one role kept waiting and no client succeeded. */
static void add_failures(struct checker *c, struct check_list *failures, struct attempts *a,
			 const struct check_list *claimed)
{
	struct check_list silences = { 0 };
	int64_t last_us = 0;

	check_list_add(&a->successes, INT64_MAX, NULL);
	check_list_sort(&a->successes);
	CHECK_LIST_FOR (e, &a->successes) {
		add_overlaps(c, &silences, (struct span){ .from_us = last_us, .to_us = e->key },
			     claimed, OUTAGE_US);
		last_us = e->key;
	}
	check_list_sort(&a->waits);
	CHECK_LIST_FOR (e, &a->waits)
		e->key = ((const struct span *)e->item)->role->id;
	check_list_sort(&a->waits);
	for (size_t i = 0; i < a->waits.n;) {
		struct span wait = *(const struct span *)a->waits.v[i].item;

		while (++i < a->waits.n && a->waits.v[i].key == wait.role->id) {
			const struct span *next = a->waits.v[i].item;

			if (next->from_us - wait.to_us > RETRY_GAP_US)
				break;
			wait.to_us = i64_max(wait.to_us, next->to_us);
		}
		add_overlaps(c, failures, wait, &silences, OUTAGE_US);
	}
	mem_free(silences.v);
}

/* One client may be stuck by its own fault, so two must fail at the same time. */
static void report_shared_failures(struct checker *c, struct check_list *failures,
				   enum health_subject subject)
{
	const struct span *latest = NULL; /* to end, of those that began earlier */
	int64_t reported_us = 0;

	check_list_sort(failures);
	CHECK_LIST_FOR (e, failures) {
		const struct span *s = e->item;
		int64_t to_us = latest ? i64_min(s->to_us, latest->to_us) : 0;

		if (latest && latest->role != s->role && to_us - s->from_us >= OUTAGE_US &&
		    s->from_us >= reported_us) {
			check_report(c, ANOMALY_MISSED_OUTAGE, false, s->partition,
				     "%s of %s and %s failed for %.1f s from at=%" PRId64
				     ", while health said that they work (until line %d)",
				     health_subject_names[subject], s->role->name,
				     latest->role->name, (double)(to_us - s->from_us) / 1e6,
				     s->from_us, s->sample->line);
			reported_us = to_us;
		}
		if (!latest || s->to_us > latest->to_us)
			latest = s;
	}
}

static void find_missed_outages(struct checker *c, enum health_subject subject,
				const struct check_list *alive)
{
	static void (*const collect[])(struct checker *, const struct check_partition *,
				       struct attempts *) = { [SUBJECT_WRITES] = collect_writes,
							      [SUBJECT_READS] = collect_reads,
							      [SUBJECT_COMMITS] = collect_commits };
	struct check_list said =
		join_samples(c, &c->claims[subject], HISTORY_OK, CHECK_SAMPLE_GAP_US);
	struct check_list claimed = { 0 }, failures = { 0 };
	struct attempts a = { 0 };

	CHECK_LIST_FOR (e, alive)
		add_overlaps(c, &claimed, *(const struct span *)e->item, &said, OUTAGE_US);
	CHECK_LIST_FOR (e, &c->partition_list) {
		a.partition = e->item;
		a.successes.n = a.waits.n = 0;
		if (a.partition->topic->is_deleted)
			continue;
		collect[subject](c, a.partition, &a);
		add_failures(c, &failures, &a, &claimed);
	}
	report_shared_failures(c, &failures, subject);
	c->result.health.is_compared[subject] = said.n && alive->n && a.has_two_roles;
	mem_free(a.successes.v);
	mem_free(a.waits.v);
	mem_free(said.v);
	mem_free(claimed.v);
	mem_free(failures.v);
}

/* ---- alarms that outlast their fault -------------------------------------------------------- */

static void find_lasting_alarms(struct checker *c)
{
	struct check_list alarms =
		join_samples(c, &c->claims[SUBJECT_CLUSTER], HISTORY_FAILED, CHECK_SAMPLE_GAP_US);

	CHECK_LIST_FOR (e, &c->calms) {
		const struct check_sample *calm = e->item;
		struct check_list lasting = { 0 };

		add_overlaps(c, &lasting,
			     (struct span){ .from_us = calm->began_us, .to_us = calm->at_us },
			     &alarms, CHECK_ALARM_US);
		CHECK_LIST_FOR (found, &lasting) {
			const struct span *s = found->item;

			check_report(
				c, ANOMALY_LASTING_ALARM, false, NULL,
				"for %.1f s after the recovery (line %d), health said %s (line %d)",
				(double)(s->to_us - s->from_us) / 1e6, calm->line, s->sample->text,
				s->sample->line);
		}
		c->result.health.n_alarms_judged += lasting.n || calm->outcome == HISTORY_OK;
		mem_free(lasting.v);
	}
	mem_free(alarms.v);
}

void check_health(struct checker *c)
{
	struct health_counts *counts = &c->result.health;
	struct check_list alive = join_samples(c, &c->heartbeats, HISTORY_OK, ALIVE_GAP_US);

	CHECK_LIST_FOR (e, &c->claims[SUBJECT_CLUSTER]) {
		const struct check_sample *s = e->item;

		counts->n_samples++;
		counts->n_alarms += s->outcome == HISTORY_FAILED;
		if (s->outcome == HISTORY_UNKNOWN && !counts->n_unanswered++)
			counts->why_unanswered = s->text;
	}
	/* Without the end, the clients' last successes may be missing. */
	for (enum health_subject i = 0; i < SUBJECT_CLUSTER && c->has_end; i++)
		if (c->claims[i].n)
			find_missed_outages(c, i, &alive);
	find_lasting_alarms(c);
	mem_free(alive.v);
}
