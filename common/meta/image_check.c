/* image_check.c - what must hold in every state of the metadata.
 *
 * The controller asserts it once after recovery (controller/server/node.c), and the tests after
 * every record.  The cost is linear in the state. */
#include "common/meta/image_priv.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"

static bool unique(const struct image_ids *ids)
{
	for (int32_t i = 0; i < ids->n; i++)
		for (int32_t j = 0; j < i; j++)
			if (ids->v[i] == ids->v[j])
				return false;
	return true;
}

static bool within(const struct image_ids *part, const struct image_ids *whole)
{
	for (int32_t i = 0; i < part->n; i++)
		if (!image_ids_has(whole, part->v[i]))
			return false;
	return true;
}

static bool disjoint(const struct image_ids *a, const struct image_ids *b)
{
	for (int32_t i = 0; i < a->n; i++)
		if (image_ids_has(b, a->v[i]))
			return false;
	return true;
}

/* A fenced broker may stay in an ISR only as its last member, in logs from before there was an ELR:
 * then the partition has no leader and waits for exactly that broker to come back. */
static void check_partition(const struct image *im, const struct image_partition *p)
{
	ASSERT(p->replicas.n > 0 && unique(&p->replicas));
	ASSERT(unique(&p->isr) && within(&p->isr, &p->replicas));
	ASSERT(unique(&p->elr) && within(&p->elr, &p->replicas) && disjoint(&p->elr, &p->isr));
	ASSERT(p->leader < 0 || p->last_known_elr.n == 0);
	ASSERT(unique(&p->offline) && within(&p->offline, &p->replicas));
	ASSERT(disjoint(&p->offline, &p->isr) && disjoint(&p->offline, &p->elr));
	ASSERT(p->leader >= -1 && p->leader_epoch >= 0 && p->partition_epoch >= 0);
	ASSERT(p->leader < 0 || image_ids_has(&p->isr, p->leader));
	ASSERT(within(&p->adding, &p->replicas) && within(&p->removing, &p->replicas));
	for (int32_t i = 0; i < p->isr.n; i++) {
		const struct image_broker *b = image_broker(im, p->isr.v[i]);
		bool is_alive = b != NULL && !b->is_fenced;

		ASSERT(is_alive || (p->isr.n == 1 && p->leader < 0));
	}
}

static void check_answers(const struct image_broker *b)
{
	ASSERT(b->n_answers >= 0 && b->n_answers <= IMAGE_ANSWERS_MAX);
	for (int32_t i = 0; i < b->n_answers; i++) {
		ASSERT(b->answers[i].response.n > 0);
		ASSERT(i == 0 || b->answers[i - 1].number < b->answers[i].number);
	}
}

/* Only a sealed topic can do without its mirror, and clients never write to a copy. */
static void check_mirroring(const struct image *im, const struct image_topic *t)
{
	ASSERT(t->mirror == NULL || t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED ||
	       mirror_find(im, t->mirror->mirror) != NULL);
	for (int32_t i = 0; i < t->n_partitions; i++)
		ASSERT(!image_partition(t, i)->mirroring.is_copy || mirror_topic_is_read_only(t));
}

static void check_remote_log(const struct remote_log *r)
{
	int64_t end = r->start, bytes = 0;

	ASSERT(!remote_log_is_summary(r));
	ASSERT(r->is_open || (r->n_segments == 0 && r->upload_id == 0 && r->checkpoint_id == 0));
	for (int32_t i = 0; i < r->n_segments; i++) {
		struct remote_segment s = remote_log_get_segment(r, i);

		ASSERT((i == 0 ? s.base <= end : s.base == end) && s.end > end);
		end = s.end;
		bytes += s.bytes;
	}
	ASSERT(end == r->end && bytes == r->bytes);
	for (int32_t i = 1; i < r->n_garbage; i++)
		ASSERT(remote_log_get_garbage(r, i - 1).due_ms <=
		       remote_log_get_garbage(r, i).due_ms);
}

void image_check(const struct image *im)
{
	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++)
		check_remote_log(meta_rows_at(im->remote_logs, i));
	for (int32_t i = 0; i < im->n_brokers; i++) {
		ASSERT(i == 0 || im->brokers[i - 1]->id < im->brokers[i]->id);
		ASSERT(im->brokers[i]->epoch >= 0);
		check_answers(im->brokers[i]);
	}
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		ASSERT(i == 0 || str_cmp(image_topic_at(im, i - 1)->name, t->name) < 0);
		ASSERT(image_topic_by_id(im, t->id) == t);
		check_mirroring(im, t);
		for (int32_t p = 0; p < t->n_partitions; p++)
			check_partition(im, image_partition(t, p));
	}
}
