/* txn_survey.c - the open transactions of a coordinator, for health checks and metrics. */
#include "broker/coord/txn/txns_priv.h"
#include "common/meta/health/findings.h"

void coord_survey_txns(struct coord *c, struct coord_request *a)
{
	struct txn_survey *out = a->out;
	int64_t now_ms = env_wall_ms(c->env);

	LIST_FOR (w, &txns_of(c)->open, struct txn_work, open) {
		const struct txn *t = &w->of->core;
		int64_t open_ms = i64_max(now_ms - t->now.started_ms, 0);

		if (t->now.state != TXN_ONGOING || t->n == 0)
			continue;
		out->n_open++;
		out->oldest_ms = i64_max(out->oldest_ms, open_ms);
		findings_check_txn(a->arena, out->findings,
				   &(struct txn_summary){ .id = coord_txn_id(w->of),
							  .topic = t->v[0].topic,
							  .partition = t->v[0].number,
							  .n_partitions = t->n,
							  .open_ms = open_ms,
							  .timeout_ms = t->now.timeout_ms });
	}
	coord_respond(a, KERR_NONE);
}
