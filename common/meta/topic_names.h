/* topic_names.h - Kafka's rules for topic names, which also become directory names. */
#pragma once
#include "common/base/base.h"

#define TOPIC_NAME_MAX 249
/* The config that marks an internal topic whose keys Kafka has assigned to its partitions. */
#define TOPIC_KEY_HASH_CONFIG "internal.key.hash"
enum topic_name_fault {
	TOPIC_NAME_VALID,
	TOPIC_NAME_EMPTY,
	TOPIC_NAME_DOTS, /* "." or ".." */
	TOPIC_NAME_TOO_LONG,
	TOPIC_NAME_BAD_CHARACTER, /* not in [A-Za-z0-9._-] */
};
enum topic_name_fault topic_name_check(struct str);
static inline bool topic_name_ok(struct str s) { return topic_name_check(s) == TOPIC_NAME_VALID; }
/* Whether brokers write the topic themselves, so that clients must not produce to it. */
bool topic_name_internal(struct str);
