/* check_txns.c - the rules for transactions and for the offsets that groups commit. */
#include "controller/cli/chaos/check/check_priv.h"

#define CYCLE_SHOWN_MAX 8

static void check_atomicity(struct checker *c, const struct check_txn *t)
{
	if (t->present && t->missing)
		check_report(c, ANOMALY_TORN_TXN, false, t->missing->partition,
			     "the final read lacks value %" PRId64
			     " (line %d) of transaction %" PRId64 ", and has its value %" PRId64
			     " (line %d)",
			     t->missing->value, t->missing->send_line, t->id, t->present->value,
			     t->present->send_line);
}

static void check_input(struct checker *c, const struct check_txn *t, struct check_input *input)
{
	const struct check_record *r = input->record;

	/* check_logs has counted the read if the times show it. */
	if (r->txn == t && t->outcome != HISTORY_FAILED && r->visible_us >= t->began_us)
		check_report(c, ANOMALY_UNCOMMITTED_READ, false, input->partition,
			     "transaction %" PRId64 " read its own value %" PRId64 " (line %d)",
			     t->id, r->value, input->line);
	if (!t->group || !check_is_committed(t))
		return;
	struct check_ledger *l = map_find(&input->partition->ledgers, t->group->id);

	if (!l)
		return;
	const struct check_input *other = map_find(&l->processed, (uint64_t)input->offset);

	if (other && other->reader != t)
		check_report(c, ANOMALY_PROCESSED_TWICE, false, input->partition,
			     "offset %" PRId64 " is the input of transactions %" PRId64
			     " (line %d) and %" PRId64 " (line %d)",
			     input->offset, other->reader->id, other->line, t->id, input->line);
	map_put(&l->processed, (uint64_t)input->offset, input);
}

/* `first` is an ancestor of `last` in the search, and `last` read one of its records. */
static void report_cycle(struct checker *c, const struct check_txn *first,
			 const struct check_txn *last, const struct check_input *input)
{
	char path[CYCLE_SHOWN_MAX * 24 + 8];
	const struct check_txn *t = last;
	struct text text;

	text_init(&text, path, sizeof path);
	for (int i = 0; t && t != first && i < CYCLE_SHOWN_MAX; i++, t = t->parent)
		text_printf(&text, "%" PRId64 ", ", t->id);
	check_report(c, ANOMALY_CYCLE, false, NULL,
		     "each of the transactions %s%s%" PRId64 " read from the one before it, "
		     "and the first from the last (line %d)",
		     path, t == first ? "" : "..., ", first->id, input->line);
}

static struct check_txn *enter_txn(struct check_txn *t, struct check_txn *parent)
{
	t->visit = TXN_ON_PATH;
	t->parent = parent;
	t->next_input = t->inputs;
	return t;
}

/* G1c: a depth-first search from readers to writers.  Cycles of writes alone are legal, because
 * Kafka does not isolate writes.  It needs no recursion, as chains may be millions long. */
static void find_cycles(struct checker *c, struct check_txn *root)
{
	for (struct check_txn *t = enter_txn(root, NULL); t;) {
		const struct check_input *input = t->next_input;

		if (!input) {
			t->visit = TXN_VISITED;
			t = t->parent;
			continue;
		}
		struct check_txn *writer = input->record->txn;

		t->next_input = input->next;
		if (!writer || writer == t || !check_is_committed(writer))
			continue;
		if (writer->visit == TXN_ON_PATH)
			report_cycle(c, writer, t, input);
		else if (writer->visit == TXN_UNVISITED)
			t = enter_txn(writer, t);
	}
}

void check_transactions(struct checker *c)
{
	CHECK_LIST_FOR (e, &c->txn_list) {
		struct check_txn *t = e->item;

		check_atomicity(c, t);
		for (struct check_input *input = t->inputs; input; input = input->next)
			check_input(c, t, input);
		if (t->visit == TXN_UNVISITED && check_is_committed(t))
			find_cycles(c, t);
	}
}

/* ---- committed offsets ---------------------------------------------------------------------- */

/* Gives a commit the outcome of its transaction.  One with an unknown outcome never ends, because
 * it may take effect at any later time. */
static void resolve_commit(struct check_offset *o)
{
	if (o->txn && o->outcome != HISTORY_FAILED && o->txn->outcome != HISTORY_OK)
		o->outcome = o->txn->outcome;
	if (o->txn)
		o->ended_us = i64_max(o->ended_us, o->txn->ended_us);
	if (o->outcome != HISTORY_OK)
		o->ended_us = INT64_MAX;
}

/* `settled` is the commit that began last among those that were acknowledged before the fetch;
 * `source` is the commit of the fetched offset that ended last.  Either may be NULL. */
static void check_fetch(struct checker *c, const struct check_partition *p, struct str group,
			const struct check_offset *fetch, const struct check_offset *settled,
			const struct check_offset *source)
{
	if (settled ? source && source->ended_us >= settled->began_us : source || fetch->offset < 0)
		return;
	if (settled && fetch->offset < settled->offset)
		check_report(c, ANOMALY_REGRESSED_OFFSET, false, p,
			     "group %.*s committed offset %" PRId64
			     " (line %d), and later had %" PRId64 " (line %d)",
			     (int)group.n, group.at, settled->offset, settled->line, fetch->offset,
			     fetch->line);
	else
		check_report(c, ANOMALY_WRONG_OFFSET, false, p,
			     "group %.*s had offset %" PRId64
			     " (line %d), which no commit explains",
			     (int)group.n, group.at, fetch->offset, fetch->line);
}

/* A committed offset is a register: a fetch returns a value that no later commit has replaced. */
static void check_ledger(struct checker *c, const struct check_partition *p, struct check_ledger *l)
{
	const struct check_offset *settled = NULL;
	bool has_txns = false;
	struct map sources;
	size_t i = 0;

	map_init(&sources, 1);
	CHECK_LIST_FOR (e, &l->commits) {
		struct check_offset *o = e->item;
		const struct check_offset *same = map_find(&sources, (uint64_t)o->offset);

		resolve_commit(o);
		e->key = o->ended_us;
		has_txns |= o->txn != NULL;
		if (o->outcome != HISTORY_FAILED && (!same || same->ended_us < o->ended_us))
			map_put(&sources, (uint64_t)o->offset, o);
	}
	check_list_sort(&l->commits);
	check_list_sort(&l->fetches);
	CHECK_LIST_FOR (e, &l->fetches) {
		const struct check_offset *fetch = e->item;

		for (; i < l->commits.n && l->commits.v[i].key < fetch->began_us; i++) {
			const struct check_offset *o = l->commits.v[i].item;

			if (!settled || o->began_us >= settled->began_us)
				settled = o;
		}
		/* Only a read_committed consumer waits for the markers of a committed
		 * transaction. */
		bool may_lag = has_txns && !(fetch->client->flags & HISTORY_READ_COMMITTED);

		check_fetch(c, p, l->group->name, fetch, may_lag ? NULL : settled,
			    map_find(&sources, (uint64_t)fetch->offset));
	}
	map_fini(&sources);
}

void check_group_offsets(struct checker *c)
{
	if (!c->has_end)
		return; /* commits may be missing */
	CHECK_LIST_FOR (e, &c->partition_list) {
		struct check_partition *p = e->item;

		if (!p->topic->is_deleted)
			MAP_FOR (slot, &p->ledgers)
				check_ledger(c, p, slot->value);
	}
}
