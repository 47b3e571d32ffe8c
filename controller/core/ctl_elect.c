/* ctl_elect.c - elections that nobody's death caused: asked for (ElectLeaders, KIP-460), on a timer
 * (preferred leaders, leaderless partitions), or allowed by a config.
 *
 * All of them fill in a struct election and call elect(); what differs is the kind and who is
 * told. */
#include "controller/core/ctl_bypass.h"
#include "controller/core/decide.h"
#include "common/meta/demotion.h"
#include "common/meta/replica_dirs.h"

struct verdict {
	enum kerr code;
	const char *message;
};
/* What is asked of one partition; agreed: to an unclean election, NULL: whatever it may lose. */
struct ask {
	int32_t partition, type;
	const Weir__AgreedLoss *agreed;
	const int32_t *keep; /* resolves a conflict instead; or NULL */
};
static struct verdict elect_one(struct ctl_result *, const struct image_topic *,
				const struct ask *);
static char *breach(struct ctl_result *, const struct ask *, const struct image_partition *,
		    int32_t leader);
static const char *reason_of(struct ctl_result *, const struct ask *, const struct elected *);
static void answer(struct ctl_result *, Weir__ElectResults *, struct str topic, int32_t partition,
		   struct verdict);

/* A broker that the partition could have without loss is connected or was here within a session
 * timeout: it may come back with records that nobody else has, so an unclean election would be
 * premature. */
static bool is_awaited(const struct ctl_cmd *cmd, const struct image *im,
		       const struct image_partition *p)
{
	for (int32_t i = 0; i < cmd->n_awaited; i++)
		if (image_ids_has(&p->isr, cmd->awaited[i]) ||
		    image_ids_has(&p->elr, cmd->awaited[i]) ||
		    (image_ids_has(&p->last_known_elr, cmd->awaited[i]) &&
		     !image_ids_has(&p->offline, cmd->awaited[i]) &&
		     !replica_dirs_is_missing(im, p, cmd->awaited[i])))
			return true;
	return false;
}

/* The topic's configs decide how far the election may go; the caller may only lower that. */
struct election election_of(const struct ctl_result *r, const struct image *im,
			    const struct image_topic *t, int32_t partition)
{
	const struct image_partition *p = image_partition(t, partition);
	struct topic_conf conf;

	report_progress(r);
	topic_conf_of(&r->ctl->options->topic, im, -1, t, &conf);
	return (struct election){
		.image = im,
		.topic = t,
		.partition = partition,
		.kind = conf.unclean_election && !is_awaited(r->cmd, im, p) ? ELECT_UNCLEAN
									    : ELECT_ONLINE,
		.leaving = -1,
		.lossy = -1,
		.offline = -1,
		.online = -1,
		.isr = p->isr,
		.min_isr = conf.min_insync_replicas,
	};
}

void elect_in(struct ctl_result *r, const struct image *im, const struct image_topic *t,
	      int32_t partition, const char *reason, bool never_unclean)
{
	struct election e = election_of(r, im, t, partition);
	struct elected x;

	if (never_unclean)
		e.kind = ELECT_ONLINE;
	x = elect(&e);
	emit_elected(r, &e, &x, reason);
}

/* Reads im and emits from the same im: callers pass view() or the image, and each partition is
 * touched once. */
void elect_leaderless(struct ctl_result *r, const struct image *im, const struct image_topic *only,
		      const char *reason)
{
	for (int32_t i = 0; i < (only ? 1 : im->n_topics); i++) {
		const struct image_topic *t = only ? only : image_topic_at(im, i);

		for (int32_t p = 0; p < t->n_partitions; p++)
			if (image_partition(t, p)->leader < 0)
				elect_in(r, im, t, p, reason, false);
	}
}

/* After min.insync.replicas changed, before any leader hears of it: an ISR that is large enough now
 * will commit without the eligible ones. */
void refresh_elr(struct ctl_result *r, const struct image *im, const struct image_topic *only,
		 const char *reason)
{
	for (int32_t i = 0; i < (only ? 1 : im->n_topics); i++) {
		const struct image_topic *t = only ? only : image_topic_at(im, i);

		for (int32_t p = 0; p < t->n_partitions; p++)
			if (image_partition(t, p)->elr.n > 0)
				elect_in(r, im, t, p, reason, true);
	}
}

void decide_elect_leaderless(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	(void)cmd;
	elect_leaderless(r, r->ctl->image, NULL, "leaderless");
}

/* At most CTL_PREFERRED_PER_PASS moves, so that a pass over a large cluster stays one small batch;
 * the node comes back soon for the rest. */
void decide_rebalance(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image *im = r->ctl->image;

	(void)cmd;
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++) {
			const struct image_partition *at =
				image_partition(image_topic_at(im, i), p);
			struct election e;
			struct elected x;

			if (at->leader < 0 || at->leader == at->replicas.v[0])
				continue;
			if (ctl_is_unreachable(cmd, at->replicas.v[0]))
				continue;
			if (r->n_records == CTL_PREFERRED_PER_PASS)
				return;
			e = election_of(r, im, image_topic_at(im, i), p);
			e.kind = ELECT_PREFERRED;
			x = elect(&e);
			emit_elected(r, &e, &x, "preferred election: rebalance");
		}
}

/* ElectLeaders.  Asked for every partition, those that need none are left out of the answer. */
void decide_elect_leaders(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__ElectLeaders *m = cmd->elect_leaders;
	Weir__ElectResults *out = arena_must(r->arena, sizeof(*out));
	const struct image *im = r->ctl->image;
	size_t room = m->n_partitions;

	if (refuse_too_many(r, m->n_partitions, REQUEST_CHANGES_MAX, "partitions"))
		return;
	if (m->type != 0 && m->type != 1) {
		refuse(r, KERR_INVALID_REQUEST, "election type %d: 0 is preferred, 1 unclean",
		       m->type);
		return;
	}
	*out = (Weir__ElectResults)WEIR__ELECT_RESULTS__INIT;
	r->reply.body_case = WEIR__RESPONSE__BODY_ELECTIONS;
	r->reply.elections = out;
	for (int32_t i = 0; m->has_all && m->all && i < im->n_topics; i++)
		room += (size_t)image_topic_at(im, i)->n_partitions;
	out->partitions = arena_must(r->arena, room * sizeof(*out->partitions) + 1);
	/* The protocol's null list.  "Not needed" for ten thousand healthy partitions would say
	 * nothing. */
	if (m->has_all && m->all) {
		for (int32_t i = 0; i < im->n_topics; i++)
			for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++) {
				struct verdict v =
					elect_one(r, image_topic_at(im, i),
						  &(struct ask){ p, m->type, NULL, NULL });

				if (v.code != KERR_ELECTION_NOT_NEEDED)
					answer(r, out, image_topic_at(im, i)->name, p, v);
			}
		return;
	}
	for (size_t i = 0; i < m->n_partitions; i++) {
		const Weir__ElectPartition *p = m->partitions[i];
		struct str name = str_of(p->topic);

		answer(r, out, name, p->partition,
		       elect_one(r, image_topic_named(view(r), name),
				 &(struct ask){ p->partition, m->type, p->agreed,
						p->has_keep ? &p->keep : NULL }));
	}
}

static const char *explain_unelected(const struct image *im, const struct image_partition *p)
{
	const char *obstacle = demotion_find_obstacle(im, p, p->replicas.v[0]);

	if (!image_broker_active(im, p->replicas.v[0]))
		return "not available";
	return obstacle ? obstacle : "not in sync";
}

/* The candidates that the command has measured, by ascending loss.  The newest log has no count if
 * a silent replica may have more. */
static struct image_ids rank_candidates(const Weir__AgreedLoss *a)
{
	struct image_ids ids = { .n = 0 };
	int64_t losses[IMAGE_REPLICAS_MAX];

	for (size_t i = 0; a != NULL && i < a->n_candidates && ids.n < IMAGE_REPLICAS_MAX; i++) {
		const Weir__LossCandidate *c = a->candidates[i];
		int64_t loss = c->has_records ? c->records : 0;
		int32_t at = ids.n;

		if (!c->has_is_exact)
			continue;
		for (; at > 0 && losses[at - 1] > loss; at--) {
			losses[at] = losses[at - 1];
			ids.v[at] = ids.v[at - 1];
		}
		losses[at] = loss;
		ids.v[at] = c->broker;
		ids.n++;
	}
	return ids;
}

/* 0 preferred, 1 unclean: the protocol's numbers. */
static struct verdict elect_one(struct ctl_result *r, const struct image_topic *t,
				const struct ask *ask)
{
	const struct image *im = r->scratch != NULL ? r->scratch : r->ctl->image;
	const struct image_partition *p = t != NULL ? image_partition(t, ask->partition) : NULL;
	int32_t type = ask->type;
	struct election e;
	struct elected x;
	char *why;

	if (p == NULL)
		return (struct verdict){ KERR_UNKNOWN_TOPIC_OR_PARTITION,
					 "No such topic or partition." };
	if (type == 1 && ask->keep != NULL) {
		struct kerr_why w = resolve_conflict(r, t, ask->partition, *ask->keep);

		return (struct verdict){ w.code, w.message };
	}
	if (type == 0 && p->leader == p->replicas.v[0])
		return (struct verdict){ KERR_ELECTION_NOT_NEEDED,
					 "The preferred replica is already the leader." };
	if (type == 1 && p->leader >= 0)
		return (struct verdict){ KERR_ELECTION_NOT_NEEDED, "The partition has a leader." };
	e = election_of(r, im, t, ask->partition);
	e.kind = type == 0 ? ELECT_PREFERRED : ELECT_UNCLEAN;
	e.best_first = rank_candidates(ask->agreed);
	x = elect(&e);
	if (type == 0 && x.to.leader != p->replicas.v[0])
		return (struct verdict){ KERR_PREFERRED_LEADER_NOT_AVAILABLE,
					 zprintf(r, "Broker %d, the preferred replica, is %s.",
						 p->replicas.v[0], explain_unelected(im, p)) };
	if (type == 1 && x.to.leader < 0)
		return (struct verdict){ KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE,
					 "No replica of the partition is alive." };
	if (x.is_unclean && (why = breach(r, ask, p, x.to.leader)) != NULL)
		return (struct verdict){ KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE, why };
	emit_elected(r, &e, &x, reason_of(r, ask, &x));
	return (struct verdict){ KERR_NONE, NULL };
}

static const Weir__LossCandidate *candidate_of(const Weir__AgreedLoss *a, int32_t broker)
{
	for (size_t i = 0; i < a->n_candidates; i++)
		if (a->candidates[i]->broker == broker)
			return a->candidates[i];
	return NULL;
}

/* Who agreed to lose records was shown a partition and its candidates.  Between that and now it may
 * have had a leader again, who took more, or another replica would lead, which lacks more: then
 * nobody has agreed.  NULL: it is as it was shown. */
static char *breach(struct ctl_result *r, const struct ask *ask, const struct image_partition *p,
		    int32_t leader)
{
	const Weir__AgreedLoss *a = ask->agreed;

	if (a == NULL)
		return NULL;
	if (a->leader_epoch != p->leader_epoch)
		return zprintf(r,
			       "The partition has had another leader since the loss was confirmed "
			       "(epoch %d then, %d now): review what would be lost, and retry.",
			       a->leader_epoch, p->leader_epoch);
	if (candidate_of(a, leader) == NULL)
		return zprintf(r,
			       "Broker %d would become leader, but it was not available when the "
			       "loss was confirmed: review what would be lost, and retry.",
			       leader);
	return NULL;
}

/* The log keeps what was given up, for whoever asks later where the records are. */
static const char *reason_of(struct ctl_result *r, const struct ask *ask, const struct elected *x)
{
	const Weir__LossCandidate *c =
		ask->agreed != NULL ? candidate_of(ask->agreed, x->to.leader) : NULL;

	if (ask->type == 0)
		return "preferred election: asked for";
	if (!x->is_unclean || c == NULL)
		return "asked for";
	if (!c->has_records)
		return "asked for; how many records are lost was not known";
	return zprintf(r, "asked for; %s%lld records lost", c->is_exact ? "" : "at least ",
		       (long long)c->records);
}

static void answer(struct ctl_result *r, Weir__ElectResults *out, struct str topic,
		   int32_t partition, struct verdict v)
{
	Weir__ElectResult *one = arena_must(r->arena, sizeof(*one));

	*one = (Weir__ElectResult)WEIR__ELECT_RESULT__INIT;
	one->topic = zdup(r, topic);
	one->partition = partition;
	one->code = (int32_t)v.code;
	one->message = v.message != NULL ? zdup(r, str_of(v.message)) : NULL;
	out->partitions[out->n_partitions++] = one;
}
