/* share_heartbeat.c - validates and applies a ShareGroupHeartbeat. */
#include "broker/core/group/share_priv.h"

#include "kafka/share_group_heartbeat.h"

#define LEAVE_EPOCH (-1)
#define MEMBER_ID_MAX 36
/* Of all members together, so that the group's records fit into one batch. */
#define SUBSCRIBED_BYTES_MAX ((int64_t)32 << 20)

static size_t count_characters(struct str s)
{
	size_t n = 0;

	for (size_t i = 0; i < s.n; i++)
		n += ((uint8_t)s.at[i] & 0xc0) != 0x80;
	return n;
}

const char *share_group_check_heartbeat(const struct share_group_heartbeat_request *in)
{
	if (in->group_id.n == 0)
		return "GroupId is empty: set group.id.";
	if (in->member_id.n == 0 || count_characters(in->member_id) > MEMBER_ID_MAX)
		return "MemberId must have 1 to 36 characters.";
	if (!str_null(in->rack_id) && in->rack_id.n == 0)
		return "RackId is empty: send a name, or null.";
	if (in->member_epoch < LEAVE_EPOCH)
		return "MemberEpoch is below -1; share groups have no static members.";
	if (in->member_epoch == 0 && in->n_subscribed_topic_names <= 0)
		return "A member must subscribe to at least one topic when it joins.";
	return NULL;
}

static bool refuse(const struct share_group_beat *b, enum kerr e, struct str message)
{
	schema_init(&share_group_heartbeat_response_schema, b->out);
	b->out->error_code = (int16_t)e;
	b->out->error_message = message;
	return false;
}

/* The previous epoch is valid, because the response with the current one may have been lost. */
static bool check_member(const struct share_group_member *m, const struct share_group_beat *b)
{
	int32_t epoch = b->in->member_epoch;

	if (!m)
		return refuse(b, KERR_UNKNOWN_MEMBER_ID,
			      STR("The share group has no such member: join with epoch 0."));
	if (epoch > 0 && epoch != m->epoch && epoch != m->previous_epoch)
		return refuse(b, KERR_FENCED_MEMBER_EPOCH,
			      arena_printf(b->arena,
					   "The member's epoch is %d, not %d: join with epoch 0.",
					   m->epoch, epoch));
	return true;
}

static bool check_limits(const struct share_group *g, const struct share_group_member *m,
			 const struct share_group_now *now, const struct share_group_beat *b)
{
	int64_t bytes = share_group_measure_names(b->in->subscribed_topic_names,
						  b->in->n_subscribed_topic_names);
	int64_t growth = bytes - (m ? m->subscription->bytes : 0);

	if (!m && (int32_t)g->by_id.n >= now->size_max)
		return refuse(b, KERR_GROUP_MAX_SIZE_REACHED,
			      arena_printf(b->arena,
					   "The share group has %d members, the most that the "
					   "brokers' group.share.max.size allows.",
					   now->size_max));
	if (growth > 0 && g->subscribed_bytes + growth > SUBSCRIBED_BYTES_MAX)
		return refuse(b, KERR_INVALID_REQUEST,
			      STR("The subscriptions of the group's members would exceed 32 MiB: "
				  "subscribe to fewer topics, or use several groups."));
	return true;
}

static bool update_text(struct str *to, struct str from)
{
	if (str_null(from) || str_eq(*to, from))
		return false;
	member_set_text(to, from);
	return true;
}

/* The next target may be an assignment interval away, but the member stops reading now. */
static void drop_unsubscribed(struct share_group *g, struct share_group_member *m)
{
	const struct share_group_subscription *s = m->subscription;
	struct partition_set kept = { NULL, 0 };

	for (int32_t i = 0; i < m->target.n; i++)
		if (member_has_name(s->names, s->n_names, g->topics[m->target.v[i].topic]->name))
			partition_set_add(&kept, m->target.v[i]);
	if (kept.n < m->target.n)
		share_group_mark_member(g, m, SHARE_CHANGED_TARGET);
	partition_set_move(&m->target, &kept);
}

static void update_member(struct share_group *g, struct share_group_member *m,
			  const struct share_group_beat *b, bool is_new)
{
	const struct share_group_heartbeat_request *in = b->in;
	bool is_changed = update_text(&m->rack, in->rack_id);

	is_changed |= update_text(&m->client_id, b->client_id);
	is_changed |= update_text(&m->client_host, b->client_host);
	if (in->n_subscribed_topic_names >= 0 &&
	    share_group_subscribe(g, m, in->subscribed_topic_names, in->n_subscribed_topic_names)) {
		is_changed = m->awaits_target = true;
		drop_unsubscribed(g, m);
		(void)share_group_raise_epoch(g, 0);
		share_group_log_member(
			g, m, is_new ? "member joined" : "member changed its subscription");
	}
	if (is_changed)
		share_group_mark_member(g, m, is_new ? SHARE_CHANGED_ALL : SHARE_CHANGED_MEMBER);
}

static void put_assignment(const struct share_group *g, const struct share_group_member *m,
			   const struct share_group_beat *b)
{
	struct share_group_heartbeat_response_assignment *out = b->out->assignment =
		schema_new(&share_group_heartbeat_response_assignment_schema, b->arena, 1);
	struct share_group_run *runs;

	out->n_topic_partitions = share_group_split_set(g, &m->assigned, b->arena, &runs);
	out->topic_partitions = schema_new(&share_group_heartbeat_response_topic_partition_schema,
					   b->arena, out->n_topic_partitions);
	for (int32_t i = 0; i < out->n_topic_partitions; i++)
		out->topic_partitions[i] = (struct share_group_heartbeat_response_topic_partition){
			runs[i].topic->id, runs[i].partitions, runs[i].n
		};
}

/* The previous epoch is the one that the client sent, so it stays valid however many responses
 * are lost.  A client that is behind gets the assignment again. */
static void reconcile_member(struct share_group *g, struct share_group_member *m,
			     const struct share_group_beat *b)
{
	int32_t sent = b->in->member_epoch;
	bool is_behind = sent != m->epoch;
	bool has_moved = !partition_set_equal(&m->assigned, &m->target);

	if (has_moved) {
		partition_set_free(&m->assigned);
		m->assigned = partition_set_copy(&m->target);
	}
	if (has_moved || m->epoch != g->target_epoch)
		share_group_mark_member(g, m, SHARE_CHANGED_CURRENT);
	if (m->epoch != g->target_epoch) {
		m->previous_epoch = sent > 0 ? sent : m->epoch;
		m->epoch = g->target_epoch;
	}
	b->out->member_id = b->in->member_id;
	b->out->member_epoch = m->epoch;
	if (has_moved || is_behind || b->in->n_subscribed_topic_names >= 0)
		put_assignment(g, m, b);
}

void share_group_apply_heartbeat(struct share_group *g, const struct share_group_now *now,
				 const struct share_group_beat *b)
{
	const struct share_group_heartbeat_request *in = b->in;
	struct share_group_member *m = strmap_find(&g->by_id, in->member_id);
	bool is_new = !m;

	if (in->member_epoch != 0 && !check_member(m, b))
		return;
	if (in->member_epoch == LEAVE_EPOCH) {
		share_group_remove_member(g, m, "member left");
		b->out->member_id = in->member_id;
		b->out->member_epoch = LEAVE_EPOCH;
		return;
	}
	if (!check_limits(g, m, now, b))
		return;
	if (is_new)
		m = share_group_add_member(g, in->member_id);
	update_member(g, m, b, is_new);
	m->deadline_ms = now->ms + now->session_ms;
	m->is_lost = false;
	g->wake_ms = i64_min(g->wake_ms, m->deadline_ms);
	share_group_refresh(g, now);
	reconcile_member(g, m, b);
}

void share_group_update_response(struct share_group *g, const struct share_group_beat *b)
{
	struct share_group_member *m = strmap_find(&g->by_id, b->in->member_id);

	if (check_member(m, b))
		reconcile_member(g, m, b);
}
