/* metrics_mirrors.c - see metrics_mirrors.h. */
#include "broker/http/metrics_mirrors.h"

#include "common/web/prom.h"

#define MS_MAX (INT64_MAX / 1000)

static const char *const state_names[MIRROR_PARTITION_STATES] = {
	[MIRROR_PARTITION_COPYING] = "copying", [MIRROR_PARTITION_IDLE] = "idle",
	[MIRROR_PARTITION_WAITING] = "waiting", [MIRROR_PARTITION_DIVERGED] = "diverged",
	[MIRROR_PARTITION_GAP] = "gap",         [MIRROR_PARTITION_STALE] = "stale",
	[MIRROR_PARTITION_INVALID] = "invalid",
};

static const struct {
	const char *name, *kind, *help;
	size_t field; /* an int64_t of struct mirror_summary */
	bool is_ms;
} families[] = {
	{ "weir_mirror_lag_records", "gauge", "Offsets of the source that are not copied yet.",
	  offsetof(struct mirror_summary, lag_records), false },
	{ "weir_mirror_lag_bytes", "gauge", "An estimate of the bytes that are not copied yet.",
	  offsetof(struct mirror_summary, lag_bytes), false },
	{ "weir_mirror_lag_seconds", "gauge", "The largest lag of a partition, in time.",
	  offsetof(struct mirror_summary, lag_ms), true },
	{ "weir_mirror_source_age_seconds", "gauge",
	  "The longest time since the source last reported a partition's end.",
	  offsetof(struct mirror_summary, source_age_ms), true },
	{ "weir_mirror_copied_bytes_total", "counter", "Bytes copied from the source.",
	  offsetof(struct mirror_summary, copied_bytes), false },
	{ "weir_mirror_problems", "gauge",
	  "Topics, configs, offsets, ACLs and quotas that do not follow the source now.",
	  offsetof(struct mirror_summary, n_problems), false },
};

void metrics_write_mirrors(struct writer *w, const struct mirror_summaries *all)
{
	const char *name = "weir_mirror_partitions";

	prom_family(w, name, "gauge", "Mirrored partitions that this broker leads, by state.");
	for (int32_t i = 0; i < all->n; i++)
		for (int state = 0; state < MIRROR_PARTITION_STATES; state++)
			prom_sample(
				w, name,
				PROM_LABELS(
					{ .name = "mirror", .text = str_of(all->v[i].name) },
					{ .name = "state", .text = str_of(state_names[state]) }),
				all->v[i].n_partitions[state]);
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		prom_family(w, families[f].name, families[f].kind, families[f].help);
		for (int32_t i = 0; i < all->n; i++) {
			struct prom_labels labels =
				PROM_LABELS({ .name = "mirror", .text = str_of(all->v[i].name) });
			int64_t value;

			memcpy(&value, (const char *)&all->v[i] + families[f].field, sizeof(value));
			if (families[f].is_ms)
				prom_seconds(w, families[f].name, labels,
					     i64_min(value, MS_MAX) * 1000);
			else
				prom_sample(w, families[f].name, labels, value);
		}
	}
}
