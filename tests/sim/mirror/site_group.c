/* site_group.c - a consumer group without members: it commits where its site is writable, and
 * checks every offset that it fetches.  A commit's metadata is its serial, which both sites count
 * together. */
#include <stdio.h>

#include "common/base/text.h"
#include "common/wire/schema.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_fetch.h"
#include "tests/sim/check/group.h"
#include "tests/sim/mirror/sites.h"

#define PAUSE_MS 100

struct site_group {
	struct client client;
	struct site *site;
	struct timer next;
	struct coordinator_search coordinator;
	struct site_log *log; /* of the commit in flight; NULL: none */
	int32_t serial;
	/* When the fetch was sent. */
	int32_t coordinator_epoch, least_commit[SITE_LOGS];
	int64_t sent_us;
};

static void go_on(struct site_group *g, bool has_failed)
{
	if (has_failed)
		g->coordinator.broker = -1;
	timer_after_ms(g->client.env, &g->next,
		       1 + (int64_t)prng_below(&g->client.env->prng, 2 * PAUSE_MS));
}

static void on_committed(void *arg, enum err e, const void *response)
{
	const struct offset_commit_response *r = response;
	struct site_group *g = arg;
	bool is_acked = !e && r->topics[0].partitions[0].error_code == KERR_NONE;

	g->site->sites->commits[g->serial].is_acked = is_acked;
	if (is_acked && g->site->may_write[g->log->kind])
		g->log->last_commit = g->log->least_commit = g->serial;
	g->log = NULL;
	go_on(g, !is_acked);
}

/* Now and then the group goes back, as after a reset of its offsets. */
static void commit_offset(struct site_group *g, struct site_log *l, const struct partition *leader)
{
	struct sites *all = g->site->sites;
	struct prng *p = &g->client.env->prng;
	int64_t end = leader->replica.high_watermark;
	struct offset_commit_request_partition part = { .partition_index = l->partition,
							.committed_leader_epoch = -1 };
	struct offset_commit_request_topic topic = { .name = str_of(l->topic->name),
						     .partitions = &part,
						     .n_partitions = 1 };
	struct offset_commit_request q;
	char metadata[16];

	part.committed_offset = prng_chance(p, 1, 5) ? end / 2 : end;
	g->log = l;
	g->serial = ++all->n_commits;
	all->commits = mem_grow(all->commits, sizeof(*all->commits) * (size_t)(g->serial + 1));
	all->commits[g->serial] = (struct commit){ g->site, part.committed_offset, false };
	snprintf(metadata, sizeof(metadata), "%d", g->serial);
	part.committed_metadata = str_of(metadata);
	schema_init(&offset_commit_request_schema, &q);
	q.group_id = STR(SITE_GROUP);
	q.topics = &topic;
	q.n_topics = 1;
	client_ask(&g->client, g->coordinator.broker, API_OFFSET_COMMIT, 8, &q, on_committed, g);
}

static bool is_lowered_by_election(const struct site_log *l, int64_t committed, int64_t offset)
{
	const struct image_partition *p = cluster_decided(l->site->cluster, l->topic, l->partition);

	return p && (p->loss_epoch > 0 || p->unverified_epoch > 0) && offset < committed &&
	       offset >= log_cuts_lower(&p->cuts, 0, committed);
}

/* A commit that got no response may take effect at any later time. */
static void check_not_older(const struct site_log *l, int32_t least, int32_t serial, int64_t offset)
{
	const struct commit *commits = l->site->sites->commits;
	bool is_own = serial > 0 && commits[serial].site == l->site;

	if (commits[least].site == l->site && !is_own)
		site_log_fail(
			l, "the source's commit %d has replaced commit %d, made after the switch",
			serial, least);
	if (serial < least && (serial == 0 || commits[serial].is_acked))
		site_log_fail(l, "the group has commit %d, but %d was acknowledged", serial, least);
	if (serial == least && offset != commits[serial].offset &&
	    !is_lowered_by_election(l, commits[serial].offset, offset))
		site_log_fail(l, "commit %d was of offset %lld, and is now of %lld", serial,
			      (long long)commits[serial].offset, (long long)offset);
}

static void check_offset(struct site_group *g, struct site_log *l,
			 const struct offset_fetch_response_partition *r)
{
	int64_t serial = 0;

	if (r->committed_offset >= 0 && parse_i64(r->metadata, &serial) != ERR_OK)
		site_log_fail(l, "an offset has lost its metadata");
	if (r->committed_offset > l->high_watermark && !l->site->is_replaced[l->kind])
		site_log_fail(l, "the group's offset is %lld, and only %lld are here",
			      (long long)r->committed_offset, (long long)l->high_watermark);
	if (g->least_commit[l->index] > 0 && l->least_commit > 0 && !l->site->is_replaced[l->kind])
		check_not_older(l, g->least_commit[l->index], (int32_t)serial, r->committed_offset);
	l->fetched_commit = (int32_t)serial;
	l->fetched_offset = r->committed_offset;
	l->fetched_us = g->sent_us;
}

static int32_t get_coordinator_epoch(const struct site_group *g)
{
	return sim_coordinator_epoch(g->site->cluster, SITE_GROUP, g->coordinator.broker);
}

/* A coordinator that was deposed and does not know it has old offsets. */
static void on_fetched(void *arg, enum err e, const void *response)
{
	const struct offset_fetch_response *r = response;
	struct site_group *g = arg;
	bool is_valid = !e && r->error_code == KERR_NONE && g->coordinator_epoch >= 0 &&
			g->coordinator_epoch == get_coordinator_epoch(g);

	for (int32_t t = 0; is_valid && t < r->n_topics; t++)
		for (int32_t i = 0; i < r->topics[t].n_partitions; i++) {
			const struct offset_fetch_response_partition *p =
				&r->topics[t].partitions[i];
			int kind = r->topics[t].name.at[1] - '0';

			if (p->error_code == KERR_NONE)
				check_offset(
					g,
					&g->site->log[kind * SITE_PARTITIONS + p->partition_index],
					p);
		}
	go_on(g, !is_valid);
}

static void fetch_offsets(struct site_group *g)
{
	struct offset_fetch_request_topic topics[SITE_TOPICS];
	int32_t partitions[SITE_PARTITIONS];
	struct offset_fetch_request q;

	for (int i = 0; i < SITE_LOGS; i++) {
		const struct site_log *l = &g->site->log[i];

		partitions[l->partition] = l->partition;
		topics[l->kind] =
			(struct offset_fetch_request_topic){ str_of(l->topic->name), partitions,
							     SITE_PARTITIONS };
		g->least_commit[i] = l->least_commit;
	}
	schema_init(&offset_fetch_request_schema, &q);
	q.group_id = STR(SITE_GROUP);
	q.topics = topics;
	q.n_topics = SITE_TOPICS;
	g->coordinator_epoch = get_coordinator_epoch(g);
	g->sent_us = env_mono_us(g->client.env);
	client_ask(&g->client, g->coordinator.broker, API_OFFSET_FETCH, 7, &q, on_fetched, g);
}

static void on_next(void *arg)
{
	struct site_group *g = arg;
	struct prng *p = &g->client.env->prng;
	struct site_log *l = &g->site->log[prng_below(p, SITE_LOGS)];
	const struct partition *leader = site_log_leader(l);

	if (g->coordinator.broker < 0)
		site_find_coordinator(&g->coordinator, SITE_GROUP, false);
	else if (leader && site_is_writable(g->site, l->kind) && !g->site->cluster->is_quiet &&
		 prng_chance(p, 1, 2))
		commit_offset(g, l, leader);
	else
		fetch_offsets(g);
}

static bool is_idle(const void *arg, char *why, size_t cap)
{
	const struct site_group *g = arg;

	snprintf(why, cap, "%s waits for a commit", g->client.machine->name);
	return !g->log;
}

void site_group_start(struct site *s)
{
	struct site_group *g = mem_alloc(sizeof(*g));

	site_add_client(s, &g->client, "group");
	g->client.is_idle = is_idle;
	g->client.arg = g;
	g->site = s;
	g->coordinator = (struct coordinator_search){ -1, &g->client, &g->next };
	timer_init(&g->next, on_next, g);
	go_on(g, false);
}
