/* group.c - see group.h. */
#include "broker/http/group.h"

#include "broker/api/group/group_request.h"
#include "broker/client/authz.h"
#include "broker/http/groups.h"
#include "kafka/apis.h"
#include "kafka/consumer_group_describe.h"
#include "kafka/consumer_protocol.h"
#include "kafka/describe_groups.h"
#include "kafka/share_group_describe.h"

enum { CLASSIC_VERSION = 5, CONSUMER_VERSION = 0, SHARE_VERSION = 1, ASSIGNMENT_VERSION_MAX = 3 };
#define ASSIGNMENT_BYTES_MAX ((size_t)16 << 20) /* decoded, of one member */

struct group_page {
	struct group_query query;
	const Weir__GroupLags *lags;
	struct web_call *classic, *consumer; /* the group has one of the two protocols */
	struct web_call *share;              /* instead of them, for a share group */
};

bool group_send_query(struct web_request *v, enum acl_op op, struct group_query *q)
{
	const struct image_topic *home = image_topic_named(v->q->image, COORD_TOPIC);
	Weir__DescribeLag what = WEIR__DESCRIBE_LAG__INIT;
	ProtobufCBinaryData name;

	q->name = http_text(&v->ask->mem, v->ask->request.query, "group");
	if (q->name.n == 0) {
		http_say(v->ask, 400, "the request must name a group: ?group=NAME");
		return false;
	}
	if (!web_request_may(v, op, ACL_GROUP, q->name))
		return false;
	if (!home) {
		http_say(v->ask, 404, "There is no such group.");
		return false;
	}
	q->coordinator = image_partition(home, coord_partition_of(q->name, home))->leader;
	if (q->coordinator < 0) {
		http_say(v->ask, 503, "The group has no coordinator: weir topics find --offline");
		return false;
	}
	name = (ProtobufCBinaryData){ q->name.n, (uint8_t *)(uintptr_t)q->name.at };
	what.groups = &name;
	what.n_groups = 1;
	q->lag = groups_call_lag(v, q->coordinator, &what);
	return true;
}

const Weir__GroupLags *group_read_lag(struct web_request *v, const struct group_query *q)
{
	const Weir__GroupLags *m = groups_read_lag(v, q->lag);

	if (m && m->n_groups == 1)
		return m;
	if (m && m->is_incomplete)
		http_say(v->ask, 503, "The group's coordinator is loading or has moved; retry.");
	else if (m)
		http_say(v->ask, 404, "There is no such group.");
	else
		http_say(v->ask, 503, "Broker %d, the group's coordinator, does not respond.",
			 q->coordinator);
	return NULL;
}

/* ---- members --------------------------------------------------------------------------------- */

static void open_member(struct json *j, struct str id, struct str instance, struct str client,
			struct str host)
{
	json_object(j, NULL);
	json_str(j, "id", id);
	json_str(j, "instance", instance);
	json_str(j, "client_id", client);
	json_str(j, "host", host);
	json_array(j, "assignment");
}

static void close_member(struct json *j)
{
	json_close(j);
	json_close(j);
}

static void put_assigned(struct json *j, const struct req *q, struct str topic,
			 const int32_t *partitions, int32_t n)
{
	if (!authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, topic))
		return;
	json_object(j, NULL);
	json_str(j, "topic", topic);
	json_ids(j, "partitions", partitions, n);
	json_close(j);
}

/* The group's leader chose these bytes, so they may be anything. */
static void put_classic_assignment(struct json *j, const struct req *q, struct str bytes)
{
	struct consumer_protocol_assignment a;
	struct arena mem;
	struct reader r;
	int16_t version;

	arena_init(&mem, ASSIGNMENT_BYTES_MAX);
	reader_init(&r, bytes.at, bytes.n);
	version = reader_i16(&r);
	if (!r.bad && version >= 0 &&
	    !schema_decode(&consumer_protocol_assignment_schema,
			   i32_min(version, ASSIGNMENT_VERSION_MAX), &r, &mem, &a))
		for (int32_t i = 0; i < a.n_assigned_partitions; i++)
			put_assigned(j, q, a.assigned_partitions[i].topic,
				     a.assigned_partitions[i].partitions,
				     a.assigned_partitions[i].n_partitions);
	arena_fini(&mem);
}

static void put_classic(struct json *j, const struct req *q,
			const struct describe_groups_response_group *g)
{
	json_str(j, "protocol", STR("classic"));
	json_str(j, "assignor", g->protocol_data);
	json_array(j, "member_list");
	for (int32_t i = 0; i < g->n_members; i++) {
		const struct describe_groups_response_member *m = &g->members[i];

		open_member(j, m->member_id, m->group_instance_id, m->client_id, m->client_host);
		if (str_eq(g->protocol_type, STR("consumer")) && m->member_assignment.n > 0)
			put_classic_assignment(j, q, m->member_assignment);
		close_member(j);
	}
	json_close(j);
}

static void put_consumer(struct json *j, const struct req *q,
			 const struct consumer_group_describe_response_group *g)
{
	json_str(j, "protocol", STR("consumer"));
	json_str(j, "assignor", g->assignor_name);
	json_array(j, "member_list");
	for (int32_t i = 0; i < g->n_members; i++) {
		const struct consumer_group_describe_response_member *m = &g->members[i];
		const struct consumer_group_describe_response_assignment *a = &m->assignment;

		open_member(j, m->member_id, m->instance_id, m->client_id, m->client_host);
		for (int32_t k = 0; k < a->n_topic_partitions; k++)
			put_assigned(j, q, a->topic_partitions[k].topic_name,
				     a->topic_partitions[k].partitions,
				     a->topic_partitions[k].n_partitions);
		close_member(j);
	}
	json_close(j);
}

static void put_share_members(struct json *j, const struct req *q,
			      const struct share_group_describe_response *out)
{
	json_str(j, "protocol", STR("share"));
	if (!out || out->n_groups != 1 || out->groups->error_code != KERR_NONE)
		return;
	json_str(j, "assignor", out->groups->assignor_name);
	json_array(j, "member_list");
	for (int32_t i = 0; i < out->groups->n_members; i++) {
		const struct share_group_describe_response_member *m = &out->groups->members[i];

		open_member(j, m->member_id, (struct str){ 0 }, m->client_id, m->client_host);
		for (int32_t k = 0; k < m->assignment.n_topic_partitions; k++)
			put_assigned(j, q, m->assignment.topic_partitions[k].topic_name,
				     m->assignment.topic_partitions[k].partitions,
				     m->assignment.topic_partitions[k].n_partitions);
		close_member(j);
	}
	json_close(j);
}

/* Writes nothing if the coordinator does not describe the members to this caller. */
static void put_members(struct json *j, const struct req *q, const struct group_page *page)
{
	const struct consumer_group_describe_response *consumer = page->consumer->response;
	const struct describe_groups_response *classic = page->classic->response;
	int code = consumer && consumer->n_groups == 1 ? consumer->groups->error_code
						       : KERR_GROUP_ID_NOT_FOUND;

	if (code == KERR_NONE)
		put_consumer(j, q, consumer->groups);
	else if (code == KERR_GROUP_ID_NOT_FOUND && classic && classic->n_groups == 1 &&
		 classic->groups->error_code == KERR_NONE)
		put_classic(j, q, classic->groups);
}

/* ---- /v1/group ------------------------------------------------------------------------------- */

static void put_partition(struct json *j, const Weir__PartitionLag *p)
{
	json_object(j, NULL);
	json_str(j, "topic", str_of(p->topic));
	json_i64(j, "partition", p->partition);
	json_str(j, "status", str_of(groups_status_name(p->status)));
	if (p->committed >= 0)
		json_i64(j, "committed", p->committed);
	if (p->has_end)
		json_i64(j, "end", p->end);
	if (p->has_records)
		json_i64(j, "lag", p->records);
	if (p->has_age_ms)
		json_i64(j, "age_ms", p->age_ms);
	if (p->has_deleted_records)
		json_i64(j, "deleted_records", p->deleted_records);
	groups_put_share(j, p->share);
	json_close(j);
}

static void fill_group(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	const struct group_page *page = v->work;
	const Weir__GroupLag *g = page->lags->groups[0];
	struct json j = { .w = w };

	json_object(&j, NULL);
	groups_put_summary(&j, g, page->query.coordinator);
	if (page->share)
		put_share_members(&j, v->q, page->share->response);
	else
		put_members(&j, v->q, page);
	json_array(&j, "partitions");
	for (size_t i = 0; i < g->n_partitions; i++)
		put_partition(&j, g->partitions[i]);
	json_close(&j);
	json_bool(&j, "filtered", page->lags->is_filtered);
	json_close(&j);
}

static void on_described(struct web_request *v)
{
	web_request_reply(v, JSON_TYPE, fill_group, v);
}

static void request_share_members(struct web_request *v, struct group_page *page)
{
	struct share_group_describe_request *in =
		WEB_SCHEMA_NEW(v, share_group_describe_request, 1);

	in->group_ids = &page->query.name;
	in->n_group_ids = 1;
	page->share = web_call_broker(v, page->query.coordinator, API_SHARE_GROUP_DESCRIBE,
				      SHARE_VERSION, in);
}

static void request_members(struct web_request *v, struct group_page *page)
{
	struct describe_groups_request *classic = WEB_SCHEMA_NEW(v, describe_groups_request, 1);
	struct consumer_group_describe_request *consumer =
		WEB_SCHEMA_NEW(v, consumer_group_describe_request, 1);
	struct group_query *q = &page->query;

	classic->groups = consumer->group_ids = &q->name;
	classic->n_groups = consumer->n_group_ids = 1;
	page->classic =
		web_call_broker(v, q->coordinator, API_DESCRIBE_GROUPS, CLASSIC_VERSION, classic);
	/* Last, because a broker of an older release closes the connection on it. */
	page->consumer = web_call_broker(v, q->coordinator, API_CONSUMER_GROUP_DESCRIBE,
					 CONSUMER_VERSION, consumer);
}

/* The members are requested only now: a request that waits behind the one for the lag makes the
 * coordinator respond without the end offsets that other brokers have. */
static void on_lag(struct web_request *v)
{
	struct group_page *page = v->work;
	const Weir__GroupLags *lags = group_read_lag(v, &page->query);

	if (!lags)
		return;
	page->lags = lags;
	if (lags->groups[0]->share)
		request_share_members(v, page);
	else
		request_members(v, page);
	web_await_calls(v, on_described);
}

void group_get(struct web_request *v)
{
	struct group_page *page = v->work = WEB_REQUEST_NEW(v, struct group_page);

	if (group_send_query(v, ACL_DESCRIBE, &page->query))
		web_await_calls(v, on_lag);
}
