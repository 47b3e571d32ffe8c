/* fetch_lookup.c - asks the source for its partitions' leaders, log starts, ends and configs. */
#include "broker/mirror/fetch_priv.h"
#include "common/base/text.h"
#include "common/client/routes.h"
#include "kafka/apis.h"
#include "kafka/describe_configs.h"
#include "kafka/list_offsets.h"

#define METADATA_VERSION_MIN 7 /* leader epochs */
#define METADATA_VERSION_MAX 12
#define OFFSETS_VERSION_MIN 4 /* the same */
#define OFFSETS_VERSION_MAX 7
#define CONFIGS_VERSION_MIN 1
#define CONFIGS_VERSION_MAX 4
#define TIMEOUT_MS 5000
/* A leader that is cut off from its cluster goes on responding, and only other brokers know. */
#define REFRESH_MS 10000
#define REFRESH_TIMEOUT_MS 2000
#define SURVEY_MS 2000
#define AT_LATEST (-1)
#define AT_EARLIEST (-2)

static void move_queue(struct list *to, struct list *from)
{
	LIST_FOR (mp, from, struct mirror_partition, queue) {
		list_remove(&mp->queue);
		list_push_back(to, &mp->queue);
	}
}

/* ---- Metadata -------------------------------------------------------------------------------- */

static const void *build_metadata(struct source_call *call, int16_t version)
{
	struct fetch_line *line = CONTAINER_OF(call, struct fetch_line, call);
	struct fetcher *f = line->fetcher;
	struct arena *mem = &line->arena;
	struct metadata_request *in = schema_new(&metadata_request_schema, mem, 1);
	struct strmap names;

	(void)version;
	strmap_init(&names, f->by_source_id.seed);
	LIST_FOR (mp, &f->partitions, struct mirror_partition, node)
		if (line == &f->lookup ? mp->place == PLACE_SEEKING : fetch_needs_source(mp))
			strmap_put(&names, mp->partition->topic, mp);
	in->allow_auto_topic_creation = false;
	in->topics = schema_new(&metadata_request_topic_schema, mem, (int32_t)names.n + 1);
	in->n_topics = 0;
	STRMAP_FOR (slot, &names)
		in->topics[in->n_topics++].name = arena_str(mem, slot->key);
	strmap_fini(&names);
	return in;
}

static bool is_recreated(const struct mirror_partition *mp, const struct metadata_response_topic *t)
{
	return !uuid_is_zero(t->topic_id) && !uuid_is_zero(mp->source_topic_id) &&
	       !uuid_eq(t->topic_id, mp->source_topic_id);
}

static void take_leader(struct mirror_partition *mp, const struct metadata_response_topic *t,
			const struct metadata_response_partition *row)
{
	struct copier *c = &mp->copier;
	struct copy_view view = fetch_make_view(mp);

	mp->listed_epoch = row->leader_epoch;
	if (is_recreated(mp, t)) {
		fetch_back_off(mp);
		copier_lose_leader(c, COPIER_WAITS_FOR_DETACH, view.now_ms);
	} else if (copier_take_leader(c, &view, row->leader_id, row->leader_epoch)) {
		fetch_schedule(mp);
	} else if (mp->place == PLACE_SEEKING) {
		fetch_back_off(mp);
	}
}

static void take_topic(struct fetcher *f, const struct metadata_response_topic *t)
{
	const struct image_topic *local = image_topic_named(f->shard->image, t->name);
	struct mirror_partition *mp;

	for (int32_t i = 0; t->error_code == KERR_NONE && i < t->n_partitions; i++) {
		mp = fetcher_find(f, t->name, (struct uuid){ { 0 } },
				  t->partitions[i].partition_index);
		if (mp && fetch_needs_source(mp))
			take_leader(mp, t, &t->partitions[i]);
	}
	for (int32_t i = 0; t->error_code != KERR_NONE && local && i < local->n_partitions; i++) {
		mp = fetcher_find(f, t->name, (struct uuid){ { 0 } }, i);
		if (!mp || mp->place != PLACE_SEEKING)
			continue;
		copier_take_error(&mp->copier, t->error_code, env_mono_ms(f->shard->env));
		fetch_back_off(mp);
	}
}

static void take_metadata(struct fetcher *f, const struct metadata_response *out)
{
	for (int32_t i = 0; i < out->n_topics; i++) {
		if (!str_null(out->topics[i].name))
			take_topic(f, &out->topics[i]);
		f->doubts_leaders |= out->topics[i].error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
				     routes_omits_replica(out, &out->topics[i]);
	}
	if (out->n_brokers > 0) {
		uint32_t n = (uint32_t)out->n_brokers;

		f->next_broker = out->brokers[f->n_rotations % n].node_id;
		f->spare_broker = out->brokers[(f->n_rotations + 1) % n].node_id;
	}
}

static void on_lookup_response(struct source_call *call, enum err e, const void *response)
{
	struct fetcher *f = CONTAINER_OF(call, struct fetcher, lookup.call);

	f->lookup.is_busy = false;
	if (e)
		fetcher_fail_queue(f, &f->sought, source_get_problem(f->source));
	else
		take_metadata(f, response);
	LIST_FOR (mp, &f->sought, struct mirror_partition, queue) {
		copier_note_wait(&mp->copier, COPIER_WAITS_FOR_TOPIC, env_mono_ms(f->shard->env));
		fetch_back_off(mp);
	}
	fetcher_send_due(f);
}

static void on_refresh_response(struct source_call *call, enum err e, const void *response)
{
	struct fetcher *f = CONTAINER_OF(call, struct fetcher, refresh.call);

	f->refresh.is_busy = false;
	f->n_rotations++;
	f->next_broker = f->spare_broker;
	f->spare_broker = SOURCE_ANY_BROKER;
	if (!e) {
		f->doubts_leaders = false;
		take_metadata(f, response);
	}
	fetcher_send_due(f);
}

static bool has_later_leader(struct fetcher *f, const struct metadata_response_topic *t)
{
	for (int32_t i = 0; !str_null(t->name) && !t->error_code && i < t->n_partitions; i++) {
		const struct mirror_partition *mp = fetcher_find(f, t->name, (struct uuid){ { 0 } },
								 t->partitions[i].partition_index);

		if (!mp || !fetch_needs_source(mp) || is_recreated(mp, t) ||
		    t->partitions[i].leader_id < 0)
			continue;
		if (mp->copier.broker < 0 || t->partitions[i].leader_epoch > mp->listed_epoch)
			return true;
	}
	return false;
}

/* The address may be that of a fenced broker, so only a later response counts. */
static void on_survey_response(struct source_call *call, enum err e, const void *response)
{
	struct fetcher *f = CONTAINER_OF(call, struct fetcher, survey.call);
	const struct metadata_response *out = response;
	bool is_later = false;

	f->survey.is_busy = false;
	for (int32_t i = 0; !e && !is_later && i < out->n_topics; i++)
		is_later = has_later_leader(f, &out->topics[i]);
	if (is_later)
		take_metadata(f, out);
	fetcher_send_due(f);
}

/* Refreshes go to the listed brokers, but a broker that is cut off may list only itself. */
static void send_survey(struct fetcher *f, int64_t now_ms)
{
	int32_t n = f->source && f->doubts_leaders ? source_count_addresses(f->source) : 0;

	if (n == 0 || f->survey.is_busy)
		return;
	if (now_ms < f->survey_ms) {
		fetcher_wake_at(f, f->survey_ms * 1000);
		return;
	}
	f->survey_ms = now_ms + SURVEY_MS;
	f->survey.call.broker = SOURCE_ADDRESS((int32_t)(f->n_surveys++ % (uint32_t)n));
	line_send(&f->survey);
}

void lookup_init_metadata(struct fetcher *f)
{
	struct source_call call = { .broker = SOURCE_ANY_BROKER,
				    .lane = LINE_SIDE,
				    .key = API_METADATA,
				    .version_min = METADATA_VERSION_MIN,
				    .version_max = METADATA_VERSION_MAX,
				    .build = build_metadata,
				    .timeout_ms = TIMEOUT_MS,
				    .done = on_lookup_response };

	f->next_broker = f->spare_broker = SOURCE_ANY_BROKER;
	line_init(&f->lookup, f, NULL, call);
	call.done = on_refresh_response;
	call.timeout_ms = REFRESH_TIMEOUT_MS;
	line_init(&f->refresh, f, NULL, call);
	call.done = on_survey_response;
	line_init(&f->survey, f, NULL, call);
	f->doubts_leaders = false;
}

void lookup_fini_metadata(struct fetcher *f)
{
	line_fini(&f->lookup);
	line_fini(&f->refresh);
	line_fini(&f->survey);
}

void lookup_doubt_broker(struct fetcher *f, int32_t broker)
{
	f->refresh_ms = env_mono_ms(f->shard->env);
	if (f->next_broker == broker)
		f->next_broker = f->spare_broker;
}

/* A broker that hangs, or that is being reconnected to, fails its request only after seconds.  Its
 * partitions may have another leader long before. */
void lookup_watch_line(struct fetch_line *line)
{
	struct fetcher *f = line->fetcher;
	int64_t now_ms = env_mono_ms(f->shard->env);

	if (!line->is_busy)
		return;
	if (now_ms >= line->overdue_ms) {
		lookup_doubt_broker(f, line->link->broker);
		line->overdue_ms = now_ms + FETCH_OVERDUE_MS;
	}
	fetcher_wake_at(f, line->overdue_ms * 1000);
}

void lookup_send_metadata(struct fetcher *f)
{
	int64_t now_ms = env_mono_ms(f->shard->env);

	if (!f->source)
		f->refresh_ms = now_ms + REFRESH_MS;
	if (!f->lookup.is_busy && !list_empty(&f->seeking)) {
		move_queue(&f->sought, &f->seeking);
		line_send(&f->lookup);
	}
	send_survey(f, now_ms);
	if (!f->source || f->refresh.is_busy)
		return;
	if (now_ms < f->refresh_ms) {
		fetcher_wake_at(f, f->refresh_ms * 1000);
		return;
	}
	f->refresh_ms = now_ms + REFRESH_MS;
	f->refresh.call.broker = f->next_broker;
	line_send(&f->refresh);
}

/* ---- ListOffsets: first the starts, then the ends, which therefore are not below them -------- */

static const void *build_range(struct source_call *call, int16_t version)
{
	struct source_link *link = CONTAINER_OF(call, struct source_link, range.call);
	struct arena *mem = &link->range.arena;
	struct list_offsets_request *in = schema_new(&list_offsets_request_schema, mem, 1);
	struct list_offsets_request_partition *row;
	struct list_offsets_request_topic *t = NULL;
	int32_t n = 1;

	(void)version;
	LIST_FOR (mp, &link->ranged, struct mirror_partition, queue)
		n++;
	in->replica_id = -1;
	in->topics = schema_new(&list_offsets_request_topic_schema, mem, n);
	row = schema_new(&list_offsets_request_partition_schema, mem, n);
	LIST_FOR (mp, &link->ranged, struct mirror_partition, queue) {
		if (!t || !str_eq(t->name, mp->partition->topic)) {
			t = &in->topics[in->n_topics++];
			t->name = arena_str(mem, mp->partition->topic);
			t->partitions = row;
		}
		t->n_partitions++;
		row->partition_index = mp->partition->number;
		row->current_leader_epoch = mp->copier.source_epoch;
		row++->timestamp = link->wants_ends ? AT_LATEST : AT_EARLIEST;
	}
	return in;
}

static void take_offset(struct source_link *link, struct mirror_partition *mp,
			const struct list_offsets_response_partition *r)
{
	struct copy_view view = fetch_make_view(mp);

	view.response_age_ms = view.now_ms - link->range.sent_ms;
	if (r->error_code != KERR_NONE || r->offset < 0) {
		copier_take_error(&mp->copier,
				  r->error_code != KERR_NONE ? r->error_code
							     : (int16_t)KERR_OFFSET_NOT_AVAILABLE,
				  view.now_ms);
		fetch_back_off(mp);
	} else if (!link->wants_ends) {
		mp->range_start = r->offset;
	} else if (mp->range_start < 0 || mp->range_start > r->offset) {
		fetch_back_off(mp);
	} else if (mp->is_out_of_range) {
		fetch_carry_out(mp,
				copier_take_range(&mp->copier, &view, mp->range_start, r->offset),
				STR(""));
	} else {
		copier_note_range(&mp->copier, &view, mp->range_start, r->offset, view.now_ms);
		fetch_schedule(mp);
	}
}

static void take_offsets(struct source_link *link, const struct list_offsets_response *out)
{
	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t j = 0; j < out->topics[i].n_partitions; j++) {
			const struct list_offsets_response_partition *r =
				&out->topics[i].partitions[j];
			struct mirror_partition *mp =
				fetcher_find(link->fetcher, out->topics[i].name,
					     (struct uuid){ { 0 } }, r->partition_index);

			if (mp && mp->place == PLACE_RANGED && mp->link == link)
				take_offset(link, mp, r);
		}
}

static void on_range_response(struct source_call *call, enum err e, const void *response)
{
	struct source_link *link = CONTAINER_OF(call, struct source_link, range.call);
	struct fetcher *f = link->fetcher;

	link->range.is_busy = false;
	if (e)
		fetcher_fail_queue(f, &link->ranged, source_get_problem(f->source));
	else
		take_offsets(link, response);
	if (link->wants_ends)
		LIST_FOR (mp, &link->ranged, struct mirror_partition, queue)
			fetch_back_off(mp); /* the response left it out */
	link->wants_ends = !list_empty(&link->ranged);
	if (link->wants_ends)
		line_send(&link->range);
	fetcher_send_due(f);
}

void lookup_init_range(struct source_link *link)
{
	list_init(&link->ranging);
	list_init(&link->ranged);
	line_init(&link->range, link->fetcher, link,
		  (struct source_call){ .broker = link->broker,
					.lane = LINE_SIDE,
					.key = API_LIST_OFFSETS,
					.version_min = OFFSETS_VERSION_MIN,
					.version_max = OFFSETS_VERSION_MAX,
					.build = build_range,
					.timeout_ms = TIMEOUT_MS,
					.done = on_range_response });
}

void lookup_send_range(struct source_link *link)
{
	if (link->range.is_busy || list_empty(&link->ranging))
		return;
	LIST_FOR (mp, &link->ranging, struct mirror_partition, queue) {
		mp->place = PLACE_RANGED;
		mp->range_start = -1;
	}
	move_queue(&link->ranged, &link->ranging);
	line_send(&link->range);
}

/* ---- DescribeConfigs: how long the source keeps tombstones ----------------------------------- */

static const void *build_retention(struct source_call *call, int16_t version)
{
	struct source_link *link = CONTAINER_OF(call, struct source_link, retention.call);
	struct arena *mem = &link->retention.arena;
	struct describe_configs_request *in = schema_new(&describe_configs_request_schema, mem, 1);
	struct str *keys = arena_must(mem, 2 * sizeof(*keys));
	struct strmap names;

	(void)version;
	keys[0] = STR("cleanup.policy");
	keys[1] = STR("delete.retention.ms");
	strmap_init(&names, link->fetcher->by_source_id.seed);
	LIST_FOR (mp, &link->described, struct mirror_partition, queue)
		strmap_put(&names, mp->partition->topic, mp);
	in->resources =
		schema_new(&describe_configs_request_resource_schema, mem, (int32_t)names.n + 1);
	STRMAP_FOR (slot, &names)
		in->resources[in->n_resources++] = (struct describe_configs_request_resource){
			.resource_type = IMAGE_TOPIC,
			.resource_name = arena_str(mem, slot->key),
			.configuration_keys = keys,
			.n_configuration_keys = 2
		};
	strmap_fini(&names);
	return in;
}

static struct str find_config(const struct describe_configs_response_result *r, struct str name)
{
	for (int32_t i = 0; r && r->error_code == KERR_NONE && i < r->n_configs; i++)
		if (str_eq(r->configs[i].name, name) && !str_null(r->configs[i].value))
			return str_trim(r->configs[i].value);
	return STR("");
}

/* If the source refuses, the last known configs count, and the manager reports the refusal. */
static void take_retention(struct mirror_partition *mp, const struct describe_configs_response *out)
{
	const struct describe_configs_response_result *r = NULL;
	struct copy_view view = fetch_make_view(mp);
	bool compacts;
	int64_t ms;

	for (int32_t i = 0; out && !r && i < out->n_results; i++)
		if (str_eq(out->results[i].resource_name, mp->partition->topic))
			r = &out->results[i];
	compacts = str_contains(find_config(r, STR("cleanup.policy")), STR("compact"));
	if (parse_i64(find_config(r, STR("delete.retention.ms")), &ms))
		ms = -1;
	fetch_carry_out(mp, copier_take_retention(&mp->copier, &view, compacts, ms), STR(""));
}

static void on_retention_response(struct source_call *call, enum err e, const void *response)
{
	struct source_link *link = CONTAINER_OF(call, struct source_link, retention.call);
	struct fetcher *f = link->fetcher;
	struct mirror_partition *mp;

	link->retention.is_busy = false;
	if (e && e != ERR_UNSUPPORTED)
		fetcher_fail_queue(f, &link->described, source_get_problem(f->source));
	while ((mp = LIST_FIRST(&link->described, struct mirror_partition, queue)))
		take_retention(mp, response);
	fetcher_send_due(f);
}

void lookup_init_retention(struct source_link *link)
{
	list_init(&link->describing);
	list_init(&link->described);
	line_init(&link->retention, link->fetcher, link,
		  (struct source_call){ .broker = link->broker,
					.lane = LINE_SIDE,
					.key = API_DESCRIBE_CONFIGS,
					.version_min = CONFIGS_VERSION_MIN,
					.version_max = CONFIGS_VERSION_MAX,
					.build = build_retention,
					.timeout_ms = TIMEOUT_MS,
					.done = on_retention_response });
}

void lookup_send_retention(struct source_link *link)
{
	if (link->retention.is_busy || list_empty(&link->describing))
		return;
	move_queue(&link->described, &link->describing);
	line_send(&link->retention);
}
