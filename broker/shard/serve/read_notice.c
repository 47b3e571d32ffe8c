#include "broker/shard/serve/read_notice.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

static_assert(BROKER_SHARDS_MAX <= 64, "subscribers are a mask of shards");

static void deliver_notice(struct mail *mail)
{
	struct read_notice *notice = CONTAINER_OF(mail, struct read_notice, mail);

	notice->to->notices.receive(notice);
	buf_put(notice->memory);
}

static void send_notice(struct read_notice **notice)
{
	env_post((*notice)->to->env, &(*notice)->mail);
	*notice = NULL;
}

static void send_notices(struct nudge *n)
{
	struct shard *s = CONTAINER_OF(n, struct shard, notices.send);

	for (int i = 0; i < s->broker->n_shards; i++)
		if (s->notices.unsent[i])
			send_notice(&s->notices.unsent[i]);
}

void read_notice_init(struct shard *s)
{
	nudge_init(&s->notices.send, send_notices);
}

void read_notice_subscribe(struct partition *p, enum reader_kind kind, const struct shard *reader)
{
	p->subscribers[kind] |= UINT64_C(1) << reader->id;
}

static struct read_notice *create_notice(const struct shard *from, struct shard *to)
{
	struct buf *memory = buf_new(from->env->bufs, sizeof(struct read_notice));
	struct read_notice *notice = (void *)memory->at;

	*notice = (struct read_notice){ .mail.fn = deliver_notice, .memory = memory, .to = to };
	return notice;
}

static void add_change(const struct partition *p, enum reader_kind kind, int reader)
{
	struct shard *s = p->shard;
	struct read_notice *notice = s->notices.unsent[reader];

	if (!notice) {
		notice = s->notices.unsent[reader] = create_notice(s, s->broker->shards[reader]);
		nudge_send(s->env, &s->notices.send);
	}
	notice->keys[notice->n] = partition_key(p->topic_id, p->number);
	notice->is_for_followers[notice->n++] = kind == READER_FOLLOWER;
	if (notice->n == NOTICE_PARTITIONS_MAX)
		send_notice(&s->notices.unsent[reader]);
}

void read_notice_publish(struct partition *p, enum reader_kind kind)
{
	if (p->shard->is_stopping)
		return; /* all shards end their fetches, and mail may no longer be delivered */
	for (uint64_t left = p->subscribers[kind]; left; left &= left - 1)
		add_change(p, kind, __builtin_ctzll(left));
	p->subscribers[kind] = 0;
}
