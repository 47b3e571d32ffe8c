#include "broker/api/group/member_connection.h"

#include "broker/client/client.h"
#include "broker/coord/group/consumer_requests.h"
#include "kafka/consumer_group_heartbeat.h"

struct member_line {
	struct coord_request ask;
	struct str group, member; /* in `texts` */
	char texts[];
};

static void gone(struct client *, void *arg);
static void told(struct coord_request *);

void member_connection_note(struct req *q)
{
	const struct consumer_group_heartbeat_request *in = q->in;
	struct client *c = q->client;
	struct member_line *was = c && c->farewell == gone ? c->farewell_arg : NULL, *m;

	if (!c || in->member_id.n == 0 ||
	    (was && str_eq(was->group, in->group_id) && str_eq(was->member, in->member_id)))
		return;
	mem_free(was);
	m = mem_alloc(sizeof(*m) + in->group_id.n + in->member_id.n);
	memcpy(m->texts, in->group_id.at, in->group_id.n);
	memcpy(m->texts + in->group_id.n, in->member_id.at, in->member_id.n);
	m->group = (struct str){ m->texts, in->group_id.n };
	m->member = (struct str){ m->texts + in->group_id.n, in->member_id.n };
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
					 .partition = coord_partition_of(m->group, t->n_partitions),
					 .work = coord_member_lost,
					 .group = m->group,
					 .in = &m->member,
					 .done = told };
	coord_ask(&m->ask, s, broker_shard(s->broker, t->id, m->ask.partition));
}

static void told(struct coord_request *a)
{
	mem_free(CONTAINER_OF(a, struct member_line, ask));
}
