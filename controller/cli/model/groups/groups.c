/* groups.c - see groups.h.  group_load.c has the loading. */
#include "controller/cli/model/groups/groups.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/listing_check.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/model/groups/group_step.h"

#include <stdlib.h>

static int by_id(const void *a, const void *b)
{
	return str_cmp(((const struct group_listed *)a)->said.group_id,
		       ((const struct group_listed *)b)->said.group_id);
}

void group_list(struct cli *cli, const struct view *v, struct group_listing *l)
{
	static const struct list_groups_request in = { 0 };
	struct kafka_call call = requests_make_call(API_LIST_GROUPS, GROUP_LIST_VERSION, &in, NULL);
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

static int by_partition(const void *a, const void *b)
{
	const struct group_partition *x = a, *y = b;
	int order = str_cmp(x->topic->name, y->topic->name);

	return order ? order : (x->number > y->number) - (x->number < y->number);
}

void group_merge_partitions(struct group_look *g)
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

struct group_partition *group_find_partition(const struct group_look *g, struct str topic_name,
					     int32_t number)
{
	struct image_topic topic = { .name = topic_name };
	struct group_partition key = { .topic = &topic, .number = number };

	return g->n ? bsearch(&key, g->v, (size_t)g->n, sizeof(key), by_partition) : NULL;
}

int64_t group_find_committed(const struct group_look *g, const struct image_topic *t,
			     int32_t number)
{
	const struct group_partition *p = group_find_partition(g, t->name, number);

	return p ? p->committed : -1;
}

bool group_is_new(const struct group_look *g)
{
	return g->n == 0 && str_eq(g->said->group_state, STR("Dead"));
}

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

struct str *group_list_id(struct cli *cli, const struct group_look *g)
{
	struct str *id = arena_must(&cli->mem, sizeof(*id));

	*id = str_of(g->id);
	return id;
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
