#include "broker/shard/replication/stream_priv.h"
#include "broker/shard/serve/read.h"
#include "common/base/mark.h"

static bool matches_member(const struct stream_member *m, const struct read_call *c,
			   const struct read_op *op)
{
	return m->token == op->stream_token && m->broker_epoch == c->replica_epoch;
}

/* With a record of the current epoch, the fetch passes the check for divergence at any later
 * offset too. */
static bool is_in_current_epoch(const struct partition *p, const struct read_op *op)
{
	return op->leader_epoch == p->replica.leader_epoch &&
	       op->last_fetched_epoch == op->leader_epoch && !p->mirroring.is_copy;
}

static bool may_stream(const struct partition *p, const struct read_call *c,
		       const struct read_op *op)
{
	return op->stream_token != 0 && is_in_current_epoch(p, op) && !op->is_full &&
	       op->producers_from == PRODUCERS_KNOWN && partition_is_in_sync(p, c->replica);
}

/* Only a new fetch changes the token, or two waiting ones could take turns for ever. */
void stream_update_fetch(struct partition *p, const struct read_call *c, struct read_op *op)
{
	struct stream_member *m = stream_find_member(p, c->replica);

	if (!m)
		return;
	if (c->stage == READ_FIRST && !matches_member(m, c, op)) {
		stream_pause_member(m);
		m->token = op->stream_token;
		m->broker_epoch = c->replica_epoch;
		m->stored = m->paused_at = -1;
	}
	if (m->token != 0 && matches_member(m, c, op) && is_in_current_epoch(p, op))
		op->offset = i64_max(op->offset, m->stored);
}

static struct stream_member *add_member(struct partition *p, struct stream *t,
					const struct read_call *c, const struct read_op *op)
{
	struct stream_member *m = mem_alloc(sizeof(*m));

	*m = (struct stream_member){ .next = p->streamed,
				     .p = p,
				     .stream = t,
				     .token = op->stream_token,
				     .broker_epoch = c->replica_epoch,
				     .stored = op->offset };
	list_init(&m->in_active);
	list_init(&m->in_queue);
	p->streamed = m;
	return m;
}

static bool has_cached_rest(const struct partition *p, int64_t offset)
{
	struct tail_span span;

	return offset < p->replica.log_end &&
	       tail_cache_find(&p->shard->tail, p->tail, offset, p->replica.log_end, &span);
}

bool stream_take_fetch(struct partition *p, const struct read_call *c, const struct read_op *op)
{
	struct stream_member *m = stream_find_member(p, c->replica);
	struct stream *t;

	if (m && !matches_member(m, c, op))
		return false;
	if (!may_stream(p, c, op)) {
		if (m)
			stream_pause_member(m);
		return false;
	}
	if (m)
		m->stored = op->offset;
	if (m && !list_empty(&m->in_active)) {
		m->fetched_on |= UINT64_C(1) << c->call.from->id;
		return true;
	}
	if ((m && op->offset <= m->paused_at) || !has_cached_rest(p, op->offset))
		return false;
	t = stream_demand(p->shard, c->replica);
	if (!t)
		return false;
	MARK(partition_is_streamed);
	m = m ? m : add_member(p, t, c, op);
	m->fetched_on = UINT64_C(1) << c->call.from->id;
	m->sent = op->offset;
	list_push_back(&t->active, &m->in_active);
	stream_queue_member(m);
	return true;
}
