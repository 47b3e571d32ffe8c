/* trash_restore.c - an item of the trash becomes a topic.
 *
 *   plan -> the controller validates -> the holders stage their entries -> the controller creates
 *
 * Until the last step nothing but the trash has changed, so the command may be run again. */
#include <stdio.h>
#include <sys/random.h>

#include "common/base/uuid_pb.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/placement/plan_effects.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/groups/subscribers.h"
#include "controller/cli/model/trash/trash.h"
#include "controller/cli/model/trash/trash_remote.h"

#define PARTITIONS_MAX 10000 /* what the controller creates at once */
#define REMOTE_STORAGE "remote.storage.enable"
#define AT_A_TIME 50 /* partitions: meanwhile the broker's trash gives no space back */
#define PROGRESS_MS 5000

struct restore {
	struct cli *cli;
	const struct image *image;
	const struct trash_item *item;
	const char *name;
	struct uuid id;
	bool accepts_loss;
	struct trash_partition_plan *plans;
	int32_t n;
};

static const struct remote_log *find_remote(const struct restore *r, int32_t partition)
{
	return trash_remote_find(r->image, r->item, partition);
}

static bool has_remote(const struct restore *r)
{
	for (int32_t p = 0; p < r->n; p++)
		if (find_remote(r, p))
			return true;
	return false;
}

static struct trash_range get_range(const struct restore *r, int32_t partition)
{
	return trash_plan_get_range(&r->plans[partition], find_remote(r, partition));
}

static void add_config(struct cli *cli, Weir__CreateTopic *t, const char *name, const char *value)
{
	Weir__Config *c = t->configs[t->n_configs++] = arena_must(&cli->mem, sizeof(*c));

	weir__config__init(c);
	c->name = (char *)(uintptr_t)name;
	c->value = (char *)(uintptr_t)value;
}

/* Without its own configs the cluster's retention could delete the records at once. */
static void add_configs(const struct restore *r, Weir__CreateTopic *t)
{
	const Weir__TrashEntry *e = r->item->newest;
	bool is_tiered = has_remote(r);

	t->configs = arena_must(&r->cli->mem, sizeof(*t->configs) * (e->n_configs + 4));
	if (is_tiered)
		add_config(r->cli, t, REMOTE_STORAGE, "true");
	if (r->item->kind == TRASH_KIND_TOPIC && e->n_replicas > 0) {
		for (size_t i = 0; i < e->n_configs; i++)
			if (!is_tiered || strcmp(e->configs[i]->name, REMOTE_STORAGE) != 0)
				add_config(r->cli, t, e->configs[i]->name, e->configs[i]->value);
		return;
	}
	add_config(r->cli, t, "cleanup.policy", "delete");
	add_config(r->cli, t, "retention.ms", "-1");
	add_config(r->cli, t, "retention.bytes", "-1");
}

static void add_partitions(const struct restore *r, Weir__CreateTopic *t)
{
	Weir__RestoredTopic *m = t->restored;
	int64_t epoch = 0;

	t->assignments = arena_must(&r->cli->mem, sizeof(*t->assignments) * (size_t)r->n);
	m->holders = arena_must(&r->cli->mem, sizeof(*m->holders) * (size_t)r->n);
	for (int32_t p = 0; p < r->n; p++) {
		struct image_ids holders = { .n = 0 };

		for (int32_t k = 0; k < r->plans[p].n_holders; k++)
			holders.v[holders.n++] = r->plans[p].holders[k].broker;
		t->assignments[t->n_assignments++] =
			image_ids_make_message(&r->cli->mem, &r->plans[p].replicas);
		m->holders[m->n_holders++] = image_ids_make_message(&r->cli->mem, &holders);
	}
	for (int32_t i = 0; i < r->item->n_copies; i++)
		epoch = i64_max(epoch, r->item->copies[i].entry->epoch);
	m->epoch = (int32_t)i64_min(epoch + TRASH_EPOCH_GAP, INT32_MAX);
	m->id = uuid_bytes(&r->id);
}

/* In a topic that was a mirror's copy, the source's producers must not be taken for ours. */
static void add_copied_ends(const struct restore *r, Weir__RestoredTopic *m)
{
	m->copied_ends = arena_must(&r->cli->mem, sizeof(*m->copied_ends) * (size_t)r->n);
	for (int32_t i = 0; i < r->item->n_copies; i++) {
		const Weir__TrashEntry *e = r->item->copies[i].entry;
		int32_t p = e->partition;

		if (!e->has_copied_end || p < 0 || p >= r->n || r->plans[p].n_holders == 0)
			continue;
		m->copied_ends[p] =
			i64_max(m->copied_ends[p], i64_min(e->copied_end, get_range(r, p).end));
		m->n_copied_ends = (size_t)r->n;
	}
}

/* Any holder may come to lead, and the shortest one has every record that a group has read. */
static void add_ends(const struct restore *r, Weir__CreateTopic *t)
{
	t->n_restored_ends = (size_t)r->n;
	t->restored_ends = arena_must(&r->cli->mem, sizeof(*t->restored_ends) * (size_t)r->n);
	for (int32_t p = 0; p < r->n; p++)
		for (int32_t k = 0; k < r->plans[p].n_holders; k++) {
			const struct trash_holder *h = &r->plans[p].holders[k];

			if (k == 0 || h->end < t->restored_ends[p])
				t->restored_ends[p] = i64_min(h->end, h->cut);
		}
}

static int create_topic(const struct restore *r, bool validate_only)
{
	Weir__CreateTopic topic = WEIR__CREATE_TOPIC__INIT, *topics[] = { &topic };
	Weir__RestoredTopic restored = WEIR__RESTORED_TOPIC__INIT;
	Weir__CreateTopics create = WEIR__CREATE_TOPICS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__TopicResult *result;
	Weir__Response *response;
	struct cli *cli = r->cli;
	int code;

	topic.name = (char *)(uintptr_t)r->name;
	topic.restored = &restored;
	add_configs(r, &topic);
	add_partitions(r, &topic);
	add_ends(r, &topic);
	add_copied_ends(r, &restored);
	create.topics = topics;
	create.n_topics = 1;
	create.has_validate_only = create.has_timeout_ms = true;
	create.validate_only = validate_only;
	create.timeout_ms = cli_wait_ms(cli);
	request.body_case = WEIR__REQUEST__BODY_CREATE_TOPICS;
	request.create_topics = &create;
	if ((code = link_call(cli, &request, "restore the topic", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_TOPICS || response->topics->n_topics != 1)
		return cli_fail(cli, CLI_FAILED, "the controller's response is invalid");
	result = response->topics->topics[0];
	if (result->code)
		return cli_fail_code(cli, result->code, str_of(result->message), "restore %s",
				     r->name);
	if (!uuid_is(&result->id, r->id))
		return cli_fail(cli, CLI_FAILED,
				"the active controller is too old to restore a topic: upgrade the "
				"controllers%s and try again; the records are still in the trash",
				validate_only ? "" : ", delete the empty topic that it made");
	return CLI_OK;
}

static struct trash_holder *find_holder(const struct restore *r, int32_t partition, int32_t broker)
{
	for (int32_t k = 0; partition >= 0 && partition < r->n && k < r->plans[partition].n_holders;
	     k++)
		if (r->plans[partition].holders[k].broker == broker)
			return &r->plans[partition].holders[k];
	return NULL;
}

static Weir__TrashRequest build_staging(const struct restore *r, int32_t broker, int32_t from,
					int32_t count)
{
	Weir__TrashRequest request = WEIR__TRASH_REQUEST__INIT;
	struct trash_holder *h;

	request.stage = arena_must(&r->cli->mem, sizeof(*request.stage) * AT_A_TIME);
	for (int32_t p = from; p < from + count; p++) {
		Weir__TrashStage *m;

		if (!(h = find_holder(r, p, broker)))
			continue;
		m = request.stage[request.n_stage++] = arena_must(&r->cli->mem, sizeof(*m));
		weir__trash_stage__init(m);
		m->topic_id = uuid_bytes(&r->id);
		m->directories = h->directories;
		m->n_directories = h->n_directories;
		m->has_is_doubtful = m->is_doubtful = h->doubtful_from >= 0;
		h->end = -1;
	}
	return request;
}

/* Afterwards the holders have the offsets that their brokers really have; end -1: nothing. */
static int stage_partitions(const struct restore *r, int32_t from, int32_t count)
{
	struct trash_change *changes =
		arena_must(&r->cli->mem, sizeof(*changes) * ((size_t)r->image->n_brokers + 1));
	int n = 0, code;

	for (int32_t i = 0; i < r->image->n_brokers; i++) {
		changes[n].broker = r->image->brokers[i]->id;
		changes[n].request = build_staging(r, changes[n].broker, from, count);
		n += changes[n].request.n_stage > 0;
	}
	if ((code = trash_send_changes(r->cli, changes, n)))
		return code;
	for (const struct trash_change *c = changes; c < changes + n; c++)
		for (size_t i = 0; i < c->result->n_entries; i++) {
			const Weir__TrashEntry *e = c->result->entries[i];
			struct trash_holder *h = find_holder(r, e->partition, c->broker);

			if (!h)
				continue;
			h->start = e->start;
			h->end = e->end;
			h->open_from = e->open_from;
			h->damaged_from = e->has_damaged_from ? e->damaged_from : -1;
			h->staged = e->directory;
		}
	return CLI_OK;
}

static int stage_topic(const struct restore *r)
{
	int64_t told_ms = cli_now_ms();
	int code = CLI_OK;

	for (int32_t p = 0; !code && p < r->n; p += AT_A_TIME) {
		if (cli_now_ms() - told_ms >= PROGRESS_MS) {
			fprintf(stderr, "checked and synced %d of %d partitions\n", p, r->n);
			told_ms = cli_now_ms();
		}
		code = stage_partitions(r, p, AT_A_TIME);
	}
	return code;
}

/* The end of a compacted log does not show that it has lost records. */
static bool is_damaged(const struct trash_holder *h)
{
	return h->end < h->end_min || h->damaged_from >= 0;
}

static int64_t get_intact_end(const struct trash_holder *h)
{
	return h->damaged_from >= 0 ? i64_min(h->damaged_from, h->end) : h->end;
}

static bool has_more_records(const struct trash_holder *h, const struct trash_holder *than)
{
	if (!is_damaged(h))
		return true;
	return h->end != than->end ? h->end > than->end : get_intact_end(h) > get_intact_end(than);
}

/* Plans a part of a log from the entries of one broker. */
static struct trash_partition_plan plan_on_broker(const struct restore *r, int32_t partition,
						  int32_t broker, int64_t at)
{
	struct trash_item own = *r->item;

	own.has_at = true;
	own.prefers_doubtful = false;
	own.at = at;
	own.n_copies = 0;
	for (const struct trash_copy *c = r->item->copies; c < r->item->copies + r->item->n_copies;
	     c++)
		if (c->broker == broker && c->entry->partition == partition && own.n_copies++ == 0)
			own.copies = c;
	if (own.n_copies == 0)
		return (struct trash_partition_plan){ 0 };
	return trash_plan_partition(&r->cli->mem, &own, partition, r->image);
}

/* Its broker would adopt it as a follower, and never fetch the records that it lacks. */
static int discard_staged(const struct restore *r, struct trash_holder *h)
{
	struct trash_change change = { .broker = h->broker, .request = WEIR__TRASH_REQUEST__INIT };

	if (!h->staged)
		return CLI_OK;
	change.request.topic = r->item->newest->topic;
	change.request.has_purge = change.request.purge = true;
	change.request.directories = &h->staged;
	change.request.n_directories = 1;
	return trash_send_changes(r->cli, &change, 1);
}

/* A part of a log is planned from one broker, but others may have intact entries of it. */
static int replace_damaged_holder(const struct restore *r, int32_t partition)
{
	struct trash_partition_plan *plan = &r->plans[partition];
	struct trash_holder *h = &plan->holders[0], wanted;
	int code = CLI_OK;

	if (r->item->kind == TRASH_KIND_TOPIC || plan->n_holders == 0 || !is_damaged(h))
		return CLI_OK;
	wanted = trash_plan_partition(&r->cli->mem, r->item, partition, r->image).holders[0];
	fprintf(stderr,
		"warning: %s-%d is damaged in the trash of broker %d, from offset %lld on\n",
		r->item->newest->topic, partition, h->broker, (long long)get_intact_end(h));
	for (int32_t i = 0; !code && i < r->image->n_brokers && is_damaged(h); i++) {
		struct trash_partition_plan before = *plan;
		struct trash_partition_plan other =
			plan_on_broker(r, partition, r->image->brokers[i]->id, wanted.start);
		const struct trash_holder *o = &other.holders[0];

		if (other.n_holders == 0 || o->broker == wanted.broker || o->doubtful_from >= 0)
			continue;
		if (o->start > wanted.start || o->end < wanted.end) {
			fprintf(stderr,
				"note: broker %d is not used: its trash has offsets %lld to %lld\n",
				o->broker, (long long)o->start, (long long)o->end - 1);
			continue;
		}
		other.omitted = plan->omitted;
		other.doubtful_at = plan->doubtful_at;
		*plan = other;
		if ((code = stage_partitions(r, partition, 1)))
			return code;
		if (has_more_records(h, &before.holders[0])) {
			code = discard_staged(r, &before.holders[0]);
		} else {
			code = discard_staged(r, h);
			*plan = before;
		}
	}
	return code;
}

/* A power loss or a damaged disk may have shortened an entry: such a replica fetches from the
 * others, and leads only if none is whole and the operator accepts that. */
static int drop_short_holders(const struct restore *r, int32_t partition)
{
	struct trash_partition_plan *plan = &r->plans[partition];
	struct trash_holder longest = plan->holders[0];
	int32_t n = 0;

	for (int32_t k = 0; k < plan->n_holders; k++) {
		longest = plan->holders[k].end > longest.end ? plan->holders[k] : longest;
		if (!is_damaged(&plan->holders[k]))
			plan->holders[n++] = plan->holders[k];
	}
	if (n == 0 && plan->n_holders > 0) {
		if (!r->accepts_loss && longest.end >= longest.end_min)
			return cli_fail(r->cli, CLI_UNSAFE,
					"partition %d is damaged in the trash: it lacks records "
					"from offset %lld on; --accept-loss restores what is left",
					partition, (long long)longest.damaged_from);
		if (!r->accepts_loss || longest.end < 0)
			return cli_fail(r->cli, CLI_UNSAFE,
					"partition %d is damaged in the trash: it ends at offset "
					"%lld, not at %lld; --accept-loss restores what is left",
					partition, (long long)longest.end,
					(long long)longest.end_min);
		plan->holders[n++] = longest;
	}
	plan->n_holders = n;
	return CLI_OK;
}

/* Releases without tiered storage accepted the config, too. */
static bool was_tiered(const struct restore *r)
{
	const Weir__TrashEntry *e = r->item->newest;
	struct topic_conf conf = { 0 };

	for (size_t i = 0; i < e->n_configs; i++)
		topic_conf_set(&conf, str_of(e->configs[i]->name), str_of(e->configs[i]->value));
	return conf.remote_storage && image_has_store(r->image);
}

static int check_remote_logs(const struct restore *r)
{
	if (!was_tiered(r))
		return CLI_OK;
	if (!uuid_eq(r->id, r->item->topic_id)) {
		fprintf(stderr, "note: this restores only the records in the brokers' trash%s\n",
			r->item->kind == TRASH_KIND_START
				? "; for those in the object store see weir tier restore --trimmed"
				: ", not those in the object store");
		return CLI_OK;
	}
	for (int32_t p = 0; p < r->n; p++) {
		long long start = get_range(r, p).start;

		if (find_remote(r, p) || start == 0)
			continue;
		if (!r->accepts_loss)
			return cli_fail(
				r->cli, CLI_UNSAFE,
				"partition %d: the records below offset %lld are no longer in the "
				"object store; nothing was changed. --accept-loss restores what "
				"there is",
				p, start);
		fprintf(stderr,
			"warning: %s-%d: the records below offset %lld are no longer in the "
			"object store\n",
			r->name, p, start);
	}
	return CLI_OK;
}

/* Their time in the trash may have ended while the brokers staged their entries. */
static int check_remote_logs_kept(const struct restore *r)
{
	struct view now;
	int code = CLI_OK;

	if (!has_remote(r) || (code = view_load_complete(r->cli, &now)))
		return code;
	for (int32_t p = 0; !code && p < r->n; p++) {
		const struct remote_log *was = find_remote(r, p);
		const struct remote_log *is = remote_log_find(now.image, r->id, p);

		if (was && was->n_segments > 0 && (!is || !is->is_open || is->start > was->start))
			code = cli_fail(
				r->cli, CLI_PARTLY,
				"%s is restored, but records of partition %d have "
				"meanwhile expired in the object store; see weir tier status",
				r->name, p);
	}
	view_fini(&now);
	return code;
}

static int check_plans(const struct restore *r, const struct trash_list *list)
{
	if (r->accepts_loss)
		return CLI_OK;
	if (r->item->newest->n_replicas == 0 && has_remote(r))
		return cli_fail(
			r->cli, CLI_UNSAFE,
			"%s is in the object store, but the brokers in service have at most stray "
			"copies. It may lack the records that were not uploaded, and would have "
			"no retention limit in place of its configs. Nothing was changed; "
			"--accept-loss restores what there is",
			r->item->newest->topic);
	if (r->item->newest->n_replicas == 0)
		return cli_fail(
			r->cli, CLI_UNSAFE,
			"only -stray directories of %s are left. They may lack the last "
			"records and partitions; the topic would have one replica for each "
			"directory, and no retention limit in place of its configs. Nothing "
			"was changed; --accept-loss restores what there is",
			r->item->newest->topic);
	for (int32_t p = 0; p < r->n; p++)
		if (r->plans[p].n_holders > 0 && r->plans[p].holders[0].doubtful_from >= 0)
			return cli_fail(
				r->cli, CLI_UNSAFE,
				"partition %d: only broker %d has these records, and a later "
				"leader may have replaced those from offset %lld on; nothing was "
				"changed. %s--accept-loss restores them",
				p, r->plans[p].holders[0].broker,
				(long long)r->plans[p].holders[0].doubtful_from,
				list->n_silent > 0 ? "Start the brokers that are down; or " : "");
	for (int32_t p = 0; p < r->n; p++)
		if (r->plans[p].may_lack_records)
			return cli_fail(
				r->cli, CLI_UNSAFE,
				"partition %d: no broker in service %s in its trash; nothing was "
				"changed. %s--accept-loss restores what there is",
				p,
				r->plans[p].n_holders ? "is known to have all records" : "has it",
				list->n_silent > 0 ? "Start the brokers that are down; or " : "");
	return CLI_OK;
}

static void print_result(const struct restore *r, const char *result)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },
		{ "FROM BROKERS", "brokers", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
	};
	struct out o;

	out_begin(&o, r->cli, "RestoreList", columns, ARRAY_LEN(columns));
	for (int32_t p = 0; p < r->n; p++) {
		const struct trash_partition_plan *plan = &r->plans[p];
		int32_t ids[IMAGE_REPLICAS_MAX];

		for (int32_t k = 0; k < plan->n_holders; k++)
			ids[k] = plan->holders[k].broker;
		out_z(&o, arena_printf(&r->cli->mem, "%s-%d", r->name, p).at);
		out_i64(&o, get_range(r, p).start);
		out_i64(&o, get_range(r, p).end);
		out_ids(&o, ids, plan->n_holders);
		out_z(&o, plan->n_holders > 0 || find_remote(r, p) ? result : "empty");
	}
	out_end(&o);
}

/* Its marker was written after these records, or never: see broker/shard/serve/txn_orphans.h. */
static void warn_of_open_transactions(const struct restore *r)
{
	for (int32_t p = 0; p < r->n; p++) {
		const struct trash_holder *h = &r->plans[p].holders[0];

		if (r->plans[p].n_holders > 0 && h->open_from >= 0)
			fprintf(stderr,
				"%s-%d has a transaction without a marker from offset %lld on: the "
				"leader gives it the outcome that its coordinator knows, or else "
				"aborts it and logs a warning\n",
				r->name, p, (long long)h->open_from);
	}
}

/* Trims with routine retention between them leave a gap, so they are restored one by one. */
static void warn_of_omitted_records(const struct restore *r)
{
	for (int32_t p = 0; r->item->kind == TRASH_KIND_START && p < r->n; p++) {
		const Weir__TrashEntry *e = r->plans[p].omitted;

		if (r->plans[p].doubtful_at >= 0)
			fprintf(stderr,
				"warning: the trash also has records of %s-%d that a later leader "
				"may have replaced; restore them as another topic with --at %lld "
				"--accept-loss\n",
				r->item->newest->topic, p, (long long)r->plans[p].doubtful_at);
		if (e)
			fprintf(stderr,
				"warning: the trash has other records of %s-%d, such as offsets "
				"%lld to %lld; restore them as another topic with --at %lld\n",
				r->item->newest->topic, p, (long long)e->start,
				(long long)e->end - 1,
				(long long)(e->start < r->plans[p].holders[0].start ? e->start
										    : e->end - 1));
	}
}

static void warn_of_doubtful_records(const struct restore *r)
{
	for (int32_t p = 0; p < r->n; p++) {
		const struct trash_holder *h = &r->plans[p].holders[0];

		if (r->plans[p].n_holders > 0 && h->doubtful_from >= 0)
			fprintf(stderr,
				"warning: %s-%d: a later leader may have replaced the records from "
				"offset %lld on\n",
				r->name, p, (long long)h->doubtful_from);
	}
}

/* The records return where the trash has them. */
static void warn_of_drained_brokers(const struct restore *r, const struct image *im)
{
	for (int32_t i = 0; i < im->n_brokers; i++) {
		int n = 0;

		for (int32_t p = 0; p < r->n; p++)
			n += image_ids_has(&r->plans[p].replicas, im->brokers[i]->id);
		plan_warn_of_drained(im, im->brokers[i]->id, n);
	}
}

/* A trim may end inside a batch. */
static void note_whole_batches(const struct restore *r)
{
	for (int32_t p = 0; r->item->kind == TRASH_KIND_START && p < r->n; p++) {
		const struct trash_holder *h = &r->plans[p].holders[0];

		if (r->plans[p].n_holders > 0 && h->end_min > h->start && h->end > h->end_min)
			fprintf(stderr,
				"%s-%d: batches are restored whole, so it also has offsets %lld to "
				"%lld, which %s has kept\n",
				r->name, p, (long long)h->end_min, (long long)h->end - 1,
				r->item->newest->topic);
	}
}

/* A controller of an earlier release ignores the ends. */
static int check_cuts_recorded(const struct restore *r)
{
	bool is_recorded = false;
	struct view now;

	if (view_load_complete(r->cli, &now) == CLI_OK) {
		const struct image_topic *t = image_topic_by_id(now.image, r->id);

		is_recorded = t && t->n_partitions > 0 && image_partition(t, 0)->cuts.n > 0;
		/* Brokers learned to assign directories and to apply cuts in the same release. */
		for (int32_t i = 0; i < now.image->n_brokers; i++)
			is_recorded &= now.image->brokers[i]->assigns_dirs ||
				       now.image->brokers[i]->is_fenced;
		view_fini(&now);
	}
	if (!is_recorded)
		return cli_fail(
			r->cli, CLI_PARTLY,
			"%s is restored, but the cluster has not confirmed that it lowers the "
			"positions of groups; a node may run an earlier release. A group beyond "
			"the end would skip new records; see: weir groups describe, weir groups "
			"reset-offsets",
			r->name);
	return CLI_OK;
}

static bool was_name_reused(const struct restore *r, const struct trash_list *list)
{
	for (const struct trash_item *i = list->all; i < list->all + list->n_all; i++)
		if (i->kind == TRASH_KIND_TOPIC && trash_plan_has_records(i) &&
		    !uuid_eq(i->topic_id, r->id) && strcmp(i->newest->topic, r->name) == 0 &&
		    (i->newest->time_ms >= r->item->newest->time_ms ||
		     strcmp(r->item->newest->topic, r->name) != 0))
			return true;
	return false;
}

/* Brokers lower stored positions, but a running consumer also has one in its memory. */
static int check_running_consumers(const struct restore *r, const struct view *v,
				   const struct trash_list *list)
{
	const char *groups;

	if ((!r->accepts_loss && !was_name_reused(r, list)) ||
	    !(groups = subscribers_list(r->cli, v, str_of(r->name))))
		return CLI_OK;
	if (!r->accepts_loss)
		return cli_fail(r->cli, CLI_UNSAFE,
				"running consumers may hold positions in another topic that was "
				"named %s, and would skip records; nothing was changed. Stop "
				"these groups, or add --accept-loss: %s",
				r->name, groups);
	fprintf(stderr,
		"warning: running consumers may keep their old positions and skip records of "
		"%s; restart these groups: %s\n",
		r->name, groups);
	return CLI_OK;
}

int trash_restore_item(struct cli *cli, const struct view *v, const struct trash_list *list,
		       const struct trash_item *item, const char *name)
{
	struct restore r = { .cli = cli,
			     .image = v->image,
			     .item = item,
			     .name = name,
			     .id = item->topic_id,
			     .accepts_loss = cli_switch(cli, "accept-loss"),
			     .n = item->n_partitions };
	int code;

	if (r.n > PARTITIONS_MAX)
		return cli_fail(cli, CLI_FAILED, "%s has %d partitions; at most %d can be restored",
				name, r.n, PARTITIONS_MAX);
	/* Committed offsets follow the id, so only the whole topic gets its own back. */
	if (item->kind != TRASH_KIND_TOPIC || uuid_is_zero(r.id) ||
	    image_topic_by_id(v->image, r.id))
		ASSERT(getrandom(r.id.b, sizeof(r.id.b), 0) == sizeof(r.id.b));
	r.plans = arena_must(&cli->mem, sizeof(*r.plans) * (size_t)r.n);
	for (int32_t p = 0; p < r.n; p++)
		r.plans[p] = trash_plan_partition(&cli->mem, item, p, v->image);
	if ((code = check_plans(&r, list)) || (code = check_remote_logs(&r)) ||
	    (code = create_topic(&r, true)) || (code = check_running_consumers(&r, v, list)))
		return code;
	warn_of_drained_brokers(&r, v->image);
	warn_of_doubtful_records(&r);
	if (cli_switch(cli, "dry-run")) {
		print_result(&r, "would be restored");
		warn_of_omitted_records(&r);
		return CLI_OK;
	}
	code = stage_topic(&r);
	for (int32_t p = 0; !code && p < r.n; p++)
		if (!(code = replace_damaged_holder(&r, p)))
			code = drop_short_holders(&r, p);
	if (code || (code = create_topic(&r, false)) || (code = check_remote_logs_kept(&r)))
		return code;
	print_result(&r, "restored");
	note_whole_batches(&r);
	warn_of_omitted_records(&r);
	warn_of_open_transactions(&r);
	return r.accepts_loss && uuid_eq(r.id, item->topic_id) ? check_cuts_recorded(&r) : CLI_OK;
}
