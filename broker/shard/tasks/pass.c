/* pass.c - see pass.h.  Idle partitions are in no cache, and a look at one is all waiting for
 * memory: what most looks need is asked for some partitions ahead. */
#include "broker/shard/tasks/pass.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

#define PARTITIONS 256
#define SLOTS_AHEAD 16

static const struct partition *ahead(const struct map *m, uint32_t slot, uint32_t by)
{
	return slot + by < m->cap ? m->v[slot + by].value : NULL;
}

bool pass_some(struct pass *pass, struct shard *s, void (*each)(struct partition *, void *arg),
	       void *arg)
{
	int left = PARTITIONS;

	while (pass->slot < s->partitions.cap) {
		void *p = s->partitions.v[pass->slot].value;
		const struct partition *far = ahead(&s->partitions, pass->slot, SLOTS_AHEAD),
				       *near = ahead(&s->partitions, pass->slot, SLOTS_AHEAD / 2);

		if (p && left-- == 0)
			return true;
		if (far) {
			__builtin_prefetch(&far->state);
			__builtin_prefetch(&far->topic);
			__builtin_prefetch(&far->replica);
			__builtin_prefetch(&far->log);
		}
		if (near) {
			__builtin_prefetch(near->log);
			__builtin_prefetch(near->topic.at);
		}
		pass->slot++;
		if (p)
			each(p, arg);
	}
	pass->slot = 0;
	return false;
}

void pass_all(struct shard *s, void (*each)(struct partition *, void *arg), void *arg)
{
	struct pass pass = { 0 };

	while (pass_some(&pass, s, each, arg))
		;
}
