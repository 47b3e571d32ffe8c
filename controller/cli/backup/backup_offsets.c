/* backup_offsets.c - see backup_offsets.h. */
#include "controller/cli/backup/backup_offsets.h"

#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/list_groups.h"
#include "kafka/offset_commit.h"

#include <stdio.h>
#include <stdlib.h>

enum { LIST_VERSION = 4, COMMIT_VERSION = 8 };
#define RETRY (-1)     /* in place of an exit code */
#define IS_ACTIVE (-2) /* likewise: the group has members */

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

/* All offsets of one group, in cli->mem. */
static int fetch_offsets(struct backup_cluster *c, int32_t broker, struct str group,
			 struct offset_fetch_response *out)
{
	if (!backup_exchange(c, broker, requests_build_offset_fetch(&c->cli->mem, group, out)))
		return RETRY;
	return judge_error(c, group, out->error_code);
}

/* All start offsets of one share group, in cli->mem; none if there can be no such group. */
static int fetch_share_starts(struct backup_cluster *c, int32_t broker, struct str group,
			      struct describe_share_group_offsets_response_group *said)
{
	struct describe_share_group_offsets_request_group one = { .group_id = group,
								  .n_topics = -1 };
	struct describe_share_group_offsets_request in = { .groups = &one, .n_groups = 1 };
	struct describe_share_group_offsets_response out;

	*said = (struct describe_share_group_offsets_response_group){ 0 };
	if (!backup_exchange(c, broker,
			     requests_make_call(API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, &in, &out)) ||
	    out.n_groups != 1)
		return RETRY;
	if (is_type_refused(out.groups->error_code))
		return CLI_OK;
	*said = *out.groups;
	return judge_error(c, group, said->error_code);
}

/* ---- backup ---------------------------------------------------------------------------------- */

static ProtobufCBinaryData copy_bytes(struct arena *mem, struct str s)
{
	return (ProtobufCBinaryData){ s.n, (uint8_t *)(uintptr_t)arena_str(mem, s).at };
}

static int read_group(struct backup_cluster *c, int32_t broker, struct str group,
		      Weir__BackupManifest *m)
{
	struct offset_fetch_response *said =
		schema_new(&offset_fetch_response_schema, &c->cli->mem, 1);
	int code = fetch_offsets(c, broker, group, said);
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

static int read_share_group(struct backup_cluster *c, int32_t broker, struct str group,
			    Weir__BackupManifest *m)
{
	struct describe_share_group_offsets_response_group said;
	int code = fetch_share_starts(c, broker, group, &said);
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
	for (int32_t i = 0; !code && i < out.n_groups; i++) {
		struct arena_mark mark = arena_mark(&c->cli->mem);

		if (str_eq(out.groups[i].protocol_type, STR("share")))
			code = read_share_group(c, broker, out.groups[i].group_id, m);
		else
			code = read_group(c, broker, out.groups[i].group_id, m);
		arena_release(&c->cli->mem, mark);
	}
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

static int find_coordinator(struct backup_cluster *c, struct str group, int32_t *broker)
{
	struct str message;
	int error = cluster_find_coordinator(c->cli, COORDINATOR_OF_GROUP, group, broker, &message);

	return judge_error(c, group, error);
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

static int reset_share_group(struct backup_cluster *c, struct restored_commit *v, size_t n)
{
	struct alter_share_group_offsets_request in = { .group_id = v->group };
	struct describe_share_group_offsets_response_group said;
	struct alter_share_group_offsets_response out;
	int32_t broker = -1;
	int code;

	if ((code = find_coordinator(c, v->group, &broker)) ||
	    (code = fetch_share_starts(c, broker, v->group, &said)))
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
	if (!backup_exchange(c, broker,
			     requests_make_call(API_ALTER_SHARE_GROUP_OFFSETS, 0, &in, &out)))
		return RETRY;
	if (out.error_code == KERR_NON_EMPTY_GROUP)
		return IS_ACTIVE;
	if (is_type_refused(out.error_code)) {
		fprintf(stderr, "warning: share group %s is not restored: %s\n",
			text_of_user_str(c->cli, v->group),
			text_of_user_str(c->cli, out.error_message));
		return CLI_OK;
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

static int commit_group(struct backup_cluster *c, struct restored_commit *v, size_t n)
{
	struct offset_fetch_response *said =
		schema_new(&offset_fetch_response_schema, &c->cli->mem, 1);
	struct offset_commit_response out;
	struct offset_commit_request in;
	int32_t broker = -1;
	int code;

	if (v->is_share)
		return reset_share_group(c, v, n);
	if ((code = find_coordinator(c, v->group, &broker)) ||
	    (code = fetch_offsets(c, broker, v->group, said)))
		return code;
	drop_existing(c->cli, said, v, n);
	build_commit(&c->cli->mem, v, n, &in);
	if (in.n_topics == 0)
		return CLI_OK;
	if (!backup_exchange(c, broker,
			     requests_make_call(API_OFFSET_COMMIT, COMMIT_VERSION, &in, &out)))
		return RETRY;
	for (int32_t i = 0; i < out.n_topics; i++)
		for (int32_t k = 0; !code && k < out.topics[i].n_partitions; k++) {
			int error = out.topics[i].partitions[k].error_code;

			code = error == KERR_UNKNOWN_MEMBER_ID ||
					       error == KERR_REBALANCE_IN_PROGRESS
				       ? IS_ACTIVE
				       : judge_error(c, v->group, error);
		}
	return code;
}

int backup_offsets_restore(struct backup_cluster *c, struct restored_commit *v, size_t n,
			   int *n_active_groups)
{
	int code = CLI_OK;

	qsort(v, n, sizeof(*v), compare_commits);
	for (size_t first = 0, end = 0; !code && first < n; first = end) {
		struct arena_mark mark = arena_mark(&c->cli->mem);

		while (end < n && str_eq(v[end].group, v[first].group) &&
		       v[end].is_share == v[first].is_share)
			end++;
		c->stalled_ms = 0;
		while ((code = commit_group(c, v + first, end - first)) == RETRY)
			if ((code = backup_cluster_retry(c, "commit offsets")))
				break;
		if (code == IS_ACTIVE) {
			fprintf(stderr,
				"note: group %s has members, so its offsets were not changed\n",
				text_of_user_str(c->cli, v[first].group));
			++*n_active_groups;
			code = CLI_OK;
		}
		arena_release(&c->cli->mem, mark);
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
