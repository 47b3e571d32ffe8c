/* image_mirror.c - what an image holds about the mirroring of a topic and of a partition. */
#include "common/base/uuid_pb.h"
#include "common/meta/image_priv.h"
#include "common/meta/mirrors.h"

struct image_mirror_topic *mirror_topic_copy(const struct image_mirror_topic *from)
{
	struct image_mirror_topic *m;

	if (from == NULL)
		return NULL;
	m = mem_alloc(sizeof(*m));
	*m = *from;
	m->mirror = text_dup(from->mirror);
	m->reason = text_dup(from->reason);
	return m;
}

void mirror_topic_free(struct image_mirror_topic *m)
{
	if (m == NULL)
		return;
	text_free(m->mirror);
	text_free(m->reason);
	mem_free(m);
}

enum err mirror_topic_apply(struct image *im, const Weir__MirrorTopicRecord *r)
{
	struct image_mirror_topic to = { .mirror = str_of(r->mirror),
					 .reason = str_of(r->reason),
					 .state = r->state,
					 .generation = r->generation,
					 .since_ms = r->since_ms,
					 .deadline_ms = r->deadline_ms };
	struct image_mirror_topic *copy;
	struct image_topic *t;
	struct uuid id;
	int32_t at;

	if (!uuid_of(&r->topic_id, &id) ||
	    (r->has_source_topic_id && !uuid_of(&r->source_topic_id, &to.source_topic_id)))
		return ERR_INVALID;
	if (!topic_locate(im, &r->topic_id, &at))
		return ERR_NOT_FOUND;
	copy = mirror_topic_copy(r->removed ? NULL : &to);
	t = topic_own(im, at);
	mirror_topic_free(t->mirror);
	t->mirror = copy;
	return ERR_OK;
}

Weir__MirrorTopicRecord mirror_topic_record(const struct image_topic *t)
{
	Weir__MirrorTopicRecord r = WEIR__MIRROR_TOPIC_RECORD__INIT;
	const struct image_mirror_topic *m = t->mirror;

	r.topic_id = uuid_bytes(&t->id);
	r.mirror = (char *)(uintptr_t)m->mirror.at;
	r.reason = (char *)(uintptr_t)m->reason.at;
	r.state = m->state;
	r.has_generation = r.has_since_ms = true;
	r.generation = m->generation;
	r.since_ms = m->since_ms;
	r.has_deadline_ms = m->deadline_ms != 0;
	r.deadline_ms = m->deadline_ms;
	r.has_source_topic_id = !uuid_is_zero(m->source_topic_id);
	r.source_topic_id = uuid_bytes(&m->source_topic_id);
	return r;
}

struct image_mirroring mirroring_read(const Weir__PartitionMirroring *r)
{
	struct image_mirroring m = { .was_copy = r != NULL };

	if (r == NULL)
		return m;
	m.is_copy = r->is_copy;
	m.copied_end = r->copied_end;
	m.gap_end = r->gap_end;
	m.began_ms = r->began_ms;
	m.source_start = r->source_start;
	m.has_truncation = r->truncate_offset >= 0;
	if (m.has_truncation) {
		m.truncate_offset = r->truncate_offset;
		m.order_epoch = r->order_epoch;
	}
	return m;
}

Weir__PartitionMirroring mirroring_record(const struct image_mirroring *m)
{
	Weir__PartitionMirroring r = WEIR__PARTITION_MIRRORING__INIT;

	r.has_is_copy = r.is_copy = m->is_copy;
	r.has_copied_end = m->copied_end != 0;
	r.copied_end = m->copied_end;
	r.has_gap_end = m->gap_end != 0;
	r.gap_end = m->gap_end;
	r.has_began_ms = m->began_ms != 0;
	r.began_ms = m->began_ms;
	r.has_source_start = m->source_start != 0;
	r.source_start = m->source_start;
	r.has_truncate_offset = r.has_order_epoch = m->has_truncation;
	if (m->has_truncation) {
		r.truncate_offset = m->truncate_offset;
		r.order_epoch = m->order_epoch;
	}
	return r;
}
