/* workload_record.c - see workload_record.h. */
#include "controller/cli/chaos/workload/workload_record.h"

#include "common/base/prng.h"
#include "common/base/text.h"

#include <inttypes.h>

#define PADDING_MAX 128

static uint64_t mix_number(uint64_t hash, int64_t number)
{
	struct prng prng;

	prng_seed(&prng, hash ^ (uint64_t)number);
	return prng_u64(&prng);
}

struct str workload_record_format(const struct workload_record *r, uint64_t nonce,
				  char out[WORKLOAD_RECORD_MAX])
{
	uint64_t checksum = mix_number(mix_number(mix_number(nonce, r->value), r->key), r->topic);
	size_t n_padding = checksum % PADDING_MAX;
	struct text t;

	text_init(&t, out, WORKLOAD_RECORD_MAX - PADDING_MAX);
	text_printf(&t, "%" PRId64 " %d %016" PRIx64, r->value, r->topic, checksum);
	memset(out + t.n, '.', n_padding);
	return (struct str){ out, t.n + n_padding };
}

bool workload_record_parse(struct str key, struct str bytes, uint64_t nonce,
			   struct workload_record *out)
{
	char expected[WORKLOAD_RECORD_MAX];
	struct str rest = bytes, value, topic;

	*out = (struct workload_record){ 0 };
	if (!str_null(key) && (parse_i64(key, &out->key) || key.at[0] < '1' || key.at[0] > '9'))
		return false;
	return str_cut(&rest, ' ', &value) && !parse_i64(value, &out->value) &&
	       str_cut(&rest, ' ', &topic) && !parse_i32(topic, &out->topic) &&
	       str_eq(bytes, workload_record_format(out, nonce, expected));
}
