/* cmd_isr.c - weir isr describe: every replica of a partition, since when it is in sync or out of
 * it, why, and how far behind. */
#include "controller/cli/commands.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/partition_history.h"

/* The last event that took the replica in or out; NULL: before the log's beginning. */
static const struct partition_event *last_change(const struct partition_history *s, int32_t id)
{
	const struct partition_event *last = NULL;
	bool was = false;

	for (int i = 0; i < s->n; i++) {
		const struct partition_event *e = &s->events[i];
		bool is = image_ids_has(&e->isr, id);

		if (!e->knows_isr)
			continue;
		if (e->is_creation || (i > 0 && s->events[i - 1].knows_isr && is != was))
			last = e;
		was = is;
	}
	return last;
}

static void replica_row(struct out *o, const struct image_partition *p,
			const struct partition_history *s, const struct replica_offsets *at,
			int32_t i)
{
	const struct partition_event *e = last_change(s, p->replicas.v[i]);
	bool in = image_ids_has(&p->isr, p->replicas.v[i]);

	out_i64(o, p->replicas.v[i]);
	o->color = in ? OUT_PLAIN : OUT_YELLOW;
	out_z(o, in ? "in" : image_ids_has(&p->elr, p->replicas.v[i]) ? "out, eligible" : "out");
	out_z(o, e && e->time_ms >= 0 ? text_of_time(o->cli, e->time_ms) : NULL);
	out_z(o, e ? e->reason : NULL);
	offsets_end_and_lag(o, p, at, i);
}

static int cmd_isr_describe(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "REPLICA", "broker", OUT_RIGHT }, { "ISR", "state", OUT_LEFT },
		{ "SINCE", "since", OUT_LEFT },     { "WHY", "reason", OUT_LEFT },
		{ "LEO", "leo", OUT_RIGHT },        { "LAG", "lag", OUT_RIGHT },
	};
	const struct image_partition *p;
	struct view v = { 0 };
	struct offsets at;
	struct partition_history s;
	const char *name;
	struct out o;
	int code = partition_history_load(cli, &v, &s);

	if (code)
		goto out;
	partition_history_note_beginning(&s);
	name = cli_z(cli, s.topic->name);
	p = image_partition(s.topic, s.partition);
	offsets_load(cli, &v, &name, 1, &at);
	out_begin(&o, cli, "IsrDescription", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < p->replicas.n; i++)
		replica_row(&o, p, &s, offsets_find_partition(&at, s.topic, s.partition), i);
	out_end(&o);
out:
	view_fini(&v);
	return code;
}

const struct cmd isr_commands[] = {
	{ "isr list", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "list the in-sync and out-of-sync replicas of each partition", NULL,
	  "weir isr list --shrunk", .json = "IsrList" JSON_PARTITIONS, .complete = COMPLETE_TOPICS,
	  .can_watch = true, .run = cmd_isr_list,
	  .flags = { { "shrunk", 0, NULL, "only under-replicated partitions" } } },
	{ "isr describe", "TOPIC-PARTITION", 1, 1,
	  "show each replica's ISR state, its reason, and its lag", NULL,
	  "weir isr describe orders-2",
	  .json = "IsrDescription[broker:int state:str since:str? reason:str? leo:int? lag:int?]",
	  .complete = COMPLETE_PARTITIONS, .can_watch = true, .run = cmd_isr_describe },
	{ "isr history", "TOPIC-PARTITION", 1, 1,
	  "list a partition's ISR changes and their reasons", NULL, "weir isr history orders-2",
	  .json = "IsrHistory[time:str? from:[int]? to:[int] joined:[int] left:[int] leader:int "
		  "leader_epoch:int reason:str? metadata_offset:int]",
	  .complete = COMPLETE_PARTITIONS, .can_watch = true, .run = cmd_isr_history },
	{ "isr watch", "[TOPIC...]", 0, CLI_ARGS_MAX, "print ISR and leader changes as they happen",
	  "Runs until you interrupt it; -o json prints one object per line.",
	  "weir isr watch\nweir isr watch orders -o jsonl", .complete = COMPLETE_TOPICS,
	  .run = cmd_isr_watch, .sight = VISIBILITY_LISTS,
	  .flags = { { "count", 0, "N", "exit after N changes" } } },
	{ 0 },
};
