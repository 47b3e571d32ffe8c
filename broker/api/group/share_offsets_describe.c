/* share_offsets_describe.c - DescribeShareGroupOffsets(90).
 *
 *   the group coordinators list the share partitions -> share_positions.h has their start offsets
 *   and the ends of the logs -> the response
 *
 * As in Kafka, a group, topic or partition without state is no error: its start offset is -1. */
#include "broker/api/handlers.h"

#include "broker/api/group/group_request.h"
#include "broker/api/weir/share_positions.h"
#include "broker/client/authz.h"
#include "broker/coord/group/lag.h"
#include "broker/coord/group/share_groups.h"
#include "broker/coord/share/share_conf.h"
#include "common/base/map.h"
#include "common/base/order.h"
#include "kafka/describe_share_group_offsets.h"

#include <stdlib.h>

#define PARTITIONS_MAX 200000 /* in one response */
#define GROUP_ID_UNIT_BYTES 256

typedef struct describe_share_group_offsets_request_group requested_group;
typedef struct describe_share_group_offsets_response_group described_group;
typedef struct describe_share_group_offsets_response_topic described_topic;
typedef struct describe_share_group_offsets_response_partition described_partition;

struct offset_query {
	struct offset_query *next;
	Weir__Position at;
	int32_t leader;
	described_partition *to;
};
struct description {
	struct req *q;
	struct share_group_summary *groups; /* for each group of the request */
	struct offset_query *queries;
	int32_t n_queries;
	int64_t n_partitions;
};

static void prepare_group(struct group_request *g)
{
	const struct describe_share_group_offsets_request *in = g->q->in;
	struct describe_share_group_offsets_response *out = g->q->out;
	struct description *d = g->arg;

	out->groups[g->i].group_id = g->ask.group = in->groups[g->i].group_id;
	g->ask.out = &d->groups[g->i];
	g->ask.work = coord_list_share_partitions;
}

static void refuse_group(struct group_request *g, enum kerr e)
{
	struct describe_share_group_offsets_response *out = g->q->out;

	out->groups[g->i].error_code = (int16_t)e;
}

static void add_query(struct description *d, struct str group, const struct image_topic *t,
		      described_partition *to)
{
	struct offset_query *one = ARENA_NEW(d->q, struct offset_query, 1);

	*one = (struct offset_query){ .next = d->queries,
				      .at = WEIR__POSITION__INIT,
				      .leader = image_partition(t, to->partition_index)->leader,
				      .to = to };
	one->at.topic_id = (ProtobufCBinaryData){ sizeof(t->id.b), (uint8_t *)(uintptr_t)t->id.b };
	one->at.partition = to->partition_index;
	one->at.offset = -1;
	lag_position_set_share(&one->at, &d->q->arena, group);
	d->queries = one;
	d->n_queries++;
}

static bool has_state(const struct share_group_topic *t, int32_t partition)
{
	return t && t->n_partitions > 0 &&
	       bsearch(&partition, t->partitions, (size_t)t->n_partitions, sizeof(partition),
		       compare_i32s);
}

/* `stored` is NULL if the group has no state for the topic. */
static void add_topic(struct description *d, described_group *g, struct str name,
		      const int32_t *partitions, int32_t n, const struct share_group_topic *stored)
{
	struct req *q = d->q;
	bool is_allowed = authz_authorize(q, ACL_DESCRIBE, ACL_TOPIC, name);
	const struct image_topic *t = is_allowed ? image_topic_named(q->image, name) : NULL;
	described_topic *to = &g->topics[g->n_topics++];
	struct refusal why = { 0 };

	if (!is_allowed)
		why = authz_refusal(q, ACL_DESCRIBE, ACL_TOPIC, name);
	to->topic_name = name;
	if (t)
		to->topic_id = t->id;
	to->n_partitions = n;
	to->partitions = ARENA_NEW(q, described_partition, n);
	for (int32_t i = 0; i < n; i++) {
		to->partitions[i] = (described_partition){ .partition_index = partitions[i],
							   .start_offset = -1,
							   .leader_epoch = -1,
							   .lag = -1,
							   .error_code = (int16_t)why.error,
							   .error_message = why.message };
		if (t && has_state(stored, partitions[i]) && uuid_eq(stored->id, t->id) &&
		    partitions[i] < t->n_partitions)
			add_query(d, g->group_id, t, &to->partitions[i]);
	}
}

static void add_named_topics(struct description *d, const requested_group *in,
			     const struct share_group_summary *s, described_group *to)
{
	struct strmap stored;

	strmap_init(&stored, d->q->shard->partitions.seed);
	for (int32_t i = 0; i < s->n_topics; i++)
		strmap_put(&stored, s->topics[i].name, &s->topics[i]);
	for (int32_t i = 0; i < in->n_topics; i++)
		add_topic(d, to, in->topics[i].topic_name, in->topics[i].partitions,
			  in->topics[i].n_partitions,
			  strmap_find(&stored, in->topics[i].topic_name));
	strmap_fini(&stored);
}

/* A topic counts as a partition too, because it may have none.  The query of each partition copies
 * the group id, so a long id counts as several. */
static int64_t count_partitions(const requested_group *in, const struct share_group_summary *s)
{
	int64_t n = 0;

	for (int32_t i = 0; i < in->n_topics; i++)
		n += 1 + in->topics[i].n_partitions;
	for (int32_t i = 0; in->n_topics < 0 && i < s->n_topics; i++)
		n += 1 + s->topics[i].n_partitions;
	return n * (int64_t)(1 + in->group_id.n / GROUP_ID_UNIT_BYTES);
}

static void add_group(struct description *d, const requested_group *in,
		      const struct share_group_summary *s, described_group *to)
{
	int64_t n = count_partitions(in, s);

	if (d->n_partitions + n > PARTITIONS_MAX) {
		to->error_code = KERR_INVALID_REQUEST;
		to->error_message = STR("The response would have too many partitions: describe "
					"fewer groups or topics at a time.");
		return;
	}
	d->n_partitions += n;
	to->topics = schema_new(&describe_share_group_offsets_response_topic_schema, &d->q->arena,
				in->n_topics < 0 ? s->n_topics : in->n_topics);
	if (in->n_topics > 0)
		add_named_topics(d, in, s, to);
	for (int32_t i = 0; in->n_topics < 0 && i < s->n_topics; i++) {
		const struct share_group_topic *t = &s->topics[i];

		if (authz_allows(d->q, ACL_DESCRIBE, ACL_TOPIC, t->name))
			add_topic(d, to, t->name, t->partitions, t->n_partitions, t);
	}
}

static void finish(struct req *q, void *arg)
{
	const struct description *d = arg;

	for (const struct offset_query *one = d->queries; one; one = one->next) {
		const Weir__ShareProgress *p = one->at.share;

		one->to->start_offset = p->start_offset;
		one->to->leader_epoch = p->leader_epoch;
		if (p->state_epoch < 0) {
			one->to->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
			one->to->error_message = STR("The share coordinator did not respond.");
		} else if (p->start_offset >= 0 && one->at.has_end) {
			one->to->lag = lag_count_unfinished(&one->at, p->start_offset);
		}
	}
	req_done(q);
}

static void read_positions(struct group_request *g)
{
	const struct describe_share_group_offsets_request *in = g->q->in;
	struct describe_share_group_offsets_response *out = g->q->out;
	struct description *d = g->arg;
	struct position *v;
	int32_t n = 0;

	for (int32_t i = 0; i < in->n_groups; i++)
		if (out->groups[i].error_code == KERR_NONE)
			add_group(d, &in->groups[i], &d->groups[i], &out->groups[i]);
	v = ARENA_NEW(g->q, struct position, d->n_queries);
	for (struct offset_query *one = d->queries; one; one = one->next)
		v[n++] = (struct position){ &one->at, one->leader };
	share_positions_read(g->q, v, n, finish, d);
}

enum api_ret handle_describe_share_group_offsets(struct req *q)
{
	const struct describe_share_group_offsets_request *in = q->in;
	struct describe_share_group_offsets_response *out = q->out;
	struct description *d = ARENA_NEW(q, struct description, 1);
	struct group_request *g = group_request_new(q, in->n_groups, prepare_group, refuse_group);

	out->n_groups = in->n_groups;
	out->groups = schema_new(&describe_share_group_offsets_response_group_schema, &q->arena,
				 in->n_groups);
	if (q->image && !share_conf_resolve(q->shard, STR("")).is_enabled) {
		for (int32_t i = 0; i < in->n_groups; i++) {
			out->groups[i].group_id = in->groups[i].group_id;
			out->groups[i].error_code = KERR_UNSUPPORTED_VERSION;
			out->groups[i].error_message = STR(SHARE_GROUPS_DISABLED);
		}
		return API_DONE;
	}
	d->q = q;
	d->groups = ARENA_NEW(q, struct share_group_summary, in->n_groups);
	g->arg = d;
	g->then = read_positions;
	(void)group_request_send(g, NULL);
	return API_WAIT;
}
