/* dynamic_conf.h - options of a broker itself that may change while it runs.
 *
 * Besides these, every default of topics may (topic_conf.h).  Of Kafka's other tuning options a
 * value is kept, without effect (dynamic_conf_is_kept).  A value is this
 * broker's dynamic config, else the cluster-wide one, else the broker's options file, else the
 * row's default.  The controller checks against the rows, brokers run on the values. */
#pragma once
#include "common/base/conf/conf.h"
#include "common/meta/image.h"

/* Limits that the broker has as a whole, and each listener for itself. */
struct connection_limits {
	int64_t count_max, rate_max;
};
#define CONNECTION_LIMITS_NONE ((struct connection_limits){ INT32_MAX, INT32_MAX })

struct dynamic_conf {
	int64_t leader_throttle, follower_throttle, dirs_throttle; /* bytes/s; INT64_MAX: none */
	int64_t producer_expiration_ms;
	int64_t free_bytes_min; /* of a log directory; below it nothing more is produced */
	struct str log_level; /* as log_level.h reads it; the text is the image's, or the file's */
	struct connection_limits connections;
	int64_t connections_per_ip_max;
	struct str ip_overrides; /* the text is the image's, or the file's */
	/* log.cleaner.*: compaction */
	int64_t cleaner_threads, cleaner_map_bytes, cleaner_buffer_bytes, cleaner_backoff_ms;
	double cleaner_load, cleaner_rate;
	int64_t leader_cache_bytes, follower_cache_bytes; /* of each log; 0: no limit */
	int64_t trash_retention_ms;
	int64_t scrub_rate, scrub_interval_ms; /* rate 0: closed segments are not read again */
	struct str dead_letter_prefix;         /* the text is the image's, or the file's */
	bool creates_dead_letter_topics;
};

extern const struct conf_row dynamic_conf_rows[];
extern const int dynamic_conf_n_rows;

/* Finds the row of a key, also of a listener's limit.  NULL: it cannot change. */
const struct conf_row *dynamic_conf_row(struct str key);
/* Checks a value that is about to be stored for the row. */
must_check enum err dynamic_conf_check(const struct conf_row *, struct str value, char *why,
				       size_t cap);
/* A limit that nobody has set: no value to be shown, for Kafka's tools take any for a throttle. */
bool dynamic_conf_is_unlimited(const struct conf_row *, struct str value);
/* Of a name that neither these rows nor the topics' have: may a value be kept?  *excuse, a
 * constant, says why it has no effect, or why it is refused. */
bool dynamic_conf_is_kept(struct str name, const char **excuse);
/* Gives a broker config's value as logs and listings may show it. */
struct str dynamic_conf_mask(struct str name, struct str value);
/* The same for a value, new or old, of the config that a record of any resource names. */
struct str dynamic_conf_mask_record(const Weir__ConfigRecord *, struct str value);
/* The rows for a broker's file, for a struct dynamic_conf at that offset of the options. */
int dynamic_conf_broker_rows(struct conf_row *out, size_t at);
/* The values in force on broker self; file: what its options file says. */
void dynamic_conf_of(const struct dynamic_conf *file, const struct image *, int32_t self,
		     struct dynamic_conf *out);
/* The same for the limits of one of its listeners. */
struct connection_limits dynamic_conf_of_listener(struct connection_limits file,
						  const struct image *, int32_t self,
						  struct str listener);
