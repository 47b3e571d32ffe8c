/* tls_findings.c - see tls_findings.h. */
#include "broker/shard/tls_findings.h"

#include <stdio.h>

#include "broker/shard/shard.h"
#include "broker/shard/tls_overrides.h"

#define CONTEXTS (TLS_TO_CONTROLLERS + 1)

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

void tls_findings_fill(Weir__BrokerCondition *m, const struct broker *b, struct arena *mem)
{
	struct env *env = b->shards[0]->env;
	int64_t now_ms = env_wall_ms(env);
	struct tls_status all[CONTEXTS];
	int n_reported = 0;

	for (int i = 0; i < CONTEXTS; i++) {
		struct tls_problem problems[TLS_PROBLEMS_MAX];
		struct tls_status *s = &all[n_reported];
		struct str name;
		int n;

		if (!b->tls[i])
			continue;
		name = arena_str(mem, tls_overrides_listener(b->conf, i));
		env->peers->tls->status(b->tls[i], s);
		if (tls_overrides_refusal(b, i)[0])
			snprintf(s->refusal, sizeof(s->refusal), "%s", tls_overrides_refusal(b, i));
		fill_old_fields(m, &s->own, now_ms, name);
		for (int k = 0; k < n_reported; k++)
			drop_repeats(s, &all[k]);
		if (n_reported++ == 0)
			findings_add(mem, m->findings, CHECK_CERTIFICATES, GRADE_OK,
				     TLS_NO_PROBLEM);
		n = tls_status_problems(mem, s, arena_printf(mem, "its listener %s", name.at).at,
					now_ms, problems);
		for (int k = 0; k < n; k++)
			findings_add(mem, m->findings, CHECK_CERTIFICATES,
				     problems[k].is_critical ? GRADE_CRITICAL : GRADE_WARNING,
				     "broker %d: %s", b->conf->node_id, problems[k].text.at);
	}
}
