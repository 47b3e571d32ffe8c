/* fetch_epochs.c - asks the controller to raise leader epochs above the source's, for all waiting
 * partitions in one request.  The new epoch arrives with the metadata, which wakes them. */
#include "broker/mirror/fetch_priv.h"
#include "broker/shard/base/ctl.h"
#include "common/base/log.h"
#include "common/base/uuid_pb.h"

#define PARTITIONS_MAX 2000 /* in one request */
#define TIMEOUT_MS 10000
#define RETRY_MS 512

struct epoch_raise {
	struct ctl_call call;
	struct list node;        /* in fetchers->raises */
	struct fetcher *fetcher; /* NULL: it is gone */
	struct arena arena;
	Weir__Request request;
	Weir__SyncMirror sync;
};

static void free_raise(struct epoch_raise *r)
{
	list_remove(&r->node);
	arena_fini(&r->arena);
	mem_free(r);
}

/* It may run inside ctl_ask. */
static void on_raise_response(struct ctl_call *call)
{
	struct epoch_raise *r = CONTAINER_OF(call, struct epoch_raise, call);
	struct fetcher *f = r->fetcher;

	if (f) {
		if (call->code != KERR_NONE)
			log_info("mirror", "leader epochs were not raised; retrying",
				 F_Z("mirror", f->name), F_Z("error", kerr_name(call->code)));
		f->raise = NULL;
		LIST_FOR (mp, &f->raised, struct mirror_partition, queue)
			fetch_rest(mp, RETRY_MS);
		fetcher_wake_at(f, 0);
	}
	free_raise(r);
}

static void add_change(struct epoch_raise *r, const struct mirror_partition *mp)
{
	const struct partition *p = mp->partition;
	struct {
		Weir__MirrorTopicChange change;
		Weir__MirrorPartitionEnd end, *ends[1];
		struct uuid topic_id;
	} *m = arena_must(&r->arena, sizeof(*m));

	weir__mirror_partition_end__init(&m->end);
	m->end.partition = p->number;
	m->end.leader_epoch = p->replica.leader_epoch;
	m->end.has_source_epoch = true;
	m->end.source_epoch = mp->epoch_needed;
	m->ends[0] = &m->end;
	m->topic_id = p->topic_id;
	weir__mirror_topic_change__init(&m->change);
	m->change.kind = WEIR__MIRROR_TOPIC_CHANGE__KIND__RAISE_EPOCHS;
	m->change.has_topic_id = true;
	m->change.topic_id = uuid_bytes(&m->topic_id);
	m->change.partitions = m->ends;
	m->change.n_partitions = 1;
	r->sync.changes[r->sync.n_changes++] = &m->change;
}

/* Each partition is a change of its own, so that one with a stale epoch fails alone. */
void epochs_send_raise(struct fetcher *f)
{
	const struct image_broker *self;
	struct epoch_raise *r;

	if (f->raise || list_empty(&f->raising))
		return;
	self = image_broker(f->shard->image, f->shard->broker->conf->node_id);
	r = f->raise = mem_alloc(sizeof(*r));
	r->fetcher = f;
	list_push_back(&f->all->raises, &r->node);
	arena_init(&r->arena, FETCH_ARENA_MAX);
	weir__sync_mirror__init(&r->sync);
	r->sync.broker = f->shard->broker->conf->node_id;
	r->sync.broker_epoch = self ? self->epoch : -1;
	r->sync.mirror = (char *)(uintptr_t)arena_printf(&r->arena, "%s", f->name).at;
	r->sync.changes = arena_must(&r->arena, PARTITIONS_MAX * sizeof(*r->sync.changes));
	LIST_FOR (mp, &f->raising, struct mirror_partition, queue) {
		if (r->sync.n_changes == PARTITIONS_MAX)
			break;
		add_change(r, mp);
		list_remove(&mp->queue);
		list_push_back(&f->raised, &mp->queue);
	}
	weir__request__init(&r->request);
	r->request.body_case = WEIR__REQUEST__BODY_SYNC_MIRROR;
	r->request.sync_mirror = &r->sync;
	r->call = (struct ctl_call){ .request = &r->request,
				     .timeout_ms = TIMEOUT_MS,
				     .arena = &r->arena,
				     .done = on_raise_response };
	ctl_ask(f->shard, &r->call);
}

void epochs_forget_raise(struct fetcher *f)
{
	if (f->raise)
		f->raise->fetcher = NULL;
	f->raise = NULL;
}

void epochs_free_raises(struct fetchers *all)
{
	LIST_FOR (r, &all->raises, struct epoch_raise, node)
		free_raise(r);
}
