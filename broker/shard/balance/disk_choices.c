/* disk_choices.c - see disk_choices.h. */
#include "broker/shard/balance/disk_choices.h"

#include <stdatomic.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/move.h"
#include "common/base/crc32c.h"
#include "common/base/uuid_pb.h"

#define CHOICES_MAX 128 /* on their way to the shards; and kept by each */
#define KEEP_MS 60000
#define PREFERENCES_MAX 4096
#define PROBES 8
#define DIR_MASK UINT64_C(0xff)

struct choice {
	struct uuid topic_id;
	int32_t partition;
	int dir;
	int64_t until_ms; /* 0: the slot is free */
};
struct delivery {
	struct call call;
	struct choice choice;
	bool is_busy;
};
struct disk_choices {
	struct broker *broker;
	struct delivery deliveries[CHOICES_MAX]; /* shard 0's */
	struct choice *kept[BROKER_SHARDS_MAX];  /* each shard's own; NULL before its first */
	/* A hash of the partition's name, and in DIR_MASK the directory plus one; 0: free. */
	_Atomic uint64_t preferences[PREFERENCES_MAX];
};

struct disk_choices *disk_choices_new(struct broker *b)
{
	struct disk_choices *c = mem_alloc(sizeof(*c));

	c->broker = b;
	return c;
}

void disk_choices_free(struct disk_choices *c)
{
	for (int i = 0; i < BROKER_SHARDS_MAX; i++)
		mem_free(c->kept[i]);
	mem_free(c);
}

static struct choice *find_choice(const struct shard *s, struct uuid topic_id, int32_t partition)
{
	struct choice *v = s->broker->disk_choices->kept[s->id];

	for (int i = 0; v && i < CHOICES_MAX; i++)
		if (v[i].partition == partition && uuid_eq(v[i].topic_id, topic_id) &&
		    v[i].until_ms > env_mono_ms(s->env))
			return &v[i];
	return NULL;
}

/* Replaces the earlier choice for the replica, or else the oldest one. */
static void keep_choice(struct shard *s, const struct choice *choice)
{
	struct choice **v = &s->broker->disk_choices->kept[s->id];
	struct choice *slot = find_choice(s, choice->topic_id, choice->partition);

	if (!*v)
		*v = mem_alloc(CHOICES_MAX * sizeof(**v));
	if (!slot) {
		slot = *v;
		for (int i = 1; i < CHOICES_MAX; i++)
			if ((*v)[i].until_ms < slot->until_ms)
				slot = &(*v)[i];
	}
	*slot = *choice;
	slot->until_ms = env_mono_ms(s->env) + KEEP_MS;
}

static bool has_room(const struct dirs *dirs, int dir)
{
	return !atomic_load(&dirs->v[dir].offline) && !dirs_is_full(dirs, dir) &&
	       !dirs_is_stalled(dirs, dir);
}

static void move_replica(struct partition *p, int dir)
{
	if (dir == p->dir || has_room(p->shard->broker->dirs, dir))
		move_request_paced(p, dir);
}

static void deliver_choice(struct call *call)
{
	const struct choice *choice = &CONTAINER_OF(call, struct delivery, call)->choice;
	struct partition *p = partition_find(call->to, choice->topic_id, choice->partition);

	if (!p || p->state == PARTITION_OPENING)
		keep_choice(call->to, choice);
	else if (p->state == PARTITION_OPEN && !call->to->is_stopping)
		move_replica(p, choice->dir);
	call_return(call);
}

static void end_delivery(struct call *call)
{
	CONTAINER_OF(call, struct delivery, call)->is_busy = false;
}

void disk_choices_add(struct disk_choices *c, const Weir__PlaceReplica *m)
{
	const struct dirs *dirs = c->broker->dirs;
	struct choice choice = { .partition = m->partition };
	struct delivery *d = c->deliveries;

	while (choice.dir < dirs->n && strcmp(dirs->v[choice.dir].path, m->path) != 0)
		choice.dir++;
	while (d < c->deliveries + CHOICES_MAX && d->is_busy)
		d++;
	if (choice.dir == dirs->n || d == c->deliveries + CHOICES_MAX || m->partition < 0 ||
	    !uuid_of(&m->topic_id, &choice.topic_id))
		return;
	*d = (struct delivery){ .call = { .from = c->broker->shards[0],
					  .to = broker_shard(c->broker, choice.topic_id,
							     m->partition),
					  .work = deliver_choice,
					  .done = end_delivery },
				.choice = choice,
				.is_busy = true };
	call_send(&d->call);
}

static uint64_t hash_name(struct str topic, int32_t partition)
{
	return (uint64_t)crc32c((uint32_t)partition, topic.at, topic.n) << 32 | (uint32_t)partition
											<< 8;
}

static _Atomic uint64_t *get_slot(struct disk_choices *c, uint64_t hash, unsigned probe)
{
	return &c->preferences[((hash >> 32) + probe) % PREFERENCES_MAX];
}

/* -1: there is none. */
static int take_preference(struct disk_choices *c, uint64_t hash)
{
	for (unsigned i = 0; i < PROBES; i++) {
		uint64_t value = atomic_load(get_slot(c, hash, i));

		if ((value & ~DIR_MASK) == hash &&
		    atomic_compare_exchange_strong(get_slot(c, hash, i), &value, 0))
			return (int)(value & DIR_MASK) - 1;
	}
	return -1;
}

void disk_choices_prefer(struct disk_choices *c, struct str topic, int32_t partition, int dir)
{
	uint64_t hash = hash_name(topic, partition), value = hash | (uint64_t)(dir + 1);

	(void)take_preference(c, hash);
	for (unsigned i = 0; i < PROBES; i++) {
		uint64_t unused = 0;

		if (atomic_compare_exchange_strong(get_slot(c, hash, i), &unused, value))
			return;
	}
	atomic_store(get_slot(c, hash, 0), value);
}

int disk_choices_place_replica(const struct partition *p)
{
	const struct choice *choice = find_choice(p->shard, p->topic_id, p->number);
	struct dirs *dirs = p->shard->broker->dirs;
	int preferred =
		take_preference(p->shard->broker->disk_choices, hash_name(p->topic, p->number));

	if (choice && has_room(dirs, choice->dir))
		return choice->dir;
	if (preferred >= 0 && has_room(dirs, preferred))
		return preferred;
	return dirs_place(dirs);
}

void disk_choices_apply(struct partition *p)
{
	struct choice *choice = find_choice(p->shard, p->topic_id, p->number);

	if (!choice || p->state != PARTITION_OPEN)
		return;
	choice->until_ms = 0;
	move_replica(p, choice->dir);
}
