/* follow_session.c - which partitions a fetcher has, and which of them its leader knows. */
#include "broker/shard/replication/follow.h"
#include "broker/shard/replication/follow_priv.h"
#include "broker/shard/base/shard.h"

void follow_stop(struct partition *p)
{
	struct following *me = &p->follow;
	struct follow *f = me->at;

	if (!f)
		return;
	if (me->held) {
		append_queue_cancel(&me->held->queued);
		mem_free(me->held);
		me->held = NULL;
		f->n_held--;
	}
	follow_leave_session(f, p);
	list_remove(&me->node);
	f->n_members--;
	me->at = NULL;
	me->state = FOLLOW_NONE;
	if (list_empty(&f->members))
		follow_free(f);
	else if (f->is_synced && !f->is_working)
		follow_ask_more(f); /* it may be the one whose flush the others waited for */
}

/* Its memory stays while an answer is worked, which may be what ended it: a partition's log
 * failed. */
void follow_free(struct follow *f)
{
	if (!f->is_over) {
		map_remove(&f->shard->follows, follow_key(f->broker, f->is_synced, f->is_bulk));
		timer_clear(f->shard->env, &f->timer);
		peer_client_free(f->remote);
		f->is_over = true;
	}
	if (f->is_working)
		return;
	arena_fini(&f->arena);
	mem_free(f->forgotten);
	mem_free(f);
}

void follow_note_change(struct partition *p)
{
	list_remove(&p->follow.change);
	list_push_back(&p->follow.at->changes, &p->follow.change);
}

/* Without a fetch session the leader serves partitions in our order until the response is full, so
 * a partition that got records goes to the end (KIP-74). */
void follow_move_last(struct partition *p)
{
	list_remove(&p->follow.node);
	list_push_back(&p->follow.at->members, &p->follow.node);
}

void follow_leave_session(struct follow *f, struct partition *p)
{
	list_remove(&p->follow.change);
	if (!p->follow.in_session)
		return;
	p->follow.in_session = false;
	if (f->n_forgotten == f->cap_forgotten) {
		f->cap_forgotten = f->cap_forgotten ? 2 * f->cap_forgotten : 16;
		f->forgotten =
			mem_grow(f->forgotten, sizeof(*f->forgotten) * (size_t)f->cap_forgotten);
	}
	f->forgotten[f->n_forgotten++] = (struct forgotten){ p->topic_id, p->number };
}

void follow_end_session(struct follow *f)
{
	f->session_id = f->session_epoch = 0;
	f->n_forgotten = 0;
	LIST_FOR (p, &f->members, struct partition, follow.node)
		p->follow.in_session = false;
}
