/* share_membership.c - a share consumer's requests to its coordinator.
 *
 * Sessions and locks do not depend on the membership, so the consumer keeps its assignment while it
 * looks for the coordinator or joins again. */
#include "controller/cli/client/share/share_consumer_priv.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/share_group_heartbeat.h"

#define HEARTBEAT_VERSION 1
#define OFFSETS_VERSION 1
#define LEAVING_EPOCH (-1)
#define UNASSIGNED_MS 250 /* between heartbeats; Kafka's first response has no partitions */

/* False: the assignment names a partition that the consumer's metadata lacks. */
static bool apply_assignment(struct share_consumer *c,
			     const struct share_group_heartbeat_response_assignment *assignment)
{
	bool is_complete = true;

	for (struct subscribed_topic *t = c->topics; t < c->topics + c->conf.n_topics; t++)
		for (int32_t i = 0; i < t->n_partitions; i++)
			t->partitions[i].is_assigned = false;
	for (int32_t i = 0; i < assignment->n_topic_partitions; i++) {
		const struct share_group_heartbeat_response_topic_partition *given =
			&assignment->topic_partitions[i];
		int32_t topic = share_metadata_find_topic(c, given->topic_id);

		for (int32_t k = 0; k < given->n_partitions; k++) {
			struct subscribed_partition *p =
				share_metadata_find_partition(c, topic, given->partitions[k]);

			is_complete &= p != NULL;
			if (p) {
				p->is_assigned = true;
				p->is_empty = false;
			}
		}
	}
	return is_complete;
}

static bool has_assignment(const struct share_consumer *c)
{
	for (const struct subscribed_topic *t = c->topics; t < c->topics + c->conf.n_topics; t++)
		for (int32_t i = 0; i < t->n_partitions; i++)
			if (t->partitions[i].is_assigned)
				return true;
	return false;
}

static void handle_error(struct share_consumer *c, int error, struct str message)
{
	bool is_fenced = error == KERR_UNKNOWN_MEMBER_ID || error == KERR_FENCED_MEMBER_EPOCH;
	bool is_fatal = !is_fenced && !kerr_retriable(error) && error != KERR_UNKNOWN_SERVER_ERROR;

	share_note_error(c, is_fatal, NULL, error, message, "join share group");
	c->heartbeat_at_ms = cli_now_ms() + SHARE_RETRY_MS;
	if (is_fenced)
		c->member_epoch = 0;
	if (error == KERR_NOT_COORDINATOR || error == KERR_COORDINATOR_NOT_AVAILABLE)
		share_link_drop(c, &c->coordinator);
}

static void on_heartbeat(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct share_group_heartbeat_response *out = response;
	int64_t interval_ms = i32_max(out->heartbeat_interval_ms, SHARE_RETRY_MS);

	(void)l;
	if (out->error_code) {
		handle_error(c, out->error_code, out->error_message);
		return;
	}
	c->member_epoch = out->member_epoch;
	if (out->assignment && (c->lacks_partitions = !apply_assignment(c, out->assignment)))
		share_metadata_refresh_soon(c);
	if (c->lacks_partitions || !has_assignment(c))
		interval_ms = i64_min(interval_ms, UNASSIGNED_MS);
	c->heartbeat_at_ms = cli_now_ms() + interval_ms;
}

/* If the request has failed, the session timeout removes the member. */
static void on_left(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct share_group_heartbeat_response *out = response;

	c->may_be_member = out->error_code == KERR_NOT_COORDINATOR;
	if (c->may_be_member)
		share_link_drop(c, l);
}

/* A heartbeat that names the topics gets the whole assignment again. */
static void send_heartbeat(struct share_consumer *c)
{
	struct share_group_heartbeat_request in = {
		.group_id = str_of(c->conf.group),
		.member_id = str_of(c->member_id),
		.member_epoch = c->is_closing ? LEAVING_EPOCH : c->member_epoch,
		.n_subscribed_topic_names = -1,
	};

	if (!c->is_closing && (c->member_epoch == 0 || c->lacks_partitions)) {
		in.n_subscribed_topic_names = c->conf.n_topics;
		in.subscribed_topic_names =
			arena_must(&c->cli.mem, (size_t)c->conf.n_topics * sizeof(struct str));
		for (int32_t i = 0; i < c->conf.n_topics; i++)
			in.subscribed_topic_names[i] = str_of(c->conf.topics[i]);
	}
	c->may_be_member = true;
	share_link_send(c, &c->coordinator,
			requests_make_call(API_SHARE_GROUP_HEARTBEAT, HEARTBEAT_VERSION, &in, NULL),
			c->conf.request_ms, c->is_closing ? on_left : on_heartbeat);
}

static void on_backlog(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct describe_share_group_offsets_response *out = response;
	int32_t n_topics = out->n_groups == 1 ? out->groups->n_topics : 0;

	(void)l;
	c->awaits_backlog = false;
	c->has_backlog = out->n_groups == 1 && !out->groups->error_code;
	for (struct subscribed_topic *t = c->topics; t < c->topics + c->conf.n_topics; t++)
		for (int32_t i = 0; i < t->n_partitions; i++)
			t->partitions[i].backlog = (struct share_backlog){ -1, -1 };
	for (int32_t i = 0; i < n_topics; i++) {
		const struct describe_share_group_offsets_response_topic *t =
			&out->groups->topics[i];

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct describe_share_group_offsets_response_partition *told =
				&t->partitions[k];
			struct subscribed_partition *p = share_metadata_find_partition(
				c, share_metadata_find_topic(c, t->topic_id),
				told->partition_index);

			if (p && !told->error_code)
				p->backlog =
					(struct share_backlog){ told->start_offset, told->lag };
		}
	}
}

static void request_backlog(struct share_consumer *c)
{
	struct describe_share_group_offsets_request_group group = { .group_id =
									    str_of(c->conf.group),
								    .n_topics = -1 };
	struct describe_share_group_offsets_request in = { &group, 1 };

	share_link_send(
		c, &c->coordinator,
		requests_make_call(API_DESCRIBE_SHARE_GROUP_OFFSETS, OFFSETS_VERSION, &in, NULL),
		c->conf.request_ms, on_backlog);
}

void share_membership_advance(struct share_consumer *c)
{
	if (!c->coordinator.address.port || !share_link_is_ready(&c->coordinator))
		return;
	if (c->is_closing ? c->may_be_member : !c->failure && cli_now_ms() >= c->heartbeat_at_ms)
		send_heartbeat(c);
	else if (c->awaits_backlog && !c->is_closing)
		request_backlog(c);
}
