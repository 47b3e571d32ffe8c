/* log_upkeep.c - see log_upkeep.h. */
#include "broker/shard/partition/log_upkeep.h"

#include "broker/log/append.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"

#define RETRY_MS 200

static bool is_served(const struct partition *p)
{
	return !p->is_dropped && p->state == PARTITION_OPEN && !p->shard->is_stopping;
}

static void submit_change(struct partition *p, const struct log_change *change)
{
	log_change_submit(p, memcpy(mem_alloc(sizeof(*change)), change, sizeof(*change)));
}

static void end_change(struct log_change *c, enum err e)
{
	if (e && e != ERR_CLOSED && !plog_is_shortage(e) && !c->p->is_dropped)
		partition_fail(c->p, e);
	mem_free(c);
}

static enum err run_upkeep(struct log_change *c, struct plog *log)
{
	(void)c;
	return plog_catch_up(log);
}

static void end_upkeep(struct log_change *c, enum err e)
{
	c->p->next_upkeep_ms = e ? env_mono_ms(c->p->shard->env) + RETRY_MS : 0;
	end_change(c, e);
}

void log_upkeep_request(struct partition *p)
{
	if (!is_served(p) || env_mono_ms(p->shard->env) < p->next_upkeep_ms)
		return;
	p->next_upkeep_ms = INT64_MAX;
	submit_change(p, &(struct log_change){
				 .work = run_upkeep, .end = end_upkeep, .is_prompt = true });
}

static enum err run_sleep(struct log_change *c, struct plog *log)
{
	(void)c;
	(void)plog_sleep(log);
	return plog_failed(log) ? ERR_IO : ERR_OK;
}

static void end_sleep(struct log_change *c, enum err e)
{
	if (e == ERR_CLOSED)
		plog_cancel_closing(c->p->log);
	end_change(c, e);
}

bool log_upkeep_close_files(struct files_user *u)
{
	struct partition *p = plog_owner(u);

	if (!plog_must_write_to_sleep(p->log))
		return plog_sleep(p->log);
	if (!is_served(p) || dirs_is_stalled(p->shard->broker->dirs, p->dir))
		return plog_close_clean_files(p->log);
	open_files_note_closing(u);
	submit_change(p, &(struct log_change){ .work = run_sleep, .end = end_sleep });
	return false;
}
