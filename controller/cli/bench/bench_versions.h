/* bench_versions.h - chooses the API versions for one broker from its ApiVersions response. */
#pragma once
#include "kafka/api_versions.h"
#include "kafka/apis.h"

struct bench_versions {
	int8_t of[API_SASL_AUTHENTICATE + 1]; /* by API key; -1: there is no common version */
};

/* Returns NULL, or the name of an API that every run needs and that has no common version. */
const char *bench_versions_choose(struct bench_versions *, const struct api_versions_response *);
