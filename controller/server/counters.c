/* counters.c - see counters.h. */
#include "controller/server/counters.h"

#include "common/base/uuid_pb.h"

const char *const counters_cause_names[COUNTERS_CAUSES] = { "failure",   "shutdown",     "operator",
							    "preferred", "reassignment", "return",
							    "unclean" };

/* A record has its reason only in words: those of controller/core. */
static enum counters_cause cause_of(const struct image_partition *was,
				    const Weir__PartitionChangeRecord *c)
{
	static const struct {
		const char *words;
		enum counters_cause cause;
	} rows[] = { { "unclean election", COUNTERS_UNCLEAN },
		     { "preferred election", COUNTERS_PREFERRED },
		     { "controlled shutdown", COUNTERS_SHUTDOWN },
		     { "fenced by an operator", COUNTERS_OPERATOR },
		     { "unregistered", COUNTERS_OPERATOR } };

	for (size_t i = 0; c->reason && i < ARRAY_LEN(rows); i++)
		if (strstr(c->reason, rows[i].words))
			return rows[i].cause;
	return was->leader < 0 ? COUNTERS_RETURN
	       : c->replicas   ? COUNTERS_REASSIGNMENT
			       : COUNTERS_FAILURE;
}

static void tally_change(struct node_counters *t, const struct image *im,
			 const Weir__PartitionChangeRecord *c)
{
	struct uuid id;
	const struct image_topic *topic =
		uuid_of(&c->topic_id, &id) ? image_topic_by_id(im, id) : NULL;
	const struct image_partition *was = topic ? image_partition(topic, c->partition) : NULL;

	if (!was)
		return;
	t->isr_shrinks += c->isr && (int32_t)c->isr->n_id < was->isr.n;
	t->isr_expands += c->isr && (int32_t)c->isr->n_id > was->isr.n;
	if (!c->has_leader || c->leader == was->leader)
		return;
	t->is_counted &= c->leader >= 0 && was->leader >= 0;
	if (c->leader >= 0)
		t->leaders[cause_of(was, c)]++;
}

void counters_record(struct node_counters *t, const struct image *im, const Weir__MetadataRecord *r,
		     int64_t wall_ms)
{
	if (r->has_time_ms) {
		t->records++;
		t->commit_ms += i64_max(wall_ms - r->time_ms, 0);
	}
	if (r->body_case == WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE)
		tally_change(t, im, r->partition_change);
	if ((r->body_case == WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE && t->n_leaderless > 0) ||
	    (r->body_case == WEIR__METADATA_RECORD__BODY_PARTITION && r->partition->leader < 0))
		t->is_counted = false;
}

void counters_settle(struct node_counters *t, const struct image *im, bool is_active,
		     int64_t now_us)
{
	t->leaderless_us += t->n_leaderless * (now_us - t->at_us);
	t->at_us = now_us;
	if (is_active && t->is_counted)
		return;
	t->is_counted = is_active;
	t->n_leaderless = 0;
	for (int32_t i = 0; is_active && i < im->n_topics; i++)
		for (int32_t k = 0; k < image_topic_at(im, i)->n_partitions; k++)
			t->n_leaderless += image_partition(image_topic_at(im, i), k)->leader < 0;
}
