/* remote_cut.c - see remote_cut.h. */
#include "controller/cli/mirror/remote_cut.h"

#include "common/wire/kerr.h"

#include <inttypes.h>

#define FETCH_WAIT_MS 500
#define RETRY_MS 100

/* Local records count too: they may be uploaded before the order arrives. */
bool remote_cut_keeps_objects(const struct remote_log *remote, int64_t offset)
{
	return remote && remote->is_open && offset > remote->start;
}

static int report_failure(const struct cluster_probe *p, const struct probed_partition *of,
			  enum cli_exit code, const char *cause)
{
	return cli_fail(p->cli, code, "compare the transactions of %s-%d at %s:%d: %s",
			cli_z(p->cli, of->topic), of->number, p->at.host, p->at.port, cause);
}

/* Fetches the batch before `end`, for its aborted transactions.  The response may also say that
 * the batch is deleted, or that a transaction is open. */
static int fetch_outcomes(struct cluster_probe *p, const struct probed_partition *of, int64_t end,
			  struct fetch_response_partition *out)
{
	struct fetch_limits limits = { 1, 0, FETCH_WAIT_MS, .is_read_committed = true };
	int64_t deadline_ms = cli_now_ms() + p->cli->timeout_ms;

	for (; cli_now_ms() <= deadline_ms; cli_sleep_ms(RETRY_MS)) {
		if (!cluster_probe_send_fetch(p, of, end - 1, limits, out))
			continue;
		if (out->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
			return report_failure(p, of, CLI_DENIED, "you lack the right to READ it");
		if (out->error_code == KERR_OFFSET_OUT_OF_RANGE || out->records.n > 0)
			return CLI_OK;
		if (!out->error_code && out->last_stable_offset >= 0 &&
		    out->last_stable_offset < end && out->high_watermark >= end)
			return CLI_OK;
	}
	return report_failure(
		p, of, CLI_UNREACHABLE,
		"its leader or the object store does not respond; check that cluster's health");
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

/* Each round moves the offset down, until the logs agree about the transactions that span it. */
int remote_cut_lower_offset(struct cluster_probe *truncated, struct cluster_probe *followed,
			    struct str topic, const struct remote_log *remote,
			    struct remote_cut *cut)
{
	struct probed_partition of = { .topic = topic, .number = remote->partition };

	while (cut->offset > remote->start) {
		struct fetch_response_partition ours = { 0 }, theirs = { 0 };
		int64_t end = cut->offset, first;
		int code;

		if ((code = fetch_outcomes(truncated, &of, end, &ours)) ||
		    (code = fetch_outcomes(followed, &of, end, &theirs)))
			return code;
		cut->is_uncompared = theirs.error_code && !ours.error_code;
		if (ours.error_code || theirs.error_code)
			break;
		first = ours.records.n > 0 && theirs.records.n > 0
				? i64_min(find_sole_abort(&ours, &theirs, end),
					  find_sole_abort(&theirs, &ours, end))
				: i64_min(ours.last_stable_offset, theirs.last_stable_offset);
		if (first >= end)
			break;
		cut->offset = i64_max(first, 0);
		cut->n_uncopyable = i64_max(theirs.log_start_offset - cut->offset, 0);
	}
	return CLI_OK;
}

void remote_cut_print_warnings(struct cli *cli, struct map *shown, const struct remote_cut *cut,
			       const char *topic, int32_t partition)
{
	struct str text;

	if (cut->n_uncopyable > 0) {
		text = arena_printf(
			&cli->mem,
			"%s-%d: offsets %" PRId64 " to %" PRId64
			" are removed with a transaction that ends differently, and cannot be "
			"copied again: the other cluster has deleted them",
			topic, partition, cut->offset, cut->offset + cut->n_uncopyable - 1);
		warnings_print_new(cli, shown, text);
	}
	if (cut->is_uncompared) {
		text = arena_printf(
			&cli->mem,
			"%s-%d: transactions that span offset %" PRId64
			" are not compared, because the other cluster has deleted the records "
			"before it; read_committed may show their old outcome",
			topic, partition, cut->offset);
		warnings_print_new(cli, shown, text);
	}
}
