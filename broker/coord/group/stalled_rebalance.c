/* stalled_rebalance.c - see stalled_rebalance.h.
 *
 * Members hear of a rebalance with their next heartbeat, seconds apart by default: so the first
 * line is news, and only who is still awaited half a minute later is worth a warning. */
#include "broker/coord/group/stalled_rebalance.h"

#include <stdio.h>

#include "common/base/log.h"

#define FIRST_MS 700
#define AGAIN_MS 30000
#define NAMED_MAX 8
#define NAMED_BYTES 400

/* "billing-7 (/10.0.0.3)" */
static int32_t name_all(const struct coord_group *g, char *out, size_t cap)
{
	struct group_awaited v[NAMED_MAX];
	int32_t n = g->type->list_awaited(g, v, NAMED_MAX);
	size_t at = 0;

	for (int32_t i = 0; i < i32_min(n, NAMED_MAX) && at < cap; i++) {
		struct str who = str_null(v[i].instance) ? v[i].client_id : v[i].instance;

		at += (size_t)snprintf(out + at, cap - at, "%s%.*s (%.*s)", i ? ", " : "",
				       (int)size_min(who.n, 100), who.at,
				       (int)size_min(v[i].client_host.n, 60), v[i].client_host.at);
	}
	return n;
}

void coord_stall_check(void *arg)
{
	struct coord_group *g = arg;
	int64_t since_ms = env_mono_ms(g->at->env) - g->rebalance_ms;
	char who[NAMED_BYTES] = "";
	int32_t n;

	if (g->rebalance_ms == 0)
		return;
	n = name_all(g, who, sizeof(who));
	if (n > 0)
		LOG_LINE(since_ms < AGAIN_MS ? LOG_INFO : LOG_WARN, "group",
			 g->type->describe(g).waits_for, F_STR("group", g->id), F_Z("members", who),
			 F_I64("missing", n), F_I64("for_ms", since_ms), F_END);
	timer_after_ms(g->at->env, &g->stall, AGAIN_MS);
}

void coord_stall_watch(struct coord_group *g)
{
	timer_after_ms(g->at->env, &g->stall, FIRST_MS);
}
