/* Records of __share_group_state as any log may have them: the ranges stay sorted and disjoint.
 *
 * Each record is three bytes, the lengths of its key, value and headers, and then these.  The whole
 * input is also tried as a value of share.auto.offset.reset. */
#include "broker/core/share/state_record.h"
#include "common/meta/config/group_conf.h"

static void check_state(const struct stored_state *s)
{
	for (int32_t i = 0; i < s->n_ranges; i++) {
		ASSERT(s->ranges[i].first >= s->start_offset);
		ASSERT(s->ranges[i].first <= s->ranges[i].last);
		ASSERT(i == 0 || s->ranges[i - 1].last < s->ranges[i].first);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct stored_state state = { .start_offset = -1 };
	struct arena a;
	int64_t reset;

	if (group_conf_parse_reset((struct str){ (const char *)data, n }, &reset))
		ASSERT(reset >= GROUP_RESET_EARLIEST);
	arena_init(&a, (size_t)1 << 20);
	while (n >= 3 && n >= 3U + data[0] + data[1] + data[2]) {
		const uint8_t *key = data + 3, *value = key + data[0], *headers = value + data[1];
		struct record r = { .key = { (const char *)key, data[0] },
				    .value = { data[1] ? (const char *)value : NULL, data[1] },
				    .n_headers = data[2] > 0,
				    .headers = headers,
				    .headers_end = headers + data[2] };
		struct state_record parsed;

		if (!state_record_parse(&r, &a, &parsed) && !parsed.is_tombstone &&
		    (parsed.type == STATE_RECORD_UPDATE
			     ? stored_state_replay_update(&state, &parsed.change)
			     : stored_state_replay_snapshot(&state, 0, &parsed.change)))
			check_state(&state);
		arena_reset(&a);
		n -= (size_t)(r.headers_end - data);
		data = r.headers_end;
	}
	arena_fini(&a);
	stored_state_fini(&state);
	return 0;
}
