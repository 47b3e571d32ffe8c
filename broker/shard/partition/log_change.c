/* log_change.c - see log_change.h. */
#include "broker/shard/partition/log_change.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"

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
			       .is_bulk = !c->serves_writes,
			       .work = run_change,
			       .done = return_log };
	partition_submit(p, &c->job);
}

void log_change_submit(struct partition *p, struct log_change *c)
{
	c->p = p;
	c->log = NULL;
	p->n_jobs++;
	if (!log_change_is_pending(p))
		schedule_change(c);
	list_push_back(&p->changes, &c->node);
}

bool log_change_is_pending(const struct partition *p)
{
	return !list_empty(&p->changes);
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
