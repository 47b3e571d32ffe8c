/* spot.c - finds and reads one open replica for the checks (check.h). */
#include <stdarg.h>
#include <stdio.h>

#include "tests/sim/check/check.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/observe_log.h"

#define DETAIL_BYTES 300

void spot_broken(const struct spot *s, int rule, const char *fmt, ...)
{
	char detail[DETAIL_BYTES];
	va_list args;

	va_start(args, fmt);
	vsnprintf(detail, sizeof(detail), fmt, args);
	va_end(args);
	rule_broken(rule, "%s-%d on broker %d in epoch %d: %s", s->topic->name, s->number,
		    s->broker + 1, s->p ? s->p->replica.leader_epoch : -1, detail);
}

static struct spot spot_of(struct cluster *c, int broker, struct sim_topic *t, int number)
{
	struct truth *truth = &t->truth[number];

	return (struct spot){
		c,
		broker,
		t,
		number,
		truth,
		&truth->views[broker],
		cluster_replica(c, broker, t, number),
	};
}

bool spot_at(struct spot *s, struct cluster *c, int broker, struct sim_topic *t, int number)
{
	*s = spot_of(c, broker, t, number);
	return s->p && !plog_failed(s->p->log);
}

bool spot_is_registered(const struct spot *s)
{
	const struct image_broker *known =
		s->c->decided ? image_broker(s->c->decided, s->broker + 1) : NULL;
	const struct boot *boot = s->c->broker[s->broker]->broker;

	return known && boot && !known->is_fenced &&
	       uuid_eq(known->incarnation, boot->broker.incarnation);
}

struct piece spot_read(const struct spot *s, int64_t offset, int64_t max)
{
	static uint8_t bytes[SPOT_READ_BYTES];
	struct plog_read part;
	enum err e = observe_span(cluster_get_log(s->p), offset, s->p->replica.log_end, max, true,
				  &part);
	bool is_whole;

	if (e || part.n == 0)
		spot_broken(s, 12, "offset %lld cannot be read: %s", (long long)offset,
			    err_text(e));
	ASSERT(part.n <= SPOT_READ_BYTES);
	is_whole = disk_copy_out(part.file, part.at, (size_t)part.n, bytes);
	file_put(part.file);
	if (!is_whole)
		spot_broken(s, 12, "the file of offset %lld is too short", (long long)offset);
	return (struct piece){ bytes, part.n };
}
