/* unclean_consent.c - infers whether the user of an older `weir` accepted the loss of records.
 *
 * Who may ask for an unclean election, and how the consent comes (ElectLeaders in rpc.proto):
 *
 *   weir                    each partition has the loss that was agreed to: core/ctl_elect.c judges
 *   Kafka's tools           any_loss: in Kafka, asking is agreeing
 *   older brokers           the same without a mark, for their Kafka clients
 *   older weir              without a mark, too, directly or through a broker
 *
 * The last one reads the metadata first.  If a partition that it asks for has no leader there, it
 * goes on only with --allow-data-loss.  If all have one it goes on without, for then nothing can
 * be lost; and a leader that dies at that moment costs records that nobody gave up.  Both requests
 * look alike, but what was read shows which it is: whatever had no leader by then was agreed to.
 *
 * So a request without a word is refused when one of its partitions lost its leader after metadata
 * was read on the same connection, a moment ago.  Scripts that saw the partition without a leader
 * go through as ever, and so does whoever read nothing. */
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/node.h"

#define MOMENT_US 5000000 /* from reading to asking: a large state, a slow line */

void consent_note_read(struct session *s)
{
	s->looked_end = s->node->stable->offset;
	s->looked_us = env_mono_us(s->node->env);
}

static bool says_nothing(const Weir__ElectLeaders *m)
{
	bool is_unclean = m->type == 1 && !(m->has_any_loss && m->any_loss);

	for (size_t i = 0; i < m->n_partitions; i++)
		is_unclean &= m->partitions[i]->agreed == NULL;
	return is_unclean;
}

static bool is_asked(const Weir__ElectLeaders *m, const struct image_topic *t, int32_t partition)
{
	for (size_t i = 0; i < m->n_partitions; i++)
		if (m->partitions[i]->partition == partition &&
		    str_eq(str_of(m->partitions[i]->topic), t->name))
			return true;
	return m->has_all && m->all;
}

/* The record took the leader of a partition that is asked for, and it has none since. */
static bool takes_leader(const struct node *n, const Weir__MetadataRecord *record,
			 const Weir__ElectLeaders *m)
{
	const Weir__PartitionChangeRecord *c = record->partition_change;
	const struct image_partition *p;
	const struct image_topic *t;
	struct uuid id;

	if (record->body_case != WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE || !c->has_leader ||
	    c->leader >= 0 || c->topic_id.len != sizeof(id.b))
		return false;
	memcpy(id.b, c->topic_id.data, sizeof(id.b));
	t = image_topic_by_id(n->ctl.image, id);
	p = t != NULL ? image_partition(t, c->partition) : NULL;
	return p != NULL && p->leader < 0 && is_asked(m, t, c->partition);
}

bool consent_is_missing(struct session *s, const Weir__ElectLeaders *m)
{
	struct node *n = s->node;
	bool is_lost = false;

	if (!says_nothing(m) || s->looked_us == 0 ||
	    env_mono_us(n->env) - s->looked_us > MOMENT_US || s->looked_end < mlog_start(n->log))
		return false;
	for (int64_t at = s->looked_end; at < mlog_end(n->log) && !is_lost; at++) {
		const struct mlog_entry *e = mlog_entry(n->log, at);
		const Weir__MetadataRecord *record = mlog_unpack(&n->scratch, e->at, e->n);

		is_lost = record != NULL && takes_leader(n, record, m);
		arena_reset(&n->scratch);
	}
	return is_lost;
}
