/* log_roll.c - see log_roll.h. */
#include "broker/shard/partition/log_roll.h"

#include "broker/log/compact/compact.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist.h"

struct log_roll {
	struct log_change change;
	int64_t offset;
	void (*done)(struct partition *, enum err);
};

static enum err roll_log(struct log_change *c, struct plog *log)
{
	return plog_end_segment(log, &CONTAINER_OF(c, struct log_roll, change)->offset);
}

static void end_roll(struct log_change *c, enum err e)
{
	struct log_roll *roll = CONTAINER_OF(c, struct log_roll, change);
	struct partition *p = c->p;
	bool has_rolled = !e && roll->offset >= 0;

	if (e == ERR_CLOSED || p->is_dropped || p->state != PARTITION_OPEN) {
		e = ERR_CLOSED;
	} else if (e && !partition_note_full(p, e)) {
		partition_fail(p, e);
		e = ERR_CLOSED;
	} else if (has_rolled && p->doubts_producers) {
		p->lacks_producers = true;
	} else if (has_rolled) {
		persist_producers(p, plog_end(p->log));
	}
	roll->done(p, e);
	mem_free(roll);
}

void log_roll_submit(struct partition *p, void (*done)(struct partition *, enum err))
{
	struct log_roll *roll = mem_alloc(sizeof(*roll));

	roll->change = (struct log_change){ .work = roll_log, .end = end_roll };
	roll->done = done;
	log_change_submit(p, &roll->change);
}
