/* consumer_pattern.c - subscriptions by regular expression.
 *
 * A pattern is resolved once for its group; each member then reads those of the topics that it may
 * describe. */
#include "broker/core/group/consumer_priv.h"
#include "common/meta/topic_pattern.h"

struct consumer_pattern *consumer_pattern(const struct consumer_group *g, struct str text)
{
	LIST_FOR (p, &g->patterns, struct consumer_pattern, node)
		if (str_eq(p->text, text))
			return p;
	return NULL;
}

struct consumer_pattern *consumer_pattern_make(struct consumer_group *g, struct str text)
{
	struct consumer_pattern *p = consumer_pattern(g, text);

	if (p)
		return p;
	p = mem_alloc(sizeof(*p));
	member_set_text(&p->text, text);
	p->version = -1;
	list_push_back(&g->patterns, &p->node);
	return p;
}

void consumer_pattern_unused(struct consumer_group *g, struct str text)
{
	struct consumer_pattern *p = consumer_pattern(g, text);

	if (!p || --p->n_members > 0)
		return;
	consumer_owe(g, p->text, true);
	list_remove(&p->node);
	member_free_names(&p->names, &p->n_names);
	member_set_text(&p->text, (struct str){ 0 });
	mem_free(p);
}

bool consumer_pattern_set(struct consumer_group *g, struct consumer_member *m, struct str text)
{
	struct str was = m->pattern;

	if (str_null(text) || str_eq(was, text) || (str_null(was) && text.n == 0))
		return false;
	if (text.n > 0 && ++consumer_pattern_make(g, text)->n_members == 1)
		g->topics_seen = 0; /* to resolve it */
	if (!str_null(was))
		consumer_pattern_unused(g, was);
	member_set_text(&m->pattern, text.n > 0 ? text : (struct str){ 0 });
	return true;
}

bool consumer_pattern_is_valid(struct str text, char *why, size_t cap)
{
	struct topic_pattern *compiled = text.n > 0 ? topic_pattern_new(text, why, cap) : NULL;
	bool is_valid = compiled || text.n == 0;

	topic_pattern_free(compiled);
	return is_valid;
}

/* ---- authorization --------------------------------------------------------------------------- */

/* A member whose principal is not known yet is checked with its next heartbeat. */
bool consumer_may_describe(const struct consumer_member *m, const struct consumer_now *now,
			   struct str topic)
{
	struct authz_ask ask = { m->principal, m->client_host, ACL_DESCRIBE, ACL_TOPIC, topic };

	if (!now->conf->enforces_acls || m->principal.n == 0)
		return true;
	if (ask.host.n > 0 && ask.host.at[0] == '/')
		ask.host = (struct str){ ask.host.at + 1, ask.host.n - 1 };
	return authz_judge(&now->conf->authz, now->image->acls, &ask).is_allowed;
}

bool consumer_hosts_matter(const struct consumer_now *now)
{
	const struct meta_rows *acls = now->conf->enforces_acls ? now->image->acls : NULL;

	for (int32_t i = 0; i < meta_rows_n(acls) && acl_at(acls, i)->type == ACL_TOPIC; i++)
		if (acl_at(acls, i)->from == ACL_HOST_RANGE)
			return true;
	return false;
}

bool consumer_patterns_agree(const struct consumer_member *a, const struct consumer_member *b,
			     const struct consumer_now *now, bool hosts_matter)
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
	const struct consumer_member **v;
	int32_t n;
	bool has_unknown; /* some member's principal is not known yet */
};

static struct subscribers list_subscribers(const struct consumer_group *g,
					   const struct consumer_pattern *p,
					   const struct consumer_now *now)
{
	struct subscribers s = { .v = mem_alloc(sizeof(s.v[0]) * (size_t)(p->n_members + 1)) };
	bool hosts_matter = consumer_hosts_matter(now);

	LIST_FOR (m, &g->members, struct consumer_member, node) {
		int32_t i = 0;

		if (!str_eq(m->pattern, p->text))
			continue;
		if (now->conf->enforces_acls && str_null(m->principal)) {
			s.has_unknown = true;
			continue;
		}
		while (i < s.n && !consumer_patterns_agree(m, s.v[i], now, hosts_matter))
			i++;
		if (i == s.n)
			s.v[s.n++] = m;
	}
	return s;
}

/* Unknown principals keep the stored topics, so that a new coordinator causes no rebalance. */
static bool is_visible(const struct subscribers *s, const struct consumer_pattern *p,
		       const struct consumer_now *now, struct str topic)
{
	for (int32_t i = 0; i < s->n; i++)
		if (consumer_may_describe(s->v[i], now, topic))
			return true;
	return s->has_unknown && member_has_name(p->names, p->n_names, topic);
}

/* Who wants all topics does not want the coordinators' own.  Who names them may do so in the
 * middle: clients put patterns together. */
static bool is_meant(const struct consumer_pattern *p, struct str topic)
{
	return topic.n < 2 || memcmp(topic.at, "__", 2) != 0 ||
	       memmem(p->text.at, p->text.n, "__", 2);
}

/* A stored pattern that does not compile keeps its topics; a member that sends it again is
 * refused.  The image's topics are in order. */
void consumer_pattern_resolve(const struct consumer_group *g, struct consumer_pattern *p,
			      const struct consumer_now *now)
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
		struct str name = image_topic_at(im, i)->name;

		if (is_meant(p, name) && topic_pattern_matches(compiled, name) &&
		    is_visible(&subscribers, p, now, name))
			v[n++] = name;
	}
	p->is_changed |= n != p->n_names;
	for (int32_t i = 0; i < n && !p->is_changed; i++)
		p->is_changed = !str_eq(v[i], p->names[i]);
	if (p->is_changed) {
		member_set_names(&p->names, &p->n_names, v, n);
		p->version = im->offset;
		p->wall_ms = now->wall_ms;
	}
	mem_free(v);
	mem_free((void *)subscribers.v);
	topic_pattern_free(compiled);
}
