/* retry_check.h - tells a retry from another producer's batch with the same id, epoch and sequence.
 *
 * Ids from Kafka or from an older release are not unique across clusters (producer_id_range.h), so
 * an apparent retry with such an id is compared with the batch in the log.  So is one of a restored
 * batch: a producer counts from 0 again for a topic that has come back under another name. */
#pragma once
#include "common/wire/validate.h"

struct partition;

/* The producer state says that the batch was written before `end`.  `sent` is the batch before its
 * validation.  An error is that of reading the log; after ERR_PENDING the batch is being loaded,
 * and the caller retries. */
must_check enum err retry_check(struct partition *, struct str sent, const struct validate_result *,
				int64_t end, bool *is_retry);
