/* share_bounds.h - the rules that a broker's options set for the configs of share groups.  The
 * controller does not know these options, so the broker checks a change before it forwards it. */
#pragma once
#include "common/base/text.h"

struct shard;

/* Each writes a sentence to `why` and returns false if the value breaks a rule. */
bool share_bounds_check(const struct shard *, struct str name, struct str value, struct text *why);
bool share_bounds_check_topic(const struct shard *, struct str dead_letter_topic, struct text *why);
