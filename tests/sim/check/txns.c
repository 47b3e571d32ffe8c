#include "tests/sim/check/txns.h"

#include <stdio.h>

#include "tests/sim/check/rules.h"

/* A record's value: of which id, which transaction, which record. */
#define IS_OF_TXN (UINT64_C(1) << 63)
#define ID_SHIFT 48
#define TXN_SHIFT 16

static const char *fate_name(enum sim_fate f)
{
	static const char *const names[] = { "open", "perhaps committed", "committed", "aborted" };

	return names[f];
}

struct sim_id *sim_id_new(struct cluster *c, bool moves, int32_t timeout_ms)
{
	struct sim_id *id = mem_alloc(sizeof(*id));

	ASSERT(c->n_ids_of_txns < SIM_TXN_IDS_MAX);
	*id = (struct sim_id){ .cluster = c,
			       .number = c->n_ids_of_txns,
			       .moves = moves,
			       .timeout_ms = timeout_ms,
			       .producer_id = -1,
			       .producer_id_before = -1 };
	snprintf(id->name, sizeof(id->name), "x%d", id->number);
	c->txn_id[c->n_ids_of_txns++] = id;
	return id;
}

void sim_id_free(struct sim_id *id)
{
	mem_free(id->v);
	mem_free(id);
}

/* An id keeps its producer id until its epochs run out.  Answers may overtake each other. */
void sim_id_is_given(struct sim_id *id, int64_t producer_id, int16_t epoch)
{
	struct cluster *c = id->cluster;

	if (producer_id == id->producer_id && epoch > id->epoch)
		id->epoch = epoch;
	if (producer_id == id->producer_id || producer_id == id->producer_id_before)
		return;
	for (int i = 0; i < c->n_ids; i++)
		if (c->id[i] == producer_id)
			rule_broken(28, "%s: the producer id %lld", id->name,
				    (long long)producer_id);
	ASSERT(c->n_ids < SIM_IDS_MAX);
	c->id[c->n_ids++] = producer_id;
	id->producer_id_before = id->producer_id;
	id->producer_id = producer_id;
	id->epoch = epoch;
}

bool sim_id_has_newer(const struct sim_id *id, int64_t producer_id, int16_t epoch)
{
	return producer_id != id->producer_id || epoch < id->epoch;
}

/* ---- what is written ------------------------------------------------------------------------ */

int sim_txn_begin(struct sim_id *id, int64_t from)
{
	if (id->n == id->cap) {
		id->cap = 2 * id->cap + 64;
		id->v = mem_grow(id->v, sizeof(*id->v) * (size_t)id->cap);
	}
	id->v[id->n] = (struct sim_txn){ .from = from, .to = from };
	return id->n++;
}

uint64_t sim_txn_add(struct sim_id *id, int txn, int topic, int partition)
{
	struct sim_txn *t = &id->v[txn];

	ASSERT(t->n < SIM_TXN_RECORDS_MAX && t->fate == FATE_OPEN);
	t->at[t->n].topic = topic;
	t->at[t->n].partition = partition;
	t->at[t->n].offset = -1;
	t->to++;
	return IS_OF_TXN | (uint64_t)id->number << ID_SHIFT | (uint64_t)txn << TXN_SHIFT |
	       (uint64_t)t->n++;
}

/* ---- what becomes of it --------------------------------------------------------------------- */

/* An unclean election lowers the group's offset, which then tells nothing about transactions. */
static bool may_rewind(const struct sim_id *id)
{
	return id->cluster->topic[0].is_unclean;
}

static void decide(struct sim_id *id, int txn, enum sim_fate fate, const char *who)
{
	struct sim_txn *t = &id->v[txn];

	if (t->fate == FATE_COMMITTED || t->fate == FATE_ABORTED) {
		if (t->fate != fate)
			rule_broken(46, "%s: transaction %d is %s, and %s says %s", id->name, txn,
				    fate_name(t->fate), who, fate_name(fate));
		return;
	}
	t->fate = fate;
	if (fate != FATE_COMMITTED || !id->moves)
		return;
	if (t->from != id->done && !may_rewind(id))
		rule_broken(49, "%s: %lld to %lld of the tape are committed, and before it %lld",
			    id->name, (long long)t->from, (long long)t->to, (long long)id->done);
	id->done = t->to;
}

void sim_txn_committed(struct sim_id *id, int txn)
{
	decide(id, txn, FATE_COMMITTED, "a coordinator");
}

void sim_txn_aborted(struct sim_id *id, int txn)
{
	decide(id, txn, FATE_ABORTED, "a coordinator");
}

bool sim_txn_is_decided(const struct sim_id *id, int txn)
{
	return id->v[txn].fate == FATE_COMMITTED || id->v[txn].fate == FATE_ABORTED;
}

/* Whatever was asked to commit is decided by now: the offset tells how. */
void sim_id_fetched(struct sim_id *id, int64_t offset)
{
	offset = i64_max(offset, 0);
	if (may_rewind(id)) {
		id->done = offset;
		return;
	}
	for (int i = 0; i < id->n; i++)
		if (id->v[i].fate == FATE_ASKED && id->v[i].from == id->done &&
		    id->v[i].to == offset)
			decide(id, i, FATE_COMMITTED, "its group's offset");
	if (offset != id->done)
		rule_broken(49, "%s: committed up to %lld, its group's offset is %lld", id->name,
			    (long long)id->done, (long long)offset);
	for (int i = 0; i < id->n; i++)
		if (id->v[i].fate == FATE_ASKED || id->v[i].fate == FATE_OPEN)
			decide(id, i, FATE_ABORTED, "its group's offset");
}

/* ---- what others are told ------------------------------------------------------------------- */

static struct sim_id *id_of(struct cluster *c, uint64_t value, int *txn)
{
	int id = (int)((value & ~IS_OF_TXN) >> ID_SHIFT);

	if (!(value & IS_OF_TXN))
		return NULL;
	*txn = (int)(value >> TXN_SHIFT & UINT32_MAX);
	ASSERT(id < c->n_ids_of_txns && *txn < c->txn_id[id]->n);
	return c->txn_id[id];
}

void sim_txn_read(struct cluster *c, uint64_t value, bool is_last_reader)
{
	int txn, record = (int)(value & UINT16_MAX);
	struct sim_id *id = id_of(c, value, &txn);
	struct sim_txn *t;

	if (!id)
		return;
	t = &id->v[txn];
	if (t->fate == FATE_OPEN || t->fate == FATE_ABORTED)
		rule_broken(46, "%s: a reader is given record %d of transaction %d, which is %s",
			    id->name, record, txn, fate_name(t->fate));
	decide(id, txn, FATE_COMMITTED, "a reader");
	t->seen |= 1u << record;
	if (is_last_reader)
		t->seen_last |= 1u << record;
}

void sim_txn_compacted(struct cluster *c, uint64_t value)
{
	int txn;
	struct sim_id *id = id_of(c, value, &txn);

	if (id)
		id->v[txn].compacted |= 1u << (value & UINT16_MAX);
}

void sim_txn_marked(struct cluster *c, uint64_t value, bool is_commit)
{
	enum sim_marking marking = is_commit ? MARKED_COMMIT : MARKED_ABORT;
	int txn;
	struct sim_id *id = id_of(c, value, &txn);
	struct sim_txn *t;

	if (!id)
		return;
	t = &id->v[txn];
	if (t->marking != MARKED_NOWHERE && t->marking != marking)
		rule_broken(45,
			    "%s: transaction %d is committed in one partition, aborted in "
			    "another",
			    id->name, txn);
	if ((is_commit && (t->fate == FATE_OPEN || t->fate == FATE_ABORTED)) ||
	    (!is_commit && t->fate == FATE_COMMITTED))
		rule_broken(45, "%s: transaction %d is %s, and a marker says %s", id->name, txn,
			    fate_name(t->fate), is_commit ? "committed" : "aborted");
	t->marking = marking;
}

/* Records of the end of a log only: what is deleted nobody reads. */
static bool may_be_deleted(const struct cluster *c, const struct sim_txn *t, int record)
{
	const struct sim_topic *topic = &c->topic[t->at[record].topic];
	const struct truth *truth = &topic->truth[t->at[record].partition];

	return topic->is_unclean ||
	       (truth->log_start > 0 &&
		(t->at[record].offset < 0 || t->at[record].offset < truth->log_start));
}

static void check_id_end(struct cluster *c, const struct sim_id *id)
{
	int n_committed = 0;

	for (int n = 0; n < id->n; n++) {
		const struct sim_txn *t = &id->v[n];

		n_committed += t->fate == FATE_COMMITTED;
		for (int r = 0; r < t->n && t->fate == FATE_COMMITTED; r++)
			if (!((t->seen_last | t->compacted) & 1u << r) && !may_be_deleted(c, t, r))
				rule_broken(46,
					    "%s: transaction %d is committed, and its record %d in "
					    "%s-%d is not to be read",
					    id->name, n, r, c->topic[t->at[r].topic].name,
					    t->at[r].partition);
	}
	story_tell(c->world, "---- %s: %d of %d transactions were committed ----", id->name,
		   n_committed, id->n);
}

void sim_txns_check_end(struct cluster *c)
{
	for (int i = 0; i < c->n_ids_of_txns; i++)
		check_id_end(c, c->txn_id[i]);
}
