/* shard.c - what a shard notes to do soon; pump.c does it. */
#include "broker/shard/base/shard.h"

void shard_want_ready(struct shard *s)
{
	nudge_send(s->env, &s->look_at_ready);
}

/* A timer that is set after shard_stop would outlive the shard. */
void shard_note_hw(struct shard *s, struct list *node)
{
	list_remove(node);
	list_push_back(&s->hw_lagging, node);
	if (!s->hw_timer.set && !s->is_stopping)
		timer_after_ms(s->env, &s->hw_timer, HW_NEWS_MS);
}

void shard_note_throttled(struct shard *s, struct list *node, int64_t wait_us)
{
	list_remove(node);
	list_push_back(&s->throttled, node);
	if (!s->throttle_timer.set && !s->is_stopping)
		timer_after_ms(s->env, &s->throttle_timer, wait_us / 1000 + 1);
}
