#include "broker/shard/replication/stream_priv.h"
#include "broker/shard/serve/read.h"

/* A high watermark travels with its partition's next records, or after this time at the latest. */
#define COMMIT_WAIT_MS 25
/* In this last part of that time, a request for other partitions takes it along. */
#define COMMIT_EARLY_DIVISOR 3

struct stream_member *stream_find_member(const struct partition *p, int32_t follower)
{
	struct stream_member *m = p->streamed;

	while (m && m->stream->follower != follower)
		m = m->next;
	return m;
}

void stream_schedule_send(struct stream *t)
{
	if (!list_empty(&t->in_due))
		return;
	list_push_back(&t->shard->streams.due, &t->in_due);
	nudge_send(t->shard->env, &t->shard->streams.send);
}

static void mark_unsent(struct stream_member *m)
{
	list_remove(&m->in_queue);
	list_push_back(&m->stream->unsent, &m->in_queue);
}

void stream_queue_member(struct stream_member *m)
{
	mark_unsent(m);
	stream_schedule_send(m->stream);
}

void stream_note_append(struct partition *p)
{
	for (struct stream_member *m = p->streamed; m; m = m->next)
		if (!list_empty(&m->in_active))
			stream_queue_member(m);
}

/* With a replica selector, consumers on the followers wait for the high watermark. */
static int64_t get_commit_wait_ms(const struct shard *s)
{
	return s->broker->conf->replica_selector.n > 0 ? HW_NEWS_MS : COMMIT_WAIT_MS;
}

void stream_note_commit(struct partition *p)
{
	for (struct stream_member *m = p->streamed; m; m = m->next) {
		if (list_empty(&m->in_active) || !list_empty(&m->in_queue))
			continue;
		list_push_back(&m->stream->committed, &m->in_queue);
		if (!m->stream->commit_timer.set)
			timer_after_ms(p->shard->env, &m->stream->commit_timer,
				       get_commit_wait_ms(p->shard));
	}
}

void stream_add_due_commits(struct stream *t, int64_t now_us)
{
	int64_t early_us = get_commit_wait_ms(t->shard) * 1000 / COMMIT_EARLY_DIVISOR;

	if (!t->commit_timer.set || now_us < t->commit_timer.at_us - early_us)
		return;
	timer_clear(t->shard->env, &t->commit_timer);
	LIST_FOR (m, &t->committed, struct stream_member, in_queue)
		mark_unsent(m);
}

void stream_pause_member(struct stream_member *m)
{
	if (list_empty(&m->in_active))
		return;
	list_remove(&m->in_active);
	list_remove(&m->in_queue);
	m->paused_at = m->stored;
	m->p->subscribers[READER_FOLLOWER] |= m->fetched_on;
	read_wake(m->p, READ_LOST);
}

void stream_pause_partition(struct partition *p)
{
	for (struct stream_member *m = p->streamed; m; m = m->next)
		stream_pause_member(m);
}

void stream_forget_partition(struct partition *p)
{
	stream_pause_partition(p);
	while (p->streamed) {
		struct stream_member *m = p->streamed;

		p->streamed = m->next;
		mem_free(m);
	}
}
