/* cmd_offsets.c - weir partitions offsets: where every replica begins and ends, what is committed,
 * what is stable; with --time the first offset of that time or later.
 *
 * Each broker is asked as a debugging consumer for the begin and end of its own replicas, and as a
 * consumer for what it leads. */
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/view.h"

struct listing {
	struct cli *cli;
	const struct view *view;
	int64_t time_ms; /* -1: not asked for */
	struct out out;
};

/* `starts` has one task for each replica. */
static void add_partition_rows(struct listing *l, const struct partition_offsets *of,
			       const struct partition_task *starts, int64_t last_stable,
			       int64_t at_time)
{
	const struct image_partition *p = image_partition(of->topic, of->number);
	struct out *o = &l->out;

	for (int32_t i = 0; i < p->replicas.n; i++) {
		int32_t broker = p->replicas.v[i];
		bool leads = broker == p->leader, is_in_sync = image_ids_has(&p->isr, broker);

		out_str(o, of->topic->name);
		out_i64(o, of->number);
		out_i64(o, broker);
		o->color = leads || is_in_sync ? OUT_PLAIN : OUT_YELLOW;
		out_z(o, leads ? "leader" : is_in_sync ? "in sync" : "out of sync");
		out_known(o, dispatch_get_offset(&starts[i]));
		out_known(o, leads ? last_stable : -1);
		out_known(o, leads ? of->at.hw : -1);
		offsets_end_and_lag(o, p, &of->at, i);
		if (l->time_ms >= 0)
			out_known(o, leads ? at_time : -1);
	}
}

/* An empty cell would say that no record is as new as that time. */
static void check_lookup(struct cli *cli, const struct partition_task *t)
{
	if (t->error && !cli->late_code)
		cli->late_code = cli_fail(
			cli, CLI_PARTLY,
			"%s-%d: the lookup by time failed: %s (%s); see weir cluster check",
			cli_z(cli, t->query.topic), t->query.partition, kerr_text(t->error),
			kerr_name(t->error));
}

static void add_rows(struct listing *l, struct offsets all)
{
	const struct partition_task *starts, *stable, *at_time = NULL;

	starts = offsets_query(l->cli, l->view, &all, LIST_EARLIEST, UP_TO_LOG_END);
	stable = offsets_query(l->cli, l->view, &all, LIST_LATEST, UP_TO_LAST_STABLE);
	offsets_fill(l->cli, l->view, &all);
	if (l->time_ms >= 0)
		at_time = offsets_query(l->cli, l->view, &all, l->time_ms, UP_TO_HIGH_WATERMARK);
	for (int i = 0; i < all.n; i++) {
		add_partition_rows(l, &all.v[i], starts, dispatch_get_offset(&stable[i]),
				   at_time ? dispatch_get_offset(&at_time[i]) : -1);
		if (at_time && all.v[i].at.hw >= 0)
			check_lookup(l->cli, &at_time[i]);
		starts += image_partition(all.v[i].topic, all.v[i].number)->replicas.n;
	}
}

/* The arguments share their requests, except that one request cannot name a partition twice. */
static void add_selections(struct listing *l, const struct offsets *selections, int n)
{
	struct offsets batch = { 0 };
	struct map seen;

	map_init(&seen, 1);
	for (int i = 0; i < n; i++)
		for (int k = 0; k < selections[i].n; k++) {
			const struct partition_offsets *p = &selections[i].v[k];
			uint64_t key = (uintptr_t)image_partition(p->topic, p->number);

			if (map_find(&seen, key)) {
				add_rows(l, batch);
				batch = (struct offsets){ 0 };
				map_fini(&seen);
				map_init(&seen, 1);
			}
			map_put(&seen, key, l);
			batch.v = cli_grow_array(l->cli, batch.v, batch.n, sizeof(*batch.v));
			batch.v[batch.n++] = *p;
		}
	map_fini(&seen);
	add_rows(l, batch);
}

int cmd_partitions_offsets(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },     { "P", "partition", OUT_RIGHT },
		{ "REPLICA", "broker", OUT_RIGHT }, { "ROLE", "role", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },    { "LSO", "lso", OUT_RIGHT },
		{ "HW", "hw", OUT_RIGHT },          { "LEO", "leo", OUT_RIGHT },
		{ "LAG", "lag", OUT_RIGHT },        { "AT TIME", "at_time", OUT_RIGHT },
	};
	struct listing l = { .cli = cli, .time_ms = -1 };
	const char *time = cli_flag(cli, "time");
	struct offsets *w;
	struct view v;
	int code;

	if (time && !time_read(time, &l.time_ms))
		return cli_fail(cli, CLI_USAGE,
				"--time %s: write a time in UTC as 2026-03-01T12:00:00Z, or how "
				"long ago as 90s, 15m, 2h, 1d",
				time);
	if ((code = view_load(cli, &v)))
		return code;
	l.view = &v;
	w = arena_must(&cli->mem, (size_t)cli->n_args * sizeof(*w));
	for (int i = 0; !code && i < cli->n_args; i++)
		code = offsets_select(cli, &v, cli->args[i], &w[i]);
	if (!code) {
		out_begin(&l.out, cli, time ? "PartitionOffsetsAtList" : "PartitionOffsetsList",
			  columns, (int)ARRAY_LEN(columns) - !time);
		add_selections(&l, w, cli->n_args);
		out_end(&l.out);
	}
	view_fini(&v);
	return code;
}
