/* exchange_run.c - see exchange_run.h. */
#include "broker/shard/tasks/exchange_run.h"

#include "broker/core/partition/tail_cache.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/move.h"

enum { STEP_BEGIN, STEP_SWITCH, STEP_END };

static enum err run_step(struct log_change *c, struct plog *log)
{
	struct exchange_run *r = CONTAINER_OF(c, struct exchange_run, change);

	switch (r->step) {
	case STEP_BEGIN: return plog_exchange_begin(log, r->exchange);
	case STEP_SWITCH: return plog_exchange_switch(log, r->exchange);
	default: return plog_exchange_end(log, r->exchange);
	}
}

static void sync_names(struct job *job)
{
	plog_exchange_work(CONTAINER_OF(job, struct exchange_run, sync)->exchange);
}

static void submit_next_step(struct job *job)
{
	struct exchange_run *r = CONTAINER_OF(job, struct exchange_run, sync);

	r->step++;
	log_change_submit(r->change.p, &r->change);
}

static void end_step(struct log_change *c, enum err e)
{
	struct exchange_run *r = CONTAINER_OF(c, struct exchange_run, change);

	c->p->tail = TAIL_NONE; /* it may have records that the new segment lacks */
	if (r->step == STEP_SWITCH)
		move_restart(c->p); /* of a move that began during the exchange */
	if (e || r->step == STEP_END) {
		r->done(r, e == ERR_CLOSED ? ERR_INVALID : e);
		return;
	}
	if (r->step == STEP_SWITCH && r->switched)
		r->switched(r);
	r->sync = (struct job){ .priority = JOB_BACKGROUND,
				.work = sync_names,
				.done = submit_next_step };
	partition_submit(c->p, &r->sync);
}

void exchange_run_start(struct partition *p, struct exchange_run *r)
{
	r->step = STEP_BEGIN;
	r->change = (struct log_change){
		.work = run_step, .end = end_step, .is_prompt = true, .outlasts_drop = true
	};
	log_change_submit(p, &r->change);
}
