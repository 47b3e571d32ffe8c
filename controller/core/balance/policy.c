/* policy.c - see policy.h. */
#include "controller/core/balance/policy.h"

#include <stdlib.h>

#include "common/base/text.h"
#include "common/meta/config/topic_conf.h"
#include "common/meta/demotion.h"
#include "common/meta/health/census.h"

#define STALE_INTERVALS 3
#define STALE_SLACK_MS 2000

/* ---- the roster ------------------------------------------------------------------------------ */

static int compare_presence(const void *id, const void *presence)
{
	int32_t a = *(const int32_t *)id, b = ((const struct balance_presence *)presence)->id;

	return (a > b) - (a < b);
}

struct balance_presence *balance_roster_find(const struct balance_roster *r, int32_t broker)
{
	return r->n == 0 ? NULL
			 : bsearch(&broker, r->v, (size_t)r->n, sizeof(*r->v), compare_presence);
}

/* A process that registers and dies before it serves is no change: it must not hold up moves. */
static const char *describe_change(const struct balance_presence *was,
				   const struct balance_presence *now)
{
	if (was == NULL)
		return "joined";
	if (was->is_active != now->is_active || (now->is_active && was->epoch != now->epoch))
		return now->is_active ? "came into service" : "went out of service";
	if (was->is_held != now->is_held)
		return now->is_held ? "was fenced" : "was unfenced";
	if (was->is_drained != now->is_drained)
		return now->is_drained ? "was drained" : "was undrained";
	return NULL;
}

static bool note_change(struct balance_roster *r, int32_t broker, const char *change,
			int64_t now_ms)
{
	r->changed_ms = now_ms;
	r->changed_broker = broker;
	r->change = change;
	return true;
}

bool balance_roster_update(struct balance_roster *r, const struct image *im, int64_t now_ms)
{
	struct balance_presence *v = mem_alloc(((size_t)im->n_brokers + 1) * sizeof(*v));
	bool has_changed = false;

	for (int32_t i = 0; i < r->n; i++)
		if (image_broker(im, r->v[i].id) == NULL)
			has_changed = note_change(r, r->v[i].id, "was removed", now_ms);
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];
		const struct balance_presence *was = balance_roster_find(r, b->id);
		struct balance_presence *p = &v[i];
		const char *change;

		*p = was != NULL ? *was
				 : (struct balance_presence){ .id = b->id, .report_age_ms = -1 };
		p->epoch = b->epoch;
		p->is_active = image_broker_active(im, b->id);
		p->is_held = b->is_held;
		p->is_drained = b->is_drained;
		p->is_shut_down = !p->is_active && (p->is_shut_down || b->in_controlled_shutdown);
		p->has_left |=
			was != NULL && was->is_active && (!p->is_active || was->epoch != p->epoch);
		if ((change = describe_change(was, p)) == NULL)
			continue;
		if (was == NULL || was->is_drained == p->is_drained)
			p->since_ms = now_ms;
		has_changed = note_change(r, b->id, change, now_ms);
	}
	mem_free(r->v);
	r->v = v;
	r->n = im->n_brokers;
	return has_changed;
}

void balance_roster_init(struct balance_roster *r, const struct image *im, int64_t now_ms)
{
	*r = (struct balance_roster){ .operator_ms = -1 };
	(void)balance_roster_update(r, im, now_ms);
	(void)note_change(r, -1, NULL, now_ms);
}

void balance_roster_fini(struct balance_roster *r)
{
	mem_free(r->v);
	*r = (struct balance_roster){ .operator_ms = -1 };
}

/* ---- brokers and replicas -------------------------------------------------------------------- */

enum balance_broker_state balance_judge_broker(const struct balance_facts *f, int32_t broker)
{
	const struct balance_presence *p = balance_roster_find(f->roster, broker);

	if (p == NULL)
		return BALANCE_BROKER_LOST;
	if (p->is_active)
		return p->is_drained ? BALANCE_BROKER_LEAVING : BALANCE_BROKER_UP;
	return !p->is_held && f->now_ms - p->since_ms >= f->conf.lost_ms ? BALANCE_BROKER_LOST
									 : BALANCE_BROKER_AWAY;
}

/* Another new replica is in sync, so the move cannot be cancelled: only this target is replaced. */
static bool is_stalled_target(const struct balance_facts *f, const struct image_partition *p,
			      int32_t broker)
{
	const struct balance_presence *target;
	const struct image_topic *t;

	if (p->move_goal == 0 || !image_ids_has(&p->adding, broker) ||
	    image_ids_has(&p->isr, broker) || balance_can_cancel(p))
		return false;
	target = balance_roster_find(f->roster, broker);
	if (target == NULL || f->now_ms >= target->avoided_until_ms)
		return false;
	t = image_topic_by_id(f->image, target->stalled_topic);
	return t != NULL && image_partition(t, target->stalled_partition) == p;
}

bool balance_is_replica_lost(const struct balance_facts *f, const struct image_partition *p,
			     int32_t broker)
{
	return image_ids_has(&p->offline, broker) || is_stalled_target(f, p, broker) ||
	       balance_judge_broker(f, broker) == BALANCE_BROKER_LOST;
}

bool balance_has_lost_replicas(const struct balance_facts *f)
{
	for (int32_t i = 0; i < f->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(f->image, i);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);

			for (int32_t r = 0; r < p->replicas.n; r++)
				if (balance_is_replica_lost(f, p, p->replicas.v[r]))
					return true;
		}
	}
	return false;
}

bool balance_has_fresh_report(const struct balance_facts *f, int32_t broker)
{
	const struct balance_presence *p = balance_roster_find(f->roster, broker);

	return p != NULL && p->report_age_ms >= 0 &&
	       p->report_age_ms <= STALE_INTERVALS * f->conf.interval_ms + STALE_SLACK_MS;
}

bool balance_can_cancel(const struct image_partition *p)
{
	for (int32_t i = 0; i < p->adding.n; i++)
		if (image_ids_has(&p->isr, p->adding.v[i]) ||
		    image_ids_has(&p->elr, p->adding.v[i]) ||
		    image_ids_has(&p->last_known_elr, p->adding.v[i]))
			return false;
	return true;
}

/* ---- the cluster: each rule that applies says why -------------------------------------------- */

static long long count_seconds(int64_t ms)
{
	return (long long)(ms + 999) / 1000;
}

/* The cause is then more likely the network or a rack's power than dead machines, and the other
 * brokers have enough to do.  Brokers without replicas do not count as away. */
static bool detect_outage(const struct balance_roster *r, struct text *why)
{
	int32_t n = 0, n_away = 0;

	for (const struct balance_presence *p = r->v; p < r->v + r->n; p++) {
		n += p->is_active || !p->is_empty;
		n_away += !p->is_active && !p->is_empty;
	}
	if (n_away == 0 || n_away * (n_away == 1 ? 2 : 3) < n)
		return false;
	text_printf(why,
		    "%d of %d brokers are away, which is too many to move replicas; if some are "
		    "gone for good: weir brokers unregister ID --keep-replicas",
		    n_away, n);
	return true;
}

static void check_reports(const struct balance_facts *f, struct balance_verdict *v,
			  struct text *why)
{
	const struct balance_presence *missing = NULL, *stale = NULL;
	const struct balance_roster *r = f->roster;

	for (const struct balance_presence *p = r->v; p < r->v + r->n; p++) {
		if (p->is_active && p->report_age_ms < 0 && missing == NULL)
			missing = p;
		if (p->is_active && stale == NULL && !balance_has_fresh_report(f, p->id))
			stale = p;
	}
	v->has_reports = missing == NULL;
	v->is_fresh = stale == NULL;
	if (why->n == 0 && missing != NULL)
		text_printf(why,
			    "broker %d has not reported its load yet; a broker of an earlier "
			    "release never does",
			    missing->id);
	else if (why->n == 0 && stale != NULL)
		text_printf(why, "the last load report of broker %d is %lld s old", stale->id,
			    count_seconds(stale->report_age_ms));
}

static bool detect_restart(const struct balance_facts *f, struct text *why)
{
	const struct balance_roster *r = f->roster;
	int64_t left_ms = r->changed_ms + f->conf.settle_ms - f->now_ms;

	for (const struct balance_presence *p = r->v; p < r->v + r->n; p++)
		if (p->is_shut_down && !p->is_held && !p->is_empty &&
		    balance_judge_broker(f, p->id) == BALANCE_BROKER_AWAY) {
			text_printf(why,
				    "broker %d was shut down, perhaps for a restart; it counts as "
				    "lost in %lld s",
				    p->id,
				    count_seconds(p->since_ms + f->conf.lost_ms - f->now_ms));
			return true;
		}
	if (left_ms <= 0)
		return false;
	if (r->change == NULL)
		text_printf(why, "this controller became active");
	else
		text_printf(why, "broker %d %s", r->changed_broker, r->change);
	text_printf(why, " a moment ago; moves may begin in %lld s", count_seconds(left_ms));
	return true;
}

/* These distort the figures for a while, so evening them out would be wasted work. */
static bool detect_distortion(const struct balance_facts *f, struct text *why)
{
	const struct balance_roster *r = f->roster;

	for (const struct balance_presence *p = r->v; p < r->v + r->n && why->n == 0; p++)
		if (!p->is_empty && balance_judge_broker(f, p->id) == BALANCE_BROKER_AWAY)
			text_printf(why, "broker %d is %s", p->id,
				    p->is_held ? "fenced by an operator" : "away");
		else if (f->now_ms < p->avoided_until_ms)
			text_printf(why, "a copy to broker %d stalled", p->id);
	if (why->n == 0 && r->n_operator_moves > 0)
		text_printf(why, "an operator is reassigning %d partition(s)", r->n_operator_moves);
	if (why->n == 0 && r->operator_ms >= 0 && f->now_ms - r->operator_ms < f->conf.settle_ms)
		text_printf(why, "an operator reassigned partitions a moment ago");
	if (why->n == 0)
		return false;
	text_printf(why, "; meanwhile only lost replicas and full disks cause moves");
	return true;
}

struct balance_verdict balance_judge_cluster(const struct balance_facts *f)
{
	struct balance_verdict v = { .scope = BALANCE_SCOPE_NOTHING };
	struct text why;

	text_init(&why, v.why, sizeof(v.why));
	v.is_outage = detect_outage(f->roster, &why);
	check_reports(f, &v, &why);
	if (v.is_outage)
		return v;
	if (v.is_fresh && !detect_restart(f, &why)) {
		v.scope = detect_distortion(f, &why) ? BALANCE_SCOPE_URGENT : BALANCE_SCOPE_ALL;
	} else {
		v.scope = BALANCE_SCOPE_REPAIRS;
		text_printf(&why, "; meanwhile only lost replicas cause moves");
	}
	return v;
}

/* ---- the model ------------------------------------------------------------------------------- */

/* A reassignment ends only when all its targets are in sync, so the balancer must go on to replace
 * a lost target of one of its own.  A placement that lies far in the future had a wrong clock. */
static enum balance_mobility judge_mobility(const struct balance_facts *f,
					    const struct image_partition *p)
{
	struct image_ids targets;

	if (p->has_conflict || (image_is_moving(p) && p->move_goal == 0))
		return BALANCE_FIXED;
	if (!image_is_moving(p))
		return p->placed_ms > 0 && p->placed_ms > f->wall_ms - f->conf.hold_ms &&
				       p->placed_ms < f->wall_ms + f->conf.hold_ms
			       ? BALANCE_REPAIR_ONLY
			       : BALANCE_MOVABLE;
	targets = image_targets(p);
	for (int32_t i = 0; i < targets.n; i++)
		if (balance_is_replica_lost(f, p, targets.v[i]))
			return BALANCE_REPAIR_ONLY;
	return BALANCE_FIXED;
}

static bool is_topic_pinned(const struct image_topic *t)
{
	struct str value = image_topic_config(t, STR(TOPIC_CONF_PINNED));
	bool is_pinned;

	return !str_null(value) && parse_bool(str_trim(value), &is_pinned) == ERR_OK && is_pinned;
}

static void shape_broker(const struct balance_facts *f, struct balance_broker *b, bool is_partial)
{
	const struct balance_presence *p = balance_roster_find(f->roster, b->id);

	b->state = balance_judge_broker(f, b->id);
	if (p == NULL || b->state != BALANCE_BROKER_UP)
		return;
	b->is_unsettled = p->has_left && f->now_ms - p->since_ms < f->conf.settle_ms;
	b->is_avoided = f->now_ms < p->avoided_until_ms ||
			demotion_affects_broker(f->image, b->id) ||
			(is_partial && !balance_has_fresh_report(f, b->id));
	if (b->is_avoided)
		b->state = BALANCE_BROKER_AWAY;
}

int32_t balance_shape_model(const struct balance_facts *f, struct balance_model *m)
{
	const struct image_topic *t = NULL;
	int32_t n_operator_moves = 0, min_isr = 1, divisor = f->is_evening ? 2 : 1;
	bool is_pinned = false;

	/* A plan goes on to half the tolerance; those that continue it must not stop short. */
	m->limits = (struct balance_limits){
		.disk_percent = (int32_t)f->conf.disk_percent,
		.tolerance_percent = (int32_t)(f->conf.tolerance_percent + divisor - 1) / divisor,
		.min_bytes = f->conf.min_bytes / divisor,
		.min_rate = f->conf.min_rate,
	};
	for (struct balance_broker *b = m->brokers; b < m->brokers + m->n_brokers; b++)
		shape_broker(f, b, m->is_partial);
	for (int32_t i = 0; i < m->n_partitions; i++) {
		struct balance_partition *part = &m->partitions[i];
		const struct image_partition *p;
		enum balance_mobility mobility;

		if (t == NULL || !uuid_eq(t->id, part->topic_id)) {
			t = image_topic_by_id(f->image, part->topic_id);
			is_pinned = is_topic_pinned(t);
			min_isr = census_min_isr(f->image, t);
		}
		p = image_partition(t, part->number);
		n_operator_moves += image_is_moving(p) && p->move_goal == 0;
		mobility = is_pinned ? BALANCE_FIXED : judge_mobility(f, p);
		/* A move between disks has fixed it, which must not hold up a repair. */
		if (mobility == BALANCE_MOVABLE && part->mobility == BALANCE_FIXED)
			mobility = BALANCE_REPAIR_ONLY;
		part->mobility = mobility;
		part->is_below_min_isr = part->n_replicas < min_isr;
		for (int32_t r = 0; r < part->n_replicas; r++)
			part->replicas[r].is_stalled =
				is_stalled_target(f, p, part->replicas[r].broker);
	}
	return n_operator_moves;
}

static int compare_broker(const void *id, const void *broker)
{
	int32_t a = *(const int32_t *)id, b = ((const struct balance_broker *)broker)->id;

	return (a > b) - (a < b);
}

int32_t balance_locate_broker(const struct balance_model *m, int32_t id)
{
	const struct balance_broker *b = NULL;

	if (m->n_brokers > 0)
		b = bsearch(&id, m->brokers, (size_t)m->n_brokers, sizeof(*b), compare_broker);
	return b != NULL ? (int32_t)(b - m->brokers) : -1;
}
