/* words.h - values as they stand in a sentence for people; in the arena. */
#pragma once
#include "common/base/arena.h"

const char *words_of_bytes(struct arena *, int64_t bytes); /* "1.5 MB" */
const char *words_of_duration(struct arena *, int64_t ms); /* "2m05s" */
const char *words_shown(struct arena *, const char *text); /* somebody else's: text_shown */
