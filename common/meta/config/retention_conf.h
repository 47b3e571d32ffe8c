/* retention_conf.h - the broker options that decide when data is removed, and their effective
 * values when brokers differ.
 *
 * Data that one replica removes is lost for all once that replica leads.  So each broker registers
 * with the values of its options file, and every broker applies the most lenient value of any
 * registered broker, running or not.  A broker's value is its dynamic config, else the cluster-wide
 * one, else its file's.  A topic's own config comes before all of these (topic_conf.h). */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/meta/config/retention_values.h"

struct image;
struct image_broker;
struct topic_conf;

enum retention_source { RETENTION_UNKNOWN, RETENTION_OF_FILE, RETENTION_DYNAMIC };

const char *retention_option_name(enum retention_option); /* "log.retention.ms" */
bool retention_conf_equal(const struct retention_conf *, const struct retention_conf *);
struct retention_conf retention_conf_read(const Weir__RetentionDefaults *); /* NULL: not known */
/* Fills the message and returns it; NULL if the values are not known. */
Weir__RetentionDefaults *retention_conf_write(const struct retention_conf *,
					      Weir__RetentionDefaults *);
/* Copies the options that are defaults of topics; the others stay as they are. */
void retention_conf_from_topic(struct retention_conf *, const struct topic_conf *);
void retention_conf_to_topic(const struct retention_conf *, struct topic_conf *);
/* A value as it is written in an options file. */
struct str retention_value_text(enum retention_option, int64_t value, char *tmp, size_t cap);

/* The value that this broker would apply if it were alone. */
enum retention_source retention_of_broker(const struct image *, const struct image_broker *,
					  enum retention_option, int64_t *value);
/* The effective values on broker self, whose file says `own`.  self -1: on no broker in particular;
 * `own` then only stands in for values that no broker has registered. */
struct retention_conf retention_conf_effective(const struct retention_conf *own,
					       const struct image *, int32_t self);
