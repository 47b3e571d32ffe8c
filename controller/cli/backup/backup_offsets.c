/* backup_offsets.c - see backup_offsets.h. */
#include "controller/cli/backup/backup_offsets.h"

#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/coordinator_lookup.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/list_groups.h"
#include "kafka/offset_commit.h"

#include <stdio.h>
#include <stdlib.h>

enum { LIST_VERSION = 4, COMMIT_VERSION = 8 };
#define BATCH_GROUPS 256 /* share their round trips, and are in memory together */
#define RETRY (-1)       /* in place of an exit code */
#define IS_ACTIVE (-2)   /* likewise: the group has members */
#define IS_REFUSED (-3)  /* likewise: the cluster cannot have this share group */

static int judge_error(struct backup_cluster *c, struct str group, int error)
{
	if (error == KERR_NONE)
		return CLI_OK;
	if (!kerr_retriable(error))
		return cli_fail_code(c->cli, error, str_of(kerr_text(error)), "offsets of group %s",
				     text_of_user_str(c->cli, group));
	backup_note_problem(c, "group %.*s: %s", (int)group.n, group.at, kerr_name(error));
	return RETRY;
}

static bool is_type_refused(int error)
{
	return error == KERR_GROUP_ID_NOT_FOUND || error == KERR_UNSUPPORTED_VERSION;
}

static struct kafka_call build_fetch(struct cli *cli, struct str group, bool is_share)
{
	return is_share ? requests_build_share_offsets(&cli->mem, group, NULL)
			: requests_build_offset_fetch(&cli->mem, group, NULL);
}

static int check_offsets(struct backup_cluster *c, struct str group, const struct cluster_part *p)
{
	const struct offset_fetch_response *out = p->call.out;

	return backup_check_part(c, p) ? judge_error(c, group, out->error_code) : RETRY;
}

/* `said` stays empty if there can be no such share group. */
static int check_share_starts(struct backup_cluster *c, struct str group,
			      const struct cluster_part *p,
			      struct describe_share_group_offsets_response_group *said)
{
	const struct describe_share_group_offsets_response *out = p->call.out;

	*said = (struct describe_share_group_offsets_response_group){ 0 };
	if (!backup_check_part(c, p) || out->n_groups != 1)
		return RETRY;
	if (is_type_refused(out->groups->error_code))
		return CLI_OK;
	*said = *out->groups;
	return judge_error(c, group, said->error_code);
}

/* ---- backup ---------------------------------------------------------------------------------- */

static ProtobufCBinaryData copy_bytes(struct arena *mem, struct str s)
{
	return (ProtobufCBinaryData){ s.n, (uint8_t *)(uintptr_t)arena_str(mem, s).at };
}

static int read_group(struct backup_cluster *c, struct str group, const struct cluster_part *part,
		      Weir__BackupManifest *m)
{
	const struct offset_fetch_response *said = part->call.out;
	int code = check_offsets(c, group, part);
	ProtobufCBinaryData name = copy_bytes(&c->mem, group);

	for (int32_t i = 0; !code && i < said->n_topics; i++) {
		Weir__BackupTopic *t = backup_topic_named(m, cli_z(c->cli, said->topics[i].name));

		for (int32_t k = 0; t && !code && k < said->topics[i].n_partitions; k++) {
			const struct offset_fetch_response_partition *p =
				&said->topics[i].partitions[k];
			Weir__BackupCommit *commit;

			if ((code = judge_error(c, group, p->error_code)) ||
			    p->committed_offset < 0 ||
			    (size_t)p->partition_index >= t->n_partitions)
				continue;
			weir__backup_commit__init(commit = arena_must(&c->mem, sizeof(*commit)));
			commit->group = name;
			commit->partition = p->partition_index;
			commit->offset = p->committed_offset;
			if ((commit->has_metadata = p->metadata.n > 0))
				commit->metadata = copy_bytes(&c->mem, p->metadata);
			BACKUP_PUSH(&c->mem, t->commits, t->n_commits, commit);
		}
	}
	return code;
}

static int read_share_group(struct backup_cluster *c, struct str group,
			    const struct cluster_part *part, Weir__BackupManifest *m)
{
	struct describe_share_group_offsets_response_group said;
	int code = check_share_starts(c, group, part, &said);
	ProtobufCBinaryData name = copy_bytes(&c->mem, group);

	for (int32_t i = 0; !code && i < said.n_topics; i++) {
		Weir__BackupTopic *t =
			backup_topic_named(m, cli_z(c->cli, said.topics[i].topic_name));

		for (int32_t k = 0; t && !code && k < said.topics[i].n_partitions; k++) {
			const struct describe_share_group_offsets_response_partition *p =
				&said.topics[i].partitions[k];
			Weir__BackupCommit *start;

			if ((code = judge_error(c, group, p->error_code)) || p->start_offset < 0 ||
			    (size_t)p->partition_index >= t->n_partitions)
				continue;
			weir__backup_commit__init(start = arena_must(&c->mem, sizeof(*start)));
			start->group = name;
			start->partition = p->partition_index;
			start->offset = p->start_offset;
			BACKUP_PUSH(&c->mem, t->share_starts, t->n_share_starts, start);
		}
	}
	return code;
}

static bool is_share_group(const struct list_groups_response_group *g)
{
	return str_eq(g->protocol_type, STR("share"));
}

static int read_groups(struct backup_cluster *c, int32_t broker,
		       const struct list_groups_response_group *v, int n, Weir__BackupManifest *m)
{
	struct arena_mark mark = arena_mark(&c->cli->mem);
	struct cluster_parts all = { 0 };
	int code = CLI_OK;

	for (int i = 0; i < n; i++)
		cluster_add_part(c->cli, &all, broker,
				 build_fetch(c->cli, v[i].group_id, is_share_group(&v[i])));
	cluster_send_each(c->cli, &all, c->cli->timeout_ms);
	for (int i = 0; !code && i < n; i++)
		code = is_share_group(&v[i]) ? read_share_group(c, v[i].group_id, &all.v[i], m)
					     : read_group(c, v[i].group_id, &all.v[i], m);
	arena_release(&c->cli->mem, mark);
	return code;
}

static int read_broker(struct backup_cluster *c, int32_t broker, Weir__BackupManifest *m)
{
	struct list_groups_response out;
	struct list_groups_request in;
	int code;

	schema_init(&list_groups_request_schema, &in);
	if (!backup_exchange(c, broker,
			     requests_make_call(API_LIST_GROUPS, LIST_VERSION, &in, &out)))
		return RETRY;
	code = judge_error(c, STR("*"), out.error_code);
	for (int32_t i = 0; !code && i < out.n_groups; i += BATCH_GROUPS)
		code = read_groups(c, broker, out.groups + i,
				   i32_min(out.n_groups - i, BATCH_GROUPS), m);
	return code;
}

static int read_all_brokers(struct backup_cluster *c, Weir__BackupManifest *m)
{
	const struct image *image = c->view.image;
	int64_t epochs = backup_epoch_sum(c, "__consumer_offsets");
	int code = CLI_OK;

	for (size_t i = 0; i < m->n_topics; i++)
		m->topics[i]->n_commits = m->topics[i]->n_share_starts = 0;
	for (int32_t i = 0; !code && epochs >= 0 && i < image->n_brokers; i++)
		if (!image->brokers[i]->is_fenced)
			code = read_broker(c, image->brokers[i]->id, m);
	if (code || (code = backup_cluster_reload(c)))
		return code;
	if (epochs >= 0 && epochs == backup_epoch_sum(c, "__consumer_offsets"))
		return CLI_OK;
	backup_note_problem(c, "a partition of __consumer_offsets has no stable leader");
	return RETRY;
}

int backup_offsets_read(struct backup_cluster *c, Weir__BackupManifest *m)
{
	int code;

	c->stalled_ms = 0;
	while ((code = read_all_brokers(c, m)) == RETRY)
		if ((code = backup_cluster_retry(c, "read committed offsets")))
			break;
	return code;
}

/* ---- restore --------------------------------------------------------------------------------- */

static int compare_commits(const void *a, const void *b)
{
	const struct restored_commit *x = a, *y = b;
	int order = str_cmp(x->group, y->group);

	order = order ? order : x->is_share - y->is_share;
	order = order ? order : str_cmp(x->topic, y->topic);
	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

/* Sets the offset to -1 if the group's existing position stays.  A higher one is replaced, because
 * a consumer that started during the restore may have begun at the end of the log. */
static void drop_position(struct cli *cli, struct restored_commit *v, size_t n, struct str topic,
			  int32_t partition, int64_t existing)
{
	struct restored_commit *found, key = *v;

	key.topic = topic;
	key.partition = partition;
	found = bsearch(&key, v, n, sizeof(*v), compare_commits);
	if (!found || found->offset < 0 || existing < 0 ||
	    (existing > found->offset && !found->is_in_use))
		return;
	if (existing > found->offset)
		fprintf(stderr,
			"note: group %s stays at offset %lld of %.*s-%d, beyond the backup's %lld; "
			"weir groups reset-offsets moves it\n",
			text_of_user_str(cli, key.group), (long long)existing, (int)topic.n,
			topic.at, partition, (long long)found->offset);
	found->offset = -1;
}

static void drop_existing(struct cli *cli, const struct offset_fetch_response *said,
			  struct restored_commit *v, size_t n)
{
	for (int32_t i = 0; i < said->n_topics; i++)
		for (int32_t k = 0; k < said->topics[i].n_partitions; k++)
			drop_position(cli, v, n, said->topics[i].name,
				      said->topics[i].partitions[k].partition_index,
				      said->topics[i].partitions[k].committed_offset);
}

static void build_share_reset(struct arena *mem, const struct restored_commit *v, size_t n,
			      struct alter_share_group_offsets_request *in)
{
	struct alter_share_group_offsets_request_partition *p =
		schema_new(&alter_share_group_offsets_request_partition_schema, mem, (int32_t)n);
	struct alter_share_group_offsets_request_topic *t = NULL;

	in->topics = schema_new(&alter_share_group_offsets_request_topic_schema, mem, (int32_t)n);
	for (size_t i = 0; i < n; i++) {
		if (v[i].offset < 0)
			continue;
		if (!t || !str_eq(t->topic_name, v[i].topic)) {
			t = &in->topics[in->n_topics++];
			t->topic_name = v[i].topic;
			t->partitions = p;
		}
		t->n_partitions++;
		p->partition_index = v[i].partition;
		p++->start_offset = v[i].offset;
	}
}

static int reset_share_group(struct backup_cluster *c, struct restored_commit *v, size_t n,
			     const struct cluster_part *fetched)
{
	struct alter_share_group_offsets_request in = { .group_id = v->group };
	struct describe_share_group_offsets_response_group said;
	struct alter_share_group_offsets_response out;
	int code = check_share_starts(c, v->group, fetched, &said);

	if (code)
		return code;
	for (int32_t i = 0; i < said.n_topics; i++)
		for (int32_t k = 0; k < said.topics[i].n_partitions; k++) {
			const struct describe_share_group_offsets_response_partition *p =
				&said.topics[i].partitions[k];

			if (!p->error_code)
				drop_position(c->cli, v, n, said.topics[i].topic_name,
					      p->partition_index, p->start_offset);
		}
	build_share_reset(&c->cli->mem, v, n, &in);
	if (in.n_topics == 0)
		return CLI_OK;
	if (!backup_exchange(c, fetched->broker,
			     requests_make_call(API_ALTER_SHARE_GROUP_OFFSETS, 0, &in, &out)))
		return RETRY;
	if (out.error_code == KERR_NON_EMPTY_GROUP)
		return IS_ACTIVE;
	if (is_type_refused(out.error_code)) {
		fprintf(stderr, "warning: share group %s is not restored: %s\n",
			text_of_user_str(c->cli, v->group),
			text_of_user_str(c->cli, out.error_message));
		return IS_REFUSED;
	}
	code = judge_error(c, v->group, out.error_code);
	for (int32_t i = 0; i < out.n_responses; i++)
		for (int32_t k = 0; !code && k < out.responses[i].n_partitions; k++)
			code = judge_error(c, v->group, out.responses[i].partitions[k].error_code);
	return code;
}

/* Without the leader epochs of the old cluster, which mean nothing here. */
static void build_commit(struct arena *mem, const struct restored_commit *v, size_t n,
			 struct offset_commit_request *in)
{
	struct offset_commit_request_partition *p =
		schema_new(&offset_commit_request_partition_schema, mem, (int32_t)n);
	struct offset_commit_request_topic *t = NULL;

	schema_init(&offset_commit_request_schema, in);
	in->group_id = v->group;
	in->member_id = STR("");
	in->topics = schema_new(&offset_commit_request_topic_schema, mem, (int32_t)n);
	for (size_t i = 0; i < n; i++) {
		if (v[i].offset < 0)
			continue;
		if (!t || !str_eq(t->name, v[i].topic)) {
			t = &in->topics[in->n_topics++];
			t->name = v[i].topic;
			t->partitions = p;
		}
		t->n_partitions++;
		p->partition_index = v[i].partition;
		p->committed_offset = v[i].offset;
		p++->committed_metadata = v[i].metadata;
	}
}

struct restored_group {
	struct restored_commit *v;
	size_t n;
	int code; /* RETRY until it is done */
};
/* The requests of one stage, with the group of each. */
struct group_requests {
	struct cluster_parts parts;
	struct restored_group *groups[BATCH_GROUPS];
};

static void add_request(struct cli *cli, struct group_requests *all, struct restored_group *g,
			int32_t broker, struct kafka_call call)
{
	all->groups[all->parts.n] = g;
	cluster_add_part(cli, &all->parts, broker, call);
}

static int fetch_existing(struct backup_cluster *c, struct restored_group *groups, int n,
			  struct group_requests *fetches)
{
	struct coordinator *coordinators[BATCH_GROUPS];

	for (int i = 0; i < n; i++)
		coordinators[i] = coordinator_new(c->cli, COORDINATOR_OF_GROUP, groups[i].v->group);
	coordinator_find_all(c->cli, coordinators, n);
	for (int i = 0; i < n; i++) {
		const struct restored_commit *first = groups[i].v;
		int code = judge_error(c, first->group, coordinators[i]->error);

		if (code > 0)
			return code;
		if (code != RETRY)
			add_request(c->cli, fetches, &groups[i], coordinators[i]->id,
				    build_fetch(c->cli, first->group, first->is_share));
	}
	cluster_send_each(c->cli, &fetches->parts, c->cli->timeout_ms);
	return CLI_OK;
}

static int prepare_commit(struct backup_cluster *c, struct restored_group *g,
			  const struct cluster_part *fetched, struct group_requests *commits)
{
	struct offset_commit_request *in = arena_must(&c->cli->mem, sizeof(*in));
	int code = check_offsets(c, g->v->group, fetched);

	if (code)
		return code;
	drop_existing(c->cli, fetched->call.out, g->v, g->n);
	build_commit(&c->cli->mem, g->v, g->n, in);
	if (in->n_topics == 0)
		return CLI_OK;
	add_request(c->cli, commits, g, fetched->broker,
		    requests_make_call(API_OFFSET_COMMIT, COMMIT_VERSION, in, NULL));
	return RETRY;
}

static int check_commit(struct backup_cluster *c, struct str group, const struct cluster_part *p)
{
	const struct offset_commit_response *out = p->call.out;
	int code = backup_check_part(c, p) ? CLI_OK : RETRY;

	for (int32_t i = 0; !code && i < out->n_topics; i++)
		for (int32_t k = 0; !code && k < out->topics[i].n_partitions; k++) {
			int error = out->topics[i].partitions[k].error_code;

			code = error == KERR_UNKNOWN_MEMBER_ID ||
					       error == KERR_REBALANCE_IN_PROGRESS
				       ? IS_ACTIVE
				       : judge_error(c, group, error);
		}
	return code;
}

/* One attempt, which sets each group's code.  Returns an exit code. */
static int commit_groups(struct backup_cluster *c, struct restored_group *groups, int n)
{
	struct group_requests fetches = { 0 }, commits = { 0 };
	int code = fetch_existing(c, groups, n, &fetches);

	for (int i = 0; code <= 0 && i < fetches.parts.n; i++) {
		struct restored_group *g = fetches.groups[i];

		code = g->code = g->v->is_share
					 ? reset_share_group(c, g->v, g->n, &fetches.parts.v[i])
					 : prepare_commit(c, g, &fetches.parts.v[i], &commits);
	}
	if (code > 0)
		return code;
	cluster_send_each(c->cli, &commits.parts, c->cli->timeout_ms);
	for (int i = 0; code <= 0 && i < commits.parts.n; i++) {
		struct restored_group *g = commits.groups[i];

		code = g->code = check_commit(c, g->v->group, &commits.parts.v[i]);
	}
	return i32_max(code, CLI_OK);
}

/* Returns the number of groups that are left for another attempt. */
static int drop_finished(struct cli *cli, struct restored_group *groups, int n,
			 struct skipped_groups *skipped)
{
	int n_left = 0;

	for (int i = 0; i < n; i++) {
		if (groups[i].code == IS_ACTIVE) {
			fprintf(stderr,
				"note: group %s has members, so its offsets were not changed\n",
				text_of_user_str(cli, groups[i].v->group));
			skipped->n_active++;
		}
		skipped->n_refused += groups[i].code == IS_REFUSED;
		if (groups[i].code == RETRY)
			groups[n_left++] = groups[i];
	}
	return n_left;
}

static int restore_batch(struct backup_cluster *c, struct restored_group *groups, int n,
			 struct skipped_groups *skipped)
{
	int code = CLI_OK;

	c->stalled_ms = 0;
	while (!code && n > 0) {
		struct arena_mark mark = arena_mark(&c->cli->mem);
		int n_before = n;

		code = commit_groups(c, groups, n);
		n = drop_finished(c->cli, groups, n, skipped);
		arena_release(&c->cli->mem, mark);
		if (n < n_before)
			c->stalled_ms = 0;
		if (!code && n > 0)
			code = backup_cluster_retry(c, "commit offsets");
	}
	return code;
}

int backup_offsets_restore(struct backup_cluster *c, struct restored_commit *v, size_t n,
			   struct skipped_groups *skipped)
{
	struct restored_group groups[BATCH_GROUPS];
	int code = CLI_OK, n_groups = 0;

	qsort(v, n, sizeof(*v), compare_commits);
	for (size_t first = 0, end = 0; !code && first < n; first = end) {
		while (end < n && str_eq(v[end].group, v[first].group) &&
		       v[end].is_share == v[first].is_share)
			end++;
		groups[n_groups++] = (struct restored_group){ v + first, end - first, RETRY };
		if (n_groups == BATCH_GROUPS || end == n) {
			code = restore_batch(c, groups, n_groups, skipped);
			n_groups = 0;
		}
	}
	return code;
}

static struct str str_of_bytes(ProtobufCBinaryData bytes)
{
	return bytes.len ? (struct str){ (const char *)bytes.data, bytes.len } : STR("");
}

struct restored_commit backup_offsets_limit(const Weir__BackupCommit *saved, const char *topic,
					    int64_t end)
{
	return (struct restored_commit){ .group = str_of_bytes(saved->group),
					 .topic = str_of(topic),
					 .metadata = str_of_bytes(saved->metadata),
					 .partition = saved->partition,
					 .offset = i64_min(saved->offset, end) };
}
