/* consumer_requests.c - ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
#include "broker/coord/group/consumer_requests.h"

#include "broker/coord/group/conf.h"
#include "broker/coord/group/consumer_type.h"
#include "broker/coord/group/heartbeat_pace.h"
#include "broker/core/group/consumer_classic.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "kafka/consumer_group_describe.h"
#include "kafka/consumer_group_heartbeat.h"

static void answer(struct coord_request *, enum kerr);
static bool park(struct coord_request *);

/* ---- heartbeats ------------------------------------------------------------------------------ */

/* Who joins makes the group, or brings one of the classic protocol along, with its members.  It is
 * the group's from `adopt` on: until then it can still be refused.  NULL: it was. */
static struct consumer_group *begin(struct coord *c, struct coord_request *a,
				    const struct coord_group *g, const struct consumer_now *now)
{
	struct consumer_group *group = consumer_group_new(a->group, groups_of(c)->by_id.seed);
	struct consumer_group_heartbeat_response *out = a->out;
	const char *why = NULL;

	if (g && classic_size(&g->classic) > 0)
		why = consumer_take_over(group, &g->classic, now);
	if (!why)
		return group;
	consumer_group_free(group);
	out->error_code = KERR_GROUP_ID_NOT_FOUND;
	out->error_message = arena_printf(a->arena,
					  "Members of the classic protocol are in this group, and "
					  "it cannot change to the consumer protocol: %s.",
					  why);
	return NULL;
}

static void adopt(struct coord *c, struct coord_request *a, struct consumer_group *group)
{
	struct coord_group *g = coord_group_make(c, a->group);
	struct list asks;

	list_init(&asks);
	group->id = g->id;
	g->type = &consumer_group_type;
	g->state = group;
	coord_classic_reset(g, KERR_REBALANCE_IN_PROGRESS, &asks);
	coord_consumer_save(g, a, answer);
	coord_respond_all(&asks, KERR_NONE);
}

static enum kerr refuse(struct coord_request *a, enum kerr e, const char *why)
{
	struct consumer_group_heartbeat_response *out = a->out;

	out->error_code = (int16_t)e;
	out->error_message = str_of(why);
	return e;
}

/* Of all members the shard hears as many heartbeats as it has time for; what an operator set for
 * the group holds as it is, and so does Kafka's pace. */
static int32_t interval_ms(const struct coord *c, const struct consumer_conf *conf)
{
	if (conf->is_heartbeat_set || conf->assignment_ms > 0)
		return conf->heartbeat_ms;
	return coord_pace_get_interval_ms(c, conf->heartbeat_ms);
}

void coord_beat(struct coord *c, struct coord_request *a)
{
	const struct consumer_group_heartbeat_request *in = a->in;
	struct consumer_group_heartbeat_response *out = a->out;
	struct consumer_conf conf = coord_conf_of(c, a->group);
	struct consumer_now now = coord_now(c, &conf);
	struct coord_group *g = coord_group(c, a->group);
	struct consumer_group *group = consumer_of(g);
	struct consumer_beat b = { .in = in,
				   .out = out,
				   .arena = a->arena,
				   .version = a->version,
				   .client_id = a->client_id,
				   .client_host = a->client_host,
				   .principal = a->principal,
				   .new_id = coord_new_id(c, a, (struct str){ 0 }),
				   .interval_ms = interval_ms(c, &conf) };
	const char *why;
	enum kerr e = consumer_refuse(in, a->version, conf.assignors, &why);

	a->may_wait &= conf.assignment_ms == 0; /* else Kafka's pace is wanted */
	if (image_feature(now.image, STR("group.version")) < 1) {
		e = KERR_UNSUPPORTED_VERSION;
		why = "This cluster has group.version 0: upgrade that feature to 1, or set "
		      "group.protocol=classic.";
	}
	if (c->p->shard->broker->conf->is_consumer_protocol_off) {
		e = KERR_UNSUPPORTED_VERSION;
		why = "The broker's group.coordinator.rebalance.protocols lacks consumer: add it, "
		      "or set group.protocol=classic.";
	}
	if (e == KERR_NONE && g && g->type->lacks_offsets) {
		e = KERR_GROUP_ID_NOT_FOUND;
		why = "The group is not a consumer group. It is a share group: use another "
		      "group.id.";
	}
	if (e == KERR_NONE && !group && in->member_epoch != 0)
		why = kerr_text(e = KERR_GROUP_ID_NOT_FOUND);
	if (e != KERR_NONE && in->member_epoch == 0) /* not every client shows the sentence */
		log_warn("group", "a member cannot join", F_STR("group", a->group),
			 F_STR("client_id", a->client_id), F_Z("why", why));
	if (e != KERR_NONE)
		(void)refuse(a, e, why);
	else if (!group)
		group = begin(c, a, g, &now);
	if (out->error_code == KERR_NONE)
		consumer_beat(group, &now, &b);
	if (group && consumer_of(g) == group) {
		coord_consumer_save(g, a, answer);
	} else if (out->error_code == KERR_NONE) {
		adopt(c, a, group);
	} else {
		if (group)
			consumer_group_free(group);
		coord_respond(a, KERR_NONE);
	}
}

/* A response with a new epoch is not parked, and librdkafka would then sleep for a whole interval.
 * A member that waits for partitions is called back early, and that heartbeat is parked. */
static void shorten_interval(struct coord_request *a)
{
	const struct consumer_group_heartbeat_request *in = a->in;
	struct consumer_group_heartbeat_response *out = a->out;
	const struct coord_group *g = coord_group(a->at, a->group);
	struct consumer_conf conf;

	if (out->error_code || out->member_epoch == in->member_epoch || !consumer_of(g) ||
	    !consumer_awaits_partitions(g->state, out->member_id))
		return;
	conf = coord_conf_of(a->at, a->group);
	if (!conf.is_heartbeat_set && conf.assignment_ms == 0)
		out->heartbeat_interval_ms = i32_min(out->heartbeat_interval_ms, PACE_RETURN_MS);
}

static void answer(struct coord_request *a, enum kerr e)
{
	if (e == KERR_NONE && park(a))
		return;
	if (e == KERR_NONE)
		shorten_interval(a);
	if (e != KERR_NONE) {
		schema_init(&consumer_group_heartbeat_response_schema, a->out);
		(void)refuse(a, e, kerr_text(e));
	}
	coord_respond(a, KERR_NONE);
}

/* ---- responses that wait for news (heartbeat_pace.h) ----------------------------------------- */

static void again(struct coord_request *a)
{
	schema_init(&consumer_group_heartbeat_response_schema, a->out);
	coord_beat(a->at, a);
}

static bool park(struct coord_request *a)
{
	const struct consumer_group_heartbeat_request *in = a->in;
	const struct consumer_group_heartbeat_response *out = a->out;
	struct coord_group *g = coord_group(a->at, a->group);

	if (!a->may_wait || !consumer_of(g) || in->member_epoch <= 0 || out->error_code ||
	    out->assignment || out->member_epoch != in->member_epoch ||
	    !coord_pace_allows_parking(out->heartbeat_interval_ms))
		return false;
	if (consumer_has_news(g->state, in->member_id)) {
		again(a);
		return true;
	}
	coord_pace_park(a, &g->parked, out->heartbeat_interval_ms);
	return true;
}

/* Each heartbeat that is gone through again may free something for another member. */
void coord_consumer_wake(struct coord_group *g)
{
	bool is_moving = !g->is_waking;

	if (!is_moving)
		return;
	g->is_waking = true;
	while (is_moving) {
		is_moving = false;
		LIST_FOR (a, &g->parked, struct coord_request, node) {
			const struct consumer_group_heartbeat_request *in = a->in;

			if (!consumer_of(g) || !consumer_has_news(g->state, in->member_id))
				continue;
			coord_unpark(a);
			again(a);
			is_moving = true;
		}
	}
	g->is_waking = false;
	coord_group_drop_if_unused(g);
}

void coord_consumer_dismiss(struct coord_group *g, enum kerr e, struct list *asks)
{
	struct coord_request *a;

	while ((a = LIST_FIRST(&g->parked, struct coord_request, node))) {
		coord_unpark(a);
		schema_init(&consumer_group_heartbeat_response_schema, a->out);
		(void)refuse(a, e, kerr_text(e));
		list_push_back(asks, &a->node);
	}
}

void coord_member_lost(struct coord *c, struct coord_request *a)
{
	struct coord_group *g = coord_group(c, a->group);
	struct consumer_conf conf = coord_conf_of(c, a->group);

	if (consumer_of(g)) {
		consumer_lost(g->state, *(const struct str *)a->in, env_mono_ms(c->env),
			      interval_ms(c, &conf) + PACE_GRACE_MS);
		coord_group_set_clock(g);
	}
	coord_respond(a, KERR_NONE);
}

/* ---- ConsumerGroupDescribe ------------------------------------------------------------------- */

void coord_describe_consumer(struct coord *c, struct coord_request *a)
{
	struct consumer_group_describe_response_group *out = a->out;
	const struct coord_group *g = coord_group_visible(c, a->group);

	if (consumer_of(g)) {
		consumer_describe(g->state, a->arena, out);
	} else {
		out->error_code = KERR_GROUP_ID_NOT_FOUND;
		out->error_message = arena_printf(a->arena,
						  g ? "Group %.*s is not a consumer group."
						    : "Group %.*s not found.",
						  (int)size_min(a->group.n, 249), a->group.at);
	}
	coord_respond(a, KERR_NONE);
}
