/* health_agreement.c - the findings about nodes that disagree: their clocks, and the options that
 * decide when data is removed. */
#include "common/base/words.h"
#include "common/meta/health/clocks.h"
#include "common/meta/health/health.h"
#include "common/meta/config/retention_conf.h"

#include <stdlib.h>

/* ---- clocks ---------------------------------------------------------------------------------- */

static const char *name_node(struct arena *mem, const Weir__NodeClock *c)
{
	return arena_printf(mem, "%s %d", c->is_controller ? "controller" : "broker", c->id).at;
}

/* The node whose clock is the median. */
static const Weir__NodeClock *find_reference(const Weir__ClusterClocks *all)
{
	const Weir__NodeClock *best = all->nodes[0];

	for (size_t i = 1; i < all->n_nodes; i++)
		if (llabs(all->nodes[i]->offset_ms) < llabs(best->offset_ms))
			best = all->nodes[i];
	return best;
}

static const char *describe_clock(struct arena *mem, const Weir__ClusterClocks *all,
				  const Weir__NodeClock *c)
{
	const char *clock = arena_printf(mem, "the clock of %s is %s %s", name_node(mem, c),
					 words_of_duration(mem, llabs(c->offset_ms)),
					 c->offset_ms > 0 ? "ahead of" : "behind")
				    .at;

	if (!all->is_confirmed)
		return arena_printf(mem,
				    "%s that of %s, and no majority decides which is right: set "
				    "the wrong one (NTP), no restart is needed",
				    clock, name_node(mem, find_reference(all)))
			.at;
	return arena_printf(mem, "%s the majority%s: set it (NTP), no restart is needed", clock,
			    c->is_controller
				    ? ""
				    : ", so it deletes, compacts and expires nothing by time")
		.at;
}

/* With a majority such a broker has its confirmation one heartbeat later. */
static void tell_unconfirmed(struct arena *mem, const Weir__ControllerState *s, struct finding *f)
{
	for (size_t i = 0; i < s->n_brokers && !s->clocks->is_confirmed; i++) {
		const Weir__BrokerState *b = s->brokers[i];

		if (b->connected && b->condition && b->condition->is_clock_unconfirmed)
			finding_tell(mem, f,
				     arena_printf(mem,
						  "broker %d deletes, compacts and expires nothing "
						  "by time until more than half of all brokers and "
						  "controllers are up and confirm its clock",
						  b->id)
					     .at);
	}
}

struct finding health_of_clocks(struct arena *mem, const Weir__ControllerState *s)
{
	struct finding f = { .check = "clocks", .is_of_brokers = true };
	const Weir__ClusterClocks *all = s->clocks;

	if (all == NULL || all->n_nodes == 0)
		return f;
	f.detail = arena_printf(mem, "%zu compared, none is off by more than %s", all->n_nodes,
				words_of_duration(mem, all->tolerance_ms))
			   .at;
	for (size_t i = 0; i < all->n_nodes; i++)
		if (!clock_is_within(all->nodes[i]->offset_ms, all->tolerance_ms))
			finding_tell(mem, &f, describe_clock(mem, all, all->nodes[i]));
	tell_unconfirmed(mem, s, &f);
	f.grade = f.n_told > 0 ? GRADE_WARNING : GRADE_OK;
	return f;
}

/* ---- options --------------------------------------------------------------------------------- */

static const char *format_value(struct arena *mem, enum retention_option k, int64_t value)
{
	char tmp[32];
	struct str text = retention_value_text(k, value, tmp, sizeof(tmp));

	return text.n > 0 ? arena_printf(mem, "%.*s", (int)text.n, text.at).at
			  : "empty (keep everything)";
}

static const char *describe_value(struct arena *mem, const struct image *im,
				  const struct image_broker *b, enum retention_option k)
{
	int64_t value;
	bool is_dynamic = retention_of_broker(im, b, k, &value) == RETENTION_DYNAMIC;

	return arena_printf(mem, "%s at broker %d%s%s", format_value(mem, k, value), b->id,
			    is_dynamic ? " (dynamic config)" : "",
			    b->is_fenced ? " (down, counts until it is unregistered)" : "")
		.at;
}

/* Names a broker with the most lenient value, where there is one, and a broker that differs. */
static void compare_option(struct arena *mem, const struct image *im, enum retention_option k,
			   int64_t effective, struct finding *f)
{
	const struct image_broker *first = NULL, *other = NULL;
	int64_t value, first_value = 0;

	for (int32_t i = 0; i < im->n_brokers; i++)
		if (retention_of_broker(im, im->brokers[i], k, &value) != RETENTION_UNKNOWN &&
		    (first == NULL || (value == effective && first_value != effective))) {
			first = im->brokers[i];
			first_value = value;
		}
	for (int32_t i = 0; i < im->n_brokers && other == NULL; i++)
		if (retention_of_broker(im, im->brokers[i], k, &value) != RETENTION_UNKNOWN &&
		    value != first_value)
			other = im->brokers[i];
	if (first != NULL && f->detail == NULL)
		f->detail = "the brokers agree on retention and cleanup policy";
	if (first == NULL || other == NULL)
		return;
	finding_tell(mem, f,
		     arena_printf(mem,
				  "%s is %s and %s: all brokers apply %s until they have the same "
				  "value",
				  retention_option_name(k), describe_value(mem, im, first, k),
				  describe_value(mem, im, other, k),
				  format_value(mem, k, effective))
			     .at);
}

/* It can wait: a rolling change of all files passes through this state, and waits for health. */
struct finding health_of_defaults(struct arena *mem, const struct image *im)
{
	struct finding f = { .check = "defaults", .can_wait = true, .is_of_clients = true };
	struct retention_conf effective =
		retention_conf_effective(&(struct retention_conf){ 0 }, im, -1);

	for (enum retention_option k = 0; k < RETENTION_OPTIONS; k++)
		compare_option(mem, im, k, effective.v[k], &f);
	f.grade = f.n_told > 0 ? GRADE_WARNING : GRADE_OK;
	return f;
}
