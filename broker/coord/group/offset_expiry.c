/* offset_expiry.c - removes offsets that no consumer has come back for, and groups without offsets.
 *
 * Retention counts from when the last member left, or from the commit if that was later or the
 * group never had members.  Offsets of topics that a live group reads never expire.  The hidden
 * offsets of a deleted topic expire by their own time, and do not keep their group.
 *
 * A mirror's copied offsets are kept while the topic is read-only, however long the source is out
 * of reach.  The switch renews them (mirrored_offsets.c). */
#include "broker/coord/group/commits.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/meta/mirrors.h"

struct sweep {
	int64_t now_ms, retention_ms;
};

static int64_t add_retention(const struct offset_entry *e, int64_t since_ms, int64_t retention_ms)
{
	int64_t from = i64_max(e->committed_ms, since_ms);

	if (e->expires_ms >= 0)
		return e->expires_ms;
	return from > INT64_MAX - retention_ms ? INT64_MAX : from + retention_ms;
}

/* Returns how many of the topic's offsets have expired; with a change it removes them. */
static int32_t expire_topic(const struct coord_group *g, const struct offsets_topic *t,
			    const struct sweep *s, struct coord_change *change)
{
	bool is_hidden = offsets_key_is_hidden(t->name);
	struct str name = { 0 };
	int32_t n = 0;

	if (!is_hidden && g->type->reads(g, t->name))
		return 0;
	OFFSETS_FOR (e, t) {
		if (s->now_ms < (is_hidden ? add_retention(e, 0, s->retention_ms)
					   : coord_expires_ms(g, e, s->retention_ms)))
			continue;
		if (change && n == 0)
			name = coord_change_text(change, t->name);
		if (change)
			coord_change_remove(change, name, e->partition);
		n++;
	}
	return n;
}

/* Counts first: most groups have nothing to lose. */
static void sweep_group(struct coord_group *g, const struct sweep *s)
{
	struct group_status status = g->type->describe(g);
	struct coord_change *change;
	int32_t n = 0, n_kept = 0;
	size_t texts = 0;
	bool is_over;

	if (!coord_rekey_group(g) || g->n_writes > 0 || status.has_pending_members)
		return; /* a commit or a member may be arriving: the next round */
	if (g->type->is_empty(g) && status.has_unsaved_changes) {
		/* When it became empty is not in the log yet. */
		change = coord_change_new(g, 0, 0);
		coord_change_group(change);
		coord_change_go(change, NULL, NULL);
		return;
	}
	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		int32_t n_expired = expire_topic(g, t, s, NULL);

		n += n_expired;
		n_kept += offsets_key_is_hidden(t->name) ? 0 : t->n - n_expired;
		texts += t->name.n;
	}
	is_over = n_kept == 0 && g->type->is_empty(g) && !coord_group_is_hidden(g) &&
		  !g->type->lacks_offsets;
	if (n == 0 && !is_over)
		return;
	change = coord_change_new(g, n, texts);
	STRMAP_FOR (slot, &g->offsets.topics)
		(void)expire_topic(g, slot->value, s, change);
	if (is_over)
		coord_change_end_group(change);
	log_info("group", is_over ? "expired" : "offsets removed", F_STR("group", g->id),
		 F_I64("offsets", n));
	coord_change_go(change, NULL, NULL);
}

/* Removals take effect when they are committed, so no map changes during the walk. */
static void on_expiry(void *arg)
{
	struct coord *c = arg;
	const struct sweep s = {
		.now_ms = env_wall_ms(c->env),
		.retention_ms = c->p->shard->retention.v[RETENTION_OFFSETS_MINUTES] * 60000,
	};

	if (discard_is_allowed(c->p, DISCARD_EXPIRED))
		STRMAP_FOR (slot, &groups_of(c)->by_id)
			sweep_group(slot->value, &s);
	coord_expire_start(c);
}

void coord_expire_start(struct coord *c)
{
	timer_init(&groups_of(c)->expiry, on_expiry, c);
	timer_after_ms(c->env, &groups_of(c)->expiry, c->p->shard->broker->conf->offsets_check_ms);
}

int64_t coord_expires_ms(const struct coord_group *g, const struct offset_entry *e,
			 int64_t retention_ms)
{
	const struct image *image = g->at->p->shard->image;
	const struct image_topic *t = image->mirrors ? image_topic_by_id(image, e->topic_id) : NULL;
	int64_t since_ms = g->type->get_retention_start_ms(g);

	if (t && mirror_topic_is_read_only(t) && !e->is_local)
		since_ms = INT64_MAX;
	return add_retention(e, since_ms, retention_ms);
}
