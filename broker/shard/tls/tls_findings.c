/* tls_findings.c - see tls_findings.h. */
#include "broker/shard/tls/tls_findings.h"

#include <stdio.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/tls/tls_overrides.h"

#define CONTEXTS (TLS_TO_CONTROLLERS + 1)

struct report {
	struct arena *mem;
	Weir__NodeFindings *findings;
	int32_t broker_id;
	int64_t now_ms;
	struct tls_status *statuses; /* n have been reported; the next is filled by the caller */
	int n;
};

static void drop_if_same(struct tls_expiry *x, const struct tls_expiry *reported)
{
	if (x->at_ms == reported->at_ms && strcmp(x->subject, reported->subject) == 0)
		x->at_ms = 0;
}

/* Listeners often share their files; a problem is reported for the first of them. */
static void drop_repeats(struct tls_status *s, const struct tls_status *reported)
{
	drop_if_same(&s->own, &reported->own);
	drop_if_same(&s->peer_ca, &reported->peer_ca);
	drop_if_same(&s->crl, &reported->crl);
	if (strcmp(s->refusal, reported->refusal) == 0)
		s->refusal[0] = '\0';
	if (strcmp(s->flaw, reported->flaw) == 0)
		s->flaw[0] = '\0';
}

/* Controllers and commands of older versions read these fields only. */
static void fill_old_fields(Weir__BrokerCondition *m, const struct tls_expiry *own, int64_t now_ms,
			    struct str listener)
{
	if (own->at_ms == 0 ||
	    (m->has_certificate_left_ms && m->certificate_left_ms <= own->at_ms - now_ms))
		return;
	m->has_certificate_left_ms = true;
	m->certificate_left_ms = own->at_ms - now_ms;
	m->certificate_of = (char *)(uintptr_t)listener.at;
}

static void add_problems(struct report *r, const char *of)
{
	struct tls_problem problems[TLS_PROBLEMS_MAX];
	struct tls_status *s = &r->statuses[r->n];
	int n;

	for (int i = 0; i < r->n; i++)
		drop_repeats(s, &r->statuses[i]);
	r->n++;
	findings_add(r->mem, r->findings, CHECK_CERTIFICATES, GRADE_OK, TLS_NO_PROBLEM);
	n = tls_status_problems(r->mem, s, of, r->now_ms, problems);
	for (int i = 0; i < n; i++)
		findings_add(r->mem, r->findings, CHECK_CERTIFICATES,
			     problems[i].is_critical ? GRADE_CRITICAL : GRADE_WARNING,
			     "broker %d: %s", r->broker_id, problems[i].text.at);
}

void tls_findings_fill(Weir__BrokerCondition *m, const struct broker *b, struct arena *mem)
{
	struct env *env = b->shards[0]->env;
	struct tls_status statuses[CONTEXTS + BROKER_LISTENERS_MAX];
	struct report r = { mem, m->findings, b->conf->node_id, env_wall_ms(env), statuses, 0 };

	for (int i = 0; i < CONTEXTS; i++) {
		struct tls_status *s = &statuses[r.n];
		struct str name;

		if (!b->tls[i])
			continue;
		name = arena_str(mem, tls_overrides_listener(b->conf, i));
		env->peers->tls->status(b->tls[i], s);
		if (tls_overrides_refusal(b, i)[0])
			snprintf(s->refusal, sizeof(s->refusal), "%s", tls_overrides_refusal(b, i));
		fill_old_fields(m, &s->own, r.now_ms, name);
		add_problems(&r, arena_printf(mem, "its listener %s", name.at).at);
	}
	for (int i = 0; i < BROKER_LISTENERS_MAX; i++) {
		if (!b->token_trust[i])
			continue;
		env->peers->tls->status(b->token_trust[i], &statuses[r.n]);
		add_problems(&r, "its identity provider");
	}
}
