#include "common/meta/deleted_cuts.h"

#include "common/base/uuid_pb.h"

static void add_row(struct meta_rows **all, struct uuid topic_id, int32_t partition,
		    int32_t leader_epoch, const struct log_cuts *cuts,
		    const struct image_ids *complete)
{
	struct deleted_cuts *d = meta_row_new(sizeof(*d));

	d->topic_id = topic_id;
	d->partition = partition;
	d->leader_epoch = leader_epoch;
	d->cuts = *cuts;
	d->complete = *complete;
	if (meta_rows_n(*all) == DELETED_CUTS_MAX)
		meta_rows_remove(all, 0);
	meta_rows_insert(all, meta_rows_n(*all), &d->row);
}

void deleted_cuts_keep(struct meta_rows **all, const struct image_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, i);
		struct image_ids complete = p->isr;

		for (int32_t k = 0; k < p->elr.n && complete.n < IMAGE_REPLICAS_MAX; k++)
			complete.v[complete.n++] = p->elr.v[k];
		if (p->cuts.n > 0 || complete.n < p->replicas.n)
			add_row(all, t->id, i, p->leader_epoch, &p->cuts, &complete);
	}
}

const struct deleted_cuts *deleted_cuts_find(const struct meta_rows *all, struct uuid topic_id,
					     int32_t partition)
{
	for (int32_t i = meta_rows_n(all) - 1; i >= 0; i--) {
		const struct deleted_cuts *d = meta_rows_at(all, i);

		if (d->partition == partition && uuid_eq(d->topic_id, topic_id))
			return d;
	}
	return NULL;
}

enum err deleted_cuts_apply(struct meta_rows **all, const Weir__DeletedCuts *m)
{
	struct log_cuts cuts = { .n = 0 };
	struct image_ids complete = { .n = 0 };
	struct uuid id;

	if (!m)
		return ERR_OK;
	if (!uuid_of(&m->topic_id, &id) || m->partition < 0 || m->n_complete > IMAGE_REPLICAS_MAX ||
	    !log_cuts_read(&cuts, m->cuts))
		return ERR_INVALID;
	for (size_t i = 0; i < m->n_complete; i++)
		complete.v[complete.n++] = m->complete[i];
	add_row(all, id, m->partition, m->leader_epoch, &cuts, &complete);
	return ERR_OK;
}

void deleted_cuts_dump(const struct meta_rows *all,
		       void (*each)(void *, const Weir__MetadataRecord *), void *arg)
{
	for (int32_t i = 0; i < meta_rows_n(all); i++) {
		const struct deleted_cuts *d = meta_rows_at(all, i);
		Weir__LogCuts cuts = log_cuts_make_message(&d->cuts);
		Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT;
		Weir__NoOpRecord noop = WEIR__NO_OP_RECORD__INIT;
		Weir__DeletedCuts m = WEIR__DELETED_CUTS__INIT;

		m.topic_id = uuid_bytes(&d->topic_id);
		m.partition = d->partition;
		m.leader_epoch = d->leader_epoch;
		m.cuts = &cuts;
		m.complete = (int32_t *)(uintptr_t)d->complete.v;
		m.n_complete = (size_t)d->complete.n;
		noop.deleted_cuts = &m;
		record.body_case = WEIR__METADATA_RECORD__BODY_NOOP;
		record.noop = &noop;
		each(arg, &record);
	}
}
