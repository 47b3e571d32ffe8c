/* groups.c - see groups.h.  Committed offsets and assignments are put together by partition; where
 * a partition ends its leader says. */
#include "controller/cli/model/groups/groups.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/listing_check.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/groups/groups_share.h"
#include "controller/cli/model/offsets.h"
#include "kafka/consumer_protocol.h"
#include "kafka/delete_groups.h"
#include "kafka/describe_groups.h"

#include <stdlib.h>

enum { LIST_VERSION = 5, DESCRIBE_VERSION = 5, DELETE_VERSION = 2 };
#define LOAD_ATTEMPTS 3

static int by_id(const void *a, const void *b)
{
	return str_cmp(((const struct group_listed *)a)->said.group_id,
		       ((const struct group_listed *)b)->said.group_id);
}

void group_list(struct cli *cli, const struct view *v, struct group_listing *l)
{
	static const struct list_groups_request in = { 0 };
	struct kafka_call call = requests_make_call(API_LIST_GROUPS, LIST_VERSION, &in, NULL);
	struct listing_check check = listing_check_begin(cli, v->image, COORDINATOR_OF_GROUP);

	*l = (struct group_listing){ 0 };
	do
		l->parts = dispatch_to_coordinators(cli, call, GROUP_ASK_MS);
	while (listing_check_needs_retry(&check, &l->parts));
	l->missing = check.missing;
	for (int i = 0; i < l->parts.n; i++) {
		const struct cluster_part *part = &l->parts.v[i];
		const struct list_groups_response *out = part->call.out;

		for (int32_t g = 0; !part->err && g < out->n_groups; g++) {
			l->v = cli_grow_array(cli, l->v, l->n, sizeof(*l->v));
			l->v[l->n++] = (struct group_listed){ out->groups[g], part->broker };
		}
	}
	if (l->n > 0)
		qsort(l->v, (size_t)l->n, sizeof(*l->v), by_id);
}

int group_check_listing(struct cli *cli, const char *problem, enum cli_exit code)
{
	return problem ? cli_fail(cli, code, "%s: groups that are coordinated there may be missing",
				  problem)
		       : CLI_OK;
}

int group_fail_silent(struct cli *cli, const struct group_look *g)
{
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d, which coordinates group %s, does not respond",
			g->coordinator->id, g->id);
}

static int describe(struct cli *cli, struct group_look *g)
{
	struct str id = str_of(g->id);
	struct describe_groups_response *out = arena_must(&cli->mem, sizeof(*out));
	struct describe_groups_request in;

	schema_init(&describe_groups_request_schema, &in);
	in.groups = &id;
	in.n_groups = 1;
	in.include_authorized_operations = cli_switch(cli, "dry-run");
	if (dispatch_to_coordinator(
		    cli, g->coordinator,
		    requests_make_call(API_DESCRIBE_GROUPS, DESCRIBE_VERSION, &in, out),
		    GROUP_ASK_MS) ||
	    out->n_groups != 1)
		return group_fail_silent(cli, g);
	g->said = &out->groups[0];
	if (g->said->error_code)
		return cli_fail_code(cli, g->said->error_code, (struct str){ 0 }, "group %s",
				     g->id);
	return CLI_OK;
}

/* Returns the type of a group that is not a classic one, or a null text.  Every coordinator knows
 * ListGroups, but one without the group's type would close the connection on its requests. */
static struct str find_type(struct cli *cli, const struct group_look *g)
{
	struct str types[] = { STR("consumer"), STR("share") };
	struct list_groups_response out;
	struct list_groups_request in;

	schema_init(&list_groups_request_schema, &in);
	in.types_filter = types;
	in.n_types_filter = (int32_t)ARRAY_LEN(types);
	if (!str_eq(g->said->group_state, STR("Dead")) ||
	    dispatch_to_coordinator(cli, g->coordinator,
				    requests_make_call(API_LIST_GROUPS, LIST_VERSION, &in, &out),
				    GROUP_ASK_MS))
		return (struct str){ 0 };
	for (int32_t i = 0; i < out.n_groups; i++)
		if (str_eq(out.groups[i].group_id, str_of(g->id)))
			return out.groups[i].group_type;
	return (struct str){ 0 };
}

static int read_offsets(struct cli *cli, const struct view *v, struct group_look *g)
{
	struct offset_fetch_response out;

	if (dispatch_to_coordinator(cli, g->coordinator,
				    requests_build_offset_fetch(&cli->mem, str_of(g->id), &out),
				    GROUP_ASK_MS))
		return group_fail_silent(cli, g);
	if (out.error_code)
		return cli_fail_code(cli, out.error_code, (struct str){ 0 },
				     "the offsets of group %s", g->id);
	for (int32_t i = 0; i < out.n_topics; i++) {
		const struct offset_fetch_response_topic *t = &out.topics[i];
		const struct image_topic *topic = image_topic_named(v->image, t->name);

		for (int32_t j = 0; topic && j < t->n_partitions; j++)
			if (t->partitions[j].partition_index < topic->n_partitions)
				group_add(cli, g,
					  &(struct group_partition){
						  .topic = topic,
						  .number = t->partitions[j].partition_index,
						  .committed = t->partitions[j].committed_offset,
						  .leader_epoch =
							  t->partitions[j].committed_leader_epoch,
						  .metadata = t->partitions[j].metadata });
	}
	return CLI_OK;
}

/* Of groups that are no consumers nobody but their members knows what they share. */
static void read_assignments(struct cli *cli, const struct view *v, struct group_look *g)
{
	for (int32_t i = 0; i < g->said->n_members; i++) {
		const struct describe_groups_response_member *m = &g->said->members[i];
		struct consumer_protocol_assignment a;
		struct reader r;
		int16_t version;

		reader_init(&r, m->member_assignment.at, m->member_assignment.n);
		version = reader_i16(&r);
		if (r.bad || version < 0 || !str_eq(g->said->protocol_type, STR("consumer")) ||
		    schema_decode(&consumer_protocol_assignment_schema, i32_min(version, 3), &r,
				  &cli->mem, &a))
			continue;
		for (int32_t j = 0; j < a.n_assigned_partitions; j++)
			group_add_assigned(cli, v, g, m, a.assigned_partitions[j].topic,
					   a.assigned_partitions[j].partitions,
					   a.assigned_partitions[j].n_partitions);
	}
}

static int by_partition(const void *a, const void *b)
{
	const struct group_partition *x = a, *y = b;
	int order = str_cmp(x->topic->name, y->topic->name);

	return order ? order : (x->number > y->number) - (x->number < y->number);
}

static void merge(struct group_look *g)
{
	int n = 0;

	if (g->n > 0)
		qsort(g->v, (size_t)g->n, sizeof(*g->v), by_partition);
	for (int i = 0; i < g->n; i++) {
		struct group_partition *last = n > 0 ? &g->v[n - 1] : NULL;

		if (!last || by_partition(last, &g->v[i]) != 0) {
			g->v[n++] = g->v[i];
			continue;
		}
		last->committed = i64_max(last->committed, g->v[i].committed);
		last->member = last->member ? last->member : g->v[i].member;
		last->n_members += g->v[i].n_members;
	}
	g->n = n;
}

static struct group_partition *find_partition(const struct group_look *g, struct str topic_name,
					      int32_t number)
{
	struct image_topic topic = { .name = topic_name };
	struct group_partition key = { .topic = &topic, .number = number };

	return g->n ? bsearch(&key, g->v, (size_t)g->n, sizeof(key), by_partition) : NULL;
}

int64_t group_find_committed(const struct group_look *g, const struct image_topic *t,
			     int32_t number)
{
	const struct group_partition *p = find_partition(g, t->name, number);

	return p ? p->committed : -1;
}

static bool has_end(const struct group_partition *p)
{
	return p->lag && p->lag->has_end;
}

/* One that has moved on between the two questions is asked about again, as one without lag.  A
 * share partition moves with every acknowledgement, so its newer start offset is taken. */
static void read_lag(struct cli *cli, struct group_look *g)
{
	struct str id = str_of(g->id);
	const Weir__GroupLags *all = group_lag_ask(
		cli, g->coordinator->id,
		&(struct group_lag_ask){ .names = &id, .n = 1, .patience_ms = GROUP_ASK_MS });

	if (!all || all->n_groups != 1)
		return;
	g->lag = all->groups[0];
	for (size_t i = 0; i < g->lag->n_partitions; i++) {
		const Weir__PartitionLag *l = g->lag->partitions[i];
		struct group_partition *p = find_partition(g, str_of(l->topic), l->partition);

		if (p && l->share && l->committed >= 0)
			p->committed = l->committed;
		if (!p || p->committed != l->committed)
			continue;
		p->lag = l;
		p->start = l->has_start ? l->start : -1;
		p->end = l->has_end ? l->end : -1;
	}
}

static void read_ends(struct cli *cli, const struct view *v, struct group_look *g)
{
	const char **names = arena_must(&cli->mem, sizeof(*names) * (size_t)i32_max(g->n, 1));
	struct offsets at;
	int n = 0;

	for (int i = 0; i < g->n; i++)
		if (!has_end(&g->v[i]) &&
		    (n == 0 || !str_eq(g->v[i].topic->name, str_of(names[n - 1]))))
			names[n++] = cli_z(cli, g->v[i].topic->name);
	if (n == 0)
		return;
	offsets_load(cli, v, names, n, &at);
	for (int i = 0; i < g->n; i++) {
		if (has_end(&g->v[i]))
			continue;
		const struct replica_offsets *r = offsets_find(&at, g->v[i].topic, g->v[i].number);
		g->v[i].end = r ? r->hw : -1;
		g->v[i].start = r ? r->start : -1;
	}
}

static int load_group(struct cli *cli, const struct view *v, struct group_look *g)
{
	int code = describe(cli, g);
	struct str type;

	if (code)
		return code;
	type = find_type(cli, g);
	code = str_eq(type, STR("share")) ? group_describe_share(cli, v, g)
					  : read_offsets(cli, v, g);
	if (code || (str_eq(type, STR("consumer")) && (code = group_describe_consumer(cli, v, g))))
		return code;
	if (!g->next)
		read_assignments(cli, v, g);
	merge(g);
	return CLI_OK;
}

int group_load_offsets(struct cli *cli, const struct view *v, const char *id, bool may_be_new,
		       struct group_look *g)
{
	struct coordinator *c;
	int code = dispatch_find_coordinator(cli, COORDINATOR_OF_GROUP, id, &c);
	int32_t asked = ROUTES_NO_BROKER;

	/* A former coordinator does not list the group, so a move may have hidden its type. */
	for (int i = 0; i == 0 || (!code && c->id != asked && i < LOAD_ATTEMPTS); i++) {
		*g = (struct group_look){ .id = id, .coordinator = c };
		asked = c->id;
		code = code ? code : load_group(cli, v, g);
	}
	if (code)
		return code;
	if (!may_be_new && group_is_new(g))
		return cli_fail(cli, CLI_MISSING, "there is no group %s; see: weir groups list",
				id);
	return CLI_OK;
}

int group_look(struct cli *cli, const struct view *v, const char *id, bool may_be_new,
	       struct group_look *g)
{
	int code = group_load_offsets(cli, v, id, may_be_new, g);

	if (code)
		return code;
	read_lag(cli, g);
	read_ends(cli, v, g);
	return CLI_OK;
}

bool group_is_new(const struct group_look *g)
{
	return g->n == 0 && str_eq(g->said->group_state, STR("Dead"));
}

/* What is committed and what is assigned come one after the other; merge puts them together. */
void group_add(struct cli *cli, struct group_look *g, const struct group_partition *p)
{
	g->v = cli_grow_array(cli, g->v, g->n, sizeof(*g->v));
	g->v[g->n++] = *p;
}

void group_add_assigned(struct cli *cli, const struct view *v, struct group_look *g,
			const struct describe_groups_response_member *m, struct str topic,
			const int32_t *partitions, int32_t n)
{
	const struct image_topic *t = image_topic_named(v->image, topic);

	for (int32_t i = 0; t && i < n; i++)
		if (image_partition(t, partitions[i]))
			group_add(cli, g,
				  &(struct group_partition){ .topic = t,
							     .number = partitions[i],
							     .committed = -1,
							     .leader_epoch = -1,
							     .member = m,
							     .n_members = 1 });
}

bool group_is_denied(const struct group_look *g, enum acl_op op)
{
	return g->said->authorized_operations > 0 && !(g->said->authorized_operations >> op & 1);
}

int group_fail(struct cli *cli, const struct group_look *g, int error, const char *action,
	       const char *operation)
{
	int code = cli_fail_code(cli, error, str_of(kerr_text(error)), "cannot %s of group %s",
				 action, g->id);

	if (error == KERR_GROUP_AUTHORIZATION_FAILED)
		permission_note_print(cli, operation, "groups", g->id);
	return code;
}

/* Below the log's start nothing is left to be read. */
int64_t group_lag(const struct group_partition *p)
{
	if (p->lag && p->lag->share && p->lag->has_records)
		return p->lag->records;
	if (p->end < 0 || p->committed < 0)
		return -1;
	return i64_max(p->end - i64_max(p->committed, p->start), 0);
}

int group_delete(struct cli *cli, const char *id, int *error)
{
	struct str name = str_of(id);
	struct delete_groups_request in = { .groups_names = &name, .n_groups_names = 1 };
	struct delete_groups_response out;
	struct coordinator *c;
	int code = dispatch_find_coordinator(cli, COORDINATOR_OF_GROUP, id, &c);

	if (code)
		return code;
	if (dispatch_to_coordinator(
		    cli, c, requests_make_call(API_DELETE_GROUPS, DELETE_VERSION, &in, &out),
		    GROUP_ASK_MS) ||
	    out.n_results != 1)
		return cli_fail(cli, CLI_UNREACHABLE, "broker %d does not respond", c->id);
	*error = out.results[0].error_code;
	return CLI_OK;
}
