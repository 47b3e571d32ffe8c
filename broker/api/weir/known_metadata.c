/* known_metadata.c - see known_metadata.h. */
#include "broker/api/weir/known_metadata.h"

#include <stdatomic.h>

#include "broker/api/weir/control_authz.h"
#include "broker/shard/dirs/dirs.h"

#define PIECE_RECORDS 4096
#define PIECE_BYTES (1 << 20)

struct piece {
	struct req *q;
	Weir__Snapshot to;
	int64_t from, at;
	size_t bytes;
};

/* What it is given is borrowed: packing and unpacking is the copy. */
static void add_record(void *arg, const Weir__MetadataRecord *m)
{
	struct piece *p = arg;
	uint8_t *at;
	size_t n;

	p->to.more = p->to.n_records == PIECE_RECORDS || p->bytes >= PIECE_BYTES;
	if (p->at++ < p->from || p->to.more)
		return;
	record_hide_secrets(m);
	at = arena_must(&p->q->arena, weir__metadata_record__get_packed_size(m));
	n = weir__metadata_record__pack(m, at);
	p->bytes += n;
	p->to.records[p->to.n_records] =
		ctl_unpack(&weir__metadata_record__descriptor, &p->q->arena, at, n);
	ASSERT(p->to.records[p->to.n_records]);
	p->to.n_records++;
}

/* Two recovered controllers would both lead.  A claim ends when the broker gets new metadata. */
static int32_t claim_recovery(struct broker *b, const Weir__ReadSnapshot *m, int64_t offset)
{
	uint64_t claim = (uint64_t)(offset + 1) << 32 | (uint32_t)m->recovers;
	uint64_t was = atomic_load(&b->recovery_claim);

	if ((was >> 32 != claim >> 32 || m->replaces_recovered) &&
	    atomic_compare_exchange_strong(&b->recovery_claim, &was, claim))
		return m->recovers;
	return (int32_t)(uint32_t)was;
}

struct str known_metadata_chunk(struct req *q, const Weir__ReadSnapshot *m)
{
	struct piece p = { .q = q, .to = WEIR__SNAPSHOT__INIT, .from = m->from };
	Weir__Response answer = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	struct broker *b = q->shard->broker;
	Weir__HistoryPosition seen = history_position_message(
		q->image ? history_position_of(q->image) : b->seen_at_start);
	uint8_t *at;

	p.to.seen = &seen;
	p.to.records = ARENA_NEW(q, Weir__MetadataRecord *, PIECE_RECORDS);
	p.to.offset = seen.offset;
	p.to.cluster_id = forward_z(q, str_of(q->image ? b->cluster_id : b->dirs->cluster_id));
	p.to.has_more = true;
	if ((p.to.has_recovered = m->has_recovers))
		p.to.recovered = claim_recovery(b, m, seen.offset);
	else if (q->image)
		image_dump(q->image, add_record, &p);
	answer.status = &ok;
	answer.body_case = WEIR__RESPONSE__BODY_SNAPSHOT;
	answer.snapshot = &p.to;
	at = arena_must(&q->arena, weir__response__get_packed_size(&answer));
	return control_show(q, &answer,
			    (struct str){ (char *)at, weir__response__pack(&answer, at) });
}
