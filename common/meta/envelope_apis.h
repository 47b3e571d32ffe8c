/* envelope_apis.h - the Kafka APIs that a controller accepts on its own port and passes to a broker
 * in an Envelope.  Their handlers need no client connection. */
#pragma once
#include "common/base/base.h"

struct envelope_api {
	int16_t key, min, max;
	/* For a response without a top-level error: the request's array, and the response's array
	 * that has an error for each of its elements. */
	const char *elements, *results;
};

extern const struct envelope_api envelope_apis[];
extern const int n_envelope_apis;

/* NULL: the API or the version is not in the table. */
const struct envelope_api *envelope_api_find(int key, int version);
