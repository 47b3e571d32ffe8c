/* store_faults.c - see store_faults.h. */
#include "broker/shard/tier/store_faults.h"

#include <stdio.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "common/base/spin.h"
#include "common/base/words.h"
#include "common/meta/remote_log.h"

#define FAILURE_MS 60000  /* longer than the usual pause between retries */
#define DAMAGE_MS 3600000 /* no success ends it: that may have read another part of the object */

const char *const store_use_names[STORE_USES] = { "upload", "download", "delete" };

static bool is_same_fault(const struct store_fault *a, const struct store_fault *b)
{
	return a->use == b->use && uuid_eq(a->topic_id, b->topic_id) &&
	       a->partition == b->partition && a->damaged_id == b->damaged_id;
}

static void log_fault(const struct store_result *r, const struct store_fault *f)
{
	const struct image *image = r->partition ? r->partition->shard->image : NULL;
	struct str topic = image ? remote_logs_get_topic_name(image, f->topic_id) : STR("");

	log_warn("tier", "a request to the object store failed",
		 F_Z("operation", store_use_names[f->use]), F_STR("topic", topic),
		 F_I64("partition", f->partition), F_Z("error", f->why));
}

void store_faults_note(struct store_faults *all, const struct store_result *r, int64_t now_ms)
{
	struct store_fault f = { .use = r->use, .partition = -1 }, *same = NULL, *oldest = all->v;
	bool is_new;

	if (r->partition) {
		f.topic_id = r->partition->topic_id;
		f.partition = r->partition->number;
	}
	if (r->use == STORE_DOWNLOAD && (r->error == ERR_CORRUPT || r->error == ERR_NOT_FOUND))
		f.damaged_id = r->object_id;
	if (r->error) {
		f.until_ms = now_ms + (f.damaged_id ? DAMAGE_MS : FAILURE_MS);
		(void)snprintf(f.why, sizeof(f.why), "%s",
			       r->why && r->why[0] ? r->why : err_text(r->error));
	}
	spin_lock(&all->busy);
	for (struct store_fault *old = all->v; old < all->v + STORE_FAULTS_MAX; old++) {
		same = is_same_fault(old, &f) ? old : same;
		oldest = old->until_ms < oldest->until_ms ? old : oldest;
	}
	is_new = r->error && (!same || same->until_ms <= now_ms || strcmp(same->why, f.why) != 0);
	if (same || r->error)
		*(same ? same : oldest) = f;
	spin_unlock(&all->busy);
	if (is_new)
		log_fault(r, &f);
}

/* Ids ascend, so a lower one than the first segment's has left the log. */
static bool is_current(const struct store_fault *f, const struct shard *s)
{
	const struct remote_log *r;

	if (f->until_ms <= env_mono_ms(s->env))
		return false;
	r = remote_log_find(s->image, f->topic_id, f->partition);
	if (!r || r->deleted_ms)
		return f->partition < 0 && !f->damaged_id;
	return !f->damaged_id ||
	       (r->n_segments > 0 && remote_log_get_segment(r, 0).id <= f->damaged_id);
}

static const char *describe_fault(const struct store_fault *f, const struct image *image,
				  const char *disks, struct arena *mem)
{
	const char *topic = remote_logs_get_topic_name(image, f->topic_id).at;
	const char *where = topic ? arena_printf(mem, " of %s-%d", topic, f->partition).at : "";
	const char *why = words_shown(mem, f->why);

	if (f->damaged_id)
		return arena_printf(mem,
				    "found an object%s damaged or missing in the last hour (%s): "
				    "run `weir tier verify`, and restore it or trim the partition "
				    "past it",
				    where, why)
			.at;
	return arena_printf(mem, "cannot %s objects%s (%s)%s", store_use_names[f->use], where, why,
			    f->use == STORE_UPLOAD ? disks : "")
		.at;
}

void store_faults_report(struct store_faults *all, const struct shard *s, const char *disks,
			 struct arena *mem, Weir__NodeFindings *findings)
{
	for (int i = 0; s->image && i < STORE_FAULTS_MAX; i++) {
		struct store_fault f;

		spin_lock(&all->busy);
		f = all->v[i];
		spin_unlock(&all->busy);
		if (is_current(&f, s))
			findings_add(mem, findings, CHECK_TIER, GRADE_WARNING, "broker %d %s",
				     s->broker->conf->node_id,
				     describe_fault(&f, s->image, disks, mem));
	}
}
