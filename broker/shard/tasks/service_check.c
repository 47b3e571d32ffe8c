#include "broker/shard/tasks/service_check.h"

#include <stdio.h>

#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/delayed_produce.h"
#include "broker/shard/serve/txn_orphans.h"
#include "common/base/spin.h"
#include "common/base/words.h"
#include "common/meta/topic_names.h"

#define CRITICAL_MS 5000
#define RECHECK_MS 100          /* while a problem is reported */
#define CREATION_RETRY_MS 15000 /* clients back off, and try other brokers in between */
#define TURN_PARTITIONS 256
#define SILENCE_STEP_MS_MAX 1000 /* a pause of the whole process is no shard's silence */

enum service {
	SERVICE_WRITES,
	SERVICE_COMMITS,
	SERVICE_SERVING,
	SERVICE_HIDING,  /* only casts doubt on serving: the records may be uncommitted */
	SERVICE_BLOCKED, /* by an open transaction; only a warning, since a client may intend it */
	SERVICES
};

static const struct {
	enum node_check check;
	const char *ok, *failed;
} services[SERVICE_HIDING] = {
	[SERVICE_WRITES] = { CHECK_WRITES, "none has failed or waited for 5 s",
			     "writes fail or wait in" },
	[SERVICE_COMMITS] = { CHECK_COMMITS, "none has failed or waited for 5 s",
			      "commits fail or wait in" },
	[SERVICE_SERVING] = { CHECK_SERVING, "leaders serve their partitions",
			      "it leads but does not serve" },
};

static const char *const cause_texts[OUTAGE_CAUSES] = {
	[OUTAGE_UNREPLICATED] = "not all in-sync replicas have stored the records",
	[OUTAGE_MIN_ISR] = "fewer than min.insync.replicas are in sync",
	[OUTAGE_FULL_DISK] = "the disk is full",
	[OUTAGE_FULL_FOLLOWER] = "a follower's disk is full",
	[OUTAGE_HUNG_DISK] = "the disk does not respond",
	[OUTAGE_RECOVERING] = "the controller has not recorded the end of an unclean election",
	[OUTAGE_SLOW_DISK] = "the disk is too slow",
	[OUTAGE_NO_SPACE] = "the disk is full",
	[OUTAGE_NO_FILES] = "the broker is out of file descriptors",
	[OUTAGE_UNVERIFIED] = "a transaction coordinator is not available",
};

struct problem {
	const char *why; /* static; NULL: there is no problem */
	int64_t lasted_ms;
	int32_t laggard; /* the broker that the write waits for; -1: none */
};
struct summary {
	int32_t n_partitions;
	struct problem longest;
	char partition[TOPIC_NAME_MAX + 16]; /* of the longest */
};
struct service_check {
	struct timer timer;
	struct list unchecked; /* the suspects that are left in this round */
	struct summary found[SERVICES];
	bool has_problems;
	struct {
		struct str topic; /* null: none has failed */
		int64_t first_ms, last_ms;
	} failed_creation;
	_Atomic bool has_run; /* since the last report */
	atomic_flag busy;     /* guards `published` */
	struct summary published[SERVICES];
	int64_t reported_ms, silent_ms; /* shard 0's */
};

/* ---- one partition --------------------------------------------------------------------------- */

static bool is_elected(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	return !p->is_dropped && t &&
	       image_partition(t, p->number)->leader == p->shard->broker->conf->node_id;
}

/* NULL: the leader is ready, and so is its coordinator. */
static const char *explain_unserved(const struct partition *p)
{
	if (p->state == PARTITION_OPENING)
		return "its log is still being opened";
	if (p->state == PARTITION_OFFLINE)
		return "its log is offline; see the broker's log";
	if (partition_is_leader(p))
		return p->coord && !p->shard->coord_hooks->admits(p)
			       ? "its coordinator has not loaded; see the broker's log"
			       : NULL;
	if (copy_state_has_order(p))
		return "its mirror must truncate it first, which needs disk space for the trash";
	if (p->discarding.awaits_restart)
		return "its log must first restart at the end of the remote log";
	return p->discarding.is_adoption_due ? "a truncation of its log has not finished"
					     : "it has resigned, and no other leader was elected";
}

static void keep_longer(struct problem *longest, const struct partition *p, enum outage_cause cause,
			int64_t lasted_ms)
{
	if (lasted_ms <= longest->lasted_ms)
		return;
	*longest = (struct problem){ cause_texts[cause], lasted_ms, -1 };
	if (cause == OUTAGE_UNREPLICATED)
		longest->laggard = partition_find_laggard(p, env_mono_ms(p->shard->env));
}

static struct problem find_write_problem(struct partition *p)
{
	const struct delayed_produce *parked = LIST_FIRST(&p->waits, struct delayed_produce, node);
	const struct append_waiter *queued =
		LIST_FIRST(&p->appends.waiters, struct append_waiter, node);
	int64_t now_us = env_mono_us(p->shard->env);
	struct problem longest = { .lasted_ms = -1 };

	keep_longer(&longest, p, p->suspect.outage.cause, suspects_measure_outage_ms(p));
	if (!longest.why)
		p->suspect.outage = (struct outage){ 0 };
	if (parked)
		keep_longer(&longest, p,
			    replica_has_enough(&p->replica) ? OUTAGE_UNREPLICATED : OUTAGE_MIN_ISR,
			    (now_us - parked->since_us) / 1000);
	/* A mirror's waiter has no `fail`, and adds up the waits of all its batches. */
	if (queued && queued->fail)
		keep_longer(&longest, p, OUTAGE_SLOW_DISK,
			    (queued->waited_us + now_us - queued->since_us) / 1000);
	return longest;
}

static void count_problem(const struct partition *p, enum service service, struct problem problem)
{
	struct summary *s = &p->shard->service_check->found[service];

	if (problem.lasted_ms < CRITICAL_MS && service != SERVICE_HIDING)
		return;
	s->n_partitions++;
	if (problem.lasted_ms <= s->longest.lasted_ms)
		return;
	s->longest = problem;
	(void)snprintf(s->partition, sizeof(s->partition), "%s", p->dir_name);
}

/* Returns whether it stays a suspect. */
static bool check_partition(struct partition *p)
{
	struct problem problem = { explain_unserved(p), 0, -1 };
	int64_t now_ms = i64_max(env_mono_ms(p->shard->env), 1);
	int64_t blocked_ms = txn_orphans_measure_blocked_ms(p);

	if (problem.why) {
		if (p->suspect.unserved_ms == 0)
			p->suspect.unserved_ms = now_ms;
		problem.lasted_ms = now_ms - p->suspect.unserved_ms;
	} else {
		p->suspect.unserved_ms = 0;
		problem = find_write_problem(p);
	}
	if (!partition_is_leader(p))
		count_problem(p, SERVICE_SERVING, problem);
	if (topic_name_internal(p->topic))
		count_problem(p, SERVICE_COMMITS, problem);
	else if (partition_is_leader(p))
		count_problem(p, SERVICE_WRITES, problem);
	count_problem(p, SERVICE_BLOCKED,
		      (struct problem){ "a transaction is open", blocked_ms, -1 });
	if (!replica_hides_records(&p->replica))
		return problem.why != NULL || blocked_ms >= 0;
	count_problem(p, SERVICE_HIDING, (struct problem){ "hidden records", 1, -1 });
	return true;
}

/* ---- one shard ------------------------------------------------------------------------------- */

static bool is_creation_failing(const struct shard *s)
{
	const struct service_check *c = s->service_check;

	return !str_null(c->failed_creation.topic) &&
	       env_mono_ms(s->env) - c->failed_creation.last_ms < CREATION_RETRY_MS &&
	       !image_topic_named(s->image, c->failed_creation.topic);
}

void service_check_note_missing_topic(struct shard *s, struct str topic)
{
	struct service_check *c = s->service_check;

	if (!is_creation_failing(s))
		c->failed_creation.first_ms = env_mono_ms(s->env);
	c->failed_creation.topic = topic;
	c->failed_creation.last_ms = env_mono_ms(s->env);
}

static void count_failed_creation(struct shard *s)
{
	struct service_check *c = s->service_check;
	struct summary *to = &c->found[SERVICE_COMMITS];
	int64_t lasted_ms = c->failed_creation.last_ms - c->failed_creation.first_ms;

	if (!is_creation_failing(s) || lasted_ms < CRITICAL_MS)
		return;
	to->n_partitions++;
	to->longest = (struct problem){ "the topic cannot be created; see the broker's log",
					lasted_ms, -1 };
	(void)snprintf(to->partition, sizeof(to->partition), "%.*s",
		       (int)c->failed_creation.topic.n, c->failed_creation.topic.at);
}

static void publish_round(struct shard *s)
{
	struct service_check *c = s->service_check;
	int64_t n = 0;

	count_failed_creation(s);
	for (int i = 0; i < SERVICES; i++)
		n += c->found[i].n_partitions;
	spin_lock(&c->busy);
	memcpy(c->published, c->found, sizeof(c->found));
	spin_unlock(&c->busy);
	c->has_problems = n > 0;
	if (n > 0)
		timer_after_ms(s->env, &c->timer, RECHECK_MS * (1 + n / TURN_PARTITIONS));
}

void service_check_run(struct shard *s)
{
	struct service_check *c = s->service_check;

	atomic_store(&c->has_run, true);
	if (list_empty(&c->unchecked)) { /* a new round: this head takes over all suspects */
		memset(c->found, 0, sizeof(c->found));
		list_insert_before(&s->suspects, &c->unchecked);
		list_remove(&s->suspects);
	}
	for (int i = 0; i < TURN_PARTITIONS && !list_empty(&c->unchecked); i++) {
		struct partition *p =
			CONTAINER_OF(c->unchecked.next, struct partition, suspect.node);

		list_remove(&p->suspect.node);
		if (is_elected(p) && check_partition(p))
			list_push_back(&s->suspects, &p->suspect.node);
		else
			suspects_remove(p);
	}
	if (list_empty(&c->unchecked))
		publish_round(s);
	else
		timer_after_ms(s->env, &c->timer, 1);
}

void service_check_note_image(struct shard *s)
{
	if (s->service_check->has_problems)
		service_check_run(s);
}

static void on_timer(void *arg)
{
	service_check_run(arg);
}

void service_check_init(struct shard *s)
{
	struct service_check *c = s->service_check = mem_alloc(sizeof(*c));

	list_init(&s->suspects);
	list_init(&c->unchecked);
	atomic_flag_clear(&c->busy);
	timer_init(&c->timer, on_timer, s);
}

void service_check_stop(struct shard *s)
{
	timer_clear(s->env, &s->service_check->timer);
}

void service_check_free(struct shard *s)
{
	mem_free(s->service_check);
}

/* ---- the broker ------------------------------------------------------------------------------ */

static void merge_summaries(struct summary sums[SERVICES], struct service_check *c)
{
	spin_lock(&c->busy);
	for (int i = 0; i < SERVICES; i++) {
		int32_t n = sums[i].n_partitions + c->published[i].n_partitions;

		if (c->published[i].longest.lasted_ms > sums[i].longest.lasted_ms)
			sums[i] = c->published[i];
		sums[i].n_partitions = n;
	}
	spin_unlock(&c->busy);
}

static int64_t measure_silence_ms(struct service_check *c, int64_t now_ms)
{
	c->silent_ms += i64_min(now_ms - c->reported_ms, SILENCE_STEP_MS_MAX);
	c->reported_ms = now_ms;
	if (atomic_exchange(&c->has_run, false))
		c->silent_ms = 0;
	return c->silent_ms;
}

static const char *describe_summary(struct arena *mem, const struct summary *s)
{
	const struct problem *p = &s->longest;
	struct str text = arena_printf(mem, "%d partition(s), %s for %s: %s", s->n_partitions,
				       s->partition, words_of_duration(mem, p->lasted_ms), p->why);

	if (p->laggard >= 0)
		text = arena_printf(mem, "%s (waiting for broker %d)", text.at, p->laggard);
	return text.at;
}

void service_check_report(struct broker *b, struct arena *mem, Weir__NodeFindings *all)
{
	int64_t now_ms = env_mono_ms(b->shards[0]->env);
	struct summary sums[SERVICES] = { 0 };
	int silent = -1;

	for (int i = 0; i < b->n_shards; i++) {
		merge_summaries(sums, b->shards[i]->service_check);
		if (measure_silence_ms(b->shards[i]->service_check, now_ms) > CRITICAL_MS)
			silent = i;
	}
	for (int i = 0; i < SERVICE_HIDING; i++) {
		if (sums[i].n_partitions > 0)
			findings_add(mem, all, services[i].check, GRADE_CRITICAL,
				     "broker %d: %s %s", b->conf->node_id, services[i].failed,
				     describe_summary(mem, &sums[i]));
		else if (i == SERVICE_SERVING && sums[SERVICE_HIDING].n_partitions > 0)
			findings_add(mem, all, services[i].check, GRADE_UNKNOWN,
				     "broker %d: %d partition(s), such as %s, hide their newest "
				     "records until more replicas are in sync, or "
				     "min.insync.replicas is lowered",
				     b->conf->node_id, sums[SERVICE_HIDING].n_partitions,
				     sums[SERVICE_HIDING].partition);
		else if (silent >= 0)
			findings_add(mem, all, services[i].check, GRADE_UNKNOWN,
				     "broker %d: its shard %d has not reported for 5 s",
				     b->conf->node_id, silent);
		else
			findings_add(mem, all, services[i].check, GRADE_OK, "%s", services[i].ok);
	}
	if (sums[SERVICE_BLOCKED].n_partitions > 0)
		findings_add(
			mem, all, CHECK_BLOCKED_PARTITIONS, GRADE_WARNING,
			"broker %d: read_committed consumers wait in %s. If weir txn list does "
			"not show it as open, see \"Missing transaction markers\" in failures.md",
			b->conf->node_id, describe_summary(mem, &sums[SERVICE_BLOCKED]));
}
