/* cmd_mirror_pause.c - weir mirror pause, resume and delete. */
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/mirror_request.h"
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/remote_cut.h"
#include "controller/cli/mirror/resume_wait.h"
#include "controller/cli/mirror/source_cluster.h"
#include "controller/cli/mirror/trash_promise.h"

#include <stdio.h>

static int run_with_mirror(struct cli *cli, int (*run)(struct mirror_state *))
{
	struct mirror_state m;
	int code = mirror_state_load(cli, &m);

	if (!code && !(code = mirror_state_require_record(&m)))
		code = run(&m);
	mirror_state_free(&m);
	return code;
}

static const char *format_result(struct cli *cli, const char *done)
{
	return cli_switch(cli, "dry-run") ? arena_printf(&cli->mem, "would be %s", done).at : done;
}

static void print_sentences(const struct mirror_state *m, const char *done)
{
	if (m->cli->n_args == 1)
		printf("mirror %s %s\n", m->name, format_result(m->cli, done));
	for (int i = 0; m->cli->n_args > 1 && i < m->n_topics; i++)
		printf("topic %s %s\n", m->topics[i].name, format_result(m->cli, done));
}

static int print_change(const struct mirror_state *m, const char *done)
{
	static const struct out_column columns[] = {
		{ "MIRROR", "mirror", OUT_LEFT },
		{ "TOPIC", "topic", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
	};
	bool is_whole = m->cli->n_args == 1;
	struct out o;

	if (out_is_for_people(m->cli)) {
		print_sentences(m, done);
		return CLI_OK;
	}
	out_begin(&o, m->cli, "MirrorChangeList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < (is_whole ? 1 : m->n_topics); i++) {
		out_z(&o, m->name);
		out_z(&o, is_whole ? NULL : m->topics[i].name);
		out_z(&o, format_result(m->cli, done));
	}
	out_end(&o);
	return CLI_OK;
}

static int pause_mirror(struct mirror_state *m)
{
	int code =
		mirror_send_orders(m->cli, mirror_orders_from_args(m->cli, ORDER(PAUSE)), "pause");

	return code ? code : print_change(m, "paused");
}

int cmd_mirror_pause(struct cli *cli)
{
	return run_with_mirror(cli, pause_mirror);
}

static int delete_mirror(struct mirror_state *m)
{
	const char *what = arena_printf(&m->cli->mem, "delete mirror %s", m->name).at;
	Weir__MirrorRecord record = WEIR__MIRROR_RECORD__INIT;
	int code;

	record.name = mirror_text(m->name);
	code = mirror_send_record(m->cli, WEIR__ALTER_MIRROR__ACTION__DELETE, &record, true, what);
	if (!code && !cli_switch(m->cli, "dry-run") &&
	    !(code = confirm(m->cli, "delete mirror", m->name, NULL)))
		code = mirror_send_record(m->cli, WEIR__ALTER_MIRROR__ACTION__DELETE, &record,
					  false, what);
	return code ? code : print_change(m, "deleted");
}

int cmd_mirror_delete(struct cli *cli)
{
	return run_with_mirror(cli, delete_mirror);
}

/* ---- resume ---------------------------------------------------------------------------------- */

struct repair { /* of a stopped partition */
	enum { REPAIR_NONE, REPAIR_TRUNCATE, REPAIR_SKIP } kind;
	const char *effect;
	int64_t from, to; /* the offsets that it affects; -1: none */
};

static struct repair choose_repair(const struct cli *cli, const mirror_report *r)
{
	bool is_stale = r->state == MIRROR_PARTITION_STALE;

	if (is_stale && cli_switch(cli, "keep-stale") && r->gap_end >= 0)
		return (struct repair){ REPAIR_SKIP, "kept, though keys may have been deleted", -1,
					-1 };
	if ((is_stale || r->state == MIRROR_PARTITION_DIVERGED) && r->truncate_offset >= 0)
		return (struct repair){ REPAIR_TRUNCATE,
					is_stale ? "moved to the trash, and copied again"
						 : "moved to the trash",
					i64_max(r->truncate_offset, r->log_start), r->log_end };
	if (r->gap_end >= 0)
		return (struct repair){ REPAIR_SKIP, "missing here", r->log_end, r->gap_end };
	return (struct repair){ REPAIR_NONE, "stays stopped", -1, -1 };
}

static void add_repair(struct out *o, Weir__MirrorTopicOrder *order, const struct mirrored_topic *t,
		       const mirror_report *r, struct trash_promise *trash)
{
	struct repair repair = choose_repair(o->cli, r);
	Weir__MirrorPartitionOrder *p;

	if (repair.kind == REPAIR_TRUNCATE &&
	    (trash_promise_add(trash, t->image, r->partition) == 0 ||
	     trash_promise_shortens_remote(trash->cluster->view.image, t->image, r->partition,
					   repair.from)))
		repair.effect = r->state == MIRROR_PARTITION_STALE ? "deleted, and copied again"
								   : "deleted";
	out_str(o, arena_printf(&o->cli->mem, "%s-%d", order->name, r->partition));
	out_z(o, mirrored_topic_get_state(t, r->partition));
	out_known(o, repair.from);
	out_known(o, repair.to);
	out_known(o, repair.from < 0 ? -1 : i64_max(repair.to - repair.from, 0));
	out_z(o, repair.effect);
	if (repair.kind == REPAIR_NONE)
		return;
	p = mirror_orders_add_partition(o->cli, order, r->partition);
	p->has_gap_end = repair.kind == REPAIR_SKIP;
	p->gap_end = r->gap_end;
	/* Before offsets are skipped, every replica must end where the leader does. */
	p->truncate_offset = p->has_gap_end && r->state == MIRROR_PARTITION_STALE
				     ? r->log_end
				     : r->truncate_offset;
	p->has_truncate_offset = p->truncate_offset >= 0;
	p->has_source_start = r->source_log_start > 0;
	p->source_start = r->source_log_start;
}

struct cluster_pair { /* opened at the first need */
	struct source_cluster source;
	struct cluster_probe here, there;
};

static int open_clusters(const struct mirror_state *m, struct cluster_pair *c)
{
	int code;

	if (c->here.cli)
		return CLI_OK;
	if ((code = source_cluster_open_by_flags(m->cli, m->record, &c->source)))
		return code;
	if ((code = cluster_probe_open(&c->there, &c->source.cli, m->record->source_cluster_id)) ||
	    (code = cluster_probe_open(&c->here, m->cli, NULL)))
		return cli_fail(m->cli, (enum cli_exit)code, "compare the logs: %s",
				c->here.cli ? c->here.problem : c->there.problem);
	return CLI_OK;
}

static int lower_truncation(const struct mirror_state *m, struct cluster_pair *c,
			    struct mirrored_topic *t, int32_t p)
{
	const struct remote_log *remote = remote_log_find(m->view.image, t->image->id, p);
	const mirror_report *r = t->reports[p];
	struct remote_cut cut = { 0 };
	mirror_report *lowered;
	int code;

	if (!r || r->state != MIRROR_PARTITION_DIVERGED ||
	    !remote_cut_keeps_objects(remote, r->truncate_offset))
		return CLI_OK;
	cut.offset = r->truncate_offset;
	if ((code = open_clusters(m, c)) ||
	    (code = remote_cut_lower_offset(&c->here, &c->there, t->image->name, remote, &cut)))
		return code;
	t->reports[p] = lowered = memcpy(arena_must(&m->cli->mem, sizeof(*r)), r, sizeof(*r));
	lowered->truncate_offset = cut.offset;
	remote_cut_print_warnings(m->cli, NULL, &cut, t->name, p);
	return CLI_OK;
}

static int lower_truncations(struct mirror_state *m)
{
	struct cluster_pair clusters = { 0 };
	int code = CLI_OK;

	for (struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; !code && p < t->image->n_partitions; p++)
			code = lower_truncation(m, &clusters, t, p);
	source_cluster_close(&clusters.source);
	return code;
}

/* Prints the stopped partitions, and returns the number of those that no order can help. */
static int32_t plan_repairs(const struct mirror_state *m, Weir__AlterMirrorTopics *orders)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT }, { "STATE", "state", OUT_LEFT },
		{ "FROM", "from", OUT_RIGHT },          { "TO", "to", OUT_RIGHT },
		{ "RECORDS", "records", OUT_RIGHT },    { "EFFECT", "effect", OUT_LEFT },
	};
	struct trash_promise trash = trash_promise_begin(m);
	int32_t n_left = 0;
	struct out o;

	out_begin(&o, m->cli, "MirrorResumeList", columns, ARRAY_LEN(columns));
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++) {
		int32_t n_stopped = mirrored_topic_sum_lag(t).n_stopped;
		Weir__MirrorTopicOrder *order;

		if (n_stopped == 0 || t->state >= TOPIC_STATE(PROMOTED))
			continue;
		order = mirror_orders_add_topic(m->cli, orders, t->name, n_stopped);
		for (int32_t p = 0; p < t->image->n_partitions; p++)
			if (mirror_report_is_stopped(t->reports[p]))
				add_repair(&o, order, t, t->reports[p], &trash);
		n_left += n_stopped - (int32_t)order->n_partitions;
		orders->n_topics -= order->n_partitions == 0;
	}
	if (o.n_cells == 0 && out_is_for_people(m->cli))
		out_drop(&o);
	else
		out_end(&o);
	trash_promise_warn(&trash, "this cluster");
	return n_left;
}

/* An order truncates unconditionally, so it is sent only if no other order, and no election, has
 * changed its partition while the operator was deciding. */
static int check_unchanged(const struct mirror_state *m, const Weir__AlterMirrorTopics *orders)
{
	struct view now;
	int code = view_load_complete(m->cli, &now);

	if (code)
		return code;
	for (size_t i = 0; !code && i < orders->n_topics; i++) {
		const Weir__MirrorTopicOrder *order = orders->topics[i];
		const struct image_topic *was =
			image_topic_named(m->view.image, str_of(order->name));
		const struct image_topic *is = image_topic_by_id(now.image, was->id);

		for (size_t k = 0; !code && k < order->n_partitions; k++) {
			int32_t p = order->partitions[k]->partition;

			if (!is || image_partition(is, p)->leader_epoch !=
					   image_partition(was, p)->leader_epoch)
				code = cli_fail(
					m->cli, CLI_UNSAFE,
					"%s-%d has changed meanwhile: run the command again",
					order->name, p);
		}
	}
	view_fini(&now);
	return code;
}

static int check_remote_logs(const struct mirror_state *m, const Weir__AlterMirrorTopics *orders)
{
	int code = CLI_OK;

	for (size_t i = 0; i < orders->n_topics; i++) {
		const Weir__MirrorTopicOrder *order = orders->topics[i];
		const struct image_topic *t = image_topic_named(m->view.image, str_of(order->name));

		for (size_t k = 0; k < order->n_partitions; k++) {
			const Weir__MirrorPartitionOrder *p = order->partitions[k];

			if (p->has_truncate_offset &&
			    trash_promise_check_remote(m->cli, NULL, m->view.image, t, p->partition,
						       p->truncate_offset))
				code = CLI_UNSAFE;
		}
	}
	return code;
}

static int send_repairs(const struct mirror_state *m, Weir__AlterMirrorTopics *orders)
{
	int code;

	fflush(stdout);
	if ((code = check_remote_logs(m, orders)))
		return code;
	if (orders->n_topics == 0 || cli_switch(m->cli, "dry-run"))
		return CLI_OK;
	if ((code = confirm(m->cli, "resume the stopped partitions of mirror", m->name, NULL)) ||
	    (code = check_unchanged(m, orders)))
		return code;
	return mirror_send_orders(m->cli, orders, "resume");
}

/* Says "resumed" only after the check.  `n_left` partitions are known to stay stopped. */
static void report_resume(const struct mirror_state *m, int32_t n_left)
{
	struct cli *cli = m->cli;
	bool stays_paused = cli->n_args > 1 && m->record->is_paused;
	bool is_dry_run = cli_switch(cli, "dry-run");
	int32_t n_idle = n_left;

	if (n_left == 0 && !stays_paused && !is_dry_run && !cli_switch(cli, "no-wait"))
		n_idle = resume_wait_for_copying(m);
	if (out_is_for_people(cli) && n_idle == 0)
		print_sentences(m, "resumed");
	else if (out_is_for_people(cli) && !is_dry_run)
		printf("mirror %s: %d partition%s not copying\n", m->name, n_idle,
		       n_idle == 1 ? " is" : "s are");
	fflush(stdout);
	if (stays_paused)
		fprintf(stderr, "note: the whole mirror is paused; run: weir mirror resume %s\n",
			m->name);
}

/* The pause ends first, so that the other partitions do not wait for the operator's decision. */
static int resume_mirror(struct mirror_state *m)
{
	struct cli *cli = m->cli;
	Weir__AlterMirrorTopics *orders =
		mirror_orders_new(cli, m->name, ORDER(RESUME), m->n_topics);
	int32_t n_left;
	int code;

	mirror_state_read_reports(m);
	if ((code = mirror_send_orders(cli, mirror_orders_from_args(cli, ORDER(RESUME)),
				       "resume")) ||
	    (code = lower_truncations(m)))
		return code;
	n_left = plan_repairs(m, orders);
	if ((code = send_repairs(m, orders)))
		return code;
	report_resume(m, n_left);
	if (n_left == 0)
		return cli_switch(cli, "dry-run") ? mirror_state_require_reports(m) : CLI_OK;
	return cli_fail(cli, CLI_PARTLY, "%d partition%s stopped; see: weir mirror describe %s",
			n_left, n_left == 1 ? " stays" : "s stay", m->name);
}

int cmd_mirror_resume(struct cli *cli)
{
	return run_with_mirror(cli, resume_mirror);
}
