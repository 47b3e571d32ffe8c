/* health_txns.c - the finding that transactions give: one that is open for long, and behind which
 * readers of committed data wait.
 *
 * Most last for milliseconds, some programs keep theirs open for minutes.  So what counts as long
 * is half of the timeout that the client has asked for, and five minutes at most.  The cluster does
 * its part: it stays HEALTHY. */
#include "controller/cli/health.h"
#include "controller/cli/out.h"
#include "controller/cli/txns.h"

#define ASK_MS 2000
#define SHORT_MS 5000 /* nothing below is looked at */
#define LONG_MS 300000

static void look_at(struct cli *cli, const txn_said *t, struct finding *f)
{
	int32_t more = txn_partitions(t) - 1;
	const char *others = "";

	if (more < 0 || txn_open_ms(t) < i64_min(t->transaction_timeout_ms / 2, LONG_MS))
		return;
	if (more > 0)
		others = arena_printf(&cli->mem, " and %d more partition%s", more,
				      more == 1 ? "" : "s")
				 .at;
	finding_tell(&cli->mem, f,
		     arena_printf(&cli->mem,
				  "a transaction of %s is open for %s, readers of committed data "
				  "wait behind it in %s-%d%s: weir txn abort %s",
				  cli_z(cli, t->transactional_id),
				  text_of_duration(cli, txn_open_ms(t)),
				  cli_z(cli, t->topics[0].topic), t->topics[0].partitions[0],
				  others, cli_z(cli, t->transactional_id))
			     .at);
}

void health_of_txns(struct cli *cli, const struct view *v, struct health *h)
{
	struct str home = STR("__transaction_state");
	struct finding f = { .check = "transactions",
			     .detail = "none is known to hold readers up",
			     .can_wait = true,
			     .is_of_clients = true };

	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		const txn_said *said;
		int32_t n = 0;

		if (b->is_fenced || !health_leads_any(v, home, b->id) ||
		    !txns_of(cli, b, SHORT_MS, ASK_MS, &said, &n))
			continue;
		for (int32_t k = 0; k < n; k++)
			look_at(cli, &said[k], &f);
	}
	f.grade = f.n_told ? GRADE_WARNING : GRADE_OK;
	f.next = f.n_told ? "txn list" : NULL;
	health_find(h, f);
}
