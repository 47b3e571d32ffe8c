/* reverse_plan.c - see reverse_plan.h. */
#include "controller/cli/mirror/reverse_plan.h"

#include "controller/cli/base/out.h"
#include "controller/cli/mirror/remote_cut.h"
#include "controller/cli/mirror/trash_promise.h"

#include <inttypes.h>
#include <stdio.h>

#define EPOCH_ROUNDS_MAX 1000
#define RETRY_MS 500

/* ---- topics ---------------------------------------------------------------------------------- */

static bool has_copied_from(const struct image_topic *copy, const struct image_topic *source)
{
	return copy->mirror && uuid_eq(copy->mirror->source_topic_id, source->id);
}

bool reversed_topic_is_sealed(const struct reversed_topic *t)
{
	return t->there && t->there->mirror && t->there->mirror->state == TOPIC_STATE(SEALED);
}

static int refuse_direction(const struct reverse_plan *plan, const char *topic, const char *why)
{
	return cli_fail(plan->cli, CLI_UNSAFE,
			"%s %s: run weir mirror reverse %s at the other cluster", topic, why,
			plan->here->name);
}

static int choose_step(const struct reverse_plan *plan, struct reversed_topic *t)
{
	const struct image_topic *here = t->here->image;
	const struct image_topic *there = image_topic_named(plan->there->view.image, here->name);
	bool is_switched = mirrored_topic_is_switched(t->here);

	t->step = REVERSE_SKIP;
	if (t->here->state == TOPIC_STATE(SEALED))
		return refuse_direction(plan, t->here->name, "is sealed by a reversal in progress");
	if (t->here->state == TOPIC_STATE(FAILING_OVER))
		return cli_fail(plan->cli, CLI_UNSAFE,
				"the failover of %s is not over: wait for it with weir mirror "
				"failover %s",
				t->here->name, plan->here->name);
	if (!there || t->here->state == TOPIC_STATE(DETACHED))
		return CLI_OK;
	if (is_switched && has_copied_from(there, here) && mirror_topic_is_read_only(there)) {
		t->there = there;
		t->step = REVERSE_DONE;
		return CLI_OK;
	}
	if (!has_copied_from(here, there))
		return CLI_OK;
	if (is_switched && has_copied_from(there, here) &&
	    there->mirror->since_ms > here->mirror->since_ms)
		return refuse_direction(
			plan, t->here->name,
			"was last switched to the other cluster, which has the newer "
			"records");
	if (is_switched && there->n_partitions > here->n_partitions)
		return cli_fail(plan->cli, CLI_UNSAFE,
				"%s has more partitions at the source: first run weir topics alter "
				"%s -p %d",
				t->here->name, t->here->name, there->n_partitions);
	t->there = there;
	t->step = is_switched ? REVERSE_REJOIN : REVERSE_PROMOTE;
	return CLI_OK;
}

/* The opposite mirror has the same name, and must not replace one that serves another purpose. */
static int check_opposite_mirror(const struct reverse_plan *plan)
{
	const Weir__MirrorRecord *ours = plan->here->record, *theirs = plan->there->record;

	if (!theirs || (str_eq(str_of(theirs->source_cluster_id),
			       str_of(plan->here->view.controller->cluster_id)) &&
			(theirs->is_ended || reverse_plan_count(plan, REVERSE_DONE) > 0 ||
			 str_eq(str_of(theirs->topics), str_of(ours->topics)))))
		return CLI_OK;
	return cli_fail(
		plan->cli, CLI_UNSAFE,
		"the source has a mirror %s of its own, with another source or other topics: "
		"delete that one first",
		ours->name);
}

int reverse_plan_make(struct reverse_plan *plan, const struct mirror_state *here,
		      const struct mirror_state *there, struct map *shown_warnings)
{
	int code = CLI_OK;

	*plan = (struct reverse_plan){ here->cli, shown_warnings, here, there,
				       .n_topics = here->n_topics };
	plan->topics =
		arena_must(&plan->cli->mem, sizeof(*plan->topics) * (size_t)plan->n_topics + 1);
	for (int i = 0; !code && i < plan->n_topics; i++) {
		plan->topics[i].here = &here->topics[i];
		code = choose_step(plan, &plan->topics[i]);
	}
	return code ? code : check_opposite_mirror(plan);
}

int reverse_plan_count(const struct reverse_plan *plan, enum reverse_step step)
{
	int n = 0;

	for (int i = 0; i < plan->n_topics; i++)
		n += plan->topics[i].step == step;
	return n;
}

/* ---- logs ------------------------------------------------------------------------------------ */

struct compared_side {
	struct cluster_probe probe;
	struct probed_partitions all;
	const struct probed_partition *partition;
};

/* As a follower finds where to truncate (KIP-279): the end of the last epoch that both logs have.
 * Returns 0 if they have none, and -1 if a leader does not respond. */
static int64_t find_common_end(struct compared_side *here, struct compared_side *there,
			       int32_t epoch, int64_t limit)
{
	for (int i = 0; i < EPOCH_ROUNDS_MAX && limit > 0; i++) {
		struct epoch_end ours, theirs;

		if (!cluster_probe_find_epoch_end(&here->probe, here->partition, epoch, &ours))
			return -1;
		if (ours.epoch < 0)
			return 0;
		if (!cluster_probe_find_epoch_end(&there->probe, there->partition, ours.epoch,
						  &theirs))
			return -1;
		if (theirs.epoch < 0)
			return 0;
		limit = i64_min(limit, i64_min(ours.end, theirs.end));
		if (theirs.epoch == ours.epoch)
			return limit;
		epoch = theirs.epoch;
	}
	return 0;
}

static bool may_be_rewritten(const struct image_partition *p)
{
	return p->cuts.n > 0 || p->loss_epoch > 0 || p->unverified_epoch > 0;
}

static bool compare_partition(const struct reverse_plan *plan, struct reversed_topic *t, int32_t p,
			      struct compared_side *here, struct compared_side *there)
{
	const struct image_partition *ours = image_partition(t->here->image, p);
	const struct image_partition *theirs = image_partition(t->there, p);
	struct reversed_partition *to = &t->partitions[p];
	int64_t copied_end = ours->mirroring.copied_end, start;
	/* A promotion has compared the logs.  A failover has not, and its abort markers lie below
	 * copied_end. */
	bool is_copy_equal = t->here->state == TOPIC_STATE(PROMOTED) && !may_be_rewritten(ours) &&
			     !may_be_rewritten(theirs);

	here->partition = cluster_probe_find_partition(here->all, t->there->name, p);
	there->partition = cluster_probe_find_partition(there->all, t->there->name, p);
	if (!here->partition || !there->partition || there->partition->end < 0)
		return false;
	to->source_end = there->partition->end;
	to->common_end = i64_min(copied_end, to->source_end);
	if (is_copy_equal && to->source_end == copied_end)
		return true;
	to->common_end = find_common_end(
		here, there, i32_min(ours->leader_epoch, theirs->leader_epoch), to->common_end);
	if (to->common_end < 0 ||
	    !cluster_probe_find_offset(&here->probe, here->partition, LIST_EARLIEST,
				       &to->own_start) ||
	    !cluster_probe_find_offset(&there->probe, there->partition, LIST_EARLIEST, &start))
		return false;
	/* A log reports its start as the end of every epoch that it has deleted, so the logs may
	 * differ anywhere below.  The start is read last, because it may advance. */
	to->is_unverified =
		!is_copy_equal && start < to->common_end && to->common_end <= to->own_start;
	if (to->common_end == to->source_end && !to->is_unverified)
		return true;
	/* Compaction may have removed values there that only the records set aside had replaced. */
	if (to->is_unverified || to->common_end <= start ||
	    view_topic_conf(&plan->there->view, t->there).is_compacted)
		to->common_end = 0;
	to->set_aside = to->source_end - i64_max(to->common_end, start);
	return true;
}

static int open_side(const struct reverse_plan *plan, struct compared_side *side,
		     const struct mirror_state *m)
{
	struct str *names =
		arena_must(&plan->cli->mem, sizeof(*names) * (size_t)plan->n_topics + 1);
	int n = 0, code = cluster_probe_open(&side->probe, m->cli, m->view.controller->cluster_id);

	if (code)
		return cli_fail(plan->cli, (enum cli_exit)code, "compare the logs: %s",
				side->probe.problem);
	for (int i = 0; i < plan->n_topics; i++)
		if (plan->topics[i].step == REVERSE_REJOIN)
			names[n++] = plan->topics[i].there->name;
	side->all = cluster_probe_select(&side->probe, names, n);
	return CLI_OK;
}

/* Returns the first partition whose leaders did not both respond, or NULL. */
static const char *compare_topics(struct reverse_plan *plan, struct compared_side *here,
				  struct compared_side *there)
{
	plan->set_aside = 0;
	cluster_probe_read_ends(&there->probe, there->all);
	for (struct reversed_topic *t = plan->topics; t < plan->topics + plan->n_topics; t++) {
		if (t->step != REVERSE_REJOIN)
			continue;
		t->partitions = arena_must(&plan->cli->mem,
					   sizeof(*t->partitions) * (size_t)t->there->n_partitions);
		for (int32_t p = 0; p < t->there->n_partitions; p++) {
			if (!compare_partition(plan, t, p, here, there))
				return arena_printf(&plan->cli->mem, "%s-%d", t->here->name, p).at;
			plan->set_aside += t->partitions[p].set_aside;
		}
	}
	return NULL;
}

static int lower_truncation(struct reverse_plan *plan, struct reversed_topic *t, int32_t p,
			    struct compared_side *here, struct compared_side *there)
{
	const struct remote_log *remote = remote_log_find(plan->there->view.image, t->there->id, p);
	struct reversed_partition *at = &t->partitions[p];
	struct remote_cut cut = { .offset = at->common_end };
	int64_t n_more;
	int code;

	if (at->set_aside == 0 || !remote_cut_keeps_objects(remote, cut.offset))
		return CLI_OK;
	if ((code = remote_cut_lower_offset(&there->probe, &here->probe, t->there->name, remote,
					    &cut)))
		return code;
	remote_cut_print_warnings(plan->cli, plan->shown_warnings, &cut, t->here->name, p);
	n_more = at->common_end - i64_max(cut.offset, remote->start);
	at->common_end = cut.offset;
	at->set_aside += n_more;
	plan->set_aside += n_more;
	return CLI_OK;
}

/* A refusal names every partition, because --accept-loss covers them all. */
static int plan_remote_cuts(struct reverse_plan *plan, struct compared_side *here,
			    struct compared_side *there)
{
	int refusal = CLI_OK, code;

	for (struct reversed_topic *t = plan->topics; t < plan->topics + plan->n_topics; t++)
		for (int32_t p = 0; t->partitions && p < t->there->n_partitions; p++) {
			if ((code = lower_truncation(plan, t, p, here, there)))
				return code;
			if (trash_promise_check_remote(plan->cli, plan->shown_warnings,
						       plan->there->view.image, t->there, p,
						       t->partitions[p].common_end))
				refusal = CLI_UNSAFE;
		}
	return refusal;
}

/* A source that has just come back may still be electing its leaders. */
int reverse_plan_compare_logs(struct reverse_plan *plan)
{
	int64_t deadline_ms = cli_now_ms() + plan->cli->timeout_ms;

	for (;; cli_sleep_ms(RETRY_MS)) {
		struct compared_side here, there;
		const char *silent;
		int code;

		if ((code = open_side(plan, &here, plan->here)) ||
		    (code = open_side(plan, &there, plan->there)))
			return code;
		if (!(silent = compare_topics(plan, &here, &there)))
			return plan_remote_cuts(plan, &here, &there);
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(plan->cli, CLI_UNREACHABLE,
					"compare the logs of %s: one of its two leaders or object "
					"stores does not respond; see weir cluster health at both "
					"clusters",
					silent);
	}
}

/* ---- output ---------------------------------------------------------------------------------- */

static void add_topic_rows(struct out *o, const struct reversed_topic *t)
{
	static const char *const steps[] = { "promote", "rejoin", "reversed", "skip" };

	for (int32_t p = 0; p < (t->there ? t->there : t->here->image)->n_partitions; p++) {
		struct reversed_partition at =
			t->partitions ? t->partitions[p]
				      : (struct reversed_partition){ -1, -1, -1, 0, false };

		out_str(o, arena_printf(&o->cli->mem, "%s-%d", t->here->name, p));
		out_z(o, steps[t->step]);
		out_known(o, at.common_end);
		out_known(o, at.source_end);
		o->color = at.set_aside > 0 ? OUT_RED : OUT_PLAIN;
		out_known(o, at.set_aside);
	}
}

static void warn_of_unverified(const struct reversed_topic *t)
{
	for (int32_t p = 0; t->partitions && p < t->there->n_partitions; p++)
		if (t->partitions[p].is_unverified)
			fprintf(stderr,
				"warning: all of the source's %s-%d is set aside: the logs cannot "
				"be compared, because this cluster has deleted the records that "
				"it copied\n",
				t->here->name, p);
}

void reverse_plan_print(const struct reverse_plan *plan)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "STEP", "step", OUT_LEFT },
		{ "KEPT BELOW", "common_end", OUT_RIGHT },
		{ "SOURCE END", "source_end", OUT_RIGHT },
		{ "SET ASIDE", "set_aside", OUT_RIGHT },
	};
	struct trash_promise trash = trash_promise_begin(plan->there);
	bool has_remote = false;
	struct out o;

	for (const struct reversed_topic *t = plan->topics; t < plan->topics + plan->n_topics; t++)
		for (int32_t p = 0; t->partitions && p < t->there->n_partitions; p++) {
			if (t->partitions[p].set_aside > 0)
				(void)trash_promise_add(&trash, t->there, p);
			has_remote |= trash_promise_shortens_remote(
				plan->there->view.image, t->there, p, t->partitions[p].common_end);
		}
	out_begin(&o, plan->cli, "MirrorReverseList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < plan->n_topics; i++)
		add_topic_rows(&o, &plan->topics[i]);
	out_end(&o);
	if (plan->set_aside > 0 && out_is_for_people(plan->cli))
		printf("Set aside: %" PRId64 " offsets of the source%s. A "
		       "compacted partition that differs is copied anew.\n",
		       plan->set_aside,
		       trash.keep_ms > 0 && !has_remote ? ", which go to its trash" : "");
	fflush(stdout);
	for (int i = 0; i < plan->n_topics; i++)
		warn_of_unverified(&plan->topics[i]);
	trash_promise_warn(&trash, "the source");
}
