/* describe.c - DescribeGroups, ListGroups, DeleteGroups. */
#include "broker/coord/group/describe.h"

#include <strings.h>

#include "broker/coord/group/classic_type.h"
#include "broker/coord/group/commits.h"
#include "kafka/delete_groups.h"
#include "kafka/describe_groups.h"
#include "kafka/list_groups.h"

/* Between two generations there are no assignments, and metadata says nothing yet. */
void coord_describe(struct coord *c, struct coord_request *a)
{
	struct describe_groups_response_group *out = a->out;
	const struct coord_group *g = coord_group_visible(c, a->group);
	const struct classic_group *core = g && g->type == &classic_group_type ? &g->classic : NULL;

	out->group_state = STR("Dead");
	if (!core && a->version >= 6) {
		out->error_code = KERR_GROUP_ID_NOT_FOUND;
		out->error_message = arena_printf(a->arena,
						  g ? "Group %.*s is not a classic group."
						    : "Group %.*s not found.",
						  (int)size_min(a->group.n, 249), a->group.at);
	}
	if (core) {
		out->group_state = str_of(classic_state_name(core));
		out->protocol_type = arena_str(a->arena, core->protocol_type);
		if (core->state == CLASSIC_STABLE)
			out->protocol_data = arena_str(a->arena, core->protocol);
		out->members = schema_new(&describe_groups_response_member_schema, a->arena,
					  classic_size(core));
		LIST_FOR (m, &core->members, struct classic_member, node) {
			struct describe_groups_response_member *to =
				&out->members[out->n_members++];
			to->member_id = arena_str(a->arena, m->id);
			to->group_instance_id = arena_str(a->arena, m->instance);
			to->client_id = arena_str(a->arena, m->client_id);
			to->client_host = arena_str(a->arena, m->client_host);
			if (core->state != CLASSIC_STABLE)
				continue;
			to->member_metadata = arena_str(a->arena, classic_metadata(core, m));
			to->member_assignment = arena_str(a->arena, m->assignment);
		}
	}
	coord_respond(a, KERR_NONE);
}

/* Room for one more; all coordinators of the broker add to the same answer. */
static struct list_groups_response_group *append_group(struct coord_request *a,
						       struct list_groups_response *out)
{
	int32_t n = out->n_groups;

	if ((n & (n - 1)) == 0) { /* full at every power of two */
		struct list_groups_response_group *v =
			schema_new(&list_groups_response_group_schema, a->arena, i32_max(2 * n, 1));
		if (n > 0)
			memcpy(v, out->groups, sizeof(*v) * (size_t)n);
		out->groups = v;
	}
	return &out->groups[out->n_groups++];
}

/* A request may have a million names, so the result is cached for each of the few values. */
struct name_filter {
	const struct str *names;
	int32_t n;
	struct strmap wanted, unwanted; /* sets of values, which are constants */
};

static bool is_wanted(struct name_filter *f, const char *value)
{
	struct str key = str_of(value);
	bool is_match = false;

	if (f->n <= 0 || strmap_find(&f->wanted, key))
		return true;
	if (strmap_find(&f->unwanted, key))
		return false;
	for (int32_t i = 0; i < f->n && !is_match; i++)
		is_match = f->names[i].n == key.n && strncasecmp(f->names[i].at, value, key.n) == 0;
	strmap_put(is_match ? &f->wanted : &f->unwanted, key, f);
	return is_match;
}

static void free_filter(struct name_filter *f)
{
	strmap_fini(&f->wanted);
	strmap_fini(&f->unwanted);
}

void coord_list(struct coord *c, struct coord_request *a)
{
	const struct list_groups_request *in = a->in;
	struct list_groups_response *out = a->out;
	struct name_filter states = { .names = in->states_filter, .n = in->n_states_filter };
	struct name_filter types = { .names = in->types_filter, .n = in->n_types_filter };

	STRMAP_FOR (slot, &groups_of(c)->by_id) {
		const struct coord_group *g = slot->value;
		struct group_status status = g->type->describe(g);

		if (coord_group_is_hidden(g) || !is_wanted(&states, status.state) ||
		    !is_wanted(&types, g->type->name))
			continue;
		*append_group(a, out) = (struct list_groups_response_group){
			.group_id = arena_str(a->arena, g->id),
			.protocol_type = arena_str(a->arena, status.protocol_type),
			.group_state = str_of(status.state),
			.group_type = str_of(g->type->name),
		};
	}
	free_filter(&states);
	free_filter(&types);
	coord_respond(a, KERR_NONE);
}

/* ---- deleting -------------------------------------------------------------------------------- */

static void answer_delete(struct coord_request *a, enum kerr e)
{
	((struct delete_groups_response_result *)a->out)->error_code = (int16_t)e;
	coord_respond(a, KERR_NONE);
}

void coord_delete_group(struct coord *c, struct coord_request *a)
{
	struct delete_groups_response_result *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct coord_change *change;
	size_t texts = 0;

	if (coord_wait_for_takeover(c, a) || coord_rekey_delays(c, a, ACCESS_WRITE))
		return;
	if (!g || !g->type->is_empty(g)) {
		out->error_code = (int16_t)(g ? KERR_NON_EMPTY_GROUP : KERR_GROUP_ID_NOT_FOUND);
		coord_respond(a, KERR_NONE);
		return;
	}
	if (g->type->lacks_offsets) {
		g->type->remove(g, a, &out->error_code);
		return;
	}
	if (coord_has_large_batch(c)) { /* many deletions together could exceed a batch's limit */
		coord_wait_briefly(c, a, 1);
		return;
	}
	STRMAP_FOR (slot, &g->offsets.topics)
		texts += slot->key.n;
	change = coord_change_new(g, g->offsets.n, texts);
	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		struct str name = coord_change_text(change, t->name);
		OFFSETS_FOR (e, t)
			coord_change_remove(change, name, e->partition);
	}
	coord_change_end_group(change);
	coord_change_go(change, a, answer_delete);
}
