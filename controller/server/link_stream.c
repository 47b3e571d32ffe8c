/* link_stream.c - the stream of committed records to a broker.
 *
 *   link_pump     -> push_log | push_snapshot                after a commit, or when output drained
 *
 * Its place in the stream is `sent`.  One that is behind the log's first record in memory gets the
 * state as a snapshot, in pieces, and goes on from there. */
#include "controller/server/link.h"
#include "controller/server/mlog/raw.h"

#define PENDING_MAX (8 << 20) /* output a slow broker may have waiting before it is sent more */
#define PUSH_BYTES (1 << 20)  /* of one push: a large snapshot is not one frame */
#define PUSH_RECORDS 1000

struct snapshot_push {
	struct link *link;
	struct raw raw;
	int64_t offset;
};

static void pump(struct link *, int64_t pending_max);
static void push_log(struct link *);
static void push_snapshot(struct link *);
static void push_snapshot_record(void *arg, const Weir__MetadataRecord *);
static void push_batch(struct link *, const struct raw *, Weir__MetadataBatch *);

void link_stream(struct link *l, int64_t from)
{
	l->is_streaming = true;
	l->sent = from;
	link_pump(l);
}

void link_pump(struct link *l)
{
	pump(l, PENDING_MAX);
}

void link_pump_all(struct link *l)
{
	pump(l, INT64_MAX);
}

static void pump(struct link *l, int64_t pending_max)
{
	struct node *n = l->node;
	int64_t committed = n->stable->offset;

	while (l->is_streaming && l->sent != committed &&
	       rpc_pending(l->session->rpc) < pending_max) {
		if (l->sent <= 0 || l->sent < mlog_start(n->log) || l->sent > committed)
			push_snapshot(l);
		else
			push_log(l);
	}
}

/* Packed records go into the message as they lie in memory, see raw.h. */
static void push_log(struct link *l)
{
	struct node *n = l->node;
	Weir__MetadataBatch batch = WEIR__METADATA_BATCH__INIT;
	struct raw raw;

	raw_init(&raw, &n->scratch, 2);
	batch.base_offset = l->sent;
	while (l->sent < n->stable->offset && raw.n < PUSH_RECORDS && raw.bytes < PUSH_BYTES) {
		const struct mlog_entry *e = mlog_entry(n->log, l->sent++);

		raw_add(&raw, e->at, e->n);
	}
	batch.has_end_offset = true;
	batch.end_offset = l->sent;
	push_batch(l, &raw, &batch);
}

static void push_snapshot(struct link *l)
{
	struct snapshot_push p = { .link = l, .offset = l->node->stable->offset };
	Weir__MetadataBatch batch = WEIR__METADATA_BATCH__INIT;

	raw_init(&p.raw, &l->node->scratch, 2);
	image_dump(l->node->stable, push_snapshot_record, &p);
	batch.base_offset = batch.end_offset = p.offset;
	batch.has_is_snapshot = batch.is_snapshot = batch.has_end_offset = true;
	push_batch(l, &p.raw, &batch);
	l->sent = p.offset;
}

static void push_snapshot_record(void *arg, const Weir__MetadataRecord *m)
{
	struct snapshot_push *p = arg;
	Weir__MetadataBatch batch = WEIR__METADATA_BATCH__INIT;

	raw_add_record(&p->raw, m);
	if (p->raw.n < PUSH_RECORDS && p->raw.bytes < PUSH_BYTES)
		return;
	batch.base_offset = p->offset;
	batch.has_is_snapshot = batch.is_snapshot = batch.has_more = batch.more = true;
	push_batch(p->link, &p->raw, &batch);
	raw_init(&p->raw, &p->link->node->scratch, 2);
}

/* PUSH_BYTES plus one record always fits a frame, so only a closed connection can fail here. */
static void push_batch(struct link *l, const struct raw *raw, Weir__MetadataBatch *batch)
{
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	enum err e;

	raw_attach(raw, &batch->base);
	out.status = &status;
	out.body_case = WEIR__RESPONSE__BODY_METADATA;
	out.metadata = batch;
	e = rpc_push(l->session->rpc, &out.base);
	ASSERT(e == ERR_OK || e == ERR_CLOSED);
	arena_reset(&l->node->scratch);
}
