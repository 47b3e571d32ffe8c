/* ctl_mirror_topics.c - AlterMirrorTopics; the states are in ctl_mirror.h.
 *
 * One refused topic refuses the request.  Asking for the state that a topic has is no error.  A
 * failover must work for any number of partitions, so the records may be several batches: the same
 * request completes what a crash cut short. */
#include <stdlib.h>

#include "controller/core/ctl_mirror.h"
#include "common/base/order.h"

#define ACTION(name) WEIR__ALTER_MIRROR_TOPICS__ACTION__##name
#define PROMOTE_DEFAULT_MS (5 * 60 * 1000)
#define PROMOTE_MAX_MS (INT64_C(30) * 24 * 3600 * 1000)

struct target {
	struct ctl_result *r;
	const Weir__AlterMirrorTopics *request;
	const Weir__MirrorRecord *mirror; /* NULL: there are only sealed topics of that name */
	const struct image_topic *topic;
	const Weir__MirrorTopicOrder *order; /* NULL: the request is for the whole mirror */
};

static const struct kerr_why fine = { KERR_NONE, NULL };

static Weir__MirrorTopicState state_of(const struct target *x)
{
	return x->topic->mirror->state;
}

static struct kerr_why refuse_state(const struct target *x, const char *verb, const char *way_out)
{
	return because(x->r, KERR_INVALID_REQUEST, "topic '%s' is %s, and cannot be %s%s%s",
		       x->topic->name.at, mirror_state_name(state_of(x)), verb,
		       way_out != NULL ? ": " : "", way_out != NULL ? way_out : "");
}

/* A request for the whole mirror passes over a topic that it does not apply to. */
static struct kerr_why refuse_if_named(const struct target *x, const char *verb)
{
	const char *way_out = NULL;
	struct kerr_why why;

	if (state_of(x) == MIRROR_STATE(DETACHED))
		way_out = "the source no longer has it; make it writable with `weir mirror "
			  "failover`, or delete it";
	why = refuse_state(x, verb, way_out);
	if (x->order == NULL)
		why.code = KERR_NONE;
	return why;
}

/* ---- orders for partitions ------------------------------------------------------------------- */

/* A replica that is away must still get the earlier order, unless the new one includes it. */
static bool may_replace_truncation(const struct image_partition *p,
				   const Weir__MirrorPartitionOrder *o)
{
	const struct image_mirroring *was = &p->mirroring;

	return !was->has_truncation || p->isr.n == p->replicas.n ||
	       o->truncate_offset <= was->truncate_offset;
}

static bool orders_truncation(const Weir__MirrorPartitionOrder *o)
{
	return o != NULL && o->has_truncate_offset && o->truncate_offset >= 0;
}

/* Checks the topic's orders, and lists them by partition. */
static struct kerr_why index_orders(const struct target *x, const Weir__MirrorPartitionOrder ***out)
{
	const struct image_topic *t = x->topic;
	size_t bytes = (size_t)t->n_partitions * sizeof(Weir__MirrorPartitionOrder *);

	*out = arena_must(x->r->arena, bytes + 1);
	for (size_t i = 0; x->order != NULL && i < x->order->n_partitions; i++) {
		const Weir__MirrorPartitionOrder *o = x->order->partitions[i];
		const struct image_partition *p = image_partition(t, o->partition);

		if (p == NULL || (*out)[o->partition] != NULL)
			return because(x->r, KERR_INVALID_REQUEST,
				       "topic '%s' has no partition %d, or it is named twice",
				       t->name.at, o->partition);
		if (orders_truncation(o) && !may_replace_truncation(p, o))
			return because(
				x->r, KERR_NOT_ENOUGH_REPLICAS,
				"a replica of %s-%d is out of sync, and may not have carried "
				"out the previous truncation: start its broker, or reassign "
				"the partition, and try again",
				t->name.at, o->partition);
		(*out)[o->partition] = o;
	}
	return fine;
}

/* Gives the order to a partition, for its next leader epoch.  False: nothing changes. */
static bool take_order(const struct target *x, const Weir__MirrorPartitionOrder *o,
		       struct image_mirroring *to)
{
	bool has_gap = o != NULL && o->gap_end > to->gap_end;

	if (has_gap)
		to->gap_end = o->gap_end;
	if (!orders_truncation(o))
		return has_gap;
	if (!has_gap && o->gap_end > o->truncate_offset)
		return false; /* a repeated request: the copy may have continued behind the gap */
	to->has_truncation = true;
	to->truncate_offset = o->truncate_offset;
	to->source_start = i64_max(o->source_start, 0);
	to->order_epoch = image_partition(x->topic, o->partition)->leader_epoch + 1;
	to->gap_end = i64_max(o->gap_end, i64_min(to->gap_end, o->truncate_offset));
	if (o->truncate_offset == 0)
		to->began_ms = x->r->cmd->wall_ms;
	return true;
}

/* ---- actions --------------------------------------------------------------------------------- */

/* The whole mirror is paused by its own flag, which also stops the manager. */
static struct kerr_why pause_topic(const struct target *x)
{
	if (is_being_promoted(state_of(x)))
		return refuse_state(x, "paused", "`weir mirror resume` gives up the promotion");
	if (state_of(x) == MIRROR_STATE(ACTIVE) && x->order != NULL)
		(void)emit_mirror_state(x->r, x->topic, MIRROR_STATE(PAUSED));
	if (state_of(x) == MIRROR_STATE(ACTIVE) || state_of(x) == MIRROR_STATE(PAUSED))
		return fine;
	return refuse_if_named(x, "paused");
}

static struct kerr_why resume_topic(const struct target *x)
{
	Weir__MirrorTopicState state = state_of(x);
	const Weir__MirrorPartitionOrder **orders;
	struct kerr_why why;

	if (state != MIRROR_STATE(ACTIVE) && state != MIRROR_STATE(PAUSED) &&
	    !is_being_promoted(state))
		return refuse_if_named(x, "resumed");
	if ((why = index_orders(x, &orders)).code != KERR_NONE)
		return why;
	if (state != MIRROR_STATE(ACTIVE))
		emit_mirror_state(x->r, x->topic, MIRROR_STATE(ACTIVE))->reason =
			is_being_promoted(state)
				? zprintf(x->r, "an operator gave up the promotion")
				: NULL;
	for (int32_t i = 0; i < x->topic->n_partitions; i++) {
		struct image_mirroring to = image_partition(x->topic, i)->mirroring;

		if (take_order(x, orders[i], &to))
			emit_mirroring(x->r, x->topic, i, &to, 0, "mirror: resumed by an operator");
	}
	return fine;
}

/* A promotion that is in progress keeps its state and gets the new deadline. */
static struct kerr_why promote_topic(const struct target *x)
{
	Weir__MirrorTopicState state = state_of(x);
	int64_t timeout_ms =
		x->request->timeout_ms > 0 ? x->request->timeout_ms : PROMOTE_DEFAULT_MS;
	Weir__MirrorTopicRecord *m;

	if (!mirror_topic_is_read_only(x->topic))
		return fine;
	if (state == MIRROR_STATE(PAUSED) ||
	    (state == MIRROR_STATE(ACTIVE) && x->mirror->is_paused))
		return because(x->r, KERR_INVALID_REQUEST,
			       "topic '%s' is paused, so it cannot catch up: run `weir mirror "
			       "resume %s` first",
			       x->topic->name.at, x->mirror->name);
	if (state != MIRROR_STATE(ACTIVE) && !is_being_promoted(state))
		return refuse_if_named(x, "promoted");
	m = emit_mirror_state(x->r, x->topic,
			      state == MIRROR_STATE(ACTIVE) ? MIRROR_STATE(DRAINING) : state);
	m->deadline_ms = x->r->cmd->wall_ms + i64_min(timeout_ms, PROMOTE_MAX_MS);
	return fine;
}

/* Only a REJOIN that was cut short leaves a sealed topic with copies. */
static bool has_copy(const struct image_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++)
		if (image_partition(t, i)->mirroring.is_copy)
			return true;
	return false;
}

static struct kerr_why unseal_topic(const struct target *x)
{
	Weir__MirrorTopicRecord *m;

	if (!mirror_topic_is_read_only(x->topic))
		return fine;
	if (state_of(x) != MIRROR_STATE(SEALED))
		return refuse_if_named(x, "unsealed");
	if (has_copy(x->topic))
		return refuse_state(x, "unsealed",
				    "it has begun to rejoin; run `weir mirror reverse` again");
	m = emit_mirror_state(x->r, x->topic, MIRROR_STATE(SEALED));
	m->has_removed = m->removed = true;
	return fine;
}

/* A sealed topic's open transactions have a coordinator here, so they are not aborted. */
static struct kerr_why fail_over_topic(const struct target *x)
{
	const struct image_topic *t = x->topic;

	if (!mirror_topic_is_read_only(t))
		return fine;
	if (state_of(x) == MIRROR_STATE(SEALED) && !has_copy(t))
		return unseal_topic(x);
	if (state_of(x) != MIRROR_STATE(FAILING_OVER))
		(void)emit_mirror_state(x->r, t, MIRROR_STATE(FAILING_OVER));
	for (int32_t i = 0; i < t->n_partitions; i++) {
		struct image_mirroring to = image_partition(t, i)->mirroring;

		to.is_copy = false;
		if (image_partition(t, i)->mirroring.is_copy)
			emit_mirroring(x->r, t, i, &to,
				       jump_epoch(image_partition(t, i)->leader_epoch),
				       "mirror: failover");
	}
	return fine;
}

/* The new leader epoch fences a leader that has not heard of the seal. */
static struct kerr_why seal_topic(const struct target *x)
{
	const struct image_topic *t = x->topic;

	if (is_in_mirror(t, x->request->mirror) && state_of(x) == MIRROR_STATE(SEALED))
		return fine;
	if (mirror_topic_is_read_only(t))
		return because(x->r, KERR_INVALID_REQUEST,
			       "topic '%s' is already %s in mirror '%s', and cannot be sealed",
			       t->name.at, mirror_state_name(state_of(x)), t->mirror->mirror.at);
	if (mirror_skips_topic(t->name))
		return because(x->r, KERR_INVALID_TOPIC_EXCEPTION,
			       "topic '%s' is internal, and is never mirrored", t->name.at);
	(void)emit_mirror_role(x->r, t->id, x->request->mirror, MIRROR_STATE(SEALED));
	for (int32_t i = 0; i < t->n_partitions; i++)
		emit_mirroring(x->r, t, i, NULL, 0, "mirror: sealed");
	return fine;
}

/* A repeated request orders no truncation: what it names may have been copied since. */
static struct kerr_why rejoin_topic(const struct target *x)
{
	const struct image_topic *t = x->topic;
	const Weir__MirrorPartitionOrder **orders;
	struct uuid source = { { 0 } };
	Weir__MirrorTopicRecord *m;
	struct kerr_why why;

	if (x->order->has_source_topic_id && !uuid_of(&x->order->source_topic_id, &source))
		return because(x->r, KERR_INVALID_REQUEST, "a topic id has 16 bytes");
	if (state_of(x) == MIRROR_STATE(ACTIVE) && uuid_eq(source, t->mirror->source_topic_id))
		return fine;
	if (state_of(x) != MIRROR_STATE(SEALED))
		return refuse_state(x, "made a copy", "it must be sealed first");
	if ((why = index_orders(x, &orders)).code != KERR_NONE)
		return why;
	for (int32_t i = 0; i < t->n_partitions; i++) {
		struct image_mirroring to = image_partition(t, i)->mirroring;

		to.is_copy = true;
		to.gap_end = MIRROR_NO_GAP;
		to.source_start = mirroring_get_vacated_end(&image_partition(t, i)->mirroring);
		(void)take_order(x, orders[i], &to);
		emit_mirroring(x->r, t, i, &to, 0, "mirror: rejoined as a copy");
	}
	m = emit_mirror_state(x->r, t, MIRROR_STATE(ACTIVE));
	m->has_source_topic_id = !uuid_is_zero(source);
	m->source_topic_id = uuid_dup(x->r, source);
	return fine;
}

static struct kerr_why (*const actions[])(const struct target *) = {
	[ACTION(PAUSE)] = pause_topic,     [ACTION(RESUME)] = resume_topic,
	[ACTION(PROMOTE)] = promote_topic, [ACTION(FAIL_OVER)] = fail_over_topic,
	[ACTION(SEAL)] = seal_topic,       [ACTION(UNSEAL)] = unseal_topic,
	[ACTION(REJOIN)] = rejoin_topic,
};

/* ---- the request ----------------------------------------------------------------------------- */

static struct kerr_why alter_topic(const struct target *x)
{
	struct kerr_why why = actions[x->request->action](x);

	add_mirror_result(x->r, x->topic->name, why);
	return why;
}

static struct kerr_why check_duplicates(struct ctl_result *r, const Weir__AlterMirrorTopics *m)
{
	const char **names = arena_must(r->arena, m->n_topics * sizeof(char *));

	for (size_t i = 0; i < m->n_topics; i++)
		names[i] = m->topics[i]->name;
	qsort((void *)names, m->n_topics, sizeof(char *), compare_c_strings);
	for (size_t i = 1; i < m->n_topics; i++)
		if (strcmp(names[i - 1], names[i]) == 0)
			return because(r, KERR_INVALID_REQUEST, "topic '%.255s' is named twice",
				       names[i]);
	return fine;
}

static struct kerr_why alter_named_topics(struct target *x)
{
	const Weir__AlterMirrorTopics *m = x->request;
	struct kerr_why why = check_duplicates(x->r, m);

	begin_mirror_results(x->r, m->n_topics);
	for (size_t i = 0; i < m->n_topics && why.code == KERR_NONE; i++) {
		x->order = m->topics[i];
		x->topic = image_topic_named(x->r->ctl->image, str_of(x->order->name));
		if (x->topic == NULL)
			return because(x->r, KERR_UNKNOWN_TOPIC_OR_PARTITION,
				       "there is no topic '%.255s'", x->order->name);
		if (m->action != ACTION(SEAL) && !is_in_mirror(x->topic, m->mirror) &&
		    (m->action != ACTION(UNSEAL) || x->topic->mirror != NULL))
			return because(x->r, KERR_INVALID_REQUEST,
				       "topic '%s' is not in mirror '%s': see `weir mirror list`",
				       x->order->name, m->mirror);
		why = alter_topic(x);
	}
	return why;
}

static void write_flags(const struct target *x, bool is_paused, bool is_ended)
{
	Weir__MirrorRecord *m;

	if (is_paused == (x->mirror->is_paused != 0) && is_ended == (x->mirror->is_ended != 0))
		return;
	m = emit_mirror(x->r, x->mirror);
	m->has_is_paused = m->is_paused = is_paused;
	m->has_is_ended = m->is_ended = is_ended;
}

/* A failover also ends a pause, since the manager has to finish it. */
static struct kerr_why alter_whole_mirror(struct target *x)
{
	const struct image *im = x->r->ctl->image;
	Weir__AlterMirrorTopics__Action action = x->request->action;
	struct kerr_why why = fine;
	bool had_promotion = false;

	if (action == ACTION(SEAL) || action == ACTION(REJOIN))
		return because(x->r, KERR_INVALID_REQUEST, "the request names no topic");
	if ((action == ACTION(RESUME) || action == ACTION(PROMOTE)) &&
	    mirror_lacks_options(x->mirror))
		return because(
			x->r, KERR_INVALID_REQUEST,
			"mirror '%s' lost the source's credentials in a quorum recovery: run "
			"`weir mirror alter %s --source-config FILE` first",
			x->mirror->name, x->mirror->name);
	begin_mirror_results(x->r, (size_t)im->n_topics);
	for (int32_t i = 0; i < im->n_topics && why.code == KERR_NONE; i++)
		if (is_in_mirror(x->topic = image_topic_at(im, i), x->request->mirror)) {
			had_promotion |= is_being_promoted(state_of(x));
			why = alter_topic(x);
		}
	if (x->r->reply.mirror->n_topics == 0 && action == ACTION(PROMOTE))
		return because(x->r, KERR_INVALID_REQUEST,
			       "mirror '%s' has no topics yet: see `weir mirror describe %s`",
			       x->request->mirror, x->request->mirror);
	if (x->mirror == NULL || action == ACTION(UNSEAL))
		return why;
	if (action == ACTION(PAUSE) || action == ACTION(RESUME))
		write_flags(x, action == ACTION(PAUSE), x->mirror->is_ended && !had_promotion);
	else
		write_flags(x, false, true);
	return why;
}

static bool has_topics(const struct image *im, const char *mirror)
{
	for (int32_t i = 0; i < im->n_topics; i++)
		if (is_in_mirror(image_topic_at(im, i), mirror))
			return true;
	return false;
}

static bool admit_request(struct ctl_result *r, const struct target *x)
{
	const Weir__AlterMirrorTopics *m = x->request;

	if ((size_t)m->action >= ARRAY_LEN(actions) || actions[m->action] == NULL) {
		refuse(r, KERR_UNSUPPORTED_VERSION, "this controller does not know the action");
		return false;
	}
	if (!require_mirror_name(r, m->mirror) ||
	    refuse_too_many(r, m->n_topics, REQUEST_CHANGES_MAX, "topics"))
		return false;
	if (m->action == ACTION(SEAL))
		return require_new_nodes(r);
	if (x->mirror != NULL || m->action == ACTION(UNSEAL) ||
	    (m->action == ACTION(FAIL_OVER) && has_topics(r->ctl->image, m->mirror)))
		return true;
	refuse_unknown_mirror(r, m->mirror);
	return false;
}

void decide_alter_mirror_topics(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterMirrorTopics *m = cmd->alter_mirror_topics;
	struct target x = { r, m, mirror_find(r->ctl->image, str_of(m->mirror)), NULL, NULL };
	struct kerr_why why;

	if (!admit_request(r, &x))
		return;
	why = m->n_topics > 0 ? alter_named_topics(&x) : alter_whole_mirror(&x);
	if (why.code != KERR_NONE || m->validate_only)
		r->n_records = 0;
	if (why.code != KERR_NONE) {
		r->reply.body_case = WEIR__RESPONSE__BODY__NOT_SET;
		refuse(r, why.code, "%s", why.message);
	}
}
