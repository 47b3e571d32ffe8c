/* codec_checks.h - runs a codec on texts in which ' stands for ", and checks the result. */
#pragma once
#include "common/schema/codec.h"
#include "tests/lib/test.h"

struct codec_case {
	const struct schema_codec *codec;
	const char *schema;
	const char *reference; /* optional; its name is "other.json" */
	size_t memory_max;     /* 0: enough */
};

/* Both return the output, or "error: " and the message.  It is valid until the next call. */
struct str run_decode(struct codec_case, struct str payload);
struct str run_encode(struct codec_case, const char *json);
/* `opening` n times, then `middle`, then `closing` n times.  Valid until the next call. */
const char *nest_text(int n, const char *opening, const char *middle, const char *closing);

#define EXPECT_ERROR(result, part) expect_error(result, part, __FILE__, __LINE__)
void expect_error(struct str result, const char *part, const char *file, int line);
