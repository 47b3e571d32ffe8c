/* balancer_print.c - see balancer_print.h. */
#include "controller/cli/model/placement/balancer_print.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"

#include <inttypes.h>
#include <stdio.h>

#define FORMAT(cli, ...) arena_printf(&(cli)->mem, __VA_ARGS__).at

static const char *get_kind_name(const Weir__BalancerMove *m)
{
	static const char *const names[] = { "unknown", "replica", "disk", "leader" };

	return names[(size_t)m->kind < ARRAY_LEN(names) ? m->kind : 0];
}

static const char *get_goal_name(const Weir__BalancerMove *m)
{
	static const char *const names[] = { "unknown", "replication", "racks",  "capacity",
					     "bytes",   "disks",       "leaders" };

	return names[(size_t)m->goal < ARRAY_LEN(names) ? m->goal : 0];
}

static const Weir__BrokerLoad *get_load(const Weir__BrokerLoad *load)
{
	static const Weir__BrokerLoad empty = WEIR__BROKER_LOAD__INIT;

	return load ? load : &empty;
}

static int64_t get_disk_bytes(const Weir__BrokerLoad *load, size_t disk)
{
	return load && disk < load->n_disk_bytes ? load->disk_bytes[disk] : 0;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void put_optional(struct json *j, const char *key, bool is_known, int64_t value)
{
	if (is_known)
		json_i64(j, key, value);
	else
		json_str(j, key, str_of(NULL));
}

static void put_moves(struct cli *cli, struct json *j, const char *key,
		      Weir__BalancerMove *const *moves, size_t n)
{
	json_array(j, key);
	for (size_t i = 0; i < n; i++) {
		const Weir__BalancerMove *m = moves[i];

		json_object(j, NULL);
		json_str(j, "partition", arena_printf(&cli->mem, "%s-%d", m->topic, m->partition));
		json_str(j, "kind", str_of(get_kind_name(m)));
		json_str(j, "goal", str_of(get_goal_name(m)));
		json_i64(j, "from", m->from);
		json_i64(j, "to", m->to);
		json_str(j, "from_disk", str_of(m->from_disk));
		json_str(j, "to_disk", str_of(m->to_disk));
		json_i64(j, "bytes", m->bytes);
		put_optional(j, "copied_bytes", m->has_copied_bytes, m->copied_bytes);
		json_str(j, "reason", str_of(m->reason));
		json_close(j);
	}
	json_close(j);
}

static void put_load(struct json *j, const char *key, const Weir__BrokerLoad *load)
{
	json_object(j, key);
	json_i64(j, "bytes", load->bytes);
	json_i64(j, "leader_bytes_per_second", load->leader_rate);
	json_i64(j, "replicas", load->replicas);
	json_i64(j, "leaders", load->leaders);
	json_close(j);
}

static void put_broker(struct json *j, const Weir__BalancedBroker *b)
{
	json_object(j, NULL);
	json_i64(j, "id", b->id);
	json_str(j, "rack", str_of(b->rack));
	json_str(j, "state", str_of(b->state));
	json_i64(j, "capacity_bytes", b->capacity_bytes);
	put_optional(j, "copy_limit_bytes_per_second", b->copy_rate > 0, b->copy_rate);
	put_optional(j, "rebuild_in_ms", b->has_rebuild_in_ms, b->rebuild_in_ms);
	put_load(j, "before", get_load(b->before));
	put_load(j, "after", get_load(b->after));
	json_array(j, "disks");
	for (size_t i = 0; i < b->n_disks; i++) {
		json_object(j, NULL);
		json_str(j, "path", str_of(b->disks[i]->path));
		json_bool(j, "failed", b->disks[i]->is_failed);
		json_i64(j, "capacity_bytes", b->disks[i]->capacity_bytes);
		json_i64(j, "before_bytes", get_disk_bytes(b->before, i));
		json_i64(j, "after_bytes", get_disk_bytes(b->after, i));
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void put_plan(struct cli *cli, struct json *j, const Weir__BalancerPlan *plan)
{
	json_object(j, "plan");
	json_i64(j, "age_ms", plan->age_ms);
	json_i64(j, "total_moves", plan->total_moves);
	json_i64(j, "total_bytes", plan->total_bytes);
	put_moves(cli, j, "moves", plan->moves, plan->n_moves);
	json_array(j, "brokers");
	for (size_t i = 0; i < plan->n_brokers; i++)
		put_broker(j, plan->brokers[i]);
	json_close(j);
	json_array(j, "obstacles");
	for (size_t i = 0; i < plan->n_obstacles; i++)
		json_str(j, NULL, str_of(plan->obstacles[i]));
	json_close(j);
	json_close(j);
}

static bool is_json(const struct cli *cli)
{
	return cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;
}

static void print_json(struct cli *cli, const Weir__BalancerState *s)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("Balancer"));
	json_i64(&j, "version", 1);
	json_str(&j, "mode", str_of(s->mode));
	json_str(&j, "activity", str_of(s->activity));
	json_str(&j, "waits_for", str_of(s->waits_for));
	json_bool(&j, "paused", s->is_paused);
	json_bool(&j, "applying", s->is_applying);
	json_i64(&j, "done_moves", s->done_moves);
	json_i64(&j, "done_bytes", s->done_bytes);
	json_i64(&j, "left_bytes", s->left_bytes);
	json_i64(&j, "bytes_per_second", s->bytes_per_second);
	put_optional(&j, "left_ms", s->has_left_ms, s->left_ms);
	put_moves(cli, &j, "moving", s->moving, s->n_moving);
	if (s->plan)
		put_plan(cli, &j, s->plan);
	else
		json_str(&j, "plan", str_of(NULL));
	json_close(&j);
	json_end(&j);
}

/* ---- tables ---------------------------------------------------------------------------------- */

static const char *format_bytes(struct cli *cli, int64_t bytes)
{
	return cli->raw_units ? FORMAT(cli, "%" PRId64, bytes) : text_of_bytes(cli, bytes);
}

static const char *format_rate(struct cli *cli, int64_t rate)
{
	return FORMAT(cli, "%s%s", format_bytes(cli, rate), cli->raw_units ? "" : "/s");
}

static const char *format_share(struct cli *cli, int64_t part, int64_t whole)
{
	return whole > 0 ? FORMAT(cli, "%.0f%%", 100.0 * (double)part / (double)whole) : "-";
}

static const char *format_moves(struct cli *cli, int64_t n)
{
	return FORMAT(cli, "%" PRId64 " move%s", n, n == 1 ? "" : "s");
}

static void add_change(struct out *o, const char *before, const char *after)
{
	out_z(o, strcmp(before, after) == 0 ? before : FORMAT(o->cli, "%s -> %s", before, after));
}

static void add_usage(struct out *o, int64_t before, int64_t after, int64_t capacity)
{
	add_change(o, format_bytes(o->cli, before), format_bytes(o->cli, after));
	add_change(o, format_share(o->cli, before, capacity),
		   format_share(o->cli, after, capacity));
	out_z(o, capacity > 0 ? format_bytes(o->cli, capacity) : NULL);
}

static void add_broker_row(struct out *o, const Weir__BalancedBroker *b)
{
	const Weir__BrokerLoad *before = get_load(b->before), *after = get_load(b->after);
	struct cli *cli = o->cli;

	out_i64(o, b->id);
	out_z(o, b->rack);
	o->color = strcmp(b->state, "up") == 0 ? OUT_PLAIN : OUT_YELLOW;
	out_z(o, b->has_rebuild_in_ms ? FORMAT(cli, "%s, lost in %s", b->state,
					       text_of_duration(cli, b->rebuild_in_ms))
				      : b->state);
	add_usage(o, before->bytes, after->bytes, b->capacity_bytes);
	add_change(o, FORMAT(cli, "%d", before->replicas), FORMAT(cli, "%d", after->replicas));
	add_change(o, FORMAT(cli, "%d", before->leaders), FORMAT(cli, "%d", after->leaders));
	add_change(o, format_rate(cli, before->leader_rate), format_rate(cli, after->leader_rate));
	out_z(o, b->copy_rate > 0 ? format_rate(cli, b->copy_rate) : NULL);
}

/* Ends a table to which --columns and --sort-by do not apply. */
static void end_fixed_table(struct out *o)
{
	struct cli *cli = o->cli;
	const char *columns = cli->columns, *sort_by = cli->sort_by;

	cli->columns = cli->sort_by = NULL;
	out_end(o);
	cli->columns = columns;
	cli->sort_by = sort_by;
}

/* The row of a broker with one disk says it all, except for the path. */
static void print_disks(struct cli *cli, const Weir__BalancerPlan *plan)
{
	static const struct out_column columns[] = {
		{ "BROKER", NULL, OUT_LEFT },    { "LOG DIRECTORY", NULL, OUT_LEFT },
		{ "SIZE", NULL, OUT_RIGHT },     { "USED", NULL, OUT_RIGHT },
		{ "CAPACITY", NULL, OUT_RIGHT },
	};
	struct out o;

	out_begin(&o, cli, "BalancerDiskList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < plan->n_brokers; i++) {
		const Weir__BalancedBroker *b = plan->brokers[i];

		if (b->n_disks < 2 && cli->format != FORMAT_WIDE)
			continue;
		for (size_t k = 0; k < b->n_disks; k++) {
			const Weir__DiskLoad *d = b->disks[k];

			out_i64(&o, b->id);
			o.color = d->is_failed ? OUT_RED : OUT_PLAIN;
			out_z(&o, FORMAT(cli, "%s%s", d->path, d->is_failed ? " (failed)" : ""));
			add_usage(&o, get_disk_bytes(b->before, k), get_disk_bytes(b->after, k),
				  d->capacity_bytes);
		}
	}
	if (o.n_cells == 0) {
		out_drop(&o);
		return;
	}
	putchar('\n');
	end_fixed_table(&o);
}

static void print_brokers(struct cli *cli, const Weir__BalancerPlan *plan)
{
	static const struct out_column columns[] = {
		{ "BROKER", NULL, OUT_LEFT },          { "RACK", NULL, OUT_LEFT },
		{ "STATE", NULL, OUT_LEFT },           { "SIZE", NULL, OUT_RIGHT },
		{ "USED", NULL, OUT_RIGHT },           { "CAPACITY", NULL, OUT_RIGHT },
		{ "REPLICAS", NULL, OUT_RIGHT },       { "LEADERS", NULL, OUT_RIGHT },
		{ "LEADER TRAFFIC", NULL, OUT_RIGHT }, { "COPY LIMIT", NULL, OUT_RIGHT | OUT_WIDE },
	};
	struct out o;

	out_begin(&o, cli, "BalancerBrokerList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < plan->n_brokers; i++)
		add_broker_row(&o, plan->brokers[i]);
	end_fixed_table(&o);
	print_disks(cli, plan);
}

static void add_move_row(struct out *o, const Weir__BalancerMove *m)
{
	out_str(o, arena_printf(&o->cli->mem, "%s-%d", m->topic, m->partition));
	out_z(o, get_kind_name(m));
	out_i64(o, m->from);
	out_i64(o, m->to);
	out_z(o, m->from_disk);
	out_z(o, m->to_disk);
	out_bytes(o, m->bytes);
	if (m->has_copied_bytes)
		out_bytes(o, m->copied_bytes);
	else
		out_none(o);
	out_z(o, get_goal_name(m));
	out_z(o, m->reason);
}

static void print_moves(struct cli *cli, Weir__BalancerMove *const *moves, size_t n)
{
	unsigned disks = OUT_WIDE, copied = OUT_WIDE;
	struct out o;

	for (size_t i = 0; i < n; i++) {
		disks = moves[i]->kind == WEIR__BALANCER_MOVE__KIND__DISK ? 0 : disks;
		copied = moves[i]->has_copied_bytes ? 0 : copied;
	}
	const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "MOVE", "kind", OUT_LEFT },
		{ "FROM", "from", OUT_RIGHT },
		{ "TO", "to", OUT_RIGHT },
		{ "FROM DISK", "from_disk", disks },
		{ "TO DISK", "to_disk", disks },
		{ "SIZE", "bytes", OUT_RIGHT },
		{ "COPIED", "copied_bytes", OUT_RIGHT | copied },
		{ "GOAL", "goal", OUT_WIDE },
		{ "REASON", "reason", OUT_LEFT },
	};

	if (out_is_for_people(cli) && n == 0)
		return;
	if (out_is_for_people(cli))
		putchar('\n');
	out_begin(&o, cli, "BalancerMoveList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < n; i++)
		add_move_row(&o, moves[i]);
	out_end(&o);
}

/* ---- the reports ----------------------------------------------------------------------------- */

static void print_line(struct cli *cli, const char *label, const char *text)
{
	printf("%-9s %s\n", label, text_of_user(cli, text));
}

const char *balancer_format_progress(struct cli *cli, const Weir__BalancerState *s)
{
	const char *rate = format_rate(cli, s->bytes_per_second);

	return FORMAT(cli, "%s and %s done, %s left%s%s", format_moves(cli, s->done_moves),
		      format_bytes(cli, s->done_bytes), format_bytes(cli, s->left_bytes),
		      s->bytes_per_second > 0 ? FORMAT(cli, " at %s", rate) : "",
		      s->has_left_ms ? FORMAT(cli, ", about %s", text_of_duration(cli, s->left_ms))
				     : "");
}

static void print_summary(struct cli *cli, const Weir__BalancerState *s)
{
	const Weir__BalancerPlan *plan = s->plan;

	if (s->n_moving > 0)
		print_line(cli, "moving",
			   FORMAT(cli, "%s now; %s", format_moves(cli, (int64_t)s->n_moving),
				  balancer_format_progress(cli, s)));
	if (plan && plan->total_moves == 0)
		print_line(cli, "plan", s->n_moving ? "no further moves" : "no moves");
	else if (plan)
		print_line(cli, "plan",
			   FORMAT(cli, "%s, %s to copy", format_moves(cli, plan->total_moves),
				  format_bytes(cli, plan->total_bytes)));
	if (s->waits_for)
		print_line(cli, "waiting", s->waits_for);
	for (size_t i = 0; plan && i < plan->n_obstacles; i++)
		print_line(cli, "obstacle", plan->obstacles[i]);
}

static const char *choose_next_step(const Weir__BalancerState *s)
{
	if (s->is_paused)
		return "weir balancer resume";
	if (strcmp(s->mode, "off") == 0)
		return "weir configs set brokers/ balancer.mode=advise";
	if (strcmp(s->activity, "advising") == 0)
		return "weir balancer plan lists the moves; weir balancer apply carries them out";
	return NULL;
}

void balancer_print_status(struct cli *cli, const Weir__BalancerState *s)
{
	const char *next = choose_next_step(s);

	if (is_json(cli)) {
		print_json(cli, s);
		return;
	}
	if (out_is_for_people(cli)) {
		print_line(cli, "mode",
			   FORMAT(cli, "%s%s", s->mode, s->is_applying ? ", applying a plan" : ""));
		print_line(cli, "activity", s->activity);
		print_summary(cli, s);
		if (next)
			print_line(cli, "next", next);
		if (s->plan) {
			putchar('\n');
			print_brokers(cli, s->plan);
		}
	}
	print_moves(cli, s->moving, s->n_moving);
}

void balancer_print_plan(struct cli *cli, const Weir__BalancerState *s)
{
	const Weir__BalancerPlan *plan = s->plan;

	if (is_json(cli)) {
		print_json(cli, s);
		return;
	}
	if (out_is_for_people(cli))
		print_brokers(cli, plan);
	print_moves(cli, plan->moves, plan->n_moves);
	if (out_is_for_people(cli)) {
		putchar('\n');
		print_summary(cli, s);
	}
	fflush(stdout);
	if (plan->n_moves < (size_t)plan->total_moves)
		fprintf(stderr, "note: the first %zu of %d moves are listed%s\n", plan->n_moves,
			plan->total_moves,
			cli_flag(cli, "moves") ? "" : "; --moves N lists up to 10000");
}
