/* share_positions.c - see share_positions.h. */
#include "broker/api/weir/share_positions.h"

#include "broker/client/client.h"
#include "broker/coord/share/state_client.h"

struct summary {
	struct share_state_op op;
	struct summaries *all;
	struct position *position;
};
struct summaries {
	struct req *q;
	struct position *positions;
	struct summary *v;
	int32_t n_positions, n, n_pending;
	struct timer timeout;
	void (*done)(struct req *, void *arg);
	void *arg;
};

static void query_leaders(void *arg)
{
	struct summaries *all = arg;
	struct req *q = all->q;

	timer_clear(q->shard->env, &all->timeout);
	for (int32_t i = 0; i < all->n; i++)
		if (all->v[i].op.pending)
			share_state_cancel(&all->v[i].op);
	positions_ask(q, all->positions, q->shard->clients->is_stopping ? 0 : all->n_positions,
		      false, all->done, all->arg);
}

static void on_hurry(struct req *q)
{
	if (positions_must_be_whole(q))
		q->hurry = on_hurry;
	else
		query_leaders(q->work);
}

static void on_summary(struct share_state_op *op)
{
	struct summary *s = CONTAINER_OF(op, struct summary, op);
	Weir__ShareProgress *to = s->position->said->share;

	if (op->error == KERR_NONE) {
		to->state_epoch = i32_max(op->state_epoch, 0);
		to->leader_epoch = op->leader_epoch;
		to->start_offset = op->start_offset;
		to->complete = i32_max(op->n_complete, 0);
	}
	if (--s->all->n_pending == 0)
		query_leaders(s->all);
}

static void send_summarize(struct summaries *all, struct position *p)
{
	struct summary *s = &all->v[all->n++];

	s->all = all;
	s->position = p;
	s->op = (struct share_state_op){ .verb = SHARE_STATE_SUMMARIZE,
					 .group = position_share_group(p->said),
					 .partition = p->said->partition,
					 .done = on_summary };
	memcpy(s->op.topic_id.b, p->said->topic_id.data, sizeof(s->op.topic_id.b));
	share_state_send(all->q->shard, &s->op);
}

void share_positions_read(struct req *q, struct position *v, int32_t n,
			  void (*done)(struct req *, void *arg), void *arg)
{
	struct summaries *all = ARENA_NEW(q, struct summaries, 1);

	*all = (struct summaries){
		.q = q, .positions = v, .n_positions = n, .done = done, .arg = arg
	};
	timer_init(&all->timeout, query_leaders, all);
	for (int32_t i = 0; i < n; i++)
		all->n_pending += v[i].said->share != NULL;
	if (all->n_pending == 0 || q->shard->clients->is_stopping) {
		query_leaders(all);
		return;
	}
	all->v = ARENA_NEW(q, struct summary, all->n_pending);
	for (int32_t i = 0; i < n; i++)
		if (v[i].said->share)
			send_summarize(all, &v[i]);
	q->work = all;
	q->hurry = on_hurry;
	timer_after_ms(q->shard->env, &all->timeout, positions_timeout_ms(q));
}
