/* topic_users.c - see topic_users.h. */
#include "controller/cli/model/topic_users.h"

#include "common/base/text.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/topic_names.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/listing_check.h"
#include "controller/cli/client/visibility.h"

#include <inttypes.h>
#include <stdio.h>

#define JSON_ITEM_BYTES 100 /* beside its name, of which a byte may become six */

struct reader_of_topic {
	int64_t unread; /* -1: unknown */
	int32_t n_members;
};

static void note_gap(struct topic_users *u, int code, const char *users, const char *reason)
{
	fprintf(stderr, "unknown: there may be more %s: %s\n", users, reason);
	u->code = code;
}

static void load_groups(struct cli *cli, const struct view *v, struct topic_users *u)
{
	struct group_listing all;
	const char **ids;

	group_list(cli, v, &all);
	ids = arena_must(&cli->mem, (size_t)(all.n + 1) * sizeof(*ids));
	for (int i = 0; i < all.n; i++)
		ids[i] = cli_z(cli, all.v[i].said.group_id);
	u->groups = group_load_all(cli, v, ids, all.n, GROUP_OFFSETS);
	for (int i = 0; i < all.n; i++) {
		int code = group_check_loaded(cli, &u->groups[i], true);

		if (code == CLI_OK)
			u->groups[u->n_groups++] = u->groups[i];
		else if (code != CLI_MISSING)
			u->code = code;
	}
	if (all.missing)
		note_gap(u, CLI_UNREACHABLE, "readers", all.missing);
	else if (u->code)
		note_gap(u, u->code, "readers", "not all groups could be read");
	if (cli->unseen & VISIBILITY_CLUSTER)
		note_gap(u, CLI_DENIED, "readers",
			 "ACLs may hide groups; listing all of them needs describe on cluster");
}

void topic_users_load(struct cli *cli, const struct view *v, struct topic_users *u)
{
	struct listing_check check;

	*u = (struct topic_users){ .image = v->image };
	offsets_load(cli, v, cli->args, cli->n_args, &u->offsets);
	load_groups(cli, v, u);
	check = listing_check_begin(cli, v->image, COORDINATOR_OF_TRANSACTION);
	do
		u->txns = txns_describe_all(cli, 0, GROUP_ASK_MS);
	while (listing_check_needs_retry(&check, &u->txns.parts));
	if (check.missing)
		note_gap(u, CLI_UNREACHABLE, "open transactions", check.missing);
	if (v->controller->transactions_hidden_from)
		note_gap(u, CLI_DENIED, "open transactions", "ACLs hide some transactional ids");
}

/* Offsets from `from` to the high watermark; -1: unknown. */
static int64_t count_from(const struct topic_users *u, const struct image_topic *t, int32_t number,
			  int64_t from)
{
	const struct replica_offsets *at = offsets_find_partition(&u->offsets, t, number);

	return !at || at->hw < 0 || at->start < 0 ? -1
						  : i64_max(at->hw - i64_max(at->start, from), 0);
}

static int64_t count_records(const struct topic_users *u, const struct image_topic *t)
{
	int64_t sum = 0;

	for (int32_t p = 0; p < t->n_partitions; p++) {
		int64_t n = count_from(u, t, p, 0);

		if (n < 0)
			return -1;
		sum += n;
	}
	return sum;
}

/* False: the group has neither offsets nor an assignment in the topic.  A partition without a
 * committed offset counts as unread. */
static bool find_reader(const struct topic_users *u, const struct group_look *g,
			const struct image_topic *t, struct reader_of_topic *out)
{
	bool reads = false;

	*out = (struct reader_of_topic){ count_records(u, t), g->said->n_members };
	for (int i = 0; i < g->n; i++) {
		const struct group_partition *p = &g->v[i];

		if (p->topic != t)
			continue;
		reads = true;
		if (out->unread >= 0)
			out->unread -= count_from(u, t, p->number, 0) -
				       count_from(u, t, p->number, p->committed);
	}
	return reads;
}

static bool is_open_in(const txn_said *txn, const struct image_topic *t)
{
	for (int32_t i = 0; i < txn->n_topics; i++)
		if (str_eq(txn->topics[i].topic, t->name))
			return txn_open_ms(txn) >= 0;
	return false;
}

/* The name of the group at this place if its dead letters go to the topic; otherwise null. */
static struct str get_dead_letter_group(const struct topic_users *u, int32_t place,
					const struct image_topic *t)
{
	struct str group = image_group_at(u->image, place)->name;
	struct str target = image_group_config(u->image, group, STR(GROUP_DEAD_LETTER_TOPIC));

	return !str_null(target) && str_eq(str_trim(target), t->name) ? group : str_of(NULL);
}

static const char *format_count(struct cli *cli, int64_t n, const char *unknown)
{
	return n < 0 ? unknown : arena_printf(&cli->mem, "%" PRId64, n).at;
}

void topic_users_print(struct cli *cli, const struct topic_users *u, const struct image_topic *t)
{
	struct reader_of_topic r;

	printf("  records, at most: %s\n", format_count(cli, count_records(u, t), "unknown"));
	if (str_eq(t->name, STR("__consumer_offsets")))
		puts("  every consumer group loses its committed offsets");
	if (str_eq(t->name, STR("__transaction_state")))
		puts("  every transactional producer loses its state; open transactions are "
		     "aborted");
	if (str_eq(t->name, STR("__share_group_state")))
		puts("  every share group loses its progress, and needs its offsets reset");
	if (topic_name_internal(t->name) && !cli_switch(cli, "force"))
		puts("  without --force the deletion is refused while the topic is in use");
	for (int32_t i = 0; i < u->image->n_groups; i++) {
		struct str group = get_dead_letter_group(u, i, t);

		if (!str_null(group))
			printf("  dead-letter topic of share group %s, which stops delivering when "
			       "its dead letters pile up\n",
			       text_of_user_str(cli, group));
	}
	for (int i = 0; i < u->n_groups; i++)
		if (find_reader(u, &u->groups[i], t, &r))
			printf("  read by group %s: %d member%s, unread records: %s\n",
			       text_of_user(cli, u->groups[i].id), r.n_members,
			       r.n_members == 1 ? "" : "s", format_count(cli, r.unread, "unknown"));
	for (int i = 0; i < u->txns.n; i++)
		if (is_open_in(u->txns.v[i].said, t))
			printf("  open transaction of %s, for %s\n",
			       text_of_user_str(cli, u->txns.v[i].said->transactional_id),
			       text_of_duration(cli, txn_open_ms(u->txns.v[i].said)));
}

static const char *readers_json(struct cli *cli, const struct topic_users *u,
				const struct image_topic *t)
{
	struct reader_of_topic r;
	struct text json;
	size_t cap = 3;

	for (int i = 0; i < u->n_groups; i++)
		cap += 6 * strlen(u->groups[i].id) + JSON_ITEM_BYTES;
	text_init(&json, arena_must(&cli->mem, cap), cap);
	text_printf(&json, "[");
	for (int i = 0; i < u->n_groups; i++) {
		if (!find_reader(u, &u->groups[i], t, &r))
			continue;
		text_printf(&json, "%s{\"group\":", json.n > 1 ? "," : "");
		text_json(&json, str_of(u->groups[i].id));
		text_printf(&json, ",\"members\":%d,\"unread\":%s}", r.n_members,
			    format_count(cli, r.unread, "null"));
	}
	text_printf(&json, "]");
	return json.at;
}

static const char *txns_json(struct cli *cli, const struct topic_users *u,
			     const struct image_topic *t)
{
	struct text json;
	size_t cap = 3;

	for (int i = 0; i < u->txns.n; i++)
		cap += 6 * u->txns.v[i].said->transactional_id.n + JSON_ITEM_BYTES;
	text_init(&json, arena_must(&cli->mem, cap), cap);
	text_printf(&json, "[");
	for (int i = 0; i < u->txns.n; i++) {
		if (!is_open_in(u->txns.v[i].said, t))
			continue;
		text_printf(&json, "%s{\"transactional_id\":", json.n > 1 ? "," : "");
		text_json(&json, u->txns.v[i].said->transactional_id);
		text_printf(&json, ",\"open_ms\":%" PRId64 "}", txn_open_ms(u->txns.v[i].said));
	}
	text_printf(&json, "]");
	return json.at;
}

static const char *format_dead_letter_groups(struct cli *cli, const struct topic_users *u,
					     const struct image_topic *t)
{
	struct text json;
	size_t cap = 3;

	for (int32_t i = 0; i < u->image->n_groups; i++)
		cap += 6 * get_dead_letter_group(u, i, t).n + 3;
	text_init(&json, arena_must(&cli->mem, cap), cap);
	text_printf(&json, "[");
	for (int32_t i = 0; i < u->image->n_groups; i++) {
		struct str group = get_dead_letter_group(u, i, t);

		if (str_null(group))
			continue;
		text_printf(&json, "%s", json.n > 1 ? "," : "");
		text_json(&json, group);
	}
	text_printf(&json, "]");
	return json.at;
}

void topic_users_add_cells(struct out *o, const struct topic_users *u, const struct image_topic *t)
{
	out_known(o, t ? count_records(u, t) : -1);
	out_cell(o, "-", t ? readers_json(o->cli, u, t) : "null");
	out_cell(o, "-", t ? txns_json(o->cli, u, t) : "null");
	out_cell(o, "-", t ? format_dead_letter_groups(o->cli, u, t) : "null");
}
