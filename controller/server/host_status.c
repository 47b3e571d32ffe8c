/* host_status.c - see host_status.h. */
#include "controller/server/host_status.h"

#include "common/meta/security/hosts.h"

static bool is_host_up(const struct node *n, const Weir__HostRecord *h)
{
	const struct image_broker *b = image_broker(n->stable, h->broker);
	bool is_broker_up = b && !b->is_fenced;

	/* A replacement has the broker id of the host that has left. */
	if (h->has_left)
		return false;
	return is_broker_up || (h->controller >= 0 && quorum_hears_of(n->quorum, h->controller));
}

void host_status_describe(struct node *n, const Weir__DescribeHosts *m, Weir__Response *out)
{
	const struct image *im = n->stable;
	size_t n_hosts = (size_t)meta_rows_n(im->hosts);
	Weir__Hosts *all = arena_must(&n->scratch, sizeof(*all));

	*all = (Weir__Hosts)WEIR__HOSTS__INIT;
	all->generation = hosts_count_generation(im->hosts);
	all->wall_ms = env_wall_ms(n->env);
	all->hosts = arena_must(&n->scratch, n_hosts * sizeof(void *) + 1);
	all->up = arena_must(&n->scratch, n_hosts * sizeof(*all->up) + 1);
	HOSTS_FOR (h, im->hosts) {
		Weir__HostRecord *copy = arena_must(&n->scratch, sizeof(*copy));

		*copy = *h;
		if (m->known_generation == all->generation)
			copy->issuer = arena_c_string(&n->scratch, STR(""));
		all->hosts[all->n_hosts++] = copy;
		if (is_host_up(n, h))
			all->up[all->n_up++] = h->number;
	}
	all->n_tokens = (size_t)meta_rows_n(im->join_tokens);
	all->tokens = arena_must(&n->scratch, all->n_tokens * sizeof(void *) + 1);
	for (size_t i = 0; i < all->n_tokens; i++) {
		all->tokens[i] = arena_must(&n->scratch, sizeof(*all->tokens[i]));
		*all->tokens[i] = *join_tokens_get(im->join_tokens, (int32_t)i);
	}
	out->body_case = WEIR__RESPONSE__BODY_HOSTS;
	out->hosts = all;
}

/* A voter with a stalled disk counts as down, although it may still complete the majority. */
static bool is_vote_needed(const struct node *n, int32_t controller)
{
	const struct image *im = n->ctl.image;
	int32_t n_others = 0;
	bool is_voter = false;

	for (const struct image_voter *v = im->voters; v < im->voters + im->n_voters; v++) {
		is_voter |= v->id == controller;
		n_others += v->id != controller && quorum_hears_of(n->quorum, v->id);
	}
	return is_voter && n_others <= im->n_voters / 2;
}

void host_status_make_command(const struct node *n, const Weir__AlterHosts *m, struct ctl_cmd *cmd)
{
	const Weir__HostRecord *replaced = NULL;

	if (m->action_case == WEIR__ALTER_HOSTS__ACTION_JOIN && m->join->replaces)
		replaced = hosts_find(n->ctl.image->hosts, m->join->replaces);
	cmd->kind = CTL_ALTER_HOSTS;
	cmd->is_check = m->validate_only;
	cmd->hosts.m = m;
	cmd->hosts.is_replaced_up = replaced && is_host_up(n, replaced);
	cmd->hosts.is_replaced_needed = replaced && is_vote_needed(n, replaced->controller);
}

void host_status_check_trust(const struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	int32_t generation = hosts_count_generation(n->stable->hosts);

	HOSTS_FOR (h, n->stable->hosts) {
		if (h->has_left || h->applied == generation)
			continue;
		if (h->applied == 0)
			findings_add(mem, all, CHECK_SECURITY, GRADE_WARNING,
				     "host %s has not finished its join: run weir node join there "
				     "again, or weir node leave %s",
				     h->name, h->name);
		else
			findings_add(mem, all, CHECK_SECURITY, GRADE_WARNING,
				     "host %s does not know of the last join or removal of a host: "
				     "check systemctl status weir-agent there",
				     h->name);
	}
}
