/* committer.c - alternates between fetching the group's offset of partition 0 and committing the
 * partition's high watermark.  Each commit names the topic by id and stores that id as its
 * metadata, so every offset that comes back shows which topic it was committed for (77, 59). */
#include "tests/sim/workload/committer.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/wire/schema.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_fetch.h"
#include "tests/sim/check/group.h"
#include "tests/sim/check/rules.h"

#define GROUP "committer"
#define BY_NAME 9 /* versions of OffsetFetch and OffsetCommit */
#define BY_ID 10
#define PAUSE_MS 200

struct committer {
	struct client client;
	const struct sim_topic *topic;
	struct timer next;
	bool is_asking, commits_next;
	struct uuid id;   /* of the topic that it works on */
	int64_t sent_max; /* the highest offset sent for that id; -1 */
	/* A fetch by name must concern that id only if the coordinator already knew it. */
	bool is_id_certain;
};

static void check_offset(const struct committer *k,
			 const struct offset_fetch_response_group_partition *p)
{
	char id[UUID_TEXT];

	uuid_text(k->id, id);
	if (!str_eq(p->metadata, str_of(id)))
		rule_broken(77, "%s has the id %s, and the offset %lld of %.*s", k->topic->name, id,
			    (long long)p->committed_offset, (int)p->metadata.n, p->metadata.at);
	if (p->committed_offset > k->sent_max)
		rule_broken(59, "%s-0 was committed up to %lld, a coordinator says %lld",
			    k->topic->name, (long long)k->sent_max, (long long)p->committed_offset);
}

static void on_fetched(void *arg, enum err e, const void *reply)
{
	const struct offset_fetch_response *r = reply;
	struct committer *k = arg;

	k->is_asking = false;
	if (!e && k->is_id_certain && r->groups[0].n_topics > 0 &&
	    r->groups[0].topics[0].partitions[0].committed_offset >= 0)
		check_offset(k, &r->groups[0].topics[0].partitions[0]);
}

static void fetch_offset(struct committer *k, int broker, const struct image *known)
{
	int version = prng_chance(&k->client.env->prng, 1, 2) ? BY_ID : BY_NAME;
	int32_t partition = 0;
	struct offset_fetch_request_group_topic t = { str_of(k->topic->name), k->id, &partition,
						      1 };
	struct offset_fetch_request_group g;
	struct offset_fetch_request q = { .groups = &g, .n_groups = 1 };

	schema_init(&offset_fetch_request_group_schema, &g);
	g.group_id = STR(GROUP);
	g.topics = &t;
	g.n_topics = 1;
	k->is_id_certain = version == BY_ID || image_topic_by_id(known, k->id);
	client_ask(&k->client, broker, API_OFFSET_FETCH, version, &q, on_fetched, k);
}

static void on_committed(void *arg, enum err e, const void *reply)
{
	(void)e;
	(void)reply;
	((struct committer *)arg)->is_asking = false;
}

static void commit_offset(struct committer *k, int broker)
{
	struct offset_commit_request_partition p;
	struct offset_commit_request_topic t = { .topic_id = k->id,
						 .partitions = &p,
						 .n_partitions = 1 };
	struct offset_commit_request q;
	char id[UUID_TEXT];

	uuid_text(k->id, id);
	schema_init(&offset_commit_request_partition_schema, &p);
	schema_init(&offset_commit_request_schema, &q);
	p.committed_offset = k->topic->truth[0].high_watermark;
	p.committed_metadata = str_of(id);
	k->sent_max = i64_max(k->sent_max, p.committed_offset);
	q.group_id = STR(GROUP);
	q.topics = &t;
	q.n_topics = 1;
	client_ask(&k->client, broker, API_OFFSET_COMMIT, BY_ID, &q, on_committed, k);
}

/* A new topic is always fetched first, as a consumer would. */
static void on_next(void *arg)
{
	struct committer *k = arg;
	const struct cluster *c = k->client.cluster;

	if (c->is_quiet)
		return;
	timer_after_ms(k->client.env, &k->next,
		       1 + (int64_t)prng_below(&k->client.env->prng, PAUSE_MS));
	for (int b = 0; b < c->n_brokers && !k->is_asking && !uuid_is_zero(k->topic->id); b++) {
		const struct partition *home = sim_coordinator_partition(c, GROUP, b);

		if (!home)
			continue;
		if (!uuid_eq(k->id, k->topic->id)) {
			k->id = k->topic->id;
			k->sent_max = -1;
			k->commits_next = false;
		}
		k->is_asking = true;
		if (k->commits_next)
			commit_offset(k, b);
		else
			fetch_offset(k, b, home->shard->image);
		k->commits_next = !k->commits_next;
	}
}

static void on_start(void *arg, void *unused)
{
	struct committer *k = arg;

	(void)unused;
	client_start(&k->client);
	on_next(k);
}

static bool is_idle(const void *arg, char *why, size_t cap)
{
	(void)why;
	(void)cap;
	return !((const struct committer *)arg)->is_asking;
}

struct client *committer_new(struct cluster *cluster, const char *name, int topic)
{
	struct committer *k = mem_alloc(sizeof(*k));

	client_init(&k->client, cluster, name);
	k->client.arg = k;
	k->client.is_idle = is_idle;
	k->client.is_health_witness = true;
	k->topic = &cluster->topic[topic];
	timer_init(&k->next, on_next, k);
	actor_do(&k->client.machine->actor[0], on_start, k, NULL);
	return &k->client;
}
