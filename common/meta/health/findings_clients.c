/* findings_clients.c - when a consumer group or a transaction is worth a warning.
 *
 * None is critical: a stalled application is no reason to hold up a rolling restart. */
#include <inttypes.h>

#include "common/base/text.h"
#include "common/base/words.h"
#include "common/meta/health/findings.h"

#define REBALANCE_MS 5000 /* members learn of a rebalance by heartbeat, 3 s apart by default */
#define AWAITED_BYTES 400
#define NAME_BYTES 249
#define TXN_LONG_MS 300000

const char *findings_format_awaited(struct arena *mem, const Weir__GroupLag *g)
{
	struct text t;

	if (!g || g->n_awaited == 0)
		return NULL;
	text_init(&t, arena_must(mem, AWAITED_BYTES), AWAITED_BYTES);
	for (size_t i = 0; i < g->n_awaited; i++) {
		const Weir__AwaitedMember *m = g->awaited[i];
		ProtobufCBinaryData name = m->has_instance ? m->instance : m->client_id;

		text_printf(&t, "%s%.*s (%.*s)", i ? ", " : "", (int)name.len,
			    name.len ? (char *)name.data : "", (int)m->client_host.len,
			    m->client_host.len ? (char *)m->client_host.data : "");
	}
	return t.at;
}

/* Clients choose these names: a long one must not push the remedy out of the sentence. */
static const char *shorten_name(struct arena *mem, const char *at, size_t n)
{
	return arena_printf(mem, "%.*s%s", (int)size_min(n, NAME_BYTES), n ? at : "",
			    n > NAME_BYTES ? "..." : "")
		.at;
}

void findings_check_group(struct arena *mem, Weir__NodeFindings *all, const Weir__GroupLag *g)
{
	const char *id = shorten_name(mem, (const char *)g->group.data, g->group.len);

	if (g->status == WEIR__LAG_STATUS__LAG_STUCK)
		findings_add(mem, all, CHECK_GROUPS, GRADE_WARNING,
			     "group %s is stuck: it has lag and has committed nothing for %s", id,
			     words_of_duration(mem, g->still_ms));
	if (g->n_awaited > 0 && g->rebalancing_ms >= REBALANCE_MS)
		findings_add(mem, all, CHECK_GROUPS, GRADE_WARNING,
			     "the rebalance of group %s has waited %s for %s", id,
			     words_of_duration(mem, g->rebalancing_ms),
			     findings_format_awaited(mem, g));
	if (g->has_expires_in_ms)
		findings_add(mem, all, CHECK_OFFSETS, GRADE_WARNING,
			     "offsets of group %s expire in %s: let a member join, or raise "
			     "offsets.retention.minutes",
			     id, words_of_duration(mem, g->expires_in_ms));
	if (g->deleted_records > 0)
		findings_add(mem, all, CHECK_UNREAD_RECORDS, GRADE_WARNING,
			     "%" PRId64 " record%s deleted before group %s read %s: raise the "
			     "retention, and reset its offsets or delete the group",
			     g->deleted_records, g->deleted_records == 1 ? " was" : "s were", id,
			     g->deleted_records == 1 ? "it" : "them");
}

/* Most transactions last for milliseconds, but some programs keep theirs open for minutes.  So
 * "long" is half of the timeout that the client asked for, and five minutes at most. */
bool findings_is_txn_long(int64_t open_ms, int64_t timeout_ms)
{
	return open_ms >= FINDINGS_TXN_MIN_MS && open_ms >= i64_min(timeout_ms / 2, TXN_LONG_MS);
}

void findings_check_txn(struct arena *mem, Weir__NodeFindings *all, const struct txn_summary *t)
{
	int32_t more = t->n_partitions - 1;
	const char *id, *others = "";

	if (more < 0 || !findings_is_txn_long(t->open_ms, t->timeout_ms))
		return;
	id = shorten_name(mem, t->id.at, t->id.n);
	if (more > 0)
		others = arena_printf(mem, " and %d more partition%s", more, more == 1 ? "" : "s")
				 .at;
	findings_add(mem, all, CHECK_TRANSACTIONS, GRADE_WARNING,
		     "a transaction of %s has been open for %s and blocks read_committed consumers "
		     "of %.*s-%d%s: weir txn abort %s",
		     id, words_of_duration(mem, t->open_ms), (int)t->topic.n, t->topic.at,
		     t->partition, others, id);
}
