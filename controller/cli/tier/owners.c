/* owners.c - see owners.h. */
#include "controller/cli/tier/owners.h"

#include "controller/cli/client/link.h"
#include "controller/cli/client/view.h"

int owners_load_image(struct cli *cli, struct image **out)
{
	static const char what[] = "read the list of remote segments";
	Weir__ReadSnapshot read = WEIR__READ_SNAPSHOT__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	read.has_with_remote_segments = read.with_remote_segments = true;
	request.body_case = WEIR__REQUEST__BODY_READ_SNAPSHOT;
	request.read_snapshot = &read;
	link_refresh(cli);
	/* A broker's metadata names no segment, and a standby's may lack the newest. */
	int code = link_read_metadata(cli, METADATA_FOR_CHANGE, &request, what, &response);

	if (code)
		return code;
	if (response->body_case == WEIR__RESPONSE__BODY_SNAPSHOT)
		*out = view_fold(response->snapshot);
	if (*out && remote_logs_have_summary(*out))
		return cli_fail(cli, CLI_UNREACHABLE, "%s: it needs a running controller", what);
	return *out ? CLI_OK : link_fail_unexpected(cli, what);
}

void owners_collect_ids(const struct image *im, const struct stored_partition *p, struct map *ids)
{
	const struct remote_log *log = remote_log_find(im, p->name.topic_id, p->name.partition);

	map_init(ids, 0);
	if (!log)
		return;
	map_put(ids, log->upload_id, ids);
	map_put(ids, log->checkpoint_id, ids);
	for (int32_t i = 0; i < log->n_segments; i++)
		map_put(ids, remote_log_get_segment(log, i).id, ids);
	for (int32_t i = 0; i < log->n_garbage; i++)
		map_put(ids, remote_log_get_garbage(log, i).id, ids);
}

bool owners_lack_segment(const struct image *im, const struct stored_topic *t)
{
	bool is_found = false;

	for (int32_t i = 0; i < t->n_partitions && !is_found; i++) {
		const struct stored_partition *p = &t->partitions[i];
		struct map owned;

		owners_collect_ids(im, p, &owned);
		for (int k = 0; k < p->n_objects; k++)
			is_found |= p->objects[k].bytes[TIER_LOG] >= 0 &&
				    !map_find(&owned, p->objects[k].name.id);
		map_fini(&owned);
	}
	return is_found;
}

void owners_rewind_head(struct bucket *b, const struct image *im, struct stored_partition *p)
{
	bool is_rewound = false;
	struct map owned;

	owners_collect_ids(im, p, &owned);
	for (int i = 0; p->head && i < p->n_objects; i++) {
		const struct stored_object *o = &p->objects[i];
		int64_t end = o->n_chunks > 0 ? o->chunks[o->n_chunks - 1].end : 0;

		if (map_find(&owned, o->name.id) ||
		    (o->n_chunks == 0 && (is_rewound || o->bytes[TIER_LOG] < 0)))
			continue;
		if (o->n_chunks == 0) {
			p->problem = o->problem;
		} else if (!is_rewound) {
			is_rewound = true;
			p->head->id = o->name.id;
			p->head->previous_id = o->previous_id;
			p->head->log_start = o->log_start;
			p->head->log_end = end;
		} else if (end > p->head->log_end) {
			p->problem =
				bucket_printf(b, "%s has later records, of another lost history",
					      catalog_format_key(b, p, o->name.id, TIER_LOG));
		}
	}
	map_fini(&owned);
}
