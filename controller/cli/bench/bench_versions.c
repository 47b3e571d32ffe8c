/* bench_versions.c - see bench_versions.h. */
#include "controller/cli/bench/bench_versions.h"

#include "common/wire/header.h"

/* The ranges end before the versions that identify topics by id. */
static const struct {
	int16_t key;
	int8_t min, max;
	bool is_required;
} ranges[] = {
	{ API_PRODUCE, 3, 12, true },           { API_FETCH, 4, 12, true },
	{ API_LIST_OFFSETS, 1, 9, true },       { API_METADATA, 4, 12, true },
	{ API_SASL_HANDSHAKE, 1, 1, false },    { API_SASL_AUTHENTICATE, 0, 2, false },
	{ API_CREATE_TOPICS, 2, 7, false },     { API_DELETE_TOPICS, 1, 5, false },
	{ API_DESCRIBE_LOG_DIRS, 4, 4, false },
};

const char *bench_versions_choose(struct bench_versions *out, const struct api_versions_response *r)
{
	const char *missing = NULL;

	memset(out->of, -1, sizeof(out->of));
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
		int key = ranges[i].key;

		for (int32_t k = 0; k < r->n_api_keys; k++) {
			const struct api_versions_response_api *api = &r->api_keys[k];
			int32_t best = i32_min(api->max_version, ranges[i].max);

			if (api->api_key == key && best >= i32_max(api->min_version, ranges[i].min))
				out->of[key] = (int8_t)best;
		}
		if (out->of[key] < 0 && ranges[i].is_required && !missing)
			missing = api_find(key)->name;
	}
	return missing;
}
