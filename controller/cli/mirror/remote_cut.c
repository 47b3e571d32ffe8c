/* remote_cut.c - see remote_cut.h. */
#include "controller/cli/mirror/remote_cut.h"

#include "common/wire/kerr.h"

#define FETCH_WAIT_MS 500
#define RETRY_MS 100

/* Local records count too: they may be uploaded before the order arrives. */
bool remote_cut_keeps_objects(const struct remote_log *remote, int64_t offset)
{
	return remote && remote->is_open && offset > remote->start;
}

/* Fetches the batch before `end`, for its aborted transactions.  The response may also say that
 * the batch is deleted, or that a transaction is open. */
static bool fetch_outcomes(struct cluster_probe *p, const struct probed_partition *of, int64_t end,
			   struct fetch_response_partition *out)
{
	struct fetch_limits limits = { 1, 0, FETCH_WAIT_MS, .is_read_committed = true };
	int64_t deadline_ms = cli_now_ms() + p->cli->timeout_ms;

	for (; cli_now_ms() <= deadline_ms; cli_sleep_ms(RETRY_MS)) {
		if (!cluster_probe_send_fetch(p, of, end - 1, limits, out))
			continue;
		if (out->error_code == KERR_OFFSET_OUT_OF_RANGE || out->records.n > 0)
			return true;
		if (!out->error_code && out->last_stable_offset >= 0 &&
		    out->last_stable_offset < end && out->high_watermark >= end)
			return true;
	}
	return false;
}

/* Only the producers are compared: a log that starts inside a transaction has a later offset. */
static bool has_aborted(const struct fetch_response_partition *r, int64_t producer_id, int64_t end)
{
	for (int32_t i = 0; i < r->n_aborted_transactions; i++)
		if (r->aborted_transactions[i].producer_id == producer_id &&
		    r->aborted_transactions[i].first_offset < end)
			return true;
	return false;
}

/* The first offset of the transactions that only `a` has aborted; at most `end`. */
static int64_t find_sole_abort(const struct fetch_response_partition *a,
			       const struct fetch_response_partition *b, int64_t end)
{
	int64_t first = end;

	for (int32_t i = 0; i < a->n_aborted_transactions; i++)
		if (!has_aborted(b, a->aborted_transactions[i].producer_id, end))
			first = i64_min(first, a->aborted_transactions[i].first_offset);
	return first;
}

/* Each round moves `end` down, until the logs agree about the transactions that span it. */
bool remote_cut_lower_offset(struct cluster_probe *truncated, struct cluster_probe *followed,
			     struct str topic, const struct remote_log *remote, int64_t *offset)
{
	struct probed_partition of = { .topic = topic, .number = remote->partition };
	int64_t end = *offset;

	while (end > remote->start) {
		struct fetch_response_partition ours, theirs;
		int64_t first;

		if (!fetch_outcomes(truncated, &of, end, &ours) ||
		    !fetch_outcomes(followed, &of, end, &theirs))
			return false;
		if (ours.error_code || theirs.error_code)
			break;
		first = ours.records.n > 0 && theirs.records.n > 0
				? i64_min(find_sole_abort(&ours, &theirs, end),
					  find_sole_abort(&theirs, &ours, end))
				: i64_min(ours.last_stable_offset, theirs.last_stable_offset);
		if (first >= end)
			break;
		*offset = end = i64_max(first, 0);
	}
	return true;
}
