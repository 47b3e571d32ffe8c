/* group_load.c - loads groups from their coordinators; see groups.h.
 *
 *   coordinators -> descriptions -> types -> offsets -> members of newer types -> lag -> log ends
 *
 * Each stage serves all groups before the next begins, so that they share its round trips. */
#include "controller/cli/model/groups/group_step.h"

#include "common/base/map.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/offsets.h"
#include "kafka/consumer_protocol.h"

enum { DESCRIBE_VERSION = 5 };
#define LOAD_ATTEMPTS 3

struct group_set {
	struct group_look **v;
	int n;
};

static void add_to_set(struct cli *cli, struct group_set *set, struct group_look *g)
{
	set->v = cli_grow_array(cli, set->v, set->n, sizeof(*set->v));
	set->v[set->n++] = g;
}

/* Returns a set for each broker, without the groups that have failed. */
static struct group_set *split_by_broker(struct cli *cli, struct group_set all, int *n_sets)
{
	struct group_set *sets = NULL;

	*n_sets = 0;
	for (int i = 0; i < all.n; i++) {
		int k = 0;

		if (all.v[i]->failure.error)
			continue;
		while (k < *n_sets && sets[k].v[0]->coordinator->id != all.v[i]->coordinator->id)
			k++;
		if (k == *n_sets)
			sets = cli_grow_array(cli, sets, (*n_sets)++, sizeof(*sets));
		add_to_set(cli, &sets[k], all.v[i]);
	}
	return sets;
}

static void run_step(struct cli *cli, const struct view *v, struct group_set all,
		     const struct group_step *step)
{
	struct coordinator_request *requests =
		arena_must(&cli->mem, sizeof(*requests) * ((size_t)all.n + 1));
	struct group_set sent = { 0 };

	for (int i = 0; i < all.n; i++) {
		struct coordinator_request *r = &requests[sent.n];

		if (all.v[i]->failure.error)
			continue;
		r->to = all.v[i]->coordinator;
		r->call = step->build(cli, all.v[i]);
		add_to_set(cli, &sent, all.v[i]);
	}
	dispatch_to_each_coordinator(cli, requests, sent.n, step->timeout_ms);
	for (int i = 0; i < sent.n; i++)
		sent.v[i]->failure = requests[i].err
					     ? GROUP_SILENT
					     : step->read(cli, v, sent.v[i], requests[i].call.out);
}

/* ---- members and offsets --------------------------------------------------------------------- */

static struct kafka_call build_describe(struct cli *cli, const struct group_look *g)
{
	struct describe_groups_request *in =
		schema_new(&describe_groups_request_schema, &cli->mem, 1);

	in->groups = group_list_id(cli, g);
	in->n_groups = 1;
	in->include_authorized_operations = cli_switch(cli, "dry-run");
	return requests_make_call(API_DESCRIBE_GROUPS, DESCRIBE_VERSION, in, NULL);
}

static struct group_failure read_description(struct cli *cli, const struct view *v,
					     struct group_look *g, const void *response)
{
	const struct describe_groups_response *out = response;

	(void)cli;
	(void)v;
	if (out->n_groups != 1)
		return GROUP_SILENT;
	g->said = out->groups;
	return (struct group_failure){ .error = g->said->error_code, .subject = "group" };
}

static struct kafka_call build_offset_fetch(struct cli *cli, const struct group_look *g)
{
	return requests_build_offset_fetch(&cli->mem, str_of(g->id), NULL);
}

static struct group_failure read_offsets(struct cli *cli, const struct view *v,
					 struct group_look *g, const void *response)
{
	const struct offset_fetch_response *out = response;

	for (int32_t i = 0; i < out->n_topics; i++) {
		const struct offset_fetch_response_topic *t = &out->topics[i];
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
	return (struct group_failure){ .error = out->error_code,
				       .subject = "the offsets of group" };
}

/* Only consumers' assignments have a known format. */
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

/* DescribeGroups calls a group of a newer type dead. */
static bool lacks_type(const struct group_look *g)
{
	return !g->failure.error && str_eq(g->said->group_state, STR("Dead"));
}

/* Fills a map from ids to struct list_groups_response_group.  Every coordinator knows ListGroups,
 * but one without a group's type would close the connection on that type's requests. */
static void list_newer_types(struct cli *cli, struct group_set all, struct strmap *listed)
{
	struct str types[] = { STR("consumer"), STR("share") };
	struct group_set unknown = { 0 }, *sets;
	struct coordinator_request *requests;
	struct list_groups_request in;
	int n;

	schema_init(&list_groups_request_schema, &in);
	in.types_filter = types;
	in.n_types_filter = (int32_t)ARRAY_LEN(types);
	for (int i = 0; i < all.n; i++)
		if (lacks_type(all.v[i]))
			add_to_set(cli, &unknown, all.v[i]);
	sets = split_by_broker(cli, unknown, &n);
	requests = arena_must(&cli->mem, sizeof(*requests) * ((size_t)n + 1));
	for (int i = 0; i < n; i++) {
		requests[i].to = sets[i].v[0]->coordinator;
		requests[i].call =
			requests_make_call(API_LIST_GROUPS, GROUP_LIST_VERSION, &in, NULL);
	}
	dispatch_to_each_coordinator(cli, requests, n, GROUP_ASK_MS);
	for (int i = 0; i < n; i++) {
		const struct list_groups_response *out = requests[i].call.out;

		for (int32_t k = 0; !requests[i].err && k < out->n_groups; k++)
			strmap_put(listed, out->groups[k].group_id, &out->groups[k]);
	}
}

static void load_members_and_offsets(struct cli *cli, const struct view *v, struct group_set all)
{
	static const struct group_step describe = { build_describe, read_description,
						    GROUP_ASK_MS };
	static const struct group_step fetch = { build_offset_fetch, read_offsets, GROUP_ASK_MS };
	struct group_set share = { 0 }, not_share = { 0 }, consumer = { 0 };
	struct strmap listed;

	run_step(cli, v, all, &describe);
	strmap_init(&listed, 1);
	list_newer_types(cli, all, &listed);
	for (int i = 0; i < all.n; i++) {
		struct group_look *g = all.v[i];
		const struct list_groups_response_group *l =
			lacks_type(g) ? strmap_find(&listed, str_of(g->id)) : NULL;

		g->is_share = l && str_eq(l->group_type, STR("share"));
		add_to_set(cli, g->is_share ? &share : &not_share, g);
		if (l && str_eq(l->group_type, STR("consumer")))
			add_to_set(cli, &consumer, g);
	}
	strmap_fini(&listed);
	run_step(cli, v, not_share, &fetch);
	run_step(cli, v, consumer, &group_step_consumer_members);
	run_step(cli, v, share, &group_step_share_offsets);
	run_step(cli, v, share, &group_step_share_members);
	for (int i = 0; i < all.n; i++) {
		if (!all.v[i]->failure.error && !all.v[i]->next)
			read_assignments(cli, v, all.v[i]);
		group_merge_partitions(all.v[i]);
	}
}

/* A former coordinator does not list a group, so a move may have hidden its type. */
static void load_until_stable(struct cli *cli, const struct view *v, struct group_set pending)
{
	int32_t *brokers = arena_must(&cli->mem, sizeof(*brokers) * ((size_t)pending.n + 1));

	for (int attempt = 0; attempt < LOAD_ATTEMPTS && pending.n > 0; attempt++) {
		struct group_set moved = { 0 };

		for (int i = 0; i < pending.n; i++) {
			struct group_look *g = pending.v[i];

			*g = (struct group_look){ .id = g->id, .coordinator = g->coordinator };
			brokers[i] = g->coordinator->id;
			if (brokers[i] == ROUTES_NO_BROKER)
				g->failure = GROUP_SILENT;
		}
		load_members_and_offsets(cli, v, pending);
		for (int i = 0; i < pending.n; i++)
			if (!pending.v[i]->failure.error &&
			    pending.v[i]->coordinator->id != brokers[i])
				add_to_set(cli, &moved, pending.v[i]);
		pending = moved;
	}
}

/* ---- lag ------------------------------------------------------------------------------------- */

/* A partition whose offset has changed since it was loaded stays without lag.  A share partition
 * moves with every acknowledgement, so its newer start offset is taken. */
static void apply_lag(struct group_look *g, const Weir__GroupLag *lag)
{
	g->lag = lag;
	for (size_t i = 0; lag && i < lag->n_partitions; i++) {
		const Weir__PartitionLag *l = lag->partitions[i];
		struct group_partition *p = group_find_partition(g, str_of(l->topic), l->partition);

		if (p && l->share && l->committed >= 0)
			p->committed = l->committed;
		if (!p || p->committed != l->committed)
			continue;
		p->lag = l;
		p->start = l->has_start ? l->start : -1;
		p->end = l->has_end ? l->end : -1;
	}
}

/* For groups of one broker.  False: several groups have too many partitions for one response. */
static bool load_lags(struct cli *cli, struct group_set set)
{
	struct str *names = arena_must(&cli->mem, sizeof(*names) * (size_t)set.n);
	struct group_lag_ask ask = { .names = names, .n = set.n, .patience_ms = GROUP_ASK_MS };
	const Weir__GroupLags *all;
	struct strmap by_id;

	for (int i = 0; i < set.n; i++)
		names[i] = str_of(set.v[i]->id);
	if (!(all = group_lag_ask(cli, set.v[0]->coordinator->id, &ask)))
		return true;
	if (all->is_cut && set.n > 1)
		return false;
	strmap_init(&by_id, 1);
	for (size_t i = 0; i < all->n_groups; i++) {
		Weir__GroupLag *lag = all->groups[i];

		strmap_put(&by_id, (struct str){ (const char *)lag->group.data, lag->group.len },
			   lag);
	}
	for (int i = 0; i < set.n; i++)
		apply_lag(set.v[i], strmap_find(&by_id, names[i]));
	strmap_fini(&by_id);
	return true;
}

static void load_lags_of_broker(struct cli *cli, struct group_set set)
{
	for (int n_done = 0, batch = set.n; n_done < set.n;) {
		batch = i32_min(batch, set.n - n_done);
		if (load_lags(cli, (struct group_set){ set.v + n_done, batch }))
			n_done += batch;
		else
			batch /= 2;
	}
}

static bool lacks_end(const struct group_look *g, int i)
{
	return !g->failure.error && !(g->v[i].lag && g->v[i].lag->has_end);
}

static void load_missing_ends(struct cli *cli, const struct view *v, struct group_set all)
{
	struct topic_selection topics = { 0 };
	struct offsets at;

	for (int k = 0; k < all.n; k++)
		for (int i = 0; i < all.v[k]->n; i++)
			if (lacks_end(all.v[k], i))
				offsets_add_topic(cli, &topics, all.v[k]->v[i].topic);
	offsets_load_bounds(cli, v, &topics, OFFSETS_DISPLAY_MS, &at);
	for (int k = 0; k < all.n; k++)
		for (int i = 0; i < all.v[k]->n; i++) {
			struct group_partition *p = &all.v[k]->v[i];
			const struct replica_offsets *r;

			if (!lacks_end(all.v[k], i))
				continue;
			r = offsets_find_partition(&at, p->topic, p->number);
			p->start = r->start;
			p->end = r->hw;
		}
}

/* ---- the interface --------------------------------------------------------------------------- */

struct group_look *group_load_all(struct cli *cli, const struct view *v, const char *const *ids,
				  int n, enum group_detail detail)
{
	struct group_look *groups = arena_must(&cli->mem, sizeof(*groups) * ((size_t)n + 1));
	struct coordinator **coordinators =
		arena_must(&cli->mem, sizeof(*coordinators) * ((size_t)n + 1));
	struct group_set all = { 0 }, *sets;
	int n_sets;

	for (int i = 0; i < n; i++) {
		coordinators[i] = coordinator_new(cli, COORDINATOR_OF_GROUP, str_of(ids[i]));
		groups[i] = (struct group_look){ .id = ids[i], .coordinator = coordinators[i] };
		add_to_set(cli, &all, &groups[i]);
	}
	coordinator_find_all(cli, coordinators, n);
	load_until_stable(cli, v, all);
	if (detail == GROUP_OFFSETS)
		return groups;
	sets = split_by_broker(cli, all, &n_sets);
	for (int i = 0; i < n_sets; i++)
		load_lags_of_broker(cli, sets[i]);
	load_missing_ends(cli, v, all);
	return groups;
}

int group_check_loaded(struct cli *cli, const struct group_look *g, bool may_be_new)
{
	const struct group_failure *f = &g->failure;
	int code = coordinator_check_found(cli, g->coordinator);

	if (code)
		return code;
	if (f->error && !f->subject)
		return cli_fail(cli, CLI_UNREACHABLE,
				"broker %d, which coordinates group %s, does not respond, or waits "
				"for replicas of the group's offsets; see: weir cluster health",
				g->coordinator->id, g->id);
	if (f->error)
		return cli_fail_code(cli, f->error, f->message, "%s %s", f->subject, g->id);
	if (!may_be_new && group_is_new(g))
		return cli_fail(cli, CLI_MISSING, "there is no group %s; see: weir groups list",
				g->id);
	return CLI_OK;
}

int group_look(struct cli *cli, const struct view *v, const char *id, bool may_be_new,
	       struct group_look *g)
{
	*g = *group_load_all(cli, v, &id, 1, GROUP_LAG);
	return group_check_loaded(cli, g, may_be_new);
}

int group_load_offsets(struct cli *cli, const struct view *v, const char *id, bool may_be_new,
		       struct group_look *g)
{
	*g = *group_load_all(cli, v, &id, 1, GROUP_OFFSETS);
	return group_check_loaded(cli, g, may_be_new);
}
