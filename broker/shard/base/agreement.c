/* agreement.c - see agreement.h. */
#include "broker/shard/base/agreement.h"

#include <stdatomic.h>

#include "broker/core/partition/discard_rule.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/meta/topic_names.h"

/* The first messages after a cut or a pause may be old, with the missed metadata behind them. */
#define CATCH_UP_MS 3000

static int64_t clock_error_ms(struct env *env)
{
	return env_machine_wall_ms(env) - env_mono_ms(env) - atomic_load(&env->cluster_offset_ms);
}

static bool is_clock_far(struct env *env)
{
	int64_t tolerance_ms = atomic_load(&env->clock_tolerance_ms);

	return tolerance_ms > 0 && !clock_is_within(clock_error_ms(env), tolerance_ms);
}

static void log_change(struct agreement *a, struct env *env)
{
	if (a->is_far == is_clock_far(env))
		return;
	a->is_far = !a->is_far;
	if (a->is_far)
		log_warn("clock",
			 "this machine's clock differs from the cluster's time: this broker "
			 "deletes and expires nothing by time, and uses the cluster's time for "
			 "timestamps; see weir cluster health",
			 F_I64("ahead_ms", clock_error_ms(env)));
	else
		log_info("clock", "this machine's clock agrees with the cluster's time again");
}

void agreement_take_time(struct broker *b, const Weir__ClusterTime *m)
{
	struct agreement *a = &b->agreement;
	struct env *env = b->shards[0]->env;
	int had = atomic_load(&a->source);
	int source = !m ? TIME_OF_OWN_CLOCK : m->is_confirmed ? TIME_OF_MAJORITY : TIME_OF_MEDIAN;

	/* The own clock was only trusted for want of a comparison. */
	if (source >= had || had == TIME_OF_OWN_CLOCK) {
		if (source != had) {
			a->time = (struct clock_reading){ 0 };
			atomic_store(&a->source, TIME_UNKNOWN); /* until all shards have the time */
		}
		if (m)
			clock_reading_note(&a->time, m->wall_ms, env_mono_ms(env));
		for (int i = 0; i < b->n_shards; i++)
			env_set_cluster_time(b->shards[i]->env, a->time.offset_ms,
					     m ? i64_max(m->tolerance_ms, 1) : 0);
		atomic_store(&a->source, source);
	}
	log_change(a, env);
}

bool agreement_confirms_clock(const struct broker *b, int shard)
{
	return atomic_load(&b->agreement.source) > TIME_OF_MEDIAN &&
	       !is_clock_far(b->shards[shard]->env);
}

struct retention_conf agreement_own_retention(const struct broker *b)
{
	struct retention_conf c = { .is_known = true };

	retention_conf_from_topic(&c, &b->conf->topic);
	c.v[RETENTION_OFFSETS_MINUTES] = b->conf->offsets_retention_minutes;
	c.v[RETENTION_TXN_ID_MS] = b->conf->txn_id_expiration_ms;
	c.v[RETENTION_PRODUCER_MS] = b->conf->dynamic.producer_expiration_ms;
	return c;
}

void agreement_note_registration(struct broker *b, int64_t metadata_end)
{
	atomic_store(&b->agreement.metadata_end, metadata_end);
}

void agreement_renew_lease(struct broker *b, struct settings_lease *l, int64_t lease_ms)
{
	int64_t now_ms = env_mono_ms(b->shards[0]->env), until_ms = atomic_load(&l->until_ms);

	if (until_ms > 0 && now_ms > until_ms)
		atomic_store(&l->from_ms, now_ms + CATCH_UP_MS);
	atomic_store(&l->until_ms, now_ms + lease_ms);
}

/* An image with this broker's registration has the settings of all that registered before it, and
 * the partition's configs are the most lenient of these.  A broker that an operator holds fenced
 * keeps receiving the metadata. */
static bool confirms_settings(const struct shard *s, const struct settings_lease *l)
{
	const struct image_broker *self =
		s->image ? image_broker(s->image, s->broker->conf->node_id) : NULL;
	int64_t now_ms = env_mono_ms(s->env);

	return self && (!self->is_fenced || self->is_held) &&
	       s->image->offset >= atomic_load(&s->broker->agreement.metadata_end) &&
	       now_ms <= atomic_load(&l->until_ms) && now_ms >= atomic_load(&l->from_ms);
}

bool agreement_confirms_settings(const struct shard *s)
{
	return confirms_settings(s, &s->broker->agreement.of_controller);
}

void agreement_log_suspension(struct broker *b)
{
	struct agreement *a = &b->agreement;
	const struct shard *s = b->shards[0];
	int64_t until_ms = atomic_load(&a->of_controller.until_ms);

	if (!a->is_suspended && until_ms > 0 && env_mono_ms(s->env) > until_ms) {
		a->is_suspended = true;
		log_info("retention",
			 "retention, compaction and the trash's expiry are suspended until a "
			 "controller confirms their settings, or a disk is short of space");
	} else if (a->is_suspended && agreement_confirms_settings(s)) {
		a->is_suspended = false;
		log_info("retention", "retention, compaction and the trash's expiry have resumed");
	}
}

/* Commits keep arriving, and a coordinator has to read all that compaction has left. */
static bool must_stay_bounded(const struct partition *p)
{
	return topic_name_internal(p->topic) || dirs_is_filling(p->shard->broker->dirs, p->dir);
}

unsigned agreement_evidence(const struct partition *p)
{
	const struct shard *s = p->shard;
	bool has_settings =
		agreement_confirms_settings(s) ||
		(confirms_settings(s, &s->broker->agreement.of_cluster) && must_stay_bounded(p));

	return (agreement_confirms_clock(s->broker, s->id) ? EVIDENCE_AGREED_CLOCK : 0) |
	       (has_settings ? EVIDENCE_AGREED_CONFIG : 0);
}
