#include "controller/cli/mirror/verify_groups.h"

#include "common/base/map.h"
#include "common/meta/mirror_coverage.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"

#include <inttypes.h>

#define WHY_BYTES 200

/* One group in one cluster.  Functions that return an int return Kafka's error code. */
struct positions {
	const struct mirror_state *mirror;
	struct cli *cli;
	struct strmap offsets; /* "topic-0" -> int64_t; of the mirror's topics only */
	int error;             /* of a partition */
};

static void add_position(struct positions *p, struct str topic, int32_t partition, int64_t offset,
			 int error)
{
	const struct mirror_state *m = p->mirror;
	int64_t *value;

	if (mirror_coverage_find(m->view.image, m->record, topic) != COVERAGE_COPY)
		return;
	if (error)
		p->error = error;
	if (error || offset < 0)
		return;
	value = arena_must(&p->cli->mem, sizeof(*value));
	*value = offset;
	strmap_put(&p->offsets,
		   arena_printf(&p->cli->mem, "%.*s-%d", (int)topic.n, topic.at, partition), value);
}

static int read_commits(struct positions *p, const struct offset_fetch_response *out)
{
	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; k < out->topics[i].n_partitions; k++) {
			const struct offset_fetch_response_partition *in =
				&out->topics[i].partitions[k];

			add_position(p, out->topics[i].name, in->partition_index,
				     in->committed_offset, in->error_code);
		}
	return out->error_code;
}

static int read_share_starts(struct positions *p,
			     const struct describe_share_group_offsets_response *out)
{
	if (out->n_groups != 1)
		return KERR_NETWORK_EXCEPTION;
	for (int32_t i = 0; i < out->groups->n_topics; i++) {
		const struct describe_share_group_offsets_response_topic *t =
			&out->groups->topics[i];

		for (int32_t k = 0; k < t->n_partitions; k++)
			add_position(p, t->topic_name, t->partitions[k].partition_index,
				     t->partitions[k].start_offset, t->partitions[k].error_code);
	}
	return out->groups->error_code;
}

/* Returns a request for each group.  That of a group without a coordinator fails. */
static const struct coordinator_request *fetch_positions(struct cli *cli,
							 const struct probed_group *groups, int n)
{
	struct coordinator_request *v = arena_must(&cli->mem, sizeof(*v) * ((size_t)n + 1));
	struct coordinator **all = arena_must(&cli->mem, sizeof(*all) * ((size_t)n + 1));

	for (int i = 0; i < n; i++) {
		const struct list_groups_response_group *g = &groups[i].listed;

		v[i].to = all[i] = coordinator_new(cli, COORDINATOR_OF_GROUP, g->group_id);
		v[i].call = str_eq(g->protocol_type, STR("share"))
				    ? requests_build_share_offsets(&cli->mem, g->group_id, NULL)
				    : requests_build_offset_fetch(&cli->mem, g->group_id, NULL);
	}
	coordinator_find_all(cli, all, n);
	dispatch_to_each_coordinator(cli, v, n, CLUSTER_REQUEST_MS);
	return v;
}

static int read_response(struct positions *p, const struct coordinator_request *r)
{
	if (r->err)
		return r->to->error ? r->to->error : KERR_NETWORK_EXCEPTION;
	return r->call.key == API_OFFSET_FETCH ? read_commits(p, r->call.out)
					       : read_share_starts(p, r->call.out);
}

/* False: the group was reported as unknown. */
static bool read_positions(struct stop_report *report, struct positions *p,
			   const struct coordinator_request *r)
{
	struct cli *cli = p->mirror->cli;
	int error = read_response(p, r);

	if (!error || error == KERR_GROUP_ID_NOT_FOUND)
		error = p->error;
	if (error)
		stop_report_add_row(
			report,
			error == KERR_GROUP_AUTHORIZATION_FAILED ? CLI_DENIED : CLI_UNREACHABLE,
			r->to->key,
			arena_printf(&cli->mem, "its positions cannot be read %s: %s",
				     p->cli == cli ? "here" : "at the source", kerr_name(error))
				.at);
	return !error;
}

/* Describes one position that is missing or behind here; NULL if there is none. */
static const char *find_missing_position(const struct positions *source,
					 const struct positions *here)
{
	struct arena *mem = &here->cli->mem;

	STRMAP_FOR (slot, &source->offsets) {
		const int64_t *wanted = slot->value;
		const int64_t *found = strmap_find(&here->offsets, slot->key);

		if (!found || *found < *wanted)
			return arena_printf(
				       mem,
				       "its position in %s is %" PRId64 " at the source and %s "
				       "here: see weir groups reset-offsets",
				       slot->key.at, *wanted,
				       found ? arena_printf(mem, "%" PRId64, *found).at : "missing")
				.at;
	}
	return NULL;
}

/* Returns whether positions were compared. */
static bool verify_group(struct stop_report *report, const struct mirror_state *m,
			 struct cli *source_cli, const struct coordinator_request *at_source,
			 const struct coordinator_request *at_copy)
{
	struct positions source = { .mirror = m, .cli = source_cli };
	struct positions here = { .mirror = m, .cli = m->cli };
	const char *problem;
	bool is_read;

	strmap_init(&source.offsets, 1);
	strmap_init(&here.offsets, 1);
	is_read = read_positions(report, &source, at_source) && source.offsets.n > 0 &&
		  read_positions(report, &here, at_copy);
	problem = is_read ? find_missing_position(&source, &here) : NULL;
	if (problem)
		stop_report_add_row(report, CLI_UNSAFE, at_source->to->key, problem);
	strmap_fini(&source.offsets);
	strmap_fini(&here.offsets);
	return is_read;
}

void verify_groups(struct stop_report *report, const struct mirror_state *m,
		   struct cluster_probe *source)
{
	struct str text = str_of(m->record->groups);
	char why[WHY_BYTES];
	struct topic_pattern *wanted =
		text.n > 0 ? mirror_compile_groups(text, why, sizeof(why)) : NULL;
	const struct coordinator_request *at_source, *at_copy;
	struct probed_group *groups;
	int32_t n_wanted = 0, n_compared = 0;
	int32_t n;

	stop_report_begin_check(report, "groups");
	if (!cluster_probe_list_groups(source, &groups, &n))
		stop_report_add_row(report, CLI_UNREACHABLE, STR("the source"), source->problem);
	for (int32_t i = 0; i < n; i++)
		if (wanted && topic_pattern_matches(wanted, groups[i].listed.group_id))
			groups[n_wanted++] = groups[i];
		else
			stop_report_add_row(report, CLI_OK, groups[i].listed.group_id,
					    "left out by --groups");
	topic_pattern_free(wanted);
	at_source = fetch_positions(source->cli, groups, n_wanted);
	at_copy = fetch_positions(m->cli, groups, n_wanted);
	for (int32_t i = 0; i < n_wanted; i++)
		n_compared += verify_group(report, m, source->cli, &at_source[i], &at_copy[i]);
	stop_report_end_check(
		report, arena_printf(&m->cli->mem,
				     "%d of %d have positions in the copies, and none is behind",
				     n_compared, n));
}
