/* metrics_tier.c - see metrics_tier.h. */
#include "broker/http/metrics_tier.h"

#include "common/web/prom.h"

static void write_counter(struct writer *w, const char *name, const char *help,
			  const int64_t values[STORE_USES])
{
	prom_family(w, name, "counter", help);
	for (int use = 0; use < STORE_USES; use++)
		prom_sample(
			w, name,
			PROM_LABELS({ .name = "operation", .text = str_of(store_use_names[use]) }),
			values[use]);
}

void metrics_write_tier(struct writer *w, const struct store_metrics *m)
{
	prom_one(w, "weir_tier_store_up", "gauge",
		 "1 if this broker reaches the cluster's object store.", m->is_up);
	prom_one(w, "weir_tier_remote_segments", "gauge",
		 "Remote segments of the partitions that this broker leads.", m->totals.segments);
	prom_one(w, "weir_tier_remote_bytes", "gauge", "The size of those segments.",
		 m->totals.bytes);
	prom_one(w, "weir_tier_pending_bytes", "gauge", "Stable records that are not uploaded yet.",
		 m->totals.pending_bytes);
	prom_one(w, "weir_tier_garbage_objects", "gauge", "Objects that wait for their deletion.",
		 m->totals.garbage);
	write_counter(w, "weir_tier_operations_total", "Uploads, downloads and deletions.",
		      m->operations);
	write_counter(w, "weir_tier_errors_total", "Operations that failed after their retries.",
		      m->errors);
	write_counter(w, "weir_tier_bytes_total", "Bytes of the operations that succeeded.",
		      m->bytes);
}
