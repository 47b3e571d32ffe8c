/* status.c - see status.h. */
#include "broker/share/status.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/share_counts.h"

#define KEPT_BYTES_MAX ((size_t)4 << 20) /* of a shard: about 20,000 share partitions */

struct kept_counts {
	struct list node;
	int32_t leader_epoch;
	Weir__ShareProgress sum;
	struct str key; /* owned */
};
struct share_status {
	struct strmap by_key;
	struct list by_age; /* the one that was unloaded longest ago is first */
	size_t bytes;
};

/* The caller frees the text. */
static struct str make_key(const struct partition *p, struct str group)
{
	size_t n = sizeof(p->topic_id) + sizeof(p->number);
	char *at = mem_alloc(n + group.n);

	memcpy(at, &p->topic_id, sizeof(p->topic_id));
	memcpy(at + sizeof(p->topic_id), &p->number, sizeof(p->number));
	if (group.n > 0)
		memcpy(at + n, group.at, group.n);
	return (struct str){ at, n + group.n };
}

static void free_key(struct str key)
{
	mem_free((void *)(uintptr_t)key.at);
}

static struct kept_counts *find_kept(const struct partition *p, struct str group)
{
	const struct share_status *all = p->shard->share_status;
	struct kept_counts *k;
	struct str key;

	if (!all)
		return NULL;
	key = make_key(p, group);
	k = strmap_find(&all->by_key, key);
	free_key(key);
	return k;
}

static void drop_kept(struct share_status *all, struct kept_counts *k)
{
	all->bytes -= sizeof(*k) + k->key.n;
	strmap_remove(&all->by_key, k->key);
	list_remove(&k->node);
	free_key(k->key);
	mem_free(k);
}

static void take_loaded(const struct share_progress *from, Weir__ShareProgress *to)
{
	to->state_epoch = from->state_epoch;
	to->start_offset = from->start_offset;
	to->complete = from->n_complete;
	to->in_flight = from->n_acquired;
	to->pending_dead_letters = from->n_archiving;
	to->accepted = from->n_accepted;
	to->rejected = from->n_rejected;
	to->redelivered = from->n_redelivered;
	to->exhausted = from->n_exhausted;
	to->dead_letters = from->n_dead_letters;
}

/* Another state epoch than the stored one means that the offsets were reset since. */
void share_status_fill(const struct partition *p, struct str group,
		       const struct share_progress *loaded, Weir__ShareProgress *to)
{
	struct kept_counts *k = find_kept(p, group);

	if (loaded && (to->state_epoch < 0 || to->state_epoch == loaded->state_epoch))
		take_loaded(loaded, to);
	to->is_counted = to->state_epoch >= 0;
	if (k && k->leader_epoch == p->replica.leader_epoch &&
	    k->sum.state_epoch == to->state_epoch)
		share_counts_add(to, &k->sum);
}

static struct share_status *status_of(struct shard *s)
{
	if (!s->share_status) {
		s->share_status = mem_alloc(sizeof(*s->share_status));
		strmap_init(&s->share_status->by_key, prng_u64(&s->env->prng));
		list_init(&s->share_status->by_age);
	}
	return s->share_status;
}

void share_status_keep(const struct partition *p, struct str group,
		       const struct share_progress *loaded)
{
	struct share_status *all = status_of(p->shard);
	struct kept_counts *old = find_kept(p, group), *k = mem_alloc(sizeof(*k));

	weir__share_progress__init(&k->sum);
	share_status_fill(p, group, loaded, &k->sum);
	k->sum.in_flight = k->sum.pending_dead_letters = 0;
	k->leader_epoch = p->replica.leader_epoch;
	k->key = make_key(p, group);
	if (old)
		drop_kept(all, old);
	all->bytes += sizeof(*k) + k->key.n;
	while (all->bytes > KEPT_BYTES_MAX &&
	       (old = LIST_FIRST(&all->by_age, struct kept_counts, node)))
		drop_kept(all, old);
	strmap_put(&all->by_key, k->key, k);
	list_push_back(&all->by_age, &k->node);
}

void share_status_free(struct shard *s)
{
	struct share_status *all = s->share_status;

	if (!all)
		return;
	LIST_FOR (k, &all->by_age, struct kept_counts, node)
		drop_kept(all, k);
	strmap_fini(&all->by_key);
	mem_free(all);
	s->share_status = NULL;
}
