/* member_offsets.c - where a member begins to read, and how far it says it is. */
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_fetch.h"
#include "tests/sim/workload/member.h"
#include "tests/sim/check/rules.h"

#include <stdio.h>

#define COMMIT_VERSION_MIN 7      /* the first with group.instance.id */
#define COMMIT_VERSION_MIN_NEXT 9 /* with a member's epoch */
#define COMMIT_VERSION_MAX 10
#define FETCH_VERSION_MIN 6
#define FETCH_VERSION_MAX 10
#define COMMIT_BYTES_MAX ((size_t)1 << 20)

static int newest(const struct cluster *, int version);
static void on_fetched(void *member, enum err, const void *reply);
static void on_committed(void *member, enum err, const void *reply);

static int32_t list(const struct part_set *p, int t, int32_t *out)
{
	int32_t n = 0;

	for (int32_t i = 0; i < SIM_PARTITIONS_MAX; i++)
		if (p->has[t][i])
			out[n++] = i;
	return n;
}

/* By name, by id, of one group or of a list: as its version has it. */
void member_fetch_offsets(struct member *m)
{
	const struct cluster *c = m->consumer.client.cluster;
	struct offset_fetch_request_group_topic by_group[SIM_TOPICS_MAX];
	struct offset_fetch_request_topic topics[SIM_TOPICS_MAX];
	int32_t numbers[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct offset_fetch_request_group group;
	struct offset_fetch_request q;

	schema_init(&offset_fetch_request_schema, &q);
	schema_init(&offset_fetch_request_group_schema, &group);
	q.group_id = group.group_id = str_of(m->o.group->name);
	q.topics = topics;
	q.groups = &group;
	q.n_groups = 1;
	group.topics = by_group;
	for (int t = 0; t < c->n_topics; t++) {
		int32_t n = list(&m->lacks_offset, t, numbers[t]);
		struct str name = str_of(c->topic[t].name);

		if (n == 0)
			continue;
		topics[q.n_topics++] = (struct offset_fetch_request_topic){ name, numbers[t], n };
		by_group[group.n_topics++] =
			(struct offset_fetch_request_group_topic){ name, c->topic[t].id, numbers[t],
								   n };
	}
	m->fetching = (struct fetching){ true, m->n_given, m->o.group->committed };
	client_ask(&m->consumer.client, m->coordinator + SIM_BROKERS_MAX, API_OFFSET_FETCH,
		   member_version(m, FETCH_VERSION_MIN, newest(c, FETCH_VERSION_MAX)), &q,
		   on_fetched, m);
}

/* From version 10 on topics have their ids instead of names: one that has just been made may have
 * none here yet. */
static int newest(const struct cluster *c, int version)
{
	for (int t = 0; t < c->n_topics; t++)
		if (uuid_is_zero(c->topic[t].id))
			return i32_min(version, 9);
	return version;
}

static int topic_of(const struct cluster *c, struct str name, struct uuid id)
{
	for (int t = 0; t < c->n_topics; t++)
		if (str_eq(name, str_of(c->topic[t].name)) ||
		    (!uuid_is_zero(id) && uuid_eq(id, c->topic[t].id)))
			return t;
	story_fail(EXIT_SAFETY, "a coordinator names the topic %.*s", (int)name.n, name.at);
}

/* What is stored with an offset: itself, and as much again as it takes. */
static struct str metadata(const struct member *m, int64_t offset)
{
	static char text[MEMBER_METADATA_MAX + 32];
	int n = snprintf(text, sizeof(text), "%lld ", (long long)offset);

	memset(text + n, 'x', (size_t)m->o.metadata_bytes);
	return (struct str){ text, (size_t)(n + m->o.metadata_bytes) };
}

/* An unclean election lowers a committed offset to its cut, and leaves the metadata as it was. */
static bool is_lowered_to_cut(const struct sim_group *g, int t, int32_t i, int64_t committed,
			      int64_t offset)
{
	return offset < committed && offset >= sim_group_lower_offset(g, t, i, committed);
}

static bool begin_at(struct member *m, int t, int32_t i, int64_t offset, struct str said,
		     int16_t code)
{
	struct reading *r = &m->consumer.reading[t][i];
	struct str first;
	int64_t n = -1;

	if (code != KERR_NONE)
		return false;
	if (offset >= 0 && (!str_cut(&said, ' ', &first) || parse_i64(first, &n) ||
			    (n != offset && !is_lowered_to_cut(m->o.group, t, i, n, offset))))
		rule_broken(50, "%s: with offset %lld comes what was said of %lld",
			    m->o.group->name, (long long)offset, (long long)n);
	sim_group_fetched(m->o.group, t, i, m->fetching.floor.v[t][i], offset);
	m->lacks_offset.has[t][i] = false;
	m->consumer.is_mine[t][i] = true;
	r->offset = r->first = i64_max(offset, 0);
	m->done.v[t][i] = offset;
	return true;
}

static bool take_offsets(struct member *m, const struct offset_fetch_response *r)
{
	const struct cluster *c = m->consumer.client.cluster;
	bool is_all = true;

	for (int32_t k = 0; k < r->n_topics; k++)
		for (int32_t i = 0; i < r->topics[k].n_partitions; i++) {
			const struct offset_fetch_response_partition *p =
				&r->topics[k].partitions[i];
			is_all &=
				begin_at(m, topic_of(c, r->topics[k].name, (struct uuid){ { 0 } }),
					 p->partition_index, p->committed_offset, p->metadata,
					 p->error_code);
		}
	for (int32_t k = 0; r->n_groups > 0 && k < r->groups[0].n_topics; k++) {
		const struct offset_fetch_response_group_topic *t = &r->groups[0].topics[k];

		for (int32_t i = 0; i < t->n_partitions; i++) {
			const struct offset_fetch_response_group_partition *p = &t->partitions[i];
			is_all &= begin_at(m, topic_of(c, t->name, t->topic_id), p->partition_index,
					   p->committed_offset, p->metadata, p->error_code);
		}
	}
	return is_all && (r->n_groups == 0 || r->groups[0].error_code == KERR_NONE) &&
	       r->error_code == KERR_NONE;
}

static void on_fetched(void *arg, enum err e, const void *reply)
{
	struct member *m = arg;
	bool is_current = m->fetching.round == m->n_given;

	m->fetching.is_on = false;
	if (e)
		m->coordinator = -1;
	if (!is_current || e || !take_offsets(m, reply))
		member_later(m, RETRY_MS);
	consumer_read(&m->consumer);
}

/* ---- commits -------------------------------------------------------------------------------- */

void member_commit(struct member *m)
{
	const struct cluster *c = m->consumer.client.cluster;
	struct offset_commit_request_partition parts[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct offset_commit_request_topic topics[SIM_TOPICS_MAX];
	struct offset_commit_request q;
	struct arena a;

	if (m->committing.is_on || m->generation < 0 || m->coordinator < 0)
		return;
	arena_init(&a, COMMIT_BYTES_MAX);
	schema_init(&offset_commit_request_schema, &q);
	q.group_id = str_of(m->o.group->name);
	q.generation_id_or_member_epoch = m->generation;
	q.member_id = str_of(m->id);
	q.group_instance_id = member_instance(m);
	q.topics = topics;
	m->committing.generation = m->generation;
	m->committing.newest = m->o.group->generation;
	memset(&m->committing.to, -1, sizeof(m->committing.to));
	for (int t = 0; t < c->n_topics; t++) {
		struct offset_commit_request_topic *topic = &topics[q.n_topics];

		schema_init(&offset_commit_request_topic_schema, topic);
		topic->name = str_of(c->topic[t].name);
		topic->topic_id = c->topic[t].id;
		topic->partitions = parts[t];
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			struct offset_commit_request_partition *p = &parts[t][topic->n_partitions];
			int64_t at = m->consumer.reading[t][i].offset;

			if (!m->consumer.is_mine[t][i] || at <= m->done.v[t][i])
				continue;
			schema_init(&offset_commit_request_partition_schema, p);
			p->partition_index = i;
			p->committed_offset = m->committing.to.v[t][i] = at;
			m->committing.has_moved.has[t][i] =
				sim_group_has_moved(m->o.group, m->number, m->generation, t, i);
			p->committed_metadata = arena_str(&a, metadata(m, at));
			topic->n_partitions++;
		}
		q.n_topics += topic->n_partitions > 0;
	}
	m->committing.is_on = q.n_topics > 0;
	if (q.n_topics > 0) {
		sim_group_commits(m->o.group, m->coordinator, &m->committing.to);
		client_ask(&m->consumer.client, m->coordinator + SIM_BROKERS_MAX, API_OFFSET_COMMIT,
			   member_version(m,
					  m->speech == &member_next ? COMMIT_VERSION_MIN_NEXT
								    : COMMIT_VERSION_MIN,
					  newest(m->consumer.client.cluster, COMMIT_VERSION_MAX)),
			   &q, on_committed, m);
	}
	arena_fini(&a);
}

/* Who is no member any more hears it from its next heartbeat. */
static void on_committed(void *arg, enum err e, const void *reply)
{
	const struct offset_commit_response *r = reply;
	struct member *m = arg;
	struct committing *k = &m->committing;

	k->is_on = false;
	if (e)
		m->coordinator = -1;
	for (int32_t n = 0; !e && n < r->n_topics; n++) {
		const struct offset_commit_response_topic *topic = &r->topics[n];
		int t = topic_of(m->consumer.client.cluster, topic->name, topic->topic_id);

		for (int32_t j = 0; j < topic->n_partitions; j++) {
			int32_t i = topic->partitions[j].partition_index;

			if (topic->partitions[j].error_code != KERR_NONE)
				continue;
			sim_group_accepted(m->o.group, k->generation, k->newest, "a commit");
			if (k->has_moved.has[t][i])
				rule_broken(51, "%s: a commit of %s-%d counts, and it was m%d's",
					    m->o.group->name,
					    m->consumer.client.cluster->topic[t].name, i,
					    m->o.group->owner[t][i].member);
			sim_group_committed(m->o.group, t, i, k->to.v[t][i]);
			m->done.v[t][i] = i64_max(m->done.v[t][i], k->to.v[t][i]);
		}
	}
}
