/* topic_pattern.h - a regular expression that must match a whole topic name (KIP-848) or
 * transactional id (KIP-1152).
 *
 * The syntax is RE2's, as in Kafka.  A match takes time linear in the name, and cannot fail. */
#pragma once
#include "common/base/base.h"

#define TOPIC_PATTERN_MAX 4096 /* bytes */

struct topic_pattern;
/* Returns NULL for an invalid or oversized expression, and writes the reason to `why`.  A pattern
 * may hold half a MiB, so do not keep one for each group. */
struct topic_pattern *topic_pattern_new(struct str, char *why, size_t cap);
void topic_pattern_free(struct topic_pattern *); /* NULL is fine */
bool topic_pattern_matches(const struct topic_pattern *, struct str name);
