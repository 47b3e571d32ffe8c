/* dynamic_conf.h - options of a broker itself that may change while it runs.
 *
 * Besides these, every default of topics may (topic_conf.h).  Of what else Kafka lets change a
 * value is kept, without effect (dynamic_conf_is_kept).  A value is this
 * broker's dynamic config, else the cluster-wide one, else the broker's options file, else the
 * row's default.  The controller checks against the rows, brokers run on the values. */
#pragma once
#include "common/base/conf.h"
#include "common/meta/image.h"

struct dynamic_conf {
	int64_t leader_throttle, follower_throttle, dirs_throttle; /* bytes/s; INT64_MAX: none */
	int64_t producer_expiration_ms;
	int64_t free_bytes_min; /* of a log directory; below it nothing more is produced */
	struct str log_level; /* as log_level.h reads it; the text is the image's, or the file's */
	int64_t connections_max, connections_per_ip_max;
	/* log.cleaner.*: compaction */
	int64_t cleaner_threads, cleaner_map_bytes, cleaner_buffer_bytes, cleaner_backoff_ms;
	double cleaner_load, cleaner_rate;
	int64_t trash_retention_ms;
	int64_t scrub_rate, scrub_interval_ms; /* rate 0: closed segments are not read again */
};

extern const struct conf_row dynamic_conf_rows[];
extern const int dynamic_conf_n_rows;

const struct conf_row *dynamic_conf_row(struct str name); /* NULL: it cannot change */
/* A limit that nobody has set: no value to be shown, for Kafka's tools take any for a throttle. */
bool dynamic_conf_is_unlimited(const struct conf_row *, struct str value);
/* Of a name that neither these rows nor the topics' have: may a value be kept?  Then *excuse, a
 * constant, says why it has no effect. */
bool dynamic_conf_is_kept(struct str name, const char **excuse);
/* The rows for a broker's file, for a struct dynamic_conf at that offset of the options. */
int dynamic_conf_broker_rows(struct conf_row *out, size_t at);
/* The values in force on broker self; file: what its options file says. */
void dynamic_conf_of(const struct dynamic_conf *file, const struct image *, int32_t self,
		     struct dynamic_conf *out);
