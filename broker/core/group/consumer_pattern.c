/* consumer_pattern.c - the regular expressions by which members say what they read.
 *
 * A pattern is resolved once for its group; each member then reads those of the topics that it may
 * describe. */
#include "broker/core/group/consumer_priv.h"
#include "broker/core/group/topic_pattern.h"

static bool is_meant(const struct cgroup_pattern *, struct str topic);

struct cgroup_pattern *cgroup_pattern(const struct cgroup *g, struct str text)
{
	LIST_FOR (p, &g->patterns, struct cgroup_pattern, node)
		if (str_eq(p->text, text))
			return p;
	return NULL;
}

struct cgroup_pattern *cgroup_pattern_make(struct cgroup *g, struct str text)
{
	struct cgroup_pattern *p = cgroup_pattern(g, text);

	if (p)
		return p;
	p = mem_alloc(sizeof(*p));
	cgroup_set_text(&p->text, text);
	p->version = -1;
	list_push_back(&g->patterns, &p->node);
	return p;
}

void cgroup_pattern_unused(struct cgroup *g, struct str text)
{
	struct cgroup_pattern *p = cgroup_pattern(g, text);

	if (!p || --p->n_members > 0)
		return;
	cgroup_owe(g, p->text, true);
	list_remove(&p->node);
	cgroup_free_names(&p->names, &p->n_names);
	cgroup_set_text(&p->text, (struct str){ 0 });
	mem_free(p);
}

bool cgroup_pattern_set(struct cgroup *g, struct cgroup_member *m, struct str text)
{
	struct str was = m->pattern;

	if (str_null(text) || str_eq(was, text) || (str_null(was) && text.n == 0))
		return false;
	if (text.n > 0 && ++cgroup_pattern_make(g, text)->n_members == 1)
		g->topics_seen = 0; /* to resolve it */
	if (!str_null(was))
		cgroup_pattern_unused(g, was);
	cgroup_set_text(&m->pattern, text.n > 0 ? text : (struct str){ 0 });
	return true;
}

bool cgroup_pattern_is_valid(struct str text, char *why, size_t cap)
{
	struct topic_pattern *compiled = text.n > 0 ? topic_pattern_new(text, why, cap) : NULL;
	bool is_valid = compiled || text.n == 0;

	topic_pattern_free(compiled);
	return is_valid;
}

/* ---- authorization --------------------------------------------------------------------------- */

/* A member whose principal is not known yet is checked with its next heartbeat. */
bool cgroup_may_describe(const struct cgroup_member *m, const struct cgroup_now *now,
			 struct str topic)
{
	struct authz_ask ask = { m->principal, m->client_host, ACL_DESCRIBE, ACL_TOPIC, topic };

	if (!now->conf->enforces_acls || m->principal.n == 0)
		return true;
	if (ask.host.n > 0 && ask.host.at[0] == '/')
		ask.host = (struct str){ ask.host.at + 1, ask.host.n - 1 };
	return authz_judge(&now->conf->authz, now->image->acls, &ask).is_allowed;
}

bool cgroup_hosts_matter(const struct cgroup_now *now)
{
	const struct meta_rows *acls = now->conf->enforces_acls ? now->image->acls : NULL;

	for (int32_t i = 0; i < meta_rows_n(acls) && acl_at(acls, i)->type == ACL_TOPIC; i++)
		if (acl_at(acls, i)->from == ACL_HOST_RANGE)
			return true;
	return false;
}

bool cgroup_patterns_agree(const struct cgroup_member *a, const struct cgroup_member *b,
			   const struct cgroup_now *now, bool hosts_matter)
{
	if (!str_eq(a->pattern, b->pattern))
		return false;
	if (str_null(a->pattern) || !now->conf->enforces_acls)
		return true;
	return str_eq(a->principal, b->principal) &&
	       (!hosts_matter || str_eq(a->client_host, b->client_host));
}

/* ---- resolving ------------------------------------------------------------------------------- */

struct subscribers { /* of a pattern: one member for each principal, and host if that matters */
	const struct cgroup_member **v;
	int32_t n;
	bool has_unknown; /* some member's principal is not known yet */
};

static struct subscribers list_subscribers(const struct cgroup *g, const struct cgroup_pattern *p,
					   const struct cgroup_now *now)
{
	struct subscribers s = { .v = mem_alloc(sizeof(s.v[0]) * (size_t)(p->n_members + 1)) };
	bool hosts_matter = cgroup_hosts_matter(now);

	LIST_FOR (m, &g->members, struct cgroup_member, node) {
		int32_t i = 0;

		if (!str_eq(m->pattern, p->text))
			continue;
		if (now->conf->enforces_acls && str_null(m->principal)) {
			s.has_unknown = true;
			continue;
		}
		while (i < s.n && !cgroup_patterns_agree(m, s.v[i], now, hosts_matter))
			i++;
		if (i == s.n)
			s.v[s.n++] = m;
	}
	return s;
}

/* Unknown principals keep the stored topics, so that a new coordinator causes no rebalance. */
static bool is_visible(const struct subscribers *s, const struct cgroup_pattern *p,
		       const struct cgroup_now *now, struct str topic)
{
	for (int32_t i = 0; i < s->n; i++)
		if (cgroup_may_describe(s->v[i], now, topic))
			return true;
	return s->has_unknown && cgroup_has_name(p->names, p->n_names, topic);
}

/* A stored pattern that does not compile keeps its topics; a member that sends it again is
 * refused.  The image's topics are in order. */
void cgroup_pattern_resolve(const struct cgroup *g, struct cgroup_pattern *p,
			    const struct cgroup_now *now)
{
	const struct image *im = now->image;
	char why[8];
	struct topic_pattern *compiled = topic_pattern_new(p->text, why, sizeof(why));
	struct subscribers subscribers;
	struct str *v;
	int32_t n = 0;

	if (!compiled)
		return;
	subscribers = list_subscribers(g, p, now);
	v = mem_alloc(sizeof(*v) * (size_t)(im->n_topics + 1));
	for (int32_t i = 0; i < im->n_topics; i++) {
		struct str name = im->topics[i]->name;

		if (is_meant(p, name) && topic_pattern_matches(compiled, name) &&
		    is_visible(&subscribers, p, now, name))
			v[n++] = name;
	}
	p->is_changed |= n != p->n_names;
	for (int32_t i = 0; i < n && !p->is_changed; i++)
		p->is_changed = !str_eq(v[i], p->names[i]);
	if (p->is_changed) {
		cgroup_set_names(&p->names, &p->n_names, v, n);
		p->version = im->offset;
		p->wall_ms = now->wall_ms;
	}
	mem_free(v);
	mem_free((void *)subscribers.v);
	topic_pattern_free(compiled);
}

/* Who wants all topics does not want the coordinators' own.  Who names them may do so in the
 * middle: clients put patterns together. */
static bool is_meant(const struct cgroup_pattern *p, struct str topic)
{
	return topic.n < 2 || memcmp(topic.at, "__", 2) != 0 ||
	       memmem(p->text.at, p->text.n, "__", 2);
}
