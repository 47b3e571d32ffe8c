/* retention_conf.c - see retention_conf.h. */
#include "common/meta/config/retention_conf.h"

#include <inttypes.h>

#include "common/base/text.h"
#include "common/meta/image_priv.h"
#include "common/meta/config/topic_conf.h"

#define AT(field) offsetof(Weir__RetentionDefaults, field)

static const struct {
	const char *name;
	size_t at;
	bool is_dynamic; /* otherwise a dynamic config of this name is kept without effect */
	int64_t min, max;
} rows[RETENTION_OPTIONS] = {
	[RETENTION_POLICY] = { "log.cleanup.policy", AT(cleanup_policy), true, 0, 3 },
	[RETENTION_MS] = { "log.retention.ms", AT(retention_ms), true, -1, INT64_MAX },
	[RETENTION_BYTES] = { "log.retention.bytes", AT(retention_bytes), true, -1, INT64_MAX },
	[RETENTION_TOMBSTONE_MS] = { "log.cleaner.delete.retention.ms", AT(delete_retention_ms),
				     true, 0, INT64_MAX },
	[RETENTION_COMPACTION_LAG_MS] = { "log.cleaner.min.compaction.lag.ms",
					  AT(min_compaction_lag_ms), true, 0, INT64_MAX },
	[RETENTION_OFFSETS_MINUTES] = { "offsets.retention.minutes", AT(offsets_retention_minutes),
					false, 1, INT32_MAX },
	[RETENTION_TXN_ID_MS] = { "transactional.id.expiration.ms",
				  AT(transactional_id_expiration_ms), false, 1, INT64_MAX / 4 },
	[RETENTION_PRODUCER_MS] = { "producer.id.expiration.ms", AT(producer_id_expiration_ms),
				    true, 1, INT64_MAX / 4 },
};

const char *retention_option_name(enum retention_option k)
{
	return rows[k].name;
}

bool retention_conf_equal(const struct retention_conf *a, const struct retention_conf *b)
{
	return a->is_known == b->is_known && memcmp(a->v, b->v, sizeof(a->v)) == 0;
}

/* A value that no options file can have counts as the most lenient one. */
struct retention_conf retention_conf_read(const Weir__RetentionDefaults *m)
{
	struct retention_conf c = { .is_known = m != NULL };

	for (int k = 0; m != NULL && k < RETENTION_OPTIONS; k++) {
		memcpy(&c.v[k], (const char *)m + rows[k].at, sizeof(c.v[k]));
		if (c.v[k] < rows[k].min || c.v[k] > rows[k].max)
			c.v[k] = k == RETENTION_POLICY ? 0 : rows[k].max;
	}
	return c;
}

Weir__RetentionDefaults *retention_conf_write(const struct retention_conf *c,
					      Weir__RetentionDefaults *m)
{
	weir__retention_defaults__init(m);
	for (int k = 0; k < RETENTION_OPTIONS; k++)
		memcpy((char *)m + rows[k].at, &c->v[k], sizeof(c->v[k]));
	return c->is_known ? m : NULL;
}

static int64_t policy_bits(const struct topic_conf *t)
{
	return (t->is_deleted ? RETENTION_DELETES : 0) | (t->is_compacted ? RETENTION_COMPACTS : 0);
}

void retention_conf_from_topic(struct retention_conf *c, const struct topic_conf *t)
{
	c->v[RETENTION_POLICY] = policy_bits(t);
	c->v[RETENTION_MS] = t->retention_ms;
	c->v[RETENTION_BYTES] = t->retention_bytes;
	c->v[RETENTION_TOMBSTONE_MS] = t->delete_retention_ms;
	c->v[RETENTION_COMPACTION_LAG_MS] = t->min_compaction_lag_ms;
}

void retention_conf_to_topic(const struct retention_conf *c, struct topic_conf *t)
{
	t->is_deleted = c->v[RETENTION_POLICY] & RETENTION_DELETES;
	t->is_compacted = c->v[RETENTION_POLICY] & RETENTION_COMPACTS;
	t->retention_ms = c->v[RETENTION_MS];
	t->retention_bytes = c->v[RETENTION_BYTES];
	t->delete_retention_ms = c->v[RETENTION_TOMBSTONE_MS];
	t->min_compaction_lag_ms = c->v[RETENTION_COMPACTION_LAG_MS];
}

struct str retention_value_text(enum retention_option k, int64_t value, char *tmp, size_t cap)
{
	static const char *const policies[] = { "", "delete", "compact", "compact,delete" };
	struct text t;

	text_init(&t, tmp, cap);
	if (k == RETENTION_POLICY)
		text_printf(&t, "%s", policies[value & 3]);
	else
		text_printf(&t, "%" PRId64, value);
	return (struct str){ t.at, t.n };
}

/* ---- which value counts ---------------------------------------------------------------------- */

static bool find_config(const struct image_config *v, int32_t n, enum retention_option k,
			int64_t *value)
{
	struct topic_conf t = { 0 };
	int32_t at;

	if (!rows[k].is_dynamic || !config_find(v, n, str_of(rows[k].name), &at))
		return false;
	if (k != RETENTION_POLICY)
		return parse_i64(str_trim(v[at].value), value) == ERR_OK;
	t.cleanup_policy = v[at].value;
	topic_conf_settle(&t);
	*value = policy_bits(&t);
	return true;
}

/* b NULL: a broker that has no configs of its own. */
static bool find_dynamic(const struct image *im, const struct image_broker *b,
			 enum retention_option k, int64_t *value)
{
	return (b != NULL && find_config(b->configs, b->n_configs, k, value)) ||
	       find_config(im->broker_configs, im->n_broker_configs, k, value);
}

enum retention_source retention_of_broker(const struct image *im, const struct image_broker *b,
					  enum retention_option k, int64_t *value)
{
	*value = b->retention.v[k];
	if (find_dynamic(im, b, k, value))
		return RETENTION_DYNAMIC;
	return b->retention.is_known ? RETENTION_OF_FILE : RETENTION_UNKNOWN;
}

/* Of delete and compact each removes records that the other keeps: only what both allow is done. */
static int64_t choose_lenient(enum retention_option k, int64_t a, int64_t b)
{
	if (k == RETENTION_POLICY)
		return a & b;
	return a < 0 || b < 0 ? -1 : i64_max(a, b);
}

/* The broker's own file counts also where its registration lacks it: an older controller wrote it.
 */
struct retention_conf retention_conf_effective(const struct retention_conf *own,
					       const struct image *im, int32_t self)
{
	struct retention_conf c = *own;

	for (enum retention_option k = 0; k < RETENTION_OPTIONS; k++) {
		bool has_value = self >= 0;
		int64_t value;

		(void)find_dynamic(im, image_broker(im, self), k, &c.v[k]);
		for (int32_t i = 0; i < im->n_brokers; i++) {
			if (retention_of_broker(im, im->brokers[i], k, &value) == RETENTION_UNKNOWN)
				continue;
			c.v[k] = has_value ? choose_lenient(k, c.v[k], value) : value;
			has_value = true;
		}
	}
	return c;
}
