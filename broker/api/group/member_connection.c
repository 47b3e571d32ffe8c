#include "broker/api/group/member_connection.h"

#include "broker/client/client.h"

struct member_line {
	struct coord_request ask;
	struct str group, member; /* in `texts` */
	char texts[];
};

static void gone(struct client *, void *arg);
static void told(struct coord_request *);

void member_connection_track(struct req *q, struct str group, struct str member,
			     void (*on_closed)(struct coord *, struct coord_request *))
{
	struct client *c = q->client;
	struct member_line *was = c && c->farewell == gone ? c->farewell_arg : NULL, *m;

	if (!c || member.n == 0 ||
	    (was && was->ask.work == on_closed && str_eq(was->group, group) &&
	     str_eq(was->member, member)))
		return;
	mem_free(was);
	m = mem_alloc(sizeof(*m) + group.n + member.n);
	memcpy(m->texts, group.at, group.n);
	memcpy(m->texts + group.n, member.at, member.n);
	m->group = (struct str){ m->texts, group.n };
	m->member = (struct str){ m->texts + group.n, member.n };
	m->ask.work = on_closed;
	c->farewell = gone;
	c->farewell_arg = m;
}

/* When the broker ends, another coordinator begins, with fresh sessions. */
static void gone(struct client *c, void *arg)
{
	struct shard *s = c->home->shard;
	struct member_line *m = arg;
	const struct image_topic *t = s->image ? image_topic_named(s->image, COORD_TOPIC) : NULL;

	if (!t || c->home->is_stopping || c->home->drained) {
		mem_free(m);
		return;
	}
	m->ask = (struct coord_request){ .topic_id = t->id,
					 .partition = coord_partition_of(m->group, t),
					 .work = m->ask.work,
					 .group = m->group,
					 .in = &m->member,
					 .done = told };
	coord_ask(&m->ask, s, broker_shard(s->broker, t->id, m->ask.partition));
}

static void told(struct coord_request *a)
{
	mem_free(CONTAINER_OF(a, struct member_line, ask));
}
