/* trash_remote.c - see trash_remote.h. */
#include "controller/cli/model/trash/trash_remote.h"

#include <stdio.h>

#include "common/base/uuid_pb.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"

#define REMOVAL_WAIT_MS 15000
#define REMOVAL_POLL_MS 200

/* A purge ends its time in the trash. */
static bool is_restorable(const struct remote_log *r)
{
	return r && r->is_open && r->deleted_ms > 0 && r->trash_ms != 0;
}

const struct remote_log *trash_remote_find(const struct image *im, const struct trash_item *item,
					   int32_t partition)
{
	const struct remote_log *r = remote_log_find(im, item->topic_id, partition);

	return item->kind == TRASH_KIND_TOPIC && is_restorable(r) ? r : NULL;
}

size_t trash_remote_list(struct cli *cli, const struct image *im, const char *topic,
			 struct trash_copy *out)
{
	size_t n = 0;

	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++) {
		const struct remote_log *r = meta_rows_at(im->remote_logs, i);
		Weir__TrashEntry *e;

		if (!is_restorable(r) || (topic && !str_eq(r->deleted_name, str_of(topic))))
			continue;
		e = arena_must(&cli->mem, sizeof(*e));
		weir__trash_entry__init(e);
		e->reason = WEIR__TRASH_REASON__TRASH_TOPIC_DELETED;
		e->directory = e->topic = (char *)(uintptr_t)cli_z(cli, r->deleted_name);
		e->topic_id = uuid_bytes(&r->topic_id);
		e->partition = r->partition;
		e->start = r->start;
		e->end = r->end;
		e->bytes = r->bytes;
		e->time_ms = r->deleted_ms;
		out[n++] = (struct trash_copy){ TRASH_IN_STORE, e };
	}
	return n;
}

void trash_remote_warn_of_deletion(struct cli *cli, const struct image *im, const char *topic)
{
	const struct image_topic *t = image_topic_named(im, str_of(topic));
	int64_t records = 0, bytes = 0;

	if (!t)
		return;
	REMOTE_LOGS_FOR (r, im, t->id) {
		records += r->end - r->start;
		bytes += r->bytes;
	}
	if (records > 0)
		fprintf(stderr,
			"warning: %s: %lld records (%s) in the object store would be deleted, "
			"too\n",
			topic, (long long)records, text_of_bytes(cli, bytes));
}

/* ---- purging --------------------------------------------------------------------------------- */

struct remnants {
	int64_t n_segments;  /* that wait for their deletion */
	int64_t n_elsewhere; /* the same, in the other partitions */
	bool is_tiered, has_trimmed_log;
};

static int load_remnants(struct cli *cli, struct uuid id, int32_t partition, struct remnants *out)
{
	struct view v;
	int code = view_load_for_change(cli, &v);

	*out = (struct remnants){ 0 };
	if (code)
		return code;
	REMOTE_LOGS_FOR (r, v.image, id) {
		if (partition >= 0 && r->partition != partition) {
			out->n_elsewhere += r->n_garbage;
			continue;
		}
		out->is_tiered = true;
		out->n_segments += r->n_garbage;
		if (r->deleted_ms > 0)
			out->n_segments += r->n_segments + (r->upload_id != 0);
		else
			out->has_trimmed_log |= r->start > 0 && r->n_segments > 0;
	}
	view_fini(&v);
	return CLI_OK;
}

static int send_purge(struct cli *cli, struct uuid id)
{
	Weir__PurgeTier purge = WEIR__PURGE_TIER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	purge.topic_id = uuid_bytes(&id);
	request.body_case = WEIR__REQUEST__BODY_PURGE_TIER;
	request.purge_tier = &purge;
	return link_call(cli, &request, "purge the records in the object store", &response);
}

static void print_remnants(const char *topic, const struct remnants *left)
{
	if (left->n_segments > 0)
		fprintf(stderr,
			"object store: purged records of %s may remain in %lld segments that the "
			"brokers have not deleted yet; see weir tier status\n",
			topic, (long long)left->n_segments);
	if (left->has_trimmed_log)
		fprintf(stderr,
			"object store: purged records of %s may remain in a segment that also has "
			"later records, until those are deleted, too\n",
			topic);
	fprintf(stderr,
		"purged records of %s that were read from the object store may remain in the "
		"brokers' download caches\n",
		topic);
}

int trash_remote_purge(struct cli *cli, const struct image *im, const char *topic, struct uuid id,
		       int32_t partition)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(REMOVAL_WAIT_MS, cli->timeout_ms);
	struct remnants left;
	int code;

	if (!image_has_store(im))
		return CLI_OK;
	if ((code = load_remnants(cli, id, partition, &left)) || !left.is_tiered)
		return code;
	if (left.n_elsewhere > 0 && left.n_segments > 0)
		return cli_fail(cli, CLI_PARTLY,
				"%s-%d is not purged in the object store, because that would also "
				"purge the other partitions; to do so: weir trash purge %s",
				topic, partition, topic);
	if (left.n_elsewhere == 0)
		code = send_purge(cli, id);
	while (!code && left.n_segments > 0 && cli_now_ms() < deadline_ms) {
		cli_sleep_ms(REMOVAL_POLL_MS);
		code = load_remnants(cli, id, partition, &left);
	}
	if (!code)
		print_remnants(topic, &left);
	return code;
}
