/* ledger.c - the invariants of a mirror's logs and switches.
 *
 * A record enters the ledger when a replica at a site that may write has it below its high
 * watermark.  Every other replica, at either site, must have the same bytes at that offset and
 * epoch, behind the same predecessor. */
#include "common/wire/marker.h"
#include "tests/sim/mirror/sites.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/observe_log.h"

#define READ_BYTES (64 << 10)

typedef void batch_visitor(void *arg, const struct batch *);

/* Whole batches in [from, to); returns where to continue. */
static int64_t visit_batches(const struct site_log *l, const struct partition *p, int64_t from,
			     int64_t to, batch_visitor *visit, void *arg)
{
	static uint8_t bytes[READ_BYTES];

	while (from < to) {
		struct plog_read part;
		struct batch b;
		enum err e = observe_span(cluster_get_log(p), from, to, READ_BYTES, true, &part);

		if (e)
			site_log_fail(l, "offset %lld cannot be read: %s", (long long)from,
				      err_text(e));
		if (part.n == 0)
			break;
		if (!disk_copy_out(part.file, part.at, (size_t)part.n, bytes))
			site_log_fail(l, "the file of offset %lld is short", (long long)from);
		file_put(part.file);
		for (int64_t at = 0; at < part.n; at += b.size) {
			if (batch_view(&b, bytes + at, part.n - at) != BATCH_OK ||
			    !batch_crc_ok(&b))
				site_log_fail(l, "a damaged batch at offset %lld", (long long)from);
			visit(arg, &b);
			from = batch_last_offset(&b) + 1;
		}
	}
	return from;
}

static void walk_records(struct record_walk *walk, const struct batch *b)
{
	record_walk_init(walk, b, b->at + BATCH_HEADER_BYTES,
			 (size_t)(b->size - BATCH_HEADER_BYTES));
}

/* ---- entries --------------------------------------------------------------------------------- */

static struct ledger *ledger_of(const struct site_log *l)
{
	return &l->site->sites->ledger[l->index];
}

static struct entry *find_entry(const struct ledger *g, int64_t offset, int32_t epoch)
{
	struct entry *e = offset < g->cap ? g->at[offset] : NULL;

	while (e && e->epoch != epoch)
		e = e->next;
	return e;
}

static void add_entry(struct ledger *g, int64_t offset, struct entry entry)
{
	if (offset >= g->cap) {
		int64_t cap = 2 * offset + 256;

		g->at = mem_grow(g->at, sizeof(struct entry *) * (size_t)cap);
		memset(g->at + g->cap, 0, sizeof(struct entry *) * (size_t)(cap - g->cap));
		g->cap = cap;
	}
	entry.next = g->at[offset];
	g->at[offset] = mem_alloc(sizeof(entry));
	*g->at[offset] = entry;
}

void ledger_free(struct ledger *g)
{
	for (int64_t i = 0; i < g->cap; i++)
		while (g->at[i]) {
			struct entry *e = g->at[i];

			g->at[i] = e->next;
			mem_free(e);
		}
	mem_free(g->at);
}

/* Of all that compaction leaves as it is. */
static uint64_t hash_record(const struct batch *b, const struct record *r)
{
	uint64_t parts[] = { (uint64_t)b->base_offset,    (uint64_t)b->producer_id,
			     (uint64_t)b->producer_epoch, (uint64_t)b->base_sequence,
			     (uint64_t)r->timestamp_ms,   r->value.n };
	uint64_t hash = 0;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		hash = (hash ^ parts[i]) * 0x100000001b3;
	for (size_t i = 0; i < r->key.n; i++)
		hash = (hash ^ (uint8_t)r->key.at[i]) * 0x100000001b3;
	return hash;
}

/* ---- replicas -------------------------------------------------------------------------------- */

struct replica_check {
	struct site_log *log;
	const struct partition *p;
	struct cursor *cursor;
	int broker;
};

/* An unclean election leaves a deposed leader that commits alone, and may elect a replica with
 * uncommitted records from before its site became the copy.  The logs must still end up equal. */
static bool is_left_by_unclean_election(const struct replica_check *c, const struct batch *b)
{
	const struct image_partition *decided = site_log_decided(c->log);

	if (c->log->kind != UNCLEAN || !decided)
		return false;
	return c->p->mirroring.is_copy ? b->leader_epoch < decided->mirroring.order_epoch
				       : c->p->replica.leader_epoch < decided->leader_epoch &&
						 !image_ids_has(&decided->isr, c->broker + 1);
}

static void check_record(const struct replica_check *c, const struct batch *b,
			 const struct record *r, int32_t previous_epoch)
{
	const struct site_log *l = c->log;
	struct entry seen = { NULL,   b->leader_epoch,  previous_epoch,
			      b->crc, cluster_value(r), hash_record(b, r) };
	const struct entry *known = find_entry(ledger_of(l), r->offset, b->leader_epoch);
	bool is_rewritten = l->kind == COMPACTED && (b->n_records <= b->last_offset_delta ||
						     (b->attributes & BATCH_DELETE_HORIZON));

	if (!known && (c->p->mirroring.is_copy || !l->site->may_write[l->kind]) &&
	    !is_left_by_unclean_election(c, b))
		site_log_fail(l, "broker %d has offset %lld of epoch %d, which %s", c->broker + 1,
			      (long long)r->offset, b->leader_epoch,
			      c->p->mirroring.is_copy ? "the source never committed"
						      : "only the other site may write");
	if (!known) {
		add_entry(ledger_of(l), r->offset, seen);
		return;
	}
	if (known->value != seen.value || known->hash != seen.hash ||
	    (known->crc != seen.crc && !is_rewritten))
		site_log_fail(l, "broker %d has other bytes at offset %lld of epoch %d",
			      c->broker + 1, (long long)r->offset, b->leader_epoch);
	if (previous_epoch >= 0 && known->previous_epoch >= 0 &&
	    known->previous_epoch != previous_epoch)
		site_log_fail(
			l, "broker %d joins two histories: offset %lld follows epoch %d, not %d",
			c->broker + 1, (long long)r->offset, previous_epoch, known->previous_epoch);
}

/* A copy ends the transactions that were open before a gap. */
static bool is_gap_marker(const struct site_log *l, const struct batch *b)
{
	struct marker m;

	return (b->attributes & BATCH_CONTROL) && marker_read(b, &m) && !m.is_commit &&
	       m.coordinator_epoch < 0 && b->base_offset < ledger_of(l)->trimmed_to;
}

static void check_gap(const struct replica_check *c, const struct batch *b)
{
	const struct site_log *l = c->log;
	bool is_accepted = l->accepts_gaps || site_log_other(l)->accepts_gaps;

	if (!is_accepted || b->base_offset > ledger_of(l)->trimmed_to)
		site_log_fail(l, "broker %d lacks offsets %lld to %lld", c->broker + 1,
			      (long long)c->cursor->batch_end, (long long)b->base_offset - 1);
}

static void check_batch(void *arg, const struct batch *b)
{
	const struct replica_check *c = arg;
	struct site_log *l = c->log;
	struct cursor *at = c->cursor;
	/* Below the source's log start nothing can be compared with it. */
	bool is_joined =
		at->batch_end == b->base_offset && b->base_offset > ledger_of(l)->trimmed_to;
	struct record_walk walk;
	struct record r;

	if (b->n_records == 0)
		return;
	if (is_gap_marker(l, b)) {
		at->batch_end += at->batch_end == b->base_offset;
		at->epoch = -1;
		return;
	}
	if (l->kind != COMPACTED && at->batch_end >= 0 && at->batch_end < b->base_offset &&
	    c->p->replica.log_start < b->base_offset)
		check_gap(c, b);
	for (walk_records(&walk, b); record_walk_next(&walk, &r);)
		check_record(c, b, &r, is_joined ? at->epoch : -1);
	at->batch_end = batch_last_offset(b) + 1;
	at->epoch = b->leader_epoch;
	if (c->p->copy.done_order == l->order_epoch)
		l->committed_end = i64_max(l->committed_end, at->batch_end);
}

static void check_replica(struct site_log *l, int broker)
{
	const struct cluster *cluster = l->site->cluster;
	const struct partition *p = cluster_replica(cluster, broker, l->topic, l->partition);
	struct replica_check c = { l, p, &l->cursor[broker], broker };
	uint32_t life = cluster->broker[broker]->machine->life;
	struct cursor *at = c.cursor;

	if (!p || l->site->is_replaced[l->kind] || cluster_has_unseen_change(p))
		return;
	if (!p->mirroring.is_copy)
		ledger_of(l)->trimmed_to = i64_max(ledger_of(l)->trimmed_to, p->replica.log_start);
	if (l->kind != COMPACTED && p->replica.log_start > ledger_of(l)->trimmed_to)
		site_log_fail(l, "broker %d has trimmed to %lld, further than the source",
			      broker + 1, (long long)p->replica.log_start);
	l->high_watermark = i64_max(l->high_watermark, p->replica.high_watermark);
	if (at->life != life || at->done_order != p->copy.done_order ||
	    at->offset > p->replica.high_watermark || at->offset < p->replica.log_start)
		*at = (struct cursor){ life, p->copy.done_order, p->replica.log_start, -1, -1 };
	at->offset = visit_batches(l, p, at->offset, p->replica.high_watermark, check_batch, &c);
}

void ledger_check_ack(struct site_log *l, int64_t offset, uint64_t value)
{
	const struct ledger *g = ledger_of(l);
	const struct entry *e = offset >= 0 && offset < g->cap ? g->at[offset] : NULL;

	while (e && e->value != value)
		e = e->next;
	if (!e && !l->site->is_replaced[l->kind])
		site_log_fail(l, "a write was acknowledged at offset %lld, and is not there",
			      (long long)offset);
	l->n_acked++;
	l->site->sites->n_acked++;
}

/* ---- switches -------------------------------------------------------------------------------- */

static void check_switch(struct site_log *l, bool is_promoted)
{
	const struct site_log *source = site_log_other(l);
	bool is_sealed = is_promoted && l->site->sites->is_reversing;
	int64_t end = site_log_decided(l)->mirroring.copied_end;
	int64_t needed = is_sealed ? source->committed_end : is_promoted ? l->quiet_end : 0;

	if (l->kind == UNCLEAN)
		return;
	needed = i64_max(needed, l->committed_end);
	if (end < needed)
		site_log_fail(l, "the switch at offset %lld loses what was committed below %lld",
			      (long long)end, (long long)needed);
	if (is_promoted)
		l->least_commit = l->quiet_commit;
}

static void note_state(struct site *s, int kind, Weir__MirrorTopicState state)
{
	bool is_own = state == TOPIC_STATE(PROMOTED) || state == TOPIC_STATE(FAILING_OVER) ||
		      state == TOPIC_STATE(FAILED_OVER);

	s->state[kind] = state;
	if (state != TOPIC_STATE(SEALED))
		s->may_write[kind] = is_own || state == 0;
	if (state == TOPIC_STATE(PROMOTED) && s->sites->is_reversing)
		s->other->may_write[kind] = false;
	for (int i = 0; i < SITE_PARTITIONS; i++) {
		struct site_log *l = &s->log[kind * SITE_PARTITIONS + i];

		if (state == TOPIC_STATE(STOPPING)) {
			l->quiet_end = site_log_other(l)->committed_end;
			l->quiet_commit = site_log_other(l)->last_commit;
		}
		if (state == TOPIC_STATE(ACTIVE))
			l->least_commit = l->last_commit = 0;
		if (state == TOPIC_STATE(PROMOTED) || state == TOPIC_STATE(FAILED_OVER))
			check_switch(l, state == TOPIC_STATE(PROMOTED));
	}
}

static void note_decisions(struct site *s, struct image *im)
{
	struct cluster *c = s->cluster;

	if (!im || (c->decided && im->offset <= c->decided->offset))
		return;
	image_put(c->decided);
	c->decided = image_clone(im);
	c->decided->offset = im->offset;
	for (int i = 0; i < c->n_topics; i++) {
		const struct image_topic *t = image_topic_named(im, str_of(c->topic[i].name));

		if (t)
			c->topic[i].id = t->id;
		if (t && t->mirror && t->mirror->state != s->state[i])
			note_state(s, i, t->mirror->state);
	}
	for (struct site_log *l = s->log; l < s->log + SITE_LOGS; l++) {
		const struct image_partition *d = site_log_decided(l);

		if (d && d->mirroring.order_epoch != l->order_epoch) {
			l->order_epoch = d->mirroring.order_epoch;
			l->committed_end = 0;
		}
	}
}

void ledger_check_event(void *sites)
{
	struct sites *all = sites;
	const struct machine *m = all->world->last;
	struct site *s = m ? &all->site[m->name[0] - 'a'] : NULL;

	for (int i = 0; s && i < s->cluster->n_controllers; i++) {
		const struct sim_node *n = s->cluster->controllers[i];

		if (n->machine == m && n->controller)
			note_decisions(s, n->controller->node->stable);
	}
	for (int b = 0; s && b < SITE_BROKERS; b++)
		for (int i = 0; s->cluster->broker[b]->machine == m && i < SITE_LOGS; i++)
			check_replica(&s->log[i], b);
}

/* ---- logs at rest ---------------------------------------------------------------------------- */

struct summary {
	int64_t from;
	uint64_t hash;             /* of the batches that end at `from` or later */
	uint64_t table[SITE_KEYS]; /* the last value of each key that was not aborted; 0: none */
	const struct partition *p;
};

static bool is_aborted(const struct partition *p, const struct batch *b)
{
	for (int32_t i = 0; (b->attributes & BATCH_TRANSACTIONAL) && i < p->aborted.n; i++)
		if (p->aborted.v[i].producer_id == b->producer_id &&
		    p->aborted.v[i].first_offset <= b->base_offset &&
		    b->base_offset < p->aborted.v[i].last_offset)
			return true;
	return false;
}

static void summarize_batch(void *arg, const struct batch *b)
{
	struct summary *s = arg;
	struct record_walk walk;
	struct record r;

	for (int64_t i = 0; batch_last_offset(b) >= s->from && i < b->size; i++)
		s->hash = (s->hash ^ b->at[i]) * 0x100000001b3;
	if ((b->attributes & BATCH_CONTROL) || is_aborted(s->p, b))
		return;
	for (walk_records(&walk, b); record_walk_next(&walk, &r);)
		s->table[(uint8_t)r.key.at[0] % SITE_KEYS] = cluster_value(&r);
}

static struct summary summarize(const struct site_log *l, int broker)
{
	const struct partition *p =
		cluster_replica(l->site->cluster, broker, l->topic, l->partition);
	struct summary s = { .from = ledger_of(l)->trimmed_to, .p = p };

	(void)visit_batches(l, p, p->replica.log_start, p->replica.log_end, summarize_batch, &s);
	return s;
}

void ledger_compare_logs(const struct site_log *source, const struct site_log *copy)
{
	struct summary theirs = summarize(source, site_log_decided(source)->leader - 1);

	for (int b = 0; b < SITE_BROKERS; b++) {
		struct summary ours = summarize(copy, b);

		if (copy->kind != COMPACTED && ours.hash != theirs.hash)
			site_log_fail(copy, "broker %d has caught up, and differs from the source",
				      b + 1);
		for (int key = 0; copy->kind == COMPACTED && key < SITE_KEYS; key++)
			if (ours.table[key] != theirs.table[key])
				site_log_fail(copy,
					      "key %d is %llx on broker %d, and %llx at the source",
					      key, (unsigned long long)ours.table[key], b + 1,
					      (unsigned long long)theirs.table[key]);
	}
}
