/* acquired_records.h - finds the acquired records in the batches of a ShareFetch response.  Pure.
 *
 * A broker sends whole batches, and names the offsets that the consumer now holds.  An acquired
 * offset without a record, such as a transaction marker or a compacted one, is a gap. */
#pragma once
#include "common/wire/batch.h"
#include "common/wire/codec.h"
#include "kafka/share_fetch.h"

struct acquired_reader {
	/* Together they get every acquired offset once, in order.  A record lasts for the call. */
	void (*on_record)(void *user, const struct record *, int16_t delivery_count);
	void (*on_gap)(void *user, int64_t first, int64_t last);
	void *user;
	struct codec_state *codecs;
	struct codec_buf plain;
};

/* Returns NULL, or the reason why it stopped at `*offset`. */
must_check const char *acquired_records_read(struct acquired_reader *,
					     const struct share_fetch_response_partition *,
					     int64_t *offset);
