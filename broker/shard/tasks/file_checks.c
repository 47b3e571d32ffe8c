/* file_checks.c - see file_checks.h. */
#include "broker/shard/tasks/file_checks.h"

#include "broker/log/presence.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"

#define IDLE_TURNS_MIN 5    /* between two checks of an idle log */
#define IDLE_CHECKS_MAX 100 /* in one turn */

struct file_check {
	struct file_check *next;
	struct uuid topic_id;
	int32_t number;
	struct log_presence *presence;
	bool is_missing;
};
struct file_checks {
	struct job job;
	struct shard *shard;
	int dir;
	bool is_submitted;
	struct file_check *first;
	struct arena mem; /* of the checks; reused, so that a steady load allocates nothing */
};

/* Appends to a removed file succeed, so a log that has grown is always due. */
static bool is_due(const struct partition *p)
{
	int64_t turns = i64_max(p->shard->partitions.n / IDLE_CHECKS_MAX, IDLE_TURNS_MIN);

	return p->seen_end != plog_end(p->log) ||
	       ((int64_t)p->shard->care_turn + p->number) % turns == 0;
}

void file_checks_add(struct partition *p)
{
	struct file_checks **all = &p->shard->file_checks[p->dir];
	struct file_check *c;

	if (!is_due(p) || (*all && (*all)->is_submitted))
		return;
	if (!*all) {
		*all = mem_alloc(sizeof(**all));
		**all = (struct file_checks){ .shard = p->shard, .dir = p->dir };
		arena_init(&(*all)->mem, SIZE_MAX);
	}
	c = arena_must(&(*all)->mem, sizeof(*c));
	*c = (struct file_check){ .next = (*all)->first,
				  .topic_id = p->topic_id,
				  .number = p->number,
				  .presence = log_presence_new(p->log, &(*all)->mem) };
	(*all)->first = c;
	p->seen_end = plog_end(p->log);
}

static enum err confirm_loss(struct log_change *change, struct plog *log)
{
	(void)change;
	return plog_is_there(log) ? ERR_OK : ERR_NOT_FOUND;
}

static void report_loss(struct log_change *change, enum err e)
{
	struct partition *p = change->p;

	mem_free(change);
	if (e != ERR_NOT_FOUND || p->is_dropped)
		return;
	log_error(
		"partition",
		"the partition's files are gone: were they moved or removed? The replica is "
		"offline until the broker is restarted, and is then fetched again from the leader",
		F_Z("partition", p->dir_name));
	partition_fail(p, ERR_IO);
}

static void submit_confirmation(struct shard *s, const struct file_check *c)
{
	struct partition *p = partition_find(s, c->topic_id, c->number);
	struct log_change *change;

	if (!p || p->state != PARTITION_OPEN || s->is_stopping)
		return;
	change = mem_alloc(sizeof(*change));
	*change = (struct log_change){ .work = confirm_loss, .end = report_loss };
	log_change_submit(p, change);
}

static void run_checks(struct job *job)
{
	struct file_checks *all = CONTAINER_OF(job, struct file_checks, job);

	for (struct file_check *c = all->first; c; c = c->next)
		c->is_missing = !log_presence_check(job->home, c->presence);
}

static void finish_checks(struct job *job)
{
	struct file_checks *all = CONTAINER_OF(job, struct file_checks, job);

	for (const struct file_check *c = all->first; c; c = c->next)
		if (c->is_missing)
			submit_confirmation(all->shard, c);
	all->first = NULL;
	all->is_submitted = false;
	arena_reset(&all->mem);
}

void file_checks_submit(struct shard *s)
{
	for (int dir = 0; dir < BROKER_DIRS_MAX; dir++) {
		struct file_checks *all = s->file_checks[dir];

		if (!all || !all->first || all->is_submitted)
			continue;
		all->is_submitted = true;
		all->job = (struct job){ .disk = dirs_get_disk(dir),
					 .work = run_checks,
					 .done = finish_checks };
		env_submit(s->env, &all->job);
	}
}

void file_checks_free(struct shard *s)
{
	for (int dir = 0; dir < BROKER_DIRS_MAX; dir++) {
		if (s->file_checks[dir])
			arena_fini(&s->file_checks[dir]->mem);
		mem_free(s->file_checks[dir]);
	}
}
