/* cmd_trash.c - weir trash list, restore and purge; weir topics undelete. */
#include <stdio.h>

#include "controller/cli/client/visibility.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/dry_run.h"
#include "controller/cli/model/trash/trash.h"
#include "controller/cli/model/trash/trash_remote.h"
#include "controller/cli/model/recheck.h"
#include "controller/cli/model/restore_name.h"

static bool is_topic_back(const struct view *v, const struct trash_item *item)
{
	return image_topic_by_id(v->image, item->topic_id) != NULL;
}

/* Followers only know that their leader's log start moved; the leader knows why. */
static const char *reason_text(const struct view *v, const struct trash_item *item)
{
	bool is_trimmed = false, is_shortened = false;

	if (item->kind == TRASH_KIND_TAIL)
		return "truncated";
	if (item->kind == TRASH_KIND_TOPIC)
		return item->newest->reason == WEIR__TRASH_REASON__TRASH_STRAY ||
				       is_topic_back(v, item)
			       ? "stray"
			       : "deleted";
	for (int32_t i = 0; i < item->n_copies; i++) {
		Weir__TrashReason reason = item->copies[i].entry->reason;

		is_trimmed |= reason == WEIR__TRASH_REASON__TRASH_TRIMMED;
		is_shortened |= reason == WEIR__TRASH_REASON__TRASH_RETENTION_SHORTENED;
	}
	return is_trimmed ? "trimmed" : is_shortened ? "retention shortened" : "log start moved";
}

/* What a restore would bring back. */
static void add_size_cells(struct out *o, const struct view *v, const struct trash_item *item)
{
	int64_t records = 0, bytes = 0;
	int32_t partitions = 0;

	for (int32_t i = 0; i < item->n_copies; i++) {
		int32_t p = item->copies[i].entry->partition;
		struct trash_partition_plan plan;
		struct trash_range range;

		bytes += item->copies[i].entry->bytes;
		if (i > 0 && item->copies[i - 1].entry->partition == p)
			continue;
		plan = trash_plan_partition(&o->cli->mem, item, p, v->image);
		range = trash_plan_get_range(&plan, trash_remote_find(v->image, item, p));
		records += range.end - range.start;
		partitions++;
	}
	out_i64(o, partitions);
	out_i64(o, records);
	out_bytes(o, bytes);
}

static void add_row(struct out *o, const struct view *v, const struct trash_item *item)
{
	int32_t *brokers = arena_must(&o->cli->mem, sizeof(*brokers) * (size_t)item->n_copies);
	int64_t expires_in_ms = INT64_MAX;
	char topic_id[UUID_TEXT];
	int n = 0;

	for (int32_t b = 0; b < v->image->n_brokers; b++)
		for (const struct trash_copy *c = item->copies; c < item->copies + item->n_copies;
		     c++) {
			if (c->broker == v->image->brokers[b]->id &&
			    (n == 0 || brokers[n - 1] != c->broker))
				brokers[n++] = c->broker;
			if (c->entry->has_expires_in_ms)
				expires_in_ms = i64_min(expires_in_ms, c->entry->expires_in_ms);
		}
	out_z(o, item->id);
	out_z(o, item->newest->topic);
	out_z(o, reason_text(v, item));
	add_size_cells(o, v, item);
	out_ids(o, brokers, n);
	if (item->newest->time_ms > 0)
		out_z(o, text_of_time(o->cli, item->newest->time_ms));
	else
		out_none(o);
	if (expires_in_ms < INT64_MAX)
		out_duration(o, expires_in_ms);
	else
		out_none(o);
	uuid_text(item->topic_id, topic_id);
	if (uuid_is_zero(item->topic_id))
		out_none(o);
	else
		out_z(o, topic_id);
	out_known(o, item->kind == TRASH_KIND_TAIL ? item->newest->partition : -1);
	out_known(o, item->kind == TRASH_KIND_TAIL ? item->newest->start : -1);
}

static void print_items(struct cli *cli, const struct view *v, const struct trash_list *list)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_LEFT },
		{ "TOPIC", "topic", OUT_LEFT },
		{ "REASON", "reason", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "RECORDS", "records", OUT_RIGHT },
		{ "BYTES", "bytes", OUT_RIGHT },
		{ "BROKERS", "brokers", OUT_LEFT },
		{ "REMOVED", "removed", OUT_LEFT },
		{ "EXPIRES IN", "expires_in_ms", OUT_RIGHT },
		{ "TOPIC ID", "topic_id", OUT_WIDE },
		{ "OF PARTITION", "partition", OUT_RIGHT },
		{ "FROM", "from", OUT_RIGHT },
	};
	struct out o;

	out_begin(&o, cli, "TrashList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < list->n_items; i++)
		add_row(&o, v, &list->items[i]);
	out_end(&o);
}

static bool looks_like_id(const char *text)
{
	return strlen(text) == 8 && strspn(text, "0123456789abcdef") == 8;
}

/* Keeps the items that the argument names. */
static int select_items(struct cli *cli, struct trash_list *list, bool may_be_empty)
{
	const char *name = cli->args[0];
	int32_t n = 0;

	list->items = arena_must(&cli->mem, sizeof(*list->items) * (size_t)(list->n_all + 1));
	for (int32_t i = 0; i < list->n_all; i++)
		if (strcmp(list->all[i].id, name) == 0 ||
		    strcmp(list->all[i].newest->topic, name) == 0)
			list->items[n++] = list->all[i];
	list->n_items = n;
	if (n > 0 || may_be_empty)
		return CLI_OK;
	if (list->lacks_store)
		return trash_report_missing_store(cli);
	return cli_fail(cli, CLI_MISSING, "%s is not in the trash%s; see: weir trash list", name,
			list->n_silent + list->n_too_old > 0 ? " of the brokers that responded"
							     : "");
}

/* Loads the cluster and the trash of one topic, or with NULL all of it. */
static int run_with_trash(struct cli *cli, const char *topic,
			  int (*load)(struct cli *, struct view *),
			  int (*run)(struct cli *, const struct view *, struct trash_list *))
{
	struct trash_list list;
	struct view v;
	int code = load(cli, &v);

	if (code)
		return code;
	code = trash_collect(cli, &v, topic, &list);
	/* The right to restore also lists a hidden topic, if the request names it. */
	if (!code && cli->unseen & VISIBILITY_TRASH && cli->n_args > 0 &&
	    !looks_like_id(cli->args[0]))
		code = trash_collect(cli, &v, cli->args[0], &list);
	if (!code)
		code = run(cli, &v, &list);
	view_fini(&v);
	return code;
}

static int list_items(struct cli *cli, const struct view *v, struct trash_list *list)
{
	print_items(cli, v, list);
	if (list->lacks_store)
		return trash_report_missing_store(cli);
	return list->n_silent > 0 ? CLI_PARTLY : CLI_OK;
}

static int cmd_trash_list(struct cli *cli)
{
	return run_with_trash(cli, cli->n_args > 0 ? cli->args[0] : NULL, view_load, list_items);
}

/* A stray copy of a topic that exists has the records that the topic still serves. */
static void report_remnants(struct cli *cli, const struct view *v, const struct trash_item *item)
{
	if (!uuid_is_zero(item->topic_id) &&
	    (item->kind != TRASH_KIND_TOPIC || !is_topic_back(v, item)))
		trash_report_remnants(cli, v, item->newest->topic, item->topic_id, item->kind, -1);
}

static bool is_named(const struct cli *cli, const struct view *v, const struct trash_list *list,
		     struct remote_topic t)
{
	if (cli->n_args == 0 || strcmp(cli->args[0], t.name) == 0)
		return true;
	for (const struct trash_item *i = list->all; i < list->all + list->n_all; i++)
		if (strcmp(i->id, cli->args[0]) == 0 && uuid_eq(i->topic_id, t.id))
			return i->kind ==
			       (is_topic_back(v, i) ? TRASH_KIND_START : TRASH_KIND_TOPIC);
	return false;
}

/* The topics to purge in the object store.  Records that were trimmed only there have no item. */
static int32_t select_remote_topics(struct cli *cli, const struct view *v,
				    const struct trash_list *list, struct remote_topic **out)
{
	int32_t n_rows = meta_rows_n(v->image->remote_logs), n = 0;

	*out = arena_must(&cli->mem, sizeof(**out) * ((size_t)n_rows + 1));
	for (int32_t i = 0; i < n_rows; i++) {
		const struct remote_log *r = meta_rows_at(v->image->remote_logs, i);
		const struct image_topic *t = image_topic_by_id(v->image, r->topic_id);

		if ((t && r->n_garbage == 0) || (n > 0 && uuid_eq((*out)[n - 1].id, r->topic_id)))
			continue;
		(*out)[n] = (struct remote_topic){ cli_z(cli, t ? t->name : r->deleted_name),
						   r->topic_id };
		n += is_named(cli, v, list, (*out)[n]);
	}
	return n;
}

static bool has_partition(const struct trash_item *item, int32_t partition)
{
	for (int32_t i = 0; i < item->n_copies; i++)
		if (item->copies[i].entry->partition == partition)
			return true;
	return false;
}

/* The store is purged for a whole topic, which may be more than an item's id stands for. */
static int announce_remote_purge(struct cli *cli, const struct view *v,
				 const struct trash_list *list, struct remote_topic t)
{
	bool is_by_id = cli->n_args > 0 && strcmp(cli->args[0], t.name) != 0;
	int64_t n_segments = 0;

	REMOTE_LOGS_FOR (r, v->image, t.id) {
		if (is_by_id && r->deleted_ms == 0 && r->start > 0 && r->n_garbage > 0 &&
		    !has_partition(&list->items[0], r->partition))
			return cli_fail(
				cli, CLI_UNSAFE,
				"in the object store, this would also purge the trimmed records of "
				"%s-%d; to purge all partitions: weir trash purge %s",
				t.name, r->partition, t.name);
		n_segments += r->n_garbage;
	}
	fprintf(stderr, "note: this includes all deleted records of %s in the object store\n",
		t.name);
	if (n_segments > 0)
		fprintf(stderr,
			"note: up to %lld trimmed segments there are not counted in the table\n",
			(long long)n_segments);
	return CLI_OK;
}

/* Returns NULL if the argument is an item's id, or missing. */
static const char *get_named_topic(const struct cli *cli)
{
	return cli->n_args > 0 && !looks_like_id(cli->args[0]) ? cli->args[0] : NULL;
}

static void check_purge_permissions(struct cli *cli, const struct trash_list *list,
				    const struct remote_topic *remote, int32_t n_remote)
{
	for (int32_t i = 0; i < list->n_items; i++)
		dry_run_require_deletion(cli, str_of(list->items[i].newest->topic));
	for (int32_t i = 0; i < n_remote; i++)
		dry_run_require_deletion(cli, str_of(remote[i].name));
}

static int purge_items(struct cli *cli, const struct view *v, struct trash_list *list)
{
	struct remote_topic *remote;
	int32_t n_remote = select_remote_topics(cli, v, list, &remote);
	int code = cli->n_args > 0 ? select_items(cli, list, n_remote > 0) : CLI_OK;

	if (cli->n_args == 0 && cli->unseen & VISIBILITY_TRASH)
		return cli_fail(cli, CLI_DENIED,
				"the trash has topics that you are not authorized to describe: "
				"name a topic instead of --all");
	for (int32_t i = 0; !code && i < n_remote; i++)
		code = announce_remote_purge(cli, v, list, remote[i]);
	if (!code && cli_switch(cli, "dry-run")) {
		check_purge_permissions(cli, list, remote, n_remote);
	} else if (!code && list->n_items + n_remote > 0) {
		code = confirm(cli, "purge the trash of", cli->n_args > 0 ? cli->args[0] : "all",
			       NULL);
		code = code ? code : recheck_trash(cli, v, get_named_topic(cli), list);
		code = code ? code : recheck_remote_trash(cli, v, remote, n_remote);
		for (int32_t i = 0; !code && i < list->n_items; i++)
			code = trash_purge_item(cli, v, &list->items[i], -1);
		for (int32_t i = 0; !code && i < list->n_items; i++)
			report_remnants(cli, v, &list->items[i]);
		for (int32_t i = 0; !code && i < n_remote; i++)
			code = trash_remote_purge(cli, v->image, remote[i].name, remote[i].id, -1);
	}
	return code ? code : list_items(cli, v, list);
}

static int cmd_trash_purge(struct cli *cli)
{
	if (cli_switch(cli, "all") == (cli->n_args > 0))
		return cli_fail(cli, CLI_USAGE,
				"name one ID or topic from weir trash list, or add --all");
	return run_with_trash(cli, get_named_topic(cli), view_load, purge_items);
}

static int restore_named(struct cli *cli, const struct view *v, const struct trash_list *list,
			 const struct trash_item *item)
{
	const char *name = cli_flag(cli, "as");
	int code = name ? restore_name_check(cli, item->newest->topic, name) : CLI_OK;

	if (code)
		return code;
	if (!name && (item->kind != TRASH_KIND_TOPIC || is_topic_back(v, item)))
		return cli_fail(cli, CLI_USAGE,
				"these records of %s are restored as a new topic: add --as NAME",
				item->newest->topic);
	if (name && image_topic_named(v->image, str_of(name)))
		return cli_fail(
			cli, CLI_FAILED,
			"there is a topic %s now (TOPIC_ALREADY_EXISTS): choose another name",
			name);
	name = name ? name : item->newest->topic;
	if (image_topic_named(v->image, str_of(name)))
		return cli_fail(
			cli, CLI_FAILED,
			"there is a topic %s now (TOPIC_ALREADY_EXISTS): choose another "
			"name with --as NAME, or stop its clients, "
			"which may create it again, delete it and run weir trash restore %s",
			name, item->id);
	return trash_restore_item(cli, v, list, item, name);
}

static int restore_chosen_run(struct cli *cli, const struct view *v, const struct trash_list *list)
{
	struct trash_item item = list->items[0];
	const char *at = cli_flag(cli, "at");

	item.has_at = at != NULL;
	item.prefers_doubtful = at && cli_switch(cli, "accept-loss");
	item.at = INT64_MAX;
	if (at && item.kind != TRASH_KIND_START)
		return cli_fail(cli, CLI_USAGE, "--at applies only to trimmed or expired records");
	if (at && strcmp(at, "latest") != 0 && (parse_i64(str_of(at), &item.at) || item.at < 0))
		return cli_fail(cli, CLI_USAGE, "--at takes an offset, or latest");
	return restore_named(cli, v, list, &item);
}

static int restore_only_item(struct cli *cli, const struct view *v, struct trash_list *list)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(cli->args[0]));
	int code = select_items(cli, list, false);

	if (code && t && remote_log_find_next(v->image, t->id, 0))
		fprintf(stderr, "note: for records that were trimmed in the object store see weir "
				"tier restore --trimmed\n");
	if (!code && list->n_items > 1)
		return cli_fail(
			cli, CLI_USAGE,
			"the trash has %d items of %s: name one by its ID, which weir trash "
			"list %s shows",
			list->n_items, cli->args[0], cli->args[0]);
	return code ? code : restore_chosen_run(cli, v, list);
}

static int cmd_trash_restore(struct cli *cli)
{
	return run_with_trash(cli, NULL, view_load_for_change, restore_only_item);
}

/* Clients often create a deleted topic again by asking for it: one that never had a record is
 * taken only if there is no other.  `item` has the later time, which may only mean that a broker
 * was paused. */
static bool is_preferred(const struct trash_item *item, const struct trash_item *other)
{
	if (trash_plan_has_records(item) != trash_plan_has_records(other))
		return trash_plan_has_records(item);
	return item->metadata_offset == 0 || item->metadata_offset >= other->metadata_offset;
}

/* The command goes on: strays never expire, and an undelete must work while a broker is down. */
static void warn_of_later_topics(const struct view *v, const struct trash_list *list,
				 const struct trash_item *chosen)
{
	for (const struct trash_item *item = list->items; item < list->items + list->n_items;
	     item++)
		if (item != chosen && item->kind == TRASH_KIND_TOPIC && !is_topic_back(v, item) &&
		    item->newest->time_ms == 0)
			fprintf(stderr,
				"warning: %s may be a later topic of this name: its brokers missed "
				"the deletion, so its time is unknown\n",
				item->id);
	if (list->n_silent > 0)
		fputs("warning: a broker that does not respond may have a later topic of this "
		      "name\n",
		      stderr);
}

static int undelete_last(struct cli *cli, const struct view *v, struct trash_list *list)
{
	const struct trash_item *last = NULL;
	int code = select_items(cli, list, false), n = 0;

	for (const struct trash_item *item = list->items; item < list->items + list->n_items;
	     item++)
		if (item->kind == TRASH_KIND_TOPIC && !is_topic_back(v, item)) {
			last = !last || is_preferred(item, last) ? item : last;
			n++;
		}
	if (code)
		return code;
	if (!last)
		return cli_fail(cli, CLI_MISSING,
				"no deleted topic %s is in the trash; see: weir trash list %s",
				cli->args[0], cli->args[0]);
	if (n > 1)
		fprintf(stderr, "the trash has %d deleted topics named %s; using %s\n", n,
			cli->args[0], last->id);
	warn_of_later_topics(v, list, last);
	return restore_named(cli, v, list, last);
}

int cmd_topics_undelete(struct cli *cli)
{
	return run_with_trash(cli, NULL, view_load_for_change, undelete_last);
}

#define JSON_TRASH_ITEMS                                                                           \
	"TrashList[id:str topic:str reason:str partitions:int records:int bytes:int "              \
	"brokers:[int] removed:str? expires_in_ms:int? topic_id:str? partition:int? from:int?]"

const struct cmd trash_commands[] = {
	{ "trash list", "[TOPIC]", 0, 1, "list the deleted data that can still be restored",
	  "The trash holds deleted topics, trimmed records, records dropped by a shortened\n"
	  "retention or truncated after an unclean election, and -stray directories. Sizes are\n"
	  "summed over all brokers.",
	  "weir trash list", .json = JSON_TRASH_ITEMS, .can_watch = true, .run = cmd_trash_list },
	{ "trash restore", "ID|TOPIC", 1, 1, "restore an item of the trash as a topic",
	  "The records keep their offsets. If their topic still exists, they become a new topic,\n"
	  "named by --as, with unlimited retention.",
	  "weir trash restore orders --as orders-trimmed", .json = JSON_RESTORED,
	  .run = cmd_trash_restore,
	  .flags = { { "at", 0, "OFFSET|latest",
		       "if trimmed ranges have gaps: the first that reaches this offset, or the "
		       "last" },
		     FLAGS_RESTORE } },
	{ "trash purge", "[ID|TOPIC]", 0, 1, "permanently delete items from the trash",
	  "Needs confirmation on a terminal; otherwise pass --yes.",
	  "weir trash purge orders --yes\nweir trash purge --all --dry-run",
	  .json = JSON_TRASH_ITEMS, .run = cmd_trash_purge,
	  .flags = { { "all", 0, NULL, "every item, including -stray directories" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ 0 },
};
