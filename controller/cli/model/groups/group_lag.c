/* group_lag.c - see group_lag.h. */
#include "controller/cli/model/groups/group_lag.h"
#include "common/base/text.h"
#include "common/meta/share_counts.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/visibility.h"

#include <inttypes.h>

/* ---- asking ---------------------------------------------------------------------------------- */

const Weir__GroupLags *group_lag_ask(struct cli *cli, int32_t broker,
				     const struct group_lag_ask *ask)
{
	Weir__DescribeLag body = WEIR__DESCRIBE_LAG__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	struct weir_control_response out;
	const Weir__Response *m;

	body.groups = arena_must(&cli->mem, (size_t)(ask->n + 1) * sizeof(*body.groups));
	for (int i = 0; i < ask->n; i++)
		body.groups[body.n_groups++] =
			(ProtobufCBinaryData){ ask->names[i].n,
					       (uint8_t *)(uintptr_t)ask->names[i].at };
	body.has_only_troubled = body.only_troubled = ask->only_troubled;
	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_LAG;
	request.describe_lag = &body;
	if (cluster_request(cli, broker, requests_build_control(&cli->mem, &request, &out),
			    ask->patience_ms) ||
	    out.error_code ||
	    !(m = requests_unpack_control(&cli->mem, &out, WEIR__RESPONSE__BODY_GROUP_LAGS)))
		return NULL;
	if (m->group_lags->is_filtered && !ask->only_troubled)
		visibility_note_partial(cli, "you");
	return m->group_lags;
}

/* ---- shown ----------------------------------------------------------------------------------- */

const char *group_lag_status(Weir__LagStatus s)
{
	switch ((int)s) {
	case WEIR__LAG_STATUS__LAG_CURRENT: return "current";
	case WEIR__LAG_STATUS__LAG_LAGGING: return "lagging";
	case WEIR__LAG_STATUS__LAG_STOPPED: return "stopped";
	case WEIR__LAG_STATUS__LAG_STUCK: return "stuck";
	default: return NULL;
	}
}

/* What a group and a partition have in common; -1: unknown. */
struct cells {
	int64_t bytes, age_ms, caught_up_in_ms, expires_in_ms;
	double rate;
	Weir__LagStatus status;
	int64_t stable_records, deleted_records;
};

static void rate_cell(struct out *o, double rate)
{
	out_cell(o, arena_printf(&o->cli->mem, "%.*f/s", rate > 0 && rate < 10 ? 1 : 0, rate).at,
		 arena_printf(&o->cli->mem, "%.2f", rate).at);
}

static void duration_cell(struct out *o, int64_t ms)
{
	if (ms < 0)
		out_none(o);
	else if (ms == 0)
		out_cell(o, "-", "0");
	else
		out_duration(o, ms);
}

static void print(struct out *o, const struct cells *c)
{
	const char *status = group_lag_status(c->status);

	out_known(o, c->stable_records);
	if (c->bytes < 0)
		out_none(o);
	else
		out_bytes(o, c->bytes);
	duration_cell(o, c->age_ms);
	if (c->rate < 0)
		out_none(o);
	else
		rate_cell(o, c->rate);
	duration_cell(o, c->caught_up_in_ms);
	duration_cell(o, c->expires_in_ms);
	if (c->status == WEIR__LAG_STATUS__LAG_STUCK)
		o->color = OUT_RED;
	else if (c->status == WEIR__LAG_STATUS__LAG_LAGGING)
		o->color = OUT_YELLOW;
	if (status)
		out_z(o, status);
	else
		out_none(o);
	out_known(o, c->deleted_records);
}

#define CELLS_OF(l)                                                                                \
	(struct cells){ (l) && (l)->has_bytes ? (l)->bytes : -1,                                   \
			(l) && (l)->has_age_ms ? (l)->age_ms : -1,                                 \
			(l) && (l)->has_caught_up_in_ms ? (l)->caught_up_in_ms : -1,               \
			(l) && (l)->has_expires_in_ms ? (l)->expires_in_ms : -1,                   \
			(l) && (l)->has_rate ? (l)->rate : -1,                                     \
			(l) ? (l)->status : WEIR__LAG_STATUS__LAG_UNKNOWN,                         \
			(l) && (l)->has_stable_records ? (l)->stable_records : -1,                 \
			(l) && (l)->has_deleted_records ? (l)->deleted_records : -1 }

void group_lag_cells(struct out *o, const Weir__GroupLag *l)
{
	struct cells c = CELLS_OF(l);

	print(o, &c);
}

void group_lag_partition_cells(struct out *o, const Weir__PartitionLag *l)
{
	struct cells c = CELLS_OF(l);

	print(o, &c);
}

void group_lag_begin(struct out *o, struct cli *cli, const char *kind,
		     const struct out_column *columns, int n_columns, bool has_share_group)
{
	bool is_json = cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;

	out_begin(o, cli, kind, columns,
		  has_share_group || is_json || cli->columns ? n_columns
							     : n_columns - SHARE_COUNTS);
}

void group_lag_share_cells(struct out *o, Weir__ShareProgress *p)
{
	if (strcmp(o->columns[o->n_columns - 1].key, share_count_key(SHARE_COUNTS - 1)) != 0)
		return;
	for (enum share_count c = 0; c < SHARE_COUNTS; c++)
		out_known(o, p && p->is_counted ? *share_count_at(p, c) : -1);
}

const char *group_lag_sentence(struct cli *cli, const Weir__GroupLag *l)
{
	const char *status = l && l->has_records ? group_lag_status(l->status) : NULL;
	struct text t;

	if (!status)
		return NULL;
	text_init(&t, arena_must(&cli->mem, 400), 400);
	text_printf(&t, "%s: %" PRId64 " records to read (%s)", status, l->records,
		    text_of_bytes(cli, l->bytes));
	if (l->has_stable_records && l->stable_records < l->records)
		text_printf(&t, ", %" PRId64 " of them behind an open transaction",
			    l->records - l->stable_records);
	if (l->records > 0 && !l->has_still_ms)
		text_printf(&t, ", all of them transaction markers or aborted");
	else if (l->records > 0 && l->has_age_ms)
		text_printf(&t, ", the next one is %s old", text_of_duration(cli, l->age_ms));
	if (l->status == WEIR__LAG_STATUS__LAG_STUCK)
		text_printf(&t, ", and nothing was committed for %s",
			    text_of_duration(cli, l->still_ms));
	else if (l->status == WEIR__LAG_STATUS__LAG_LAGGING && l->has_caught_up_in_ms)
		text_printf(&t, "; at %.0f records/s caught up in %s", l->rate,
			    text_of_duration(cli, l->caught_up_in_ms));
	else if (l->status == WEIR__LAG_STATUS__LAG_LAGGING)
		text_printf(&t, "; at %.0f records/s it does not catch up", l->rate);
	if (l->deleted_records > 0)
		text_printf(&t, "; %" PRId64 " records were deleted before the group read them",
			    l->deleted_records);
	return t.at;
}
