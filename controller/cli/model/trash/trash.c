/* trash.c - see trash.h. */
#include "controller/cli/model/trash/trash.h"

#include <stdio.h>

#include "common/base/uuid_pb.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/visibility.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/model/trash/trash_remote.h"

#define ASK_MS 15000
#define CHANGE_MS 3600000     /* staging reads the records, and may copy them */
#define REMOVAL_WAIT_MS 15000 /* a broker visits an idle partition among thousands every 10 s */
#define REMOVAL_POLL_MS 200

static struct kafka_call build_call(struct cli *cli, const Weir__TrashRequest *m,
				    struct weir_control_response *out)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__TrashRequest body = *m;

	request.body_case = WEIR__REQUEST__BODY_TRASH;
	request.trash = &body;
	return requests_build_control(&cli->mem, &request, out);
}

/* Returns Kafka's error code.  `control` is NULL if there is no response. */
static int read_response(struct cli *cli, const struct weir_control_response *control,
			 struct str *message, const Weir__TrashEntries **out)
{
	const Weir__Response *response;

	*message = STR("it does not respond");
	if (!control)
		return KERR_NETWORK_EXCEPTION;
	*message = control->error_code == KERR_INVALID_REQUEST
			   ? STR("it is too old to have a trash")
			   : control->error_message;
	if (control->error_code)
		return control->error_code;
	response = requests_unpack_control(&cli->mem, control, WEIR__RESPONSE__BODY_TRASH);
	*message = STR("its response is invalid");
	if (!response)
		return KERR_UNKNOWN_SERVER_ERROR;
	if (response->status->hidden) {
		cli->unseen |= VISIBILITY_TRASH;
		visibility_note_partial(cli, response->status->hidden->principal);
	}
	*out = response->trash;
	return KERR_NONE;
}

/* For a request that changes nothing.  Returns Kafka's error code. */
static int exchange(struct cli *cli, const struct image_broker *b, const Weir__TrashRequest *m,
		    struct str *message, const Weir__TrashEntries **out)
{
	struct weir_control_response control;
	struct cluster_part part = { .broker = b->id, .call = build_call(cli, m, &control) };

	return read_response(cli, cluster_send(cli, &part, ASK_MS) ? NULL : &control, message, out);
}

/* A change takes as long as the records are large, so --timeout bounds only the connecting. */
int trash_send_changes(struct cli *cli, struct trash_change *v, int n)
{
	struct sent_change {
		struct cluster_part part;
		struct weir_control_response control;
		struct kafka connection;
		enum err err;
	} *sent = arena_must(&cli->mem, sizeof(*sent) * ((size_t)n + 1));
	int code = CLI_OK;

	for (int i = 0; i < n; i++) {
		struct sent_change *s = &sent[i];

		s->part = (struct cluster_part){
			.broker = v[i].broker, .call = build_call(cli, &v[i].request, &s->control)
		};
		if (!(s->err = cluster_connect(cli, &s->part, &s->connection, cli->timeout_ms)))
			s->err =
				kafka_send(&s->connection, &s->part.call, cli_now_ms() + CHANGE_MS);
	}
	for (int i = 0; i < n; i++) {
		struct sent_change *s = &sent[i];
		struct str message;
		int error;

		if (!s->err)
			s->err = kafka_receive(&s->connection, &s->part.call,
					       cli_now_ms() + CHANGE_MS);
		connection_pool_return(&s->connection);
		if ((error = read_response(cli, s->err ? NULL : &s->control, &message,
					   &v[i].result)))
			code = cli_fail_code(cli, error, message, "the trash of broker %d",
					     v[i].broker);
	}
	return code;
}

int trash_collect(struct cli *cli, const struct view *v, const char *topic, struct trash_list *out)
{
	const struct image *im = v->image;
	const Weir__TrashEntries **lists =
		arena_must(&cli->mem, sizeof(*lists) * (size_t)(im->n_brokers + 1));
	Weir__TrashRequest request = WEIR__TRASH_REQUEST__INIT;
	struct trash_copy *copies;
	struct str message;
	size_t n = 0;

	*out = (struct trash_list){ 0 };
	request.topic = (char *)(uintptr_t)topic;
	silent_brokers_detect(cli, BROKERS_REGISTERED, ASK_MS);
	for (int32_t i = 0; i < im->n_brokers; i++) {
		int error = exchange(cli, im->brokers[i], &request, &message, &lists[i]);

		if (error == KERR_CLUSTER_AUTHORIZATION_FAILED ||
		    error == KERR_TOPIC_AUTHORIZATION_FAILED)
			return cli_fail_code(cli, error, message, "list the trash");
		if (error)
			fprintf(stderr, "broker %d: %.*s\n", im->brokers[i]->id, (int)message.n,
				message.at ? message.at : "");
		out->n_too_old += error == KERR_INVALID_REQUEST;
		out->n_silent += error && error != KERR_INVALID_REQUEST;
		out->lacks_store |= !error && lists[i]->is_tiered && !view_is_complete(v);
		n += error ? 0 : lists[i]->n_entries;
	}
	n += (size_t)meta_rows_n(im->remote_logs);
	copies = arena_must(&cli->mem, sizeof(*copies) * (n + 1));
	n = trash_remote_list(cli, im, topic, copies);
	for (int32_t i = 0; i < im->n_brokers; i++)
		for (size_t k = 0; lists[i] && k < lists[i]->n_entries; k++)
			copies[n++] =
				(struct trash_copy){ im->brokers[i]->id, lists[i]->entries[k] };
	out->n_items = trash_plan_items(&cli->mem, copies, (int32_t)n, &out->items);
	out->all = out->items;
	out->n_all = out->n_items;
	if (out->n_silent > 0 && out->n_silent == im->n_brokers)
		return cli_fail(cli, CLI_UNREACHABLE,
				"no broker returned the contents of its trash");
	return CLI_OK;
}

int trash_report_missing_store(struct cli *cli)
{
	return cli_fail(cli, CLI_PARTLY,
			"records in the object store are neither listed nor purged, because no "
			"controller responds: start one, and run the command again");
}

int trash_purge_item(struct cli *cli, const struct view *v, const struct trash_item *item,
		     int32_t partition)
{
	struct trash_change *changes =
		arena_must(&cli->mem, sizeof(*changes) * ((size_t)v->image->n_brokers + 1));
	char **names = arena_must(&cli->mem, sizeof(*names) * ((size_t)item->n_copies + 1));
	Weir__TrashRequest request = WEIR__TRASH_REQUEST__INIT;
	bool has_one_name = true;
	int n = 0;

	for (int32_t k = 0; k < item->n_copies; k++)
		has_one_name &= strcmp(item->copies[k].entry->topic, item->newest->topic) == 0;
	request.topic = has_one_name ? item->newest->topic : NULL; /* the right on it is enough */
	request.has_purge = request.purge = true;
	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		int32_t broker = v->image->brokers[i]->id;

		request.directories = names;
		for (const struct trash_copy *c = item->copies; c < item->copies + item->n_copies;
		     c++)
			if (c->broker == broker &&
			    (partition < 0 || c->entry->partition == partition))
				*names++ = c->entry->directory;
		if ((request.n_directories = (size_t)(names - request.directories)) > 0)
			changes[n++] =
				(struct trash_change){ .broker = broker, .request = request };
	}
	return trash_send_changes(cli, changes, n);
}

static void print_remnants(int32_t broker, const char *topic, const Weir__Remnants *r)
{
	static const char *const texts[] = {
		[WEIR__REMNANT_KIND__REMNANT_PENDING] = "files that the broker has not removed yet",
		[WEIR__REMNANT_KIND__REMNANT_SEGMENT] =
			"segments that also have later records, until those are deleted, too",
		[WEIR__REMNANT_KIND__REMNANT_CORRUPT] =
			"copies of damaged files, until you remove them",
		[WEIR__REMNANT_KIND__REMNANT_TRASH] =
			"other entries of the trash; see weir trash list",
		[WEIR__REMNANT_KIND__REMNANT_JOURNAL] =
			"the journal, if the topic had flush.ack=fsync; a restart removes it",
		[WEIR__REMNANT_KIND__REMNANT_UNREADABLE] =
			"directories that are offline or unreadable",
	};

	if (r->count == 0)
		return;
	fprintf(stderr, "broker %d: purged records of %s may remain in %s:\n", broker, topic,
		(size_t)r->kind < ARRAY_LEN(texts) ? texts[r->kind] : "other files");
	for (size_t i = 0; i < r->n_paths; i++)
		fprintf(stderr, "  %s\n", r->paths[i]);
	if (r->count > (int64_t)r->n_paths)
		fprintf(stderr, "  and %lld more\n", (long long)r->count - (long long)r->n_paths);
}

/* False: the broker is still removing files, and nothing was printed. */
static bool report_broker(struct cli *cli, const struct image_broker *b,
			  const Weir__TrashRequest *m, bool may_wait)
{
	const Weir__TrashEntries *found = NULL;
	struct str message;
	int error = exchange(cli, b, m, &message, &found);

	if (error || found->n_remnants == 0) {
		message = error ? message : STR("it is too old to check its files");
		fprintf(stderr, "broker %d: purged records of %s may remain: %.*s\n", b->id,
			m->topic, (int)message.n, message.at ? message.at : "");
		return true;
	}
	if (may_wait && found->remnants[WEIR__REMNANT_KIND__REMNANT_PENDING]->count > 0)
		return false;
	for (size_t i = 0; i < found->n_remnants; i++)
		print_remnants(b->id, m->topic, found->remnants[i]);
	return true;
}

static void load_log_starts(struct cli *cli, const struct view *v, const struct image_topic *t,
			    int32_t partition, Weir__PurgedRecords *out)
{
	const char *name = cli_z(cli, t->name);
	struct offsets all;

	offsets_load(cli, v, &name, 1, &all);
	out->partitions = arena_must(&cli->mem, sizeof(*out->partitions) * (size_t)t->n_partitions);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct replica_offsets *at = offsets_find_partition(&all, t, i);
		Weir__PurgedPartition *p;

		if (partition >= 0 && i != partition)
			continue;
		if (at->start < 0)
			fprintf(stderr, "purged records of %s-%d may remain: no leader responds\n",
				name, i);
		p = out->partitions[out->n_partitions++] = arena_must(&cli->mem, sizeof(*p));
		weir__purged_partition__init(p);
		p->partition = i;
		p->log_start = at->start;
		p->high_watermark = at->hw;
	}
}

void trash_report_remnants(struct cli *cli, const struct view *v, const char *name, struct uuid id,
			   enum trash_kind kind, int32_t partition)
{
	const struct image_topic *t = image_topic_by_id(v->image, id);
	bool *is_reported = arena_must(&cli->mem, (size_t)v->image->n_brokers + 1), waits = true;
	int64_t deadline_ms = cli_now_ms() + i64_min(REMOVAL_WAIT_MS, cli->timeout_ms);
	Weir__PurgedRecords purged = WEIR__PURGED_RECORDS__INIT;
	Weir__TrashRequest request = WEIR__TRASH_REQUEST__INIT;
	char no_entry[] = "-", *directories = no_entry; /* an empty list would purge all entries */

	purged.topic_id = uuid_bytes(&id);
	purged.whole_topic = !t || kind == TRASH_KIND_TOPIC;
	if (t && kind == TRASH_KIND_START)
		load_log_starts(cli, v, t, partition, &purged);
	request.topic = (char *)(uintptr_t)(t ? cli_z(cli, t->name) : name);
	request.has_purge = request.purge = true;
	request.directories = &directories;
	request.n_directories = 1;
	request.find_remnants = &purged;
	while (waits) {
		waits = false;
		for (int32_t i = 0; i < v->image->n_brokers; i++) {
			if (!is_reported[i])
				is_reported[i] = report_broker(cli, v->image->brokers[i], &request,
							       cli_now_ms() < deadline_ms);
			waits |= !is_reported[i];
		}
		if (waits)
			cli_sleep_ms(REMOVAL_POLL_MS);
	}
}

/* With TRASH_KIND_TOPIC: of every kind. */
static int purge_topic(struct cli *cli, const struct view *v, const char *name, struct uuid id,
		       enum trash_kind kind, int32_t partition)
{
	struct trash_list list;
	int code = trash_collect(cli, v, name, &list);

	for (int32_t i = 0; !code && i < list.n_items; i++)
		if (uuid_eq(list.items[i].topic_id, id) &&
		    (kind == TRASH_KIND_TOPIC || list.items[i].kind == kind))
			code = trash_purge_item(cli, v, &list.items[i], partition);
	if (!code)
		trash_report_remnants(cli, v, name, id, kind, partition);
	if (!code)
		code = trash_remote_purge(cli, v->image, name, id, partition);
	if (!code && list.n_silent > 0)
		return cli_fail(cli, CLI_PARTLY,
				"%s is not purged on every broker; when all brokers respond again: "
				"weir trash purge %s",
				name, name);
	return !code && list.lacks_store ? trash_report_missing_store(cli) : code;
}

int trash_check_purge(struct cli *cli, const struct view *v, const char *topic)
{
	struct trash_list list;
	int code = trash_collect(cli, v, topic, &list);

	if (!code && list.n_silent > 0)
		return cli_fail(cli, CLI_PARTLY,
				"%s would not be purged on every broker: start all brokers first, "
				"or run weir trash purge %s when they are back",
				topic, topic);
	return !code && list.lacks_store ? trash_report_missing_store(cli) : code;
}

int trash_purge_deleted(struct cli *cli, const Weir__Response *response, int code)
{
	struct view v;
	int failed;

	if (response->body_case != WEIR__RESPONSE__BODY_TOPICS)
		return code;
	if ((failed = view_load(cli, &v)))
		return failed;
	for (size_t i = 0; i < response->topics->n_topics; i++) {
		const Weir__TopicResult *t = response->topics->topics[i];
		struct uuid id;

		if (!t->code && t->name && uuid_of(&t->id, &id) &&
		    (failed = purge_topic(cli, &v, t->name, id, TRASH_KIND_TOPIC, -1)))
			code = code ? code : failed;
	}
	view_fini(&v);
	return code;
}

int trash_purge_trimmed(struct cli *cli, const struct view *v, const struct image_topic *t,
			int32_t partition)
{
	return purge_topic(cli, v, cli_z(cli, t->name), t->id, TRASH_KIND_START, partition);
}

int64_t trash_sum_bytes(struct cli *cli, const struct image_broker *b)
{
	const Weir__TrashEntries *list;
	struct str message;
	int64_t bytes = 0;

	if (exchange(cli, b, &(Weir__TrashRequest)WEIR__TRASH_REQUEST__INIT, &message, &list))
		return 0;
	for (size_t i = 0; i < list->n_entries; i++) {
		const Weir__TrashEntry *e = list->entries[i];

		if (e->has_expires_in_ms)
			bytes += e->has_disk_bytes ? e->disk_bytes : e->bytes;
	}
	return bytes;
}
