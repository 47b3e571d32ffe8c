/* metadata_stream.c - the metadata stream: each push is folded into a new version of the image,
 * which is handed to every shard.
 *
 * A snapshot comes in pieces and replaces the image when its last piece is there; a batch continues
 * the image at exactly its offset.  Anything else ends the connection: a fresh stream mends it.
 *
 * A snapshot must continue the history that this broker has seen (common/meta/history.h).  One that
 * contradicts it is refused.  One that cannot prove it counts as a break: the shards adopt it, but
 * delete nothing because of what it lacks.
 *
 * An image reaches the shards when its position is saved (seen_position.h).  The connection is
 * paused meanwhile, so that no response overtakes the metadata before it.  The wait is limited,
 * because a broker whose disks all hang must still learn that it has lost its leaderships. */
#include <stdatomic.h>

#include "broker/link/link_priv.h"
#include "common/base/log.h"

#define HOLD_WINDOW_US 1000000
#define HOLD_US_MAX 250000 /* in one window */

static void fold(struct image *, const Weir__MetadataBatch *);
static void take_snapshot(struct ctllink *, struct image *);
static void adopt(struct ctllink *, struct image *);
static bool is_ours(const struct ctllink *);

/* The image is cloned per push, not per record: shards keep the old one as long as they need it. */
void ctllink_meta_push(struct ctllink *l, const Weir__MetadataBatch *b)
{
	struct image *im;

	if (b->is_snapshot) {
		if (!l->snapshot)
			l->snapshot = image_new();
		fold(l->snapshot, b);
		if (b->more)
			return;
		l->snapshot->offset = b->has_end_offset ? b->end_offset : b->base_offset;
		im = l->snapshot;
		l->snapshot = NULL;
		take_snapshot(l, im);
		return;
	}
	if (!l->image || b->base_offset != l->image->offset) {
		/* A gap or a repetition: only a fresh stream can mend it. */
		log_warn("controller", "the metadata stream does not continue: requesting it again",
			 F_I64("expected", l->image ? l->image->offset : 0),
			 F_I64("got", b->base_offset));
		ctllink_restart(l);
		return;
	}
	im = image_clone(l->image);
	fold(im, b);
	im->offset = b->has_end_offset ? b->end_offset : b->base_offset + (int64_t)b->n_records;
	adopt(l, im);
}

static void fold(struct image *im, const Weir__MetadataBatch *b)
{
	for (size_t i = 0; i < b->n_records; i++)
		if (image_apply(im, b->records[i]))
			log_warn("controller",
				 "a metadata record that cannot be applied was skipped",
				 F_I64("offset", b->base_offset + (int64_t)i),
				 F_I64("kind", b->records[i]->body_case));
}

/* For a snapshot without term ids.  An older controller that was refused goes on deciding, and soon
 * passes our offset; the one that has our history would have continued the stream instead. */
static bool is_implausible(const struct ctllink *l, const struct image *im)
{
	return history_epochs_go_back(l->image, im) ||
	       (l->behind_logged_us > 0 &&
		im->controller_epoch < l->image->controller_epoch + HISTORY_RECOVERY_EPOCHS);
}

/* An adoption raises Kafka's epoch as a recovery does, and each run of Kafka has a new epoch.
 * A new quorum, or one adopted before the last run, would turn replicas it lacks into strays. */
static bool predates_adoption(const struct seen *seen, const struct image *im)
{
	const struct history *h = &im->history;
	int64_t first_epoch = h->n_terms > 0 ? h->terms[0].epoch : im->controller_epoch;

	return first_epoch <= seen->kafka_epoch + HISTORY_RECOVERY_EPOCHS;
}

/* A controller of this version has made the same check; an older one has not. */
static void take_snapshot(struct ctllink *l, struct image *im)
{
	enum history_verdict verdict = history_judge(im, l->seen.position);

	if (verdict == HISTORY_UNPROVEN && l->image && is_implausible(l, im))
		verdict = HISTORY_DIVERGED;
	if (seen_is_adopted(&l->seen) && predates_adoption(&l->seen, im))
		verdict = HISTORY_OLDER;
	if (history_is_refused(verdict)) {
		ctllink_refuse_history(l, im->offset);
		image_put(im);
		return;
	}
	if (verdict == HISTORY_RECOVERED)
		log_warn("controller",
			 "the metadata was recovered: replicas that it lacks are kept as -stray",
			 F_I64("seen", l->seen.position.offset), F_I64("offset", im->offset));
	im->n_breaks = l->image ? l->image->n_breaks : 0;
	if (verdict != HISTORY_CONTINUES || (!l->image && !l->seen.is_exact)) {
		im->n_breaks++;
		l->break_offset = im->offset;
		l->seen.is_exact = false;
	}
	adopt(l, im);
}

/* A replica that is being put aside may still have its name at the next start, which must not take
 * it for one that a record removed. */
void ctllink_meta_applied(struct ctllink *l)
{
	if (l->break_offset == 0 || ctllink_applied(l) < l->break_offset)
		return;
	l->break_offset = 0;
	l->seen.is_exact = !atomic_load(&l->broker->has_unexplained_replicas);
	seen_save(&l->seen);
}

static void publish_image(struct ctllink *l)
{
	for (int i = 0; i < l->broker->n_shards; i++)
		shard_publish(l->broker->shards[i], image_get(l->image));
}

static void end_hold(void *arg)
{
	struct ctllink *l = arg;

	l->hold_left_us = l->hold_until_us - env_mono_us(l->env);
	timer_clear(l->env, &l->hold);
	publish_image(l);
	rpc_pause(l->rpc, false);
}

static bool is_recorded(const struct ctllink *l)
{
	return seen_is_registered(&l->seen) && seen_is_saved(&l->seen);
}

static void offer_image(struct ctllink *l)
{
	int64_t now_us = env_mono_us(l->env);

	/* Until the image holds this very process, what it says of us is about an earlier life. */
	if (!l->is_published && !(is_ours(l) && seen_is_registered(&l->seen)))
		return;
	l->is_published = true;
	if (now_us >= l->hold_window_us) {
		l->hold_window_us = now_us + HOLD_WINDOW_US;
		l->hold_left_us = HOLD_US_MAX;
	}
	if (is_recorded(l) || l->hold_left_us < 1000) {
		publish_image(l);
		return;
	}
	l->hold_until_us = now_us + l->hold_left_us;
	timer_after_ms(l->env, &l->hold, l->hold_left_us / 1000);
	rpc_pause(l->rpc, true);
}

static void on_seen_progress(struct seen *seen)
{
	struct ctllink *l = CONTAINER_OF(seen, struct ctllink, seen);

	if (!l->is_published && l->image)
		offer_image(l);
	else if (l->hold.set && is_recorded(l))
		end_hold(l);
}

void ctllink_meta_init(struct ctllink *l)
{
	timer_init(&l->hold, end_hold, l);
	seen_open(&l->seen, l->broker, on_seen_progress);
}

static void adopt(struct ctllink *l, struct image *im)
{
	if (l->hold.set) /* this one came on a new connection */
		end_hold(l);
	image_put(l->image);
	l->image = im;
	ctllink_learn_voters(l, im);
	l->behind_logged_us = 0;
	l->seen.position = history_position_of(im);
	if (is_ours(l))
		seen_release_ids(&l->seen, im);
	seen_save(&l->seen);
	offer_image(l);
}

static bool is_ours(const struct ctllink *l)
{
	const struct image_broker *self = image_broker(l->image, l->broker->conf->node_id);

	return self && uuid_eq(self->incarnation, l->broker->incarnation);
}

/* The slowest shard counts: what a heartbeat reports as applied is so on all of them. */
int64_t ctllink_applied(const struct ctllink *l)
{
	int64_t low = INT64_MAX;

	for (int i = 0; i < l->broker->n_shards; i++)
		low = i64_min(low, atomic_load(&l->broker->shards[i]->applied));
	return low;
}

void ctllink_meta_free(struct ctllink *l)
{
	image_put(l->image);
	image_put(l->snapshot);
	seen_close(&l->seen);
}
