/* share_requests.c - ShareGroupHeartbeat, ShareGroupDescribe, and the list of share groups.
 *
 * A heartbeat that names topics waits until its member has an assignment of them.  Any other waits
 * for a new assignment (heartbeat_pace.h). */
#include "broker/coord/group/share_requests.h"

#include "broker/coord/group/heartbeat_pace.h"
#include "broker/coord/group/share_groups.h"
#include "broker/coord/group/share_job.h"
#include "broker/coord/share/share_conf.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "kafka/share_group_describe.h"
#include "kafka/share_group_heartbeat.h"

#define JOIN_WAIT_MS 5000 /* well below the request timeouts of clients */

/* ---- heartbeats ------------------------------------------------------------------------------ */

/* An operator who sets either interval wants Kafka's pace. */
static bool has_fixed_pace(const struct share_conf *conf)
{
	return conf->is_heartbeat_set || conf->assignment_ms > 0;
}

static int32_t get_interval_ms(const struct coord *c, const struct share_conf *conf)
{
	return has_fixed_pace(conf) ? conf->heartbeat_ms
				    : coord_pace_get_interval_ms(c, conf->heartbeat_ms);
}

static struct share_group_beat make_beat(const struct coord_request *a)
{
	return (struct share_group_beat){ a->in, a->out, a->arena, a->client_id, a->client_host };
}

static void refuse_heartbeat(struct coord_request *a)
{
	const struct share_group_heartbeat_request *in = a->in;
	const struct share_group_heartbeat_response *out = a->out;

	if (in->member_epoch == 0) /* not every client shows the message */
		log_warn("share", "a member cannot join", F_STR("group", a->group),
			 F_STR("client", a->client_id), F_STR("why", out->error_message));
	coord_respond(a, KERR_NONE);
}

void coord_share_apply_heartbeat(struct coord *c, struct coord_request *a)
{
	const struct share_group_heartbeat_request *in = a->in;
	struct share_group_heartbeat_response *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct share_group_beat beat = make_beat(a);
	struct share_group_now now;
	struct share_conf conf;
	bool is_new = !g;

	if (g ? !share_of(g) : in->member_epoch != 0) {
		out->error_code = KERR_GROUP_ID_NOT_FOUND;
		out->error_message = coord_share_explain_absence(a, g);
		refuse_heartbeat(a);
		return;
	}
	if (is_new)
		g = coord_share_create(c, a->group);
	if (in->member_epoch == 0 && coord_share_job_delays(g, a, true))
		return;
	now = coord_share_get_now(g);
	share_group_apply_heartbeat(share_of(g)->core, &now, &beat);
	if (out->error_code != KERR_NONE) {
		if (is_new) {
			coord_group_clear(g);
			coord_group_drop_if_unused(g);
		}
		refuse_heartbeat(a);
		return;
	}
	conf = share_conf_resolve(c->p->shard, a->group);
	if (in->member_epoch >= 0)
		out->heartbeat_interval_ms = get_interval_ms(c, &conf);
	coord_share_save(g, a, NULL);
}

static bool is_ready(const struct share_group *core, const struct coord_request *a)
{
	const struct share_group_heartbeat_request *in = a->in;

	return in->n_subscribed_topic_names >= 0
		       ? !share_group_awaits_assignment(core, in->member_id)
		       : share_group_has_news(core, in->member_id);
}

void coord_share_collect_news(struct coord_group *g, struct list *heartbeats)
{
	struct coord_share *share = share_of(g);

	LIST_FOR (a, &share->parked, struct coord_request, node) {
		struct share_group_beat beat = make_beat(a);

		if (!is_ready(share->core, a))
			continue;
		coord_unpark(a);
		share_group_update_response(share->core, &beat);
		list_push_back(heartbeats, &a->node);
	}
}

/* Returns whether the response waits.  One with an empty assignment may be outdated already. */
static bool park_heartbeat(struct coord_group *g, struct coord_request *a)
{
	const struct share_group_heartbeat_request *in = a->in;
	struct share_group_heartbeat_response *out = a->out;
	struct share_conf conf = share_conf_resolve(a->at->p->shard, a->group);
	struct coord_share *share = share_of(g);
	bool is_awaiting;

	if (!out->assignment) {
		if (!a->may_wait || conf.assignment_ms > 0 ||
		    !coord_pace_allows_parking(out->heartbeat_interval_ms))
			return false;
		coord_pace_park(a, &share->parked, out->heartbeat_interval_ms);
		return true;
	}
	if (in->n_subscribed_topic_names < 0)
		return false;
	is_awaiting = share_group_awaits_assignment(share->core, in->member_id) ||
		      (out->assignment->n_topic_partitions == 0 &&
		       share_group_has_news(share->core, in->member_id));
	/* If the wait is cut short, the member returns soon, and waits in its next heartbeat. */
	out->heartbeat_interval_ms = get_interval_ms(a->at, &conf);
	if (is_awaiting && !has_fixed_pace(&conf))
		out->heartbeat_interval_ms = i32_min(out->heartbeat_interval_ms, PACE_RETURN_MS);
	if (!is_awaiting || !a->may_wait)
		return false;
	coord_park(a, &share->parked,
		   env_mono_us(a->at->env) +
			   (int64_t)i32_min(JOIN_WAIT_MS, conf.session_ms / 2) * 1000);
	return true;
}

void coord_share_complete_heartbeat(struct coord_request *a, enum kerr e)
{
	const struct share_group_heartbeat_response *out = a->out;
	struct coord_group *g = e == KERR_NONE ? coord_group(a->at, a->group) : NULL;

	if (!share_of(g) || out->error_code != KERR_NONE || out->member_epoch < 0 ||
	    !park_heartbeat(g, a))
		coord_respond(a, e);
	else if (is_ready(share_of(g)->core, a)) /* the news came during the write */
		timer_after_ms(g->at->env, &g->wake, 0);
}

void coord_share_lose_member(struct coord *c, struct coord_request *a)
{
	struct coord_group *g = coord_group(c, a->group);
	struct share_conf conf = share_conf_resolve(c->p->shard, a->group);

	if (share_of(g)) {
		share_group_shorten_session(share_of(g)->core, *(const struct str *)a->in,
					    env_mono_ms(c->env) + get_interval_ms(c, &conf) +
						    PACE_GRACE_MS);
		coord_group_set_clock(g);
	}
	coord_respond(a, KERR_NONE);
}

/* ---- reports --------------------------------------------------------------------------------- */

void coord_share_describe_group(struct coord *c, struct coord_request *a)
{
	struct share_group_describe_response_group *out = a->out;
	const struct coord_group *g = coord_group_visible(c, a->group);

	if (share_of(g)) {
		share_group_describe(share_of(g)->core, a->arena, out);
	} else {
		out->error_code = KERR_GROUP_ID_NOT_FOUND;
		out->error_message = coord_share_explain_absence(a, g);
	}
	coord_respond(a, KERR_NONE);
}

/* Initializing partitions count: those of a topic that was just restored have state. */
void coord_summarize_share_group(const struct coord_group *g, struct arena *mem,
				 struct share_group_summary *out)
{
	const struct share_group *core = share_of(g)->core;

	*out = (struct share_group_summary){
		.topics = arena_must(mem, sizeof(*out->topics) * (size_t)(core->n_topics + 1)),
	};
	for (int32_t i = 0; i < core->n_topics; i++) {
		const struct share_group_entry *t = core->topics[i];
		const struct image_topic *known;
		struct share_group_topic *to;

		if (!share_group_has_state(t) || t->is_deleting ||
		    !(known = image_topic_by_id(g->at->p->shard->image, t->id)))
			continue;
		to = &out->topics[out->n_topics++];
		to->id = t->id;
		to->name = arena_str(mem, known->name);
		to->partitions = arena_must(mem, sizeof(int32_t) * (size_t)t->n_stages);
		for (int32_t p = 0; p < i32_min(t->n_stages, known->n_partitions); p++)
			if (t->stages[p] != SHARE_STAGE_UNUSED)
				to->partitions[to->n_partitions++] = p;
	}
}

void coord_list_share_partitions(struct coord *c, struct coord_request *a)
{
	const struct coord_group *g = coord_group(c, a->group);

	if (share_of(g))
		coord_summarize_share_group(g, a->arena, a->out);
	coord_respond(a, KERR_NONE);
}
