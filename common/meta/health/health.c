/* health.c - see health.h: counting, and the findings that the cluster's metadata give. */
#include "common/meta/health/health.h"

#include <inttypes.h>

#include "common/meta/demotion.h"
#include "common/meta/replica_dirs.h"
#include "common/meta/restoring.h"

void health_find(struct health *h, struct finding f)
{
	const char *gap = h->evidence[f.source].gap;

	ASSERT(h->n < FINDINGS_MAX);
	if (f.grade == GRADE_OK && gap)
		f = (struct finding){ f.check, gap, GRADE_UNKNOWN, f.source,
				      .can_wait = f.can_wait };
	h->v[h->n++] = f;
	if (!f.can_wait)
		h->worst = grade_combine(h->worst, f.grade);
}

void finding_tell(struct arena *mem, struct finding *f, const char *sentence)
{
	if (f->n_told++ < FINDING_TOLD_MAX)
		f->told[f->n_told - 1] = sentence;
	f->detail = f->n_told == 1 ? sentence
		    : f->n_told <= FINDING_TOLD_MAX
			    ? arena_printf(mem, "%s; %s", f->detail, sentence).at
			    : f->detail;
}

const char *health_verdict(const struct health *h)
{
	return h->is_well                  ? "HEALTHY"
	       : h->worst == GRADE_WARNING ? "DEGRADED"
	       : h->worst == GRADE_UNKNOWN ? "UNKNOWN"
					   : "CRITICAL";
}

/* ---- counting -------------------------------------------------------------------------------- */

static void gather_evidence(struct arena *mem, const struct health_facts *v, struct health *h)
{
	const struct image *im = v->image;
	struct evidence *coordinators = &h->evidence[SOURCE_COORDINATORS];

	h->evidence[SOURCE_CONTROLLER] = evidence_assess_controller(mem, v);
	h->evidence[SOURCE_BROKERS] = *coordinators = evidence_assess_brokers(mem, v, -1);
	coordinators->source = "coordinators";
	if (!coordinators->gap && (census_count_topic(im, STR("__consumer_offsets")).offline ||
				   census_count_topic(im, STR("__transaction_state")).offline))
		coordinators->gap = "a coordinator's partition has no leader";
	h->conditions = arena_must(mem, ((size_t)im->n_brokers + 1) * sizeof(*h->conditions));
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const Weir__BrokerState *s =
			evidence_find_report(v->controller, im->brokers[i]->id);

		if (s && s->condition)
			h->conditions[i] = s->condition;
		else
			h->conditions[i] = v->ask ? v->ask(v->arg, im->brokers[i]) : NULL;
	}
}

static void count(const struct health_facts *v, struct health *h)
{
	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		bool is_alive = h->conditions[i] || evidence_find_report(v->controller, b->id);

		h->brokers++;
		h->active += is_alive && image_broker_active(v->image, b->id);
		if (!is_alive && !b->is_fenced && h->unconfirmed.n < IMAGE_REPLICAS_MAX)
			h->unconfirmed.v[h->unconfirmed.n++] = b->id;
		h->shutting_down += !b->is_fenced && b->in_controlled_shutdown;
		if (b->is_fenced && h->fenced.n < IMAGE_REPLICAS_MAX)
			h->fenced.v[h->fenced.n++] = b->id;
	}
	for (int32_t i = 0; i < v->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(v->image, i);
		int32_t min_isr = census_min_isr(v->image, t);

		for (int32_t k = 0; k < t->n_partitions; k++)
			census_add(&h->parts, image_partition(t, k), min_isr);
	}
	h->is_leaderless =
		v->controller->id >= 0 && v->controller->has_active && v->controller->active < 0;
	h->is_refusing = h->parts.offline + h->parts.under_min > 0;
}

/* ---- findings -------------------------------------------------------------------------------- */

static void judge_controllers(struct arena *mem, const struct health_facts *v, struct health *h)
{
	const Weir__ControllerState *s = v->controller;
	size_t all = size_max(s->n_voters, 1);
	struct finding f = { .check = "controllers", .grade = GRADE_CRITICAL };

	if (s->id < 0)
		f.detail = "no controller responds: metadata cannot change";
	else if (h->is_leaderless)
		f.detail = "no controller is active: metadata cannot change";
	else if (2 * s->n_silent_voters >= all && findings_get(s->findings, CHECK_CONTROLLER_DISKS))
		f.detail = "no majority of the controllers can write: metadata cannot change";
	else {
		f.grade = s->n_silent_voters ? GRADE_WARNING : GRADE_OK;
		f.detail = arena_printf(mem, "%zu of %zu up, %d leads", all - s->n_silent_voters,
					all, s->has_active ? s->active : s->id)
				   .at;
	}
	health_find(h, f);
}

static void judge_brokers(struct arena *mem, struct health *h)
{
	struct finding f = { .check = "brokers",
			     .source = SOURCE_BROKERS,
			     .grade = h->unconfirmed.n > 0     ? GRADE_UNKNOWN
				      : h->active == 0         ? GRADE_CRITICAL
				      : h->active < h->brokers ? GRADE_WARNING
							       : GRADE_OK };
	struct str up = arena_printf(mem, "%d of %d up", h->active, h->brokers);

	if (h->unconfirmed.n > 0)
		up = arena_printf(mem, "%s, no recent report: %s", up.at,
				  census_ids_text(mem, h->unconfirmed.v, h->unconfirmed.n));
	f.detail = h->fenced.n ? arena_printf(mem, "%s, fenced: %s", up.at,
					      census_ids_text(mem, h->fenced.v, h->fenced.n))
					 .at
			       : up.at;
	health_find(h, f);
}

static void judge_partitions(struct arena *mem, struct health *h)
{
	const char *out_of_sync =
		h->parts.copying == 0
			? "have replicas out of sync"
			: arena_printf(mem, "have replicas out of sync, %d only because of a move",
				       h->parts.copying)
				  .at;
	const struct {
		const char *name, *what;
		int32_t n;
		enum grade bad;
	} rows[] = {
		{ "leaders", "without a leader", h->parts.offline, GRADE_CRITICAL },
		{ "min.insync.replicas", "refuse acks=all", h->parts.under_min, GRADE_CRITICAL },
		{ "margin", "are one failure away from refusing acks=all", h->parts.at_min,
		  GRADE_WARNING },
		{ "replication", out_of_sync, h->parts.under_replicated, GRADE_WARNING },
		{ "recovery", "are recovering from an unclean election", h->parts.recovering,
		  GRADE_WARNING },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		health_find(h,
			    (struct finding){ .check = rows[i].name,
					      .grade = rows[i].n ? rows[i].bad : GRADE_OK,
					      .detail = arena_printf(mem, "%d of %d partitions %s",
								     rows[i].n, h->parts.partitions,
								     rows[i].what)
								.at });
}

static struct census count_missing_replicas(const struct image *im, int32_t broker)
{
	struct census c = { 0 };

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t k = 0; k < t->n_partitions; k++)
			if (replica_dirs_is_missing(im, image_partition(t, k), broker))
				census_add(&c, image_partition(t, k), 1);
	}
	return c;
}

/* A missing replica is out of sync, so a whole cluster needs no search. */
static void judge_directories(struct arena *mem, const struct image *im, struct health *h)
{
	struct finding f = { .check = "directories",
			     .grade = GRADE_WARNING,
			     .is_of_brokers = true,
			     .next = "brokers logdirs" };

	for (int32_t i = 0; h->parts.offline + h->parts.under_replicated > 0 && i < im->n_brokers;
	     i++) {
		struct census c = count_missing_replicas(im, im->brokers[i]->id);

		if (c.offline > 0)
			f.grade = GRADE_CRITICAL;
		if (c.partitions > 0)
			finding_tell(
				mem, &f,
				arena_printf(
					mem,
					"broker %d: %d replica(s) are in a missing log "
					"directory, %d of them without a leader to copy from%s",
					im->brokers[i]->id, c.partitions, c.offline,
					c.offline ? ": check its mounts and log.dirs" : "")
					.at);
	}
	if (f.n_told > 0)
		health_find(h, f);
}

static void judge_hung_leaders(struct arena *mem, const struct image *im, struct health *h)
{
	struct finding f = { .check = "hung leaders",
			     .grade = GRADE_CRITICAL,
			     .is_of_brokers = true,
			     .next = "events --type broker" };

	if (!demotion_affects_cluster(im))
		return;
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);
			struct str sentence;

			if (p->leader < 0 || demotion_of_replica(im, p, p->leader) != DEMOTION_HUNG)
				continue;
			sentence = arena_printf(mem,
						"%.*s-%d waits for a hung disk of broker %d, and "
						"no other replica can lead",
						(int)t->name.n, t->name.at, k, p->leader);
			finding_tell(mem, &f, sentence.at);
			h->is_refusing = true;
		}
	}
	if (f.n_told > 0)
		health_find(h, f);
}

static void judge_conflicts(struct arena *mem, struct health *h)
{
	struct finding f = { .check = "conflicts",
			     .grade = GRADE_CRITICAL,
			     .is_of_brokers = true,
			     .next = "partitions resolve" };

	if (h->parts.conflicts == 0)
		return;
	finding_tell(mem, &f,
		     arena_printf(mem,
				  "in %d partition(s) a follower has acknowledged records that the "
				  "leader lacks, and the leader has acknowledged others; both logs "
				  "are kept until you choose one",
				  h->parts.conflicts)
			     .at);
	health_find(h, f);
}

static void judge_restores(struct arena *mem, const struct image *im, struct health *h)
{
	struct finding f = { .check = "restores", .grade = GRADE_WARNING, .is_of_brokers = true };

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if (restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG))))
			finding_tell(mem, &f,
				     arena_printf(mem,
						  "topic %.*s rejects producers until weir backup "
						  "restore has finished; if it was interrupted, "
						  "run it again",
						  (int)t->name.n, t->name.at)
					     .at);
	}
	if (f.n_told > 0)
		health_find(h, f);
}

/* Records may be lost; counted from the active controller's start.  Nothing is at risk now. */
static void judge_past(struct arena *mem, const struct health_facts *v, struct health *h)
{
	int64_t n = v->controller->unclean_elections;

	health_find(h,
		    (struct finding){
			    .check = "unclean elections",
			    .grade = n ? GRADE_WARNING : GRADE_OK,
			    .can_wait = true,
			    .detail = arena_printf(mem,
						   "%" PRId64 " since this controller started%s", n,
						   n ? ": records may be lost; weir events "
						       "--type leader"
						     : "")
					      .at });
}

/* ---- findings that nodes report -------------------------------------------------------------- */

/* An early result: a rolling upgrade passes through this state, and waits for HEALTHY. */
static void report_unobserved(struct arena *mem, const struct health_facts *v,
			      Weir__NodeFindings *all)
{
	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		const Weir__BrokerState *s = evidence_find_report(v->controller, b->id);

		if (!s || b->is_fenced || v->hidden)
			continue;
		for (enum node_check check = CHECK_WRITES; check <= CHECK_COMMITS; check++)
			if (!s->condition || !findings_get(s->condition->findings, check))
				findings_add(mem, all, check, GRADE_UNKNOWN,
					     "broker %d does not report on %s: upgrade it", b->id,
					     node_checks[check].name);
	}
}

static const Weir__NodeFindings *collect_reported(struct arena *mem, const struct health_facts *v)
{
	Weir__NodeFindings *all = findings_new(mem);

	findings_merge(mem, all, v->controller->findings);
	findings_merge(mem, all, v->clients);
	for (size_t i = 0; i < v->controller->n_brokers; i++) {
		const Weir__BrokerState *b = v->controller->brokers[i];

		if (!b->connected || b->is_report_late || !b->condition)
			continue;
		findings_merge(mem, all, b->condition->findings);
		if (!v->clients)
			findings_merge(mem, all, b->condition->client_findings);
	}
	report_unobserved(mem, v, all);
	return all;
}

void finding_add_reported(struct arena *mem, struct finding *f, const Weir__NodeFindings *all,
			  enum node_check check)
{
	const Weir__NodeFinding *r = findings_get(all, check);

	if (r == NULL)
		return;
	if (r->grade == GRADE_OK) {
		f->detail = f->detail ? f->detail : r->details[0];
		return;
	}
	for (int32_t i = 0; i < (int32_t)r->n_details; i++)
		finding_tell(mem, f, r->details[i]);
	if (f->n_told >= FINDING_TOLD_MAX)
		f->n_told += r->count - (int32_t)r->n_details;
	f->grade = grade_combine(f->grade, (enum grade)r->grade);
	/* Brokers that cannot connect to each other cannot replicate. */
	f->can_wait = f->grade != GRADE_CRITICAL && check != CHECK_PEERS;
	f->next = node_checks[check].next;
}

static enum health_source get_source(enum node_check check)
{
	if (check == CHECK_VOTERS || check == CHECK_REGISTRATIONS ||
	    check == CHECK_CONTROLLER_DISKS || check == CHECK_CONTROLLER_SPACE ||
	    check == CHECK_BALANCE)
		return SOURCE_CONTROLLER;
	return check >= CHECK_GROUPS ? SOURCE_COORDINATORS : SOURCE_BROKERS;
}

static void judge_reported(struct arena *mem, const Weir__NodeFindings *all, struct health *h)
{
	for (enum node_check check = CHECK_SETTINGS; check < NODE_CHECKS; check++) {
		struct finding f = { .check = node_checks[check].name,
				     .detail = node_checks[check].ok,
				     .source = get_source(check),
				     .can_wait = true,
				     .is_of_brokers = check < CHECK_GROUPS,
				     .is_of_clients = check >= CHECK_GROUPS };

		finding_add_reported(mem, &f, all, check);
		if (f.detail)
			health_find(h, f);
	}
}

static struct tolerance judge_hosts(struct arena *mem, const struct health_facts *v,
				    const struct health *h)
{
	const char *gap = h->evidence[SOURCE_BROKERS].gap;

	if (gap)
		return (struct tolerance){ -1, "unknown how many can fail" };
	return tolerance_compute(mem, v->image, v->controller);
}

void health_of_cluster(struct arena *mem, const struct health_facts *v, struct health *h)
{
	const Weir__NodeFindings *reported = collect_reported(mem, v);

	*h = (struct health){ 0 };
	gather_evidence(mem, v, h);
	count(v, h);
	judge_controllers(mem, v, h);
	judge_brokers(mem, h);
	judge_partitions(mem, h);
	judge_directories(mem, v->image, h);
	judge_hung_leaders(mem, v->image, h);
	judge_conflicts(mem, h);
	judge_restores(mem, v->image, h);
	judge_past(mem, v, h);
	health_of_brokers(mem, v, reported, h);
	judge_reported(mem, reported, h);
	if (v->hidden)
		health_find(h, (struct finding){ "rights", v->hidden, .grade = GRADE_UNKNOWN });
	health_judge_services(v->image, h);
	h->tolerance = judge_hosts(mem, v, h);
	h->is_well = h->worst == GRADE_OK;
}
