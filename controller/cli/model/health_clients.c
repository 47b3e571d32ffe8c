/* health_clients.c - findings about groups and transactions, by asking their coordinators.
 *
 * Brokers apply the same rules every few seconds and report the result with their heartbeats.
 * Asking is more recent and works with older brokers; where it fails, that report is used. */
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/health.h"
#include "controller/cli/model/txns.h"

#define ASK_MS 2000

static bool leads_partition_of(const struct view *v, struct str topic, int32_t broker)
{
	const struct image_topic *t = image_topic_named(v->image, topic);

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		if (image_partition(t, i)->leader == broker)
			return true;
	return false;
}

static bool check_groups(struct cli *cli, const struct image_broker *b, Weir__NodeFindings *all)
{
	const struct group_lag_ask ask = { .only_troubled = true, .patience_ms = ASK_MS };
	const Weir__GroupLags *lags = group_lag_ask(cli, b->id, &ask);

	if (!lags || lags->is_filtered || lags->is_incomplete)
		return false;
	for (size_t i = 0; i < lags->n_groups; i++)
		findings_check_group(&cli->mem, all, lags->groups[i]);
	return true;
}

/* The first call loads the listing of all brokers. */
static bool check_txns(struct cli *cli, struct txn_listing *l, int32_t broker,
		       Weir__NodeFindings *all)
{
	if (l->parts.n == 0)
		*l = txns_describe_all(cli, FINDINGS_TXN_MIN_MS, ASK_MS);
	for (int i = 0; i < l->parts.n; i++)
		if (l->parts.v[i].broker == broker && l->parts.v[i].err)
			return false;
	for (int i = 0; i < l->n; i++) {
		const txn_said *t = l->v[i].said;

		if (l->v[i].coordinator == broker && t->n_topics > 0 && t->topics->n_partitions > 0)
			findings_check_txn(
				&cli->mem, all,
				&(struct txn_summary){ .id = t->transactional_id,
						       .topic = t->topics->topic,
						       .partition = t->topics->partitions[0],
						       .n_partitions = txn_partitions(t),
						       .open_ms = txn_open_ms(t),
						       .timeout_ms = t->transaction_timeout_ms });
	}
	return true;
}

const Weir__NodeFindings *health_check_clients(struct cli *cli, const struct view *v)
{
	Weir__NodeFindings *all = findings_new(&cli->mem);
	struct txn_listing txns = { 0 };

	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		const Weir__BrokerState *s = view_broker_state(v, b->id);
		const Weir__NodeFindings *reported =
			s && s->connected && s->condition ? s->condition->client_findings : NULL;

		if (b->is_fenced)
			continue;
		if (leads_partition_of(v, STR("__consumer_offsets"), b->id) &&
		    !check_groups(cli, b, all))
			for (enum node_check c = CHECK_GROUPS; c < CHECK_TRANSACTIONS; c++)
				findings_merge_check(&cli->mem, all, reported, c);
		if (leads_partition_of(v, STR("__transaction_state"), b->id) &&
		    ((reported && v->controller->transactions_hidden_from) ||
		     !check_txns(cli, &txns, b->id, all)))
			findings_merge_check(&cli->mem, all, reported, CHECK_TRANSACTIONS);
	}
	return all;
}
