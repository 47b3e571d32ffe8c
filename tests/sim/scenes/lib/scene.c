/* scene.c - sets up the cluster and the clients with which a scene begins. */
#include "tests/sim/faults/tiering.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/stage.h"

#define OFFSETS_SEGMENT_BYTES (1 << 20) /* the least; a coordinator tidies a quarter of it */

static struct sim_node *add_broker(struct stage *, int i, const struct staging *);
static void add_client(struct stage *, struct client *, const char *name);

static void after_event(void *arg)
{
	struct cluster *c = arg;

	if (c->world->last)
		check_machine(c, c->world->last);
}

void open_stage(struct stage *s, const struct staging *how)
{
	struct cluster *c = s->cluster;

	cluster_add_controllers(c, how->controllers ? how->controllers : 1);
	for (int i = 0; i < c->n_controllers; i++) {
		struct sim_node *n = c->controllers[i];

		sim_node_option(n, "broker.session.timeout.ms=%lld",
				(long long)(how->session_ms ? how->session_ms : 1000));
		if (how->grace_ms)
			sim_node_option(n, "broker.disconnect.grace.ms=%lld",
					(long long)how->grace_ms);
		sim_node_option(n, "unclean.leader.election.interval.ms=1000");
		sim_node_option(n, "auto.leader.rebalance.enable=false");
	}
	c->n_brokers = how->brokers ? how->brokers : 3;
	for (int i = 0; i < c->n_brokers; i++)
		c->broker[i] = add_broker(s, i, how);
	if (how->has_store)
		tiering_add_store(c, 50, 10000, 20000);
	c->world->after = after_event;
	c->world->arg = c;
	cluster_start_all(c);
	wait_whole(s); /* or X might not be there to lead */
	s->topic = cluster_topic(c, how->partitions ? how->partitions : 1, how->rf ? how->rf : 3,
				 how->min_isr ? how->min_isr : 1, how->is_unclean);
	s->topic->is_placed = true;
	s->topic->is_retained_by_files = how->is_retained_by_files;
	if (how->retention_ms)
		s->topic->retention_ms = how->retention_ms;
	(void)admin_new(c, "admin", 0);
	s->next_sequence = -1;
	add_client(s, &s->prompt, "prompt");
	add_client(s, &s->patient, "patient");
	add_client(s, &s->reader, "reader");
	stage_read_init(s);
	wait_leader(s, X);
	wait_whole(s);
}

static struct sim_node *add_broker(struct stage *s, int i, const struct staging *how)
{
	struct cluster *c = s->cluster;
	struct sim_node *n = sim_node_add(c->world, i + 1, false, 2);

	cluster_tell_controllers(c, n);
	sim_node_log_dirs(n, how->log_dirs ? how->log_dirs : 1);
	sim_node_option(n, "broker.heartbeat.interval.ms=100");
	sim_node_option(n, "replica.lag.time.max.ms=%lld",
			(long long)(how->lag_ms ? how->lag_ms : 60000));
	sim_node_option(n, "replica.high.watermark.checkpoint.interval.ms=60000");
	sim_node_option(n, "log.retention.check.interval.ms=200");
	sim_node_option(n, "log.cleaner.backoff.ms=100");
	sim_node_option(n, "log.roll.ms=%lld", (long long)(how->roll_ms ? how->roll_ms : 3600000));
	sim_node_option(n, "group.min.session.timeout.ms=100");
	sim_node_option(n, "offsets.topic.num.partitions=1");
	sim_node_option(n, "offsets.topic.segment.bytes=%d", OFFSETS_SEGMENT_BYTES);
	sim_node_option(n, "offsets.retention.minutes=1");
	sim_node_option(n, "transaction.state.log.num.partitions=1");
	if (how->is_synced)
		sim_node_option(n, "log.flush.ack=fsync");
	sim_node_option(n, "log.journal.bytes=65536"); /* so that it wraps */
	if (how->is_scrubbed)
		sim_node_option(n, "log.scrub.interval.ms=1");
	if (how->is_sparse)
		sim_node_option(n, "replica.fetch.sparse.partitions=1");
	if (how->is_uncompacted)
		sim_node_option(n, "log.cleaner.min.compaction.lag.ms=3600000");
	sim_node_option(n, "offsets.retention.check.interval.ms=1000");
	if (how->has_share_groups) {
		sim_node_option(n, "group.share.min.record.lock.duration.ms=100");
		sim_node_option(n, "group.share.min.partition.max.record.locks=10");
		sim_node_option(n, "share.coordinator.state.topic.num.partitions=1");
		sim_node_option(n, "share.coordinator.state.topic.replication.factor=2");
		sim_node_option(n, "share.coordinator.state.topic.min.isr=1");
		sim_node_option(n, "share.coordinator.write.timeout.ms=1000");
	}
	return n;
}

static bool is_idle(const void *arg, char *why, size_t cap)
{
	(void)arg;
	(void)why;
	(void)cap;
	return true;
}

static void start_client(void *x, void *unused)
{
	(void)unused;
	client_start(x);
}

static void add_client(struct stage *s, struct client *client, const char *name)
{
	client->is_idle = is_idle;
	client_init(client, s->cluster, name);
	actor_do(&client->machine->actor[0], start_client, client, NULL);
}

void expect(struct stage *s, bool is_so, const char *what)
{
	if (!is_so)
		story_fail(EXIT_SAFETY, "%s: expected %s", s->name, what);
}

void pass_ms(struct stage *s, int64_t ms)
{
	world_run(s->cluster->world, ms * 1000);
}

static const char letters[] = "XYZWVU";

char stage_letter(int who)
{
	if (who >= A0)
		return (char)('0' + (who - A0) % 10);
	return who >= CONTROLLER ? (char)('C' + who - CONTROLLER) : letters[who];
}

int stage_who(char letter)
{
	const char *at = strchr(letters, letter);

	ASSERT(at);
	return (int)(at - letters);
}
