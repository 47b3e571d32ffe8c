/* cmd_mirror_reverse.c - weir mirror reverse: the source and the copy swap their roles.
 *
 *   1. This cluster's mirror ends, so that its set of topics is fixed.
 *   2. The source seals the topics, and their logs settle.
 *   3. This cluster promotes those that are still copies.
 *   4. The source gets the opposite mirror, and the topics rejoin as its copies.
 *
 * A topic becomes writable here only while it is sealed there, and a seal is lifted only for a
 * topic that is read-only here.  Every step may be repeated. */
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/apache_kafka.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/mirror_preview.h"
#include "controller/cli/mirror/reverse_plan.h"
#include "controller/cli/mirror/source_cluster.h"
#include "controller/cli/mirror/switch_wait.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

#define SETTLE_POLL_MS 200
#define SETTLE_NOTE_MS 2000

struct reversal {
	struct cli *cli;
	int64_t timeout_ms;
	struct mirror_state here, there;
	struct source_cluster source;
	struct source_cluster back; /* this cluster, as the opposite mirror will read it */
	struct cluster_probe probe; /* of the source, when the command began */
	struct reverse_plan plan;
	struct map shown_cautions;
};

static int load_source(struct reversal *r)
{
	int code;

	mirror_state_free(&r->there);
	r->there = (struct mirror_state){ .cli = &r->source.cli };
	if (!(code = view_load_for_change(r->there.cli, &r->there.view)))
		mirror_state_select(&r->there, r->cli->args[0]);
	return code;
}

static int refresh_plan(struct reversal *r)
{
	int code;

	if ((code = mirror_state_reload(&r->here)) ||
	    (code = mirror_state_require_record(&r->here)) || (code = load_source(r)))
		return code;
	return reverse_plan_make(&r->plan, &r->here, &r->there, &r->shown_cautions);
}

static int open_source(struct reversal *r)
{
	int code = source_cluster_open_by_flags(r->cli, r->here.record, &r->source);

	if (code)
		return code;
	if ((code = cluster_probe_open(&r->probe, &r->source.cli,
				       r->here.record->source_cluster_id)))
		return cli_fail(r->cli, (enum cli_exit)code,
				"a reversal needs the source of mirror %s: %s", r->here.name,
				r->probe.problem);
	if (apache_kafka_detect(&r->source.cli, r->probe.at, cli_now_ms() + r->cli->timeout_ms))
		return cli_fail(
			r->cli, CLI_FAILED,
			"the source of mirror %s is not Weir, so it cannot become a copy. The "
			"manual's page \"Moving from Kafka\" has the way back, with "
			"MirrorMaker 2",
			r->here.name);
	return CLI_OK;
}

/* A request with the topics that `is_wanted` chooses; it is not sent if there are none. */
static int send_to_topics(struct reversal *r, struct cli *to, Weir__AlterMirrorTopics *orders,
			  bool (*is_wanted)(const struct reversed_topic *), const char *verb)
{
	for (int i = 0; i < r->plan.n_topics; i++)
		if (is_wanted(&r->plan.topics[i]))
			mirror_orders_add_topic(r->cli, orders, r->plan.topics[i].here->name, 0);
	return orders->n_topics > 0 ? mirror_send_orders(to, orders, verb) : CLI_OK;
}

static Weir__AlterMirrorTopics *make_orders(struct reversal *r, Weir__AlterMirrorTopics__Action a,
					    bool validate_only)
{
	Weir__AlterMirrorTopics *orders =
		mirror_orders_new(r->cli, r->cli->args[0], a, r->plan.n_topics);

	orders->validate_only = validate_only;
	orders->has_timeout_ms = true;
	orders->timeout_ms = r->timeout_ms;
	return orders;
}

static int set_ended(struct reversal *r, bool is_ended)
{
	Weir__MirrorRecord change = WEIR__MIRROR_RECORD__INIT;

	change.name = mirror_text(r->cli->args[0]);
	change.has_is_ended = true;
	change.is_ended = is_ended;
	return mirror_send_record(r->cli, WEIR__ALTER_MIRROR__ACTION__UPDATE, &change, false,
				  "reverse the mirror");
}

/* ---- the steps ------------------------------------------------------------------------------- */

static bool needs_seal(const struct reversed_topic *t)
{
	return t->step == REVERSE_PROMOTE || t->step == REVERSE_REJOIN;
}

static bool needs_promotion(const struct reversed_topic *t)
{
	return t->step == REVERSE_PROMOTE;
}

static const char *explain_unsettled(const mirror_report *r)
{
	if (!r)
		return "has no leader that responds";
	if (r->n_transactions > 0)
		return "has an open transaction: wait for its timeout, or use weir txn abort there";
	return "has records that are not yet replicated, or too few replicas in sync";
}

/* Returns the first sealed partition that may still grow, or NULL. */
static const char *find_unsettled(const struct mirror_state *there)
{
	for (const struct mirrored_topic *t = there->topics; t < there->topics + there->n_topics;
	     t++)
		for (int32_t p = 0; t->state == TOPIC_STATE(SEALED) && p < t->image->n_partitions;
		     p++) {
			const mirror_report *r = t->reports[p];

			if (!r || !r->is_settled ||
			    r->leader_epoch < image_partition(t->image, p)->leader_epoch)
				return arena_printf(&there->cli->mem, "%s-%d %s", t->name, p,
						    explain_unsettled(r))
					.at;
		}
	return NULL;
}

static int wait_until_settled(struct reversal *r)
{
	struct arena_mark mark = arena_mark(&r->source.cli.mem);
	int64_t began_ms = cli_now_ms();

	for (bool is_told = false;; arena_release(&r->source.cli.mem, mark)) {
		int code = load_source(r);
		const char *obstacle;

		if (code)
			return code;
		mirror_state_read_reports(&r->there);
		if (!(obstacle = find_unsettled(&r->there)))
			return CLI_OK;
		if (cli_now_ms() - began_ms > r->timeout_ms)
			return cli_fail(r->cli, CLI_UNSAFE, "at the source, %s", obstacle);
		if (!is_told && cli_now_ms() - began_ms > SETTLE_NOTE_MS) {
			fprintf(stderr, "waiting: at the source, %s\n", obstacle);
			is_told = true;
		}
		cli_sleep_ms(SETTLE_POLL_MS);
	}
}

static int seal_source(struct reversal *r)
{
	int code;

	if ((code = send_to_topics(r, &r->source.cli, make_orders(r, ORDER(SEAL), false),
				   needs_seal, "seal the source of")) ||
	    (code = wait_until_settled(r)) || (code = refresh_plan(r)))
		return code;
	for (const struct reversed_topic *t = r->plan.topics; t < r->plan.topics + r->plan.n_topics;
	     t++)
		if (needs_seal(t) && !reversed_topic_is_sealed(t))
			return cli_fail(r->cli, CLI_UNSAFE,
					"%s is not sealed at the source any more", t->here->name);
	return CLI_OK;
}

static int promote_copies(struct reversal *r)
{
	int code;

	if (reverse_plan_count(&r->plan, REVERSE_PROMOTE) == 0)
		return CLI_OK;
	if ((code = send_to_topics(r, r->cli, make_orders(r, ORDER(PROMOTE), false),
				   needs_promotion, "promote")) ||
	    (code = switch_wait(&r->here, r->timeout_ms, &r->shown_cautions)) ||
	    (code = refresh_plan(r)))
		return code;
	for (const struct reversed_topic *t = r->plan.topics; t < r->plan.topics + r->plan.n_topics;
	     t++)
		if (needs_promotion(t))
			return cli_fail(r->cli, CLI_UNSAFE, "%s was not promoted: %s",
					t->here->name,
					t->here->image->mirror->reason.n > 0
						? cli_z(r->cli, t->here->image->mirror->reason)
						: "see weir mirror describe");
	return seal_source(r); /* in case a seal was lifted meanwhile */
}

/* The addresses at which `reader` reaches the brokers in service. */
static const char *list_brokers(struct cli *reader, const struct image *image)
{
	const char *all = "";

	for (int32_t i = 0; i < image->n_brokers; i++) {
		struct addr at = cluster_find_address(reader, image->brokers[i]->id);
		bool is_ipv6 = strchr(at.host, ':') != NULL;

		if (!image->brokers[i]->is_fenced && at.port > 0)
			all = arena_printf(&reader->mem, "%s%s%s%s%s:%d", all, *all ? "," : "",
					   is_ipv6 ? "[" : "", at.host, is_ipv6 ? "]" : "", at.port)
				      .at;
	}
	return all;
}

static int probe_way_back(struct reversal *r, const char *bootstrap, struct cluster_probe *probe)
{
	int code = source_cluster_set_bootstrap(&r->back, bootstrap);

	return code ? code
		    : cluster_probe_open(probe, &r->back.cli, r->here.view.controller->cluster_id);
}

/* An operator's machine may not reach an address that is meant for the other site. */
static int open_way_back(struct reversal *r)
{
	const char *given = cli_flag(r->cli, "reverse-from");
	const char *path = cli_flag(r->cli, "reverse-config");
	const struct view *here = &r->here.view;
	struct cluster_probe probe = { .problem = "" };
	int code;

	if (!path && (r->cli->tls || r->cli->authn))
		return cli_fail(r->cli, CLI_USAGE,
				"the other cluster needs credentials to read this one: add "
				"--reverse-config FILE");
	if ((code = source_cluster_open(r->cli, path, &r->back)))
		return code;
	/* The operator's listener may be a local one, so it is the second choice. */
	if (!given)
		cluster_set_image(&r->back.cli, here->image);
	code = probe_way_back(r, given ? given : list_brokers(&r->back.cli, here->image), &probe);
	if (code == CLI_UNREACHABLE && !given)
		code = probe_way_back(r, list_brokers(r->cli, here->image), &probe);
	if (code == CLI_USAGE)
		return code;
	if (code && (code != CLI_UNREACHABLE || !given))
		return cli_fail(
			r->cli, (enum cli_exit)code,
			"the other cluster could not read this one: %s; see --reverse-from and "
			"--reverse-config",
			probe.problem);
	if (code)
		fprintf(stderr, "warning: --reverse-from is unchecked: %s\n",
			text_of_user(r->cli, probe.problem));
	return CLI_OK;
}

static char *copy_pattern(char *pattern)
{
	return pattern ? pattern : mirror_text("");
}

static int write_opposite_mirror(struct reversal *r, bool validate_only)
{
	const Weir__MirrorRecord *ours = r->here.record;
	Weir__MirrorRecord m = WEIR__MIRROR_RECORD__INIT;
	const char *security;
	int code = source_cluster_pack_options(&r->back, &m.source_options, &security);

	if (code)
		return code;
	m.name = ours->name;
	mirror_set_addresses(r->cli, &m, r->back.bootstrap);
	m.source_cluster_id = r->here.view.controller->cluster_id;
	m.security = mirror_text(security);
	m.topics = copy_pattern(ours->topics);
	m.excluded_topics = copy_pattern(ours->excluded_topics);
	m.groups = copy_pattern(ours->groups);
	m.copies_acls = ours->copies_acls;
	m.copies_quotas = ours->copies_quotas;
	m.follows_deletions = ours->follows_deletions;
	m.bytes_per_second = ours->bytes_per_second;
	m.has_source_options = m.has_copies_acls = m.has_copies_quotas = true;
	m.has_follows_deletions = m.has_bytes_per_second = m.has_is_ended = m.has_is_paused = true;
	return mirror_send_record(&r->source.cli,
				  r->there.record ? WEIR__ALTER_MIRROR__ACTION__UPDATE
						  : WEIR__ALTER_MIRROR__ACTION__CREATE,
				  &m, validate_only, "create the opposite mirror at the source");
}

/* A replica that is away may have records beyond its leader's end.  Leader epochs do not show them
 * if the copy continues with a gap, as it may after compaction or a trim. */
static bool needs_truncation(const struct reversed_topic *t, int32_t p)
{
	const struct image_partition *there = image_partition(t->there, p);

	return t->partitions[p].common_end < t->partitions[p].source_end ||
	       there->isr.n < there->replicas.n;
}

static int rejoin_source(struct reversal *r)
{
	Weir__AlterMirrorTopics *orders = make_orders(r, ORDER(REJOIN), false);
	int code = write_opposite_mirror(r, false);

	for (const struct reversed_topic *t = r->plan.topics; t < r->plan.topics + r->plan.n_topics;
	     t++) {
		Weir__MirrorTopicOrder *order;

		if (t->step != REVERSE_REJOIN)
			continue;
		order = mirror_orders_add_topic(r->cli, orders, t->here->name,
						t->there->n_partitions);
		order->has_source_topic_id = true;
		order->source_topic_id =
			(ProtobufCBinaryData){ sizeof(struct uuid),
					       (uint8_t *)(uintptr_t)&t->here->image->id };
		for (int32_t p = 0; p < t->there->n_partitions; p++) {
			Weir__MirrorPartitionOrder *truncation;

			if (!needs_truncation(t, p))
				continue;
			truncation = mirror_orders_add_partition(r->cli, order, p);
			truncation->has_truncate_offset = true;
			truncation->truncate_offset = t->partitions[p].common_end;
			truncation->has_source_start = true;
			truncation->source_start = t->partitions[p].own_start;
		}
	}
	return code || orders->n_topics == 0
		       ? code
		       : mirror_send_orders(&r->source.cli, orders, "rejoin the source of");
}

/* ---- the reversal ---------------------------------------------------------------------------- */

static void warn_of_omissions(struct reversal *r)
{
	struct mirror_preview preview;

	for (int i = 0; i < r->plan.n_topics; i++)
		if (r->plan.topics[i].step == REVERSE_SKIP)
			fprintf(stderr,
				"warning: %s is skipped: the source no longer has the topic "
				"that was copied\n",
				r->plan.topics[i].here->name);
	mirror_preview_make(&preview, r->cli, r->here.record, r->here.view.image, &r->probe);
	for (int32_t i = 0; i < preview.n_topics; i++)
		if (!image_topic_named(r->here.view.image, preview.topics[i].name))
			fprintf(stderr,
				"warning: %s has no copy here, and stays writable at the source\n",
				text_of_user_str(r->cli, preview.topics[i].name));
}

/* Everything that can be refused is tried before the first change. */
static int check_reversal(struct reversal *r)
{
	int code;

	mirror_state_read_reports(&r->here);
	switch_print_cautions(&r->here, &r->shown_cautions);
	switch_warn_of_store_problems(&r->here);
	if ((code = switch_check_not_stopped(&r->here)) || (code = open_way_back(r)) ||
	    (code = send_to_topics(r, r->cli, make_orders(r, ORDER(PROMOTE), true), needs_promotion,
				   "promote")) ||
	    (code = send_to_topics(r, &r->source.cli, make_orders(r, ORDER(SEAL), true), needs_seal,
				   "seal the source of")) ||
	    (code = write_opposite_mirror(r, true)))
		return code;
	warn_of_omissions(r);
	return reverse_plan_compare_logs(&r->plan);
}

static int ask_operator(struct reversal *r, const char *what)
{
	if (cli_switch(r->cli, "yes"))
		return CLI_OK;
	if (out_is_for_people(r->cli))
		reverse_plan_print(&r->plan);
	return confirm(r->cli, what, r->cli->args[0],
		       r->plan.set_aside > 0 ? NULL : "weir mirror reverse at the other cluster");
}

/* A topic that is skipped without a warning could stay writable in both clusters. */
static int confirm_reversal(struct reversal *r)
{
	int n_skipped = reverse_plan_count(&r->plan, REVERSE_SKIP);
	int code = ask_operator(r, "reverse mirror");

	if (code || cli_switch(r->cli, "yes") || (code = refresh_plan(r)))
		return code;
	if (reverse_plan_count(&r->plan, REVERSE_SKIP) > n_skipped)
		return recheck_refuse(r->cli, "a topic was deleted at the source");
	return CLI_OK;
}

/* The source takes writes until it is sealed, so more may be set aside than was shown. */
static int carry_out(struct reversal *r, int64_t shown)
{
	int code;

	if ((code = set_ended(r, true)) || (code = refresh_plan(r)) || (code = seal_source(r)) ||
	    (code = promote_copies(r)) || (code = reverse_plan_compare_logs(&r->plan)) ||
	    (r->plan.set_aside > shown &&
	     (code = ask_operator(r, "set aside more records than were shown, in mirror"))))
		return code;
	return rejoin_source(r);
}

static int reverse_mirror(struct reversal *r)
{
	const char *name = r->cli->args[0];
	bool is_dry = cli_switch(r->cli, "dry-run");
	int code;

	if (reverse_plan_count(&r->plan, REVERSE_SKIP) == r->plan.n_topics)
		return cli_fail(r->cli, CLI_FAILED,
				"mirror %s has no topic that the source has too; an undeleted "
				"topic is no longer part of its mirror",
				name);
	if (reverse_plan_count(&r->plan, REVERSE_PROMOTE) +
		    reverse_plan_count(&r->plan, REVERSE_REJOIN) >
	    0) {
		int64_t shown;

		if ((code = check_reversal(r)))
			return code;
		shown = r->plan.set_aside;
		if ((code = is_dry ? mirror_state_require_reports(&r->here) : confirm_reversal(r)))
			return code;
		if (!is_dry && (code = carry_out(r, shown)))
			return cli_fail(
				r->cli, (enum cli_exit)code,
				"the reversal is not over, and the source may be sealed: run this "
				"command again, or, while the copies are read-only, with --undo");
	}
	reverse_plan_print(&r->plan);
	if (out_is_for_people(r->cli) && is_dry)
		puts("Nothing was changed.");
	else if (out_is_for_people(r->cli))
		printf("mirror %s reversed: clients write to this cluster, and the other one "
		       "copies it%s\n",
		       name,
		       reverse_plan_count(&r->plan, REVERSE_SKIP) > 0
			       ? ", except the skipped topics"
			       : "");
	return CLI_OK;
}

/* ---- --undo ---------------------------------------------------------------------------------- */

static bool is_being_promoted(const struct reversed_topic *t)
{
	return reversed_topic_is_sealed(t) && mirrored_topic_is_switching(t->here);
}

static bool may_unseal(const struct reversed_topic *t)
{
	return reversed_topic_is_sealed(t) && needs_promotion(t) &&
	       !mirrored_topic_is_switching(t->here);
}

static int undo_reversal(struct reversal *r)
{
	bool is_dry = cli_switch(r->cli, "dry-run");
	Weir__AlterMirrorTopics *unseal;
	int code = send_to_topics(r, r->cli, make_orders(r, ORDER(RESUME), is_dry),
				  is_being_promoted, "cancel the promotion of");

	if (code || (code = refresh_plan(r)))
		return code;
	unseal = make_orders(r, ORDER(UNSEAL), is_dry);
	if ((code = send_to_topics(r, &r->source.cli, unseal, may_unseal,
				   "unseal the source of")) ||
	    (!is_dry && reverse_plan_count(&r->plan, REVERSE_PROMOTE) > 0 &&
	     (code = set_ended(r, false))))
		return code;
	if (!out_is_for_people(r->cli))
		reverse_plan_print(&r->plan);
	else
		printf("%zu topic%s %s at the source\n", unseal->n_topics,
		       unseal->n_topics == 1 ? "" : "s", is_dry ? "would be unsealed" : "unsealed");
	for (const struct reversed_topic *t = r->plan.topics; t < r->plan.topics + r->plan.n_topics;
	     t++)
		if (reversed_topic_is_sealed(t) && t->step == REVERSE_REJOIN)
			code = cli_fail(
				r->cli, unseal->n_topics > 0 ? CLI_PARTLY : CLI_UNSAFE,
				"%s is writable here, so it stays sealed at the source: complete "
				"the reversal, and reverse it there if you must",
				t->here->name);
	return code;
}

int cmd_mirror_reverse(struct cli *cli)
{
	struct reversal r = { .cli = cli };
	int code;

	if (!switch_read_timeout(cli, &r.timeout_ms))
		return CLI_USAGE;
	map_init(&r.shown_cautions, 0);
	if (!(code = mirror_state_load(cli, &r.here)) &&
	    !(code = mirror_state_require_record(&r.here)) && !(code = open_source(&r)) &&
	    !(code = refresh_plan(&r)))
		code = cli_switch(cli, "undo") ? undo_reversal(&r) : reverse_mirror(&r);
	map_fini(&r.shown_cautions);
	mirror_state_free(&r.here);
	mirror_state_free(&r.there);
	source_cluster_close(&r.source);
	source_cluster_close(&r.back);
	return code;
}
