/* ctl_min_isr.c - min.insync.replicas where nobody says what it is.
 *
 * Kafka's default of one in-sync replica lets an acks=all write be lost with one disk.  Whoever
 * asks for three copies gets two before a write is acknowledged.  It is the topic's default, not an
 * override: nobody set it, and what is set for the cluster takes its place. */
#include "common/base/map.h"
#include "common/base/text.h"
#include "controller/core/decide.h"

#define MIN_ISR STR("min.insync.replicas")

int32_t safe_min_isr(const struct ctl_result *r, int32_t rf)
{
	int32_t want = r->ctl->options->default_min_insync;

	return i32_min(want >= 0 ? want : rf >= 3 ? 2 : 1, rf);
}

bool has_cluster_min_isr(const struct image *im)
{
	for (int32_t i = 0; i < im->n_broker_configs; i++)
		if (str_eq(im->broker_configs[i].name, MIN_ISR))
			return true;
	return false;
}

void emit_min_isr_default(struct ctl_result *r, struct str topic, int32_t value)
{
	Weir__ConfigRecord *c = emit_config(r);

	c->resource_type = IMAGE_TOPIC;
	c->resource = zdup(r, topic);
	c->name = zdup(r, MIN_ISR);
	c->value = value > 0 ? zprintf(r, "%d", value) : NULL;
	c->has_is_default = c->is_default = true;
}

/* Of the partition that has the fewest; 0: replicas still move. */
static int32_t copies_of(const struct image_topic *t)
{
	int32_t n = IMAGE_REPLICAS_MAX;

	for (int32_t i = 0; i < t->n_partitions; i++)
		n = image_is_moving(image_partition(t, i))
			    ? 0
			    : i32_min(n, image_partition(t, i)->replicas.n);
	return n;
}

static void raise_one(struct ctl_result *r, const struct image_topic *t)
{
	struct str now = image_topic_default(t, MIN_ISR);
	int32_t want = safe_min_isr(r, copies_of(t)), has = 1;

	if (!str_null(image_topic_config(t, MIN_ISR)) ||
	    (!str_null(now) && parse_i32(now, &has) != ERR_OK))
		return;
	if (want > has)
		emit_min_isr_default(r, t->name, want);
}

static bool ends_a_move(const Weir__MetadataRecord *m)
{
	return m->body_case == WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE &&
	       m->partition_change->adding != NULL && m->partition_change->adding->n_id == 0;
}

void raise_min_isr(struct ctl_result *r)
{
	int32_t n = has_cluster_min_isr(r->ctl->image) ? 0 : r->n_records;
	struct strmap seen;

	strmap_init(&seen, r->cmd->seed);
	for (int32_t i = 0; i < n; i++) {
		const ProtobufCBinaryData *id;
		struct str key;

		if (!ends_a_move(r->records[i]))
			continue;
		id = &r->records[i]->partition_change->topic_id;
		key = (struct str){ (const char *)id->data, id->len };
		if (strmap_find(&seen, key))
			continue;
		strmap_put(&seen, key, &seen);
		raise_one(r, find_topic_by_id(view(r), id));
	}
	strmap_fini(&seen);
}
