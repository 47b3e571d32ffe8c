/* log_change.c - see log_change.h. */
#include "broker/shard/partition/log_change.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"

#define TURNS_PER_THREAD 2 /* so that a thread has a job while its last one goes back */

static void begin_change(struct mail *);

static bool is_served(const struct partition *p)
{
	return !p->is_dropped && p->state == PARTITION_OPEN;
}

/* At the end of the turn, so that waiting reads and appends get the log between two changes. */
static void schedule_change(struct log_change *c)
{
	c->job.mail.fn = begin_change;
	env_post(c->p->shard->env, &c->job.mail);
}

/* A stopping shard serves nobody, and has a limited number of rounds to finish its jobs. */
static bool has_free_turn(const struct shard *s, const struct change_turns *turns)
{
	int32_t n_max = TURNS_PER_THREAD * s->broker->conf->io_threads / s->broker->n_shards;

	return s->is_stopping || turns->n_taken < i32_max(n_max, TURNS_PER_THREAD);
}

static void give_turn(struct log_change *c)
{
	if (c->awaits_turn)
		list_remove(&c->in_turns);
	c->awaits_turn = false;
	c->turns = &c->p->shard->change_turns[c->p->dir];
	c->turns->n_taken++;
}

static void end_turn(struct log_change *c)
{
	struct change_turns *turns = c->turns;

	if (!turns)
		return;
	c->turns = NULL;
	turns->n_taken--;
	while (!list_empty(&turns->waiting) && has_free_turn(c->p->shard, turns)) {
		struct log_change *next = LIST_FIRST(&turns->waiting, struct log_change, in_turns);

		give_turn(next);
		schedule_change(next);
	}
}

static bool has_prompt_change(const struct partition *p)
{
	LIST_FOR (c, &p->changes, struct log_change, node)
		if (c->is_prompt)
			return true;
	return false;
}

/* False: the change waits, and is scheduled again with its turn. */
static bool take_turn(struct log_change *c)
{
	struct partition *p = c->p;
	struct change_turns *turns;

	if (c->turns || c->hold || c->priority != JOB_URGENT || !is_served(p) ||
	    has_prompt_change(p))
		return true;
	turns = &p->shard->change_turns[p->dir];
	c->awaits_turn = !has_free_turn(p->shard, turns);
	if (c->awaits_turn)
		list_push_back(&turns->waiting, &c->in_turns);
	else
		give_turn(c);
	return !c->awaits_turn;
}

static void run_deferred(struct partition *p)
{
	while (p->deferred) {
		struct mail *m = p->deferred;

		p->deferred = m->next;
		m->fn(m);
	}
}

static void end_change(struct log_change *c, enum err e)
{
	struct partition *p = c->p;
	struct log_change *next;

	end_turn(c);
	list_remove(&c->node);
	next = LIST_FIRST(&p->changes, struct log_change, node);
	c->end(c, e);
	run_deferred(p);
	if (is_served(p))
		PARTITION_NOTIFY(change_ended, p);
	if (next)
		schedule_change(next);
	partition_job_back(p);
}

static void run_change(struct job *job)
{
	struct log_change *c = CONTAINER_OF(job, struct log_change, job);

	c->err = c->work(c, c->log);
}

void log_change_release(struct log_change *c, enum err e)
{
	c->p->log = plog_take_back(c->p->log);
	c->log = NULL;
	end_change(c, e);
}

static void return_log(struct job *job)
{
	struct log_change *c = CONTAINER_OF(job, struct log_change, job);

	log_change_release(c, c->err);
}

static void begin_change(struct mail *mail)
{
	struct log_change *c = CONTAINER_OF(mail, struct log_change, job.mail);
	struct partition *p = c->p;

	if (!take_turn(c))
		return;
	if (is_served(p) && !partition_fail_if_lost(p))
		PARTITION_NOTIFY(changing, p);
	if (p->state != PARTITION_OPEN || (p->is_dropped && !c->outlasts_drop) ||
	    (c->begin && !c->begin(c))) {
		end_change(c, ERR_CLOSED);
		return;
	}
	c->log = p->log;
	p->log = plog_lend(c->log);
	if (c->hold) {
		c->hold(c);
		return;
	}
	c->job = (struct job){ .priority = c->priority,
			       .lane = has_prompt_change(p) ? LANE_PROMPT : LANE_LOAN,
			       .work = run_change,
			       .done = return_log };
	partition_submit(p, &c->job);
}

void log_change_submit(struct partition *p, struct log_change *c)
{
	struct log_change *first = LIST_FIRST(&p->changes, struct log_change, node);

	c->p = p;
	c->log = NULL;
	p->n_jobs++;
	if (!first) {
		schedule_change(c);
	} else if (first->awaits_turn && c->is_prompt) {
		give_turn(first);
		schedule_change(first);
	}
	list_push_back(&p->changes, &c->node);
}

bool log_change_defer(struct partition *p, struct mail *m)
{
	struct mail **last = &p->deferred;

	if (!plog_is_lent(p->log))
		return false;
	while (*last)
		last = &(*last)->next;
	m->next = NULL;
	*last = m;
	return true;
}
