/* source_activity.c - see source_activity.h.
 *
 * A producer without idempotence leaves no trace but its records, so the ends are watched too. */
#include "controller/cli/mirror/source_activity.h"

#include "common/base/map.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/mirror/source_topics.h"
#include "kafka/list_transactions.h"

#include <inttypes.h>
#include <stdio.h>

#define WATCH_MS 1000
#define RECENT_MS 60000 /* a producer that has written within this time counts as active */

static const char *name_partition(struct cli *cli, const struct probed_partition *p)
{
	return arena_printf(&cli->mem, "%s-%d", cli_z(cli, p->topic), p->number).at;
}

/* ---- producers ------------------------------------------------------------------------------- */

static void note_producer(struct source_activity *a, struct map *by_id,
			  const struct probed_partition *p,
			  const struct describe_producers_response_active_producer *seen)
{
	int64_t idle_ms =
		seen->last_timestamp < 0 ? -1 : i64_max(time_now_ms() - seen->last_timestamp, 0);
	struct active_producer *to = map_find(by_id, (uint64_t)seen->producer_id);

	if (seen->current_txn_start_offset < 0 && (idle_ms < 0 || idle_ms > RECENT_MS))
		return;
	if (!to) {
		to = &a->producers[a->n_producers++];
		*to = (struct active_producer){ .id = seen->producer_id, .idle_ms = idle_ms };
		map_put(by_id, (uint64_t)to->id, to);
	}
	if (idle_ms >= 0 && (to->idle_ms < 0 || idle_ms < to->idle_ms))
		to->idle_ms = idle_ms;
	to->has_open_transaction |= seen->current_txn_start_offset >= 0;
	name_list_add(&to->partitions, &a->cli->mem, name_partition(a->cli, p));
}

/* Kafka lists transactions from 3.0 on, and only those that the user may describe. */
static void find_transactional_ids(struct source_activity *a, struct cluster_probe *probe,
				   const struct map *by_id)
{
	struct list_transactions_request in;
	struct cluster_parts all;

	if (a->n_producers == 0 || !cluster_probe_supports(probe, API_LIST_TRANSACTIONS, 0))
		return;
	schema_init(&list_transactions_request_schema, &in);
	in.producer_id_filters = arena_must(&a->cli->mem, sizeof(int64_t) * (size_t)a->n_producers);
	for (int32_t i = 0; i < a->n_producers; i++)
		in.producer_id_filters[in.n_producer_id_filters++] = a->producers[i].id;
	all = cluster_request_all(probe->cli,
				  requests_make_call(API_LIST_TRANSACTIONS, 0, &in, NULL),
				  CLUSTER_REQUEST_MS);
	for (int b = 0; b < all.n; b++) {
		const struct list_transactions_response *out = all.v[b].call.out;

		for (int32_t i = 0; !all.v[b].err && i < out->n_transaction_states; i++) {
			struct active_producer *to =
				map_find(by_id, (uint64_t)out->transaction_states[i].producer_id);

			if (to)
				to->transactional_id = out->transaction_states[i].transactional_id;
		}
	}
}

static void find_producers(struct source_activity *a, struct cluster_probe *probe,
			   struct probed_partitions all)
{
	size_t capacity = 1;
	struct map by_id;

	cluster_probe_read_producers(probe, all);
	for (int32_t i = 0; i < all.n; i++) {
		if (all.v[i].producers)
			capacity += (size_t)all.v[i].producers->n_active_producers;
		else
			a->problem = "the producers of some partitions are unknown";
	}
	a->producers = arena_must(&a->cli->mem, sizeof(*a->producers) * capacity);
	map_init(&by_id, 1);
	for (const struct probed_partition *p = all.v; p < all.v + all.n; p++)
		for (int32_t i = 0; p->producers && i < p->producers->n_active_producers; i++)
			note_producer(a, &by_id, p, &p->producers->active_producers[i]);
	find_transactional_ids(a, probe, &by_id);
	map_fini(&by_id);
}

/* ---- groups ---------------------------------------------------------------------------------- */

/* A group with members counts if it has offsets in the topics, or has committed nothing yet. */
static void note_group(struct source_activity *a, struct probed_partitions all,
		       const struct probed_group *g, const struct cluster_part *fetched,
		       bool is_copied)
{
	struct active_group found = { g->listed.group_id, g->listed.group_state, { 0 }, is_copied };
	const struct offset_fetch_response *out = fetched->call.out;
	int32_t n_topics = 0;

	if (!fetched->err && out->error_code == KERR_GROUP_AUTHORIZATION_FAILED)
		a->code = CLI_DENIED;
	if (fetched->err || out->error_code)
		a->problem =
			arena_printf(
				&a->cli->mem,
				"group %s has members, but its offsets cannot be read (%s)",
				text_of_user_str(a->cli, g->listed.group_id),
				kerr_name(fetched->err ? KERR_NETWORK_EXCEPTION : out->error_code))
				.at;
	else
		n_topics = out->n_topics;
	for (int32_t i = 0; i < n_topics; i++)
		if (cluster_probe_find_partition(all, out->topics[i].name, 0))
			name_list_add(&found.topics, &a->cli->mem,
				      cli_z(a->cli, out->topics[i].name));
	if (found.topics.n > 0 || (n_topics == 0 && is_copied))
		a->groups[a->n_groups++] = found;
}

static void find_groups(struct source_activity *a, struct cluster_probe *probe,
			struct probed_partitions all, const char *copied)
{
	char why[200];
	struct topic_pattern *pattern =
		copied ? mirror_compile_groups(str_of(copied), why, sizeof(why)) : NULL;
	struct cluster_parts fetches = { 0 };
	struct probed_group *groups;
	int32_t n;

	if (!cluster_probe_list_groups(probe, &groups, &n))
		a->problem = probe->problem;
	a->groups = arena_must(&a->cli->mem, sizeof(*a->groups) * (size_t)n + 1);
	for (const struct probed_group *g = groups; g < groups + n; g++) {
		if (str_same(g->listed.group_state, STR("Empty")) ||
		    str_same(g->listed.group_state, STR("Dead")))
			continue;
		groups[fetches.n] = *g;
		cluster_add_part(
			probe->cli, &fetches, g->coordinator,
			requests_build_offset_fetch(&a->cli->mem, g->listed.group_id, NULL));
	}
	cluster_send_each(probe->cli, &fetches, CLUSTER_REQUEST_MS);
	for (int i = 0; i < fetches.n; i++)
		note_group(a, all, &groups[i], &fetches.v[i],
			   pattern && topic_pattern_matches(pattern, groups[i].listed.group_id));
	topic_pattern_free(pattern);
}

/* ---- watching -------------------------------------------------------------------------------- */

/* A topic that the source does not list is quiet only if it is gone, and not if it is hidden. */
static void check_unlisted(struct source_activity *a, const struct mirror_state *m,
			   struct probed_partitions listed)
{
	struct name_list unlisted = { 0 };
	int code;

	for (int i = 0; i < m->n_topics; i++)
		if (!cluster_probe_find_partition(listed, m->topics[i].image->name, 0))
			name_list_add(&unlisted, &a->cli->mem, m->topics[i].name);
	code = source_topics_check_names(&a->probe, &unlisted);
	if (code) {
		a->code = code;
		a->problem = a->probe.problem;
	}
}

static void watch_source(struct source_activity *a, struct cluster_probe *probe,
			 const struct mirror_state *m)
{
	struct str *names = arena_must(&a->cli->mem, sizeof(*names) * (size_t)m->n_topics + 1);
	struct probed_partitions before, after;
	int64_t until_ms;

	for (int i = 0; i < m->n_topics; i++)
		names[i] = m->topics[i].image->name;
	before = cluster_probe_select(probe, names, m->n_topics);
	after = cluster_probe_select(probe, names, m->n_topics);
	cluster_probe_read_ends(probe, before);
	until_ms = cli_now_ms() + WATCH_MS;
	find_groups(a, probe, before, m->record->groups);
	cli_sleep_ms(i64_max(until_ms - cli_now_ms(), 0));
	find_producers(a, probe, after);
	cluster_probe_read_ends(probe, after);
	a->growing = arena_must(&a->cli->mem, sizeof(*a->growing) * (size_t)after.n + 1);
	for (int32_t i = 0; i < after.n; i++) {
		if (before.v[i].end < 0 || after.v[i].end < 0)
			a->problem = "the leaders of some partitions did not respond";
		else if (after.v[i].end > before.v[i].end)
			a->growing[a->n_growing++] =
				(struct growing_partition){ name_partition(a->cli, &after.v[i]),
							    after.v[i].end - before.v[i].end };
	}
	check_unlisted(a, m, after);
}

int source_activity_read(struct source_activity *a, const struct mirror_state *m)
{
	int code;

	*a = (struct source_activity){ .cli = m->cli };
	if (mirror_needs_credentials(m->cli, m->record)) {
		a->problem = "it needs credentials: add --source-config FILE";
		a->code = CLI_DENIED;
		return CLI_OK;
	}
	if ((code = source_cluster_open_by_flags(m->cli, m->record, &a->source)))
		return code;
	code = cluster_probe_open(&a->probe, &a->source.cli, m->record->source_cluster_id);
	a->is_reached = !code;
	a->code = code ? code : CLI_UNREACHABLE;
	if (a->is_reached)
		watch_source(a, &a->probe, m);
	else
		a->problem = a->probe.problem;
	return CLI_OK;
}

void source_activity_free(struct source_activity *a)
{
	source_cluster_close(&a->source);
}

/* ---- output ---------------------------------------------------------------------------------- */

static bool is_quiet(const struct source_activity *a)
{
	for (int32_t i = 0; i < a->n_producers; i++)
		if (a->producers[i].has_open_transaction)
			return false;
	return !a->problem && a->n_growing == 0 && a->n_groups == 0;
}

static void print_producer(struct cli *cli, const struct active_producer *p)
{
	printf("  producer %" PRId64, p->id);
	if (p->transactional_id.n > 0)
		printf(" (transactional id %s)", text_of_user_str(cli, p->transactional_id));
	printf(" wrote to %s", name_list_format(&p->partitions, &cli->mem));
	if (p->idle_ms >= 0)
		printf(" %s ago", text_of_duration(cli, p->idle_ms));
	puts(p->has_open_transaction ? ", and has an open transaction" : "");
}

void source_activity_print(const struct source_activity *a)
{
	struct cli *cli = a->cli;
	struct name_list growing = { 0 };

	if (!a->is_reached) {
		printf("The source's clients are unknown: %s\n", text_of_user(cli, a->problem));
		return;
	}
	puts(is_quiet(a) ? "The source is quiet." : "The source may still be in use:");
	for (int32_t i = 0; i < a->n_growing; i++)
		name_list_add(&growing, &cli->mem, a->growing[i].name);
	if (growing.n > 0)
		printf("  records still arrive in %s\n", name_list_format(&growing, &cli->mem));
	for (int32_t i = 0; i < a->n_producers; i++)
		print_producer(cli, &a->producers[i]);
	for (const struct active_group *g = a->groups; g < a->groups + a->n_groups; g++)
		printf("  group %s has members, and %s%s%s\n", text_of_user_str(cli, g->name),
		       g->topics.n > 0 ? "reads " : "no committed offsets yet",
		       name_list_format(&g->topics, &cli->mem),
		       g->is_copied ? "" : "; its offsets are not copied");
	if (a->problem)
		printf("  %s\n", a->problem);
}

static void write_clients(struct json *j, const struct source_activity *a)
{
	json_array(j, "producers");
	for (int32_t i = 0; i < a->n_producers; i++) {
		json_object(j, NULL);
		json_i64(j, "producer_id", a->producers[i].id);
		json_str(j, "transactional_id", a->producers[i].transactional_id);
		name_list_write_json(j, "partitions", &a->producers[i].partitions);
		mirror_write_known(j, "idle_ms", a->producers[i].idle_ms);
		json_bool(j, "open_transaction", a->producers[i].has_open_transaction);
		json_close(j);
	}
	json_close(j);
	json_array(j, "groups");
	for (int32_t i = 0; i < a->n_groups; i++) {
		json_object(j, NULL);
		json_str(j, "group", a->groups[i].name);
		json_str(j, "state", a->groups[i].state);
		name_list_write_json(j, "topics", &a->groups[i].topics);
		json_bool(j, "copied", a->groups[i].is_copied);
		json_close(j);
	}
	json_close(j);
}

void source_activity_write_json(struct json *j, const char *key, const struct source_activity *a)
{
	json_object(j, key);
	json_str(j, "problem", str_of(a->problem));
	json_bool(j, "quiet", is_quiet(a));
	json_array(j, "growing");
	for (int32_t i = 0; i < a->n_growing; i++) {
		json_object(j, NULL);
		json_str(j, "partition", str_of(a->growing[i].name));
		json_i64(j, "records", a->growing[i].records);
		json_close(j);
	}
	json_close(j);
	write_clients(j, a);
	json_close(j);
}
