/* evidence.c - see evidence.h. */
#include "common/meta/health/evidence.h"

#include "common/meta/health/census.h"

#define METADATA_LAG_MAX_MS 5000

static const char *find_controller_gap(struct arena *mem, const struct health_facts *facts)
{
	const Weir__ControllerState *c = facts->controller;

	if (facts->hidden)
		return "ACLs hide a part of the cluster";
	if (c->id < 0)
		return "no controller responds";
	if (c->has_active && c->active < 0)
		return "no controller is active";
	if (c->has_active && c->active != c->id)
		return arena_printf(mem, "controller %d responded, but the active one is %d", c->id,
				    c->active)
			.at;
	if (2 * c->n_silent_voters >= size_max(c->n_voters, 1))
		return "the active controller has no majority";
	return NULL;
}

struct evidence evidence_assess_controller(struct arena *mem, const struct health_facts *facts)
{
	const char *gap = find_controller_gap(mem, facts);

	return (struct evidence){ "controller", gap ? -1 : 0, gap };
}

const Weir__BrokerState *evidence_find_report(const Weir__ControllerState *c, int32_t broker)
{
	for (size_t i = 0; i < c->n_brokers; i++) {
		const Weir__BrokerState *s = c->brokers[i];

		if (s->id == broker)
			return s->connected && !s->is_report_late ? s : NULL;
	}
	return NULL;
}

/* Such a broker reports on the partitions that it knows, and may lead others without knowing it.  A
 * hung disk also stops the metadata, but has its own check. */
static bool has_stale_metadata(const struct image_broker *b, const Weir__BrokerState *s)
{
	return s->metadata_lag_ms >= METADATA_LAG_MAX_MS && b->hung_dirs == 0;
}

struct evidence evidence_assess_brokers(struct arena *mem, const struct health_facts *facts,
					int32_t except)
{
	const struct image *im = facts->image;
	struct evidence e = { "brokers", 0, find_controller_gap(mem, facts) };
	int32_t *silent = arena_must(mem, ((size_t)im->n_brokers + 1) * sizeof(*silent));
	const Weir__BrokerState *stale = NULL;
	int n_silent = 0;

	for (int32_t i = 0; i < im->n_brokers && !e.gap; i++) {
		const struct image_broker *b = im->brokers[i];
		const Weir__BrokerState *s = evidence_find_report(facts->controller, b->id);

		if (b->is_fenced || b->id == except)
			continue;
		if (s)
			e.age_ms = i64_max(e.age_ms, i64_max(s->report_age_ms, s->last_contact_ms));
		else
			silent[n_silent++] = b->id;
		if (s && has_stale_metadata(b, s))
			stale = s;
	}
	if (stale)
		e.gap = arena_printf(mem,
				     "broker %d has lacked current metadata for %lld s: check its "
				     "disks and its link to the controller",
				     stale->id, (long long)(stale->metadata_lag_ms / 1000))
				.at;
	if (n_silent > 0)
		e.gap = arena_printf(mem, "no recent report from broker%s %s",
				     n_silent == 1 ? "" : "s",
				     census_ids_text(mem, silent, n_silent))
				.at;
	if (e.gap)
		e.age_ms = -1;
	return e;
}
