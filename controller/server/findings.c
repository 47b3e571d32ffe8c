/* findings.c - see findings.h. */
#include "controller/server/findings.h"

#include <stdio.h>

#include "common/audit/audit.h"
#include "common/base/arena_pb.h"
#include "common/env/tls.h"
#include "common/meta/health/settings.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/disk_status.h"
#include "controller/server/first_user.h"
#include "controller/server/intent.h"
#include "controller/server/link.h"
#include "controller/server/quorum/quorum_disk.h"
#include "controller/server/tls_migration.h"
#include "controller/server/unreachable.h"

#define REFUSAL_MS 15000 /* a refused node retries within 10 s */

static void check_certificates(const struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	struct tls_problem problems[TLS_PROBLEMS_MAX];
	struct tls_status status;
	int n_problems;

	if (n->tls == NULL)
		return;
	n->env->peers->tls->status(n->tls, &status);
	n_problems =
		tls_status_problems(mem, &status, "its listener", env_wall_ms(n->env), problems);
	findings_add(mem, all, CHECK_CERTIFICATES, GRADE_OK, TLS_NO_PROBLEM);
	for (int i = 0; i < n_problems; i++)
		findings_add(mem, all, CHECK_CERTIFICATES,
			     problems[i].is_critical ? GRADE_CRITICAL : GRADE_WARNING,
			     "controller %d: %s", n->options->id, problems[i].text.at);
}

static void check_first_user(const struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	if (n->is_active && n->first_user && n->first_user->failure[0] &&
	    str_null(users_secret(n->stable->users)))
		findings_add(mem, all, CHECK_SECURITY, GRADE_WARNING,
			     "the cluster has no user, because controller %d cannot use its "
			     "cluster.admin.file: its log says why; repair the file, no restart is "
			     "needed",
			     n->options->id);
}

void controller_check_self(void *node, struct arena *mem, Weir__NodeFindings *all)
{
	const struct node *n = node;

	check_certificates(n, mem, all);
	tls_migration_add_findings(n, mem, all);
	check_first_user(n, mem, all);
	audit_add_findings(mem, all);
	quorum_check_disk(n->quorum, mem, all);
	if (!n->is_active && quorum_is_current(n->quorum))
		intent_check_self(n, mem, all);
	/* The leader reports a foreign controller for all; the others would only repeat it. */
	if (quorum_leads(n->quorum) || quorum_leader(n->quorum) < 0)
		quorum_check_clusters(n->quorum, mem, all);
}

static struct refused_node *find_refusal(struct node *n, int32_t id, bool is_controller)
{
	for (struct refused_node *r = n->refusals.v; r < n->refusals.v + REFUSALS_MAX; r++)
		if (r->until_ms > 0 && r->id == id && r->is_controller == is_controller)
			return r;
	return NULL;
}

void controller_note_refusal(struct node *n, int32_t id, bool is_controller, const char *why)
{
	struct refused_node *r = find_refusal(n, id, is_controller);

	if (r == NULL) {
		r = n->refusals.v;
		for (int i = 1; i < REFUSALS_MAX; i++)
			if (n->refusals.v[i].until_ms < r->until_ms)
				r = &n->refusals.v[i];
	}
	*r = (struct refused_node){ env_mono_ms(n->env) + REFUSAL_MS, id, is_controller, "" };
	(void)snprintf(r->why, sizeof(r->why), "%s", why);
}

void controller_clear_refusal(struct node *n, int32_t id, bool is_controller)
{
	struct refused_node *r = find_refusal(n, id, is_controller);

	if (r != NULL)
		r->until_ms = 0;
}

static void check_refusals(const struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	for (const struct refused_node *r = n->refusals.v; r < n->refusals.v + REFUSALS_MAX; r++)
		if (r->until_ms > env_mono_ms(n->env))
			findings_add(mem, all, CHECK_REGISTRATIONS, GRADE_WARNING,
				     "%s %d is refused: %s",
				     r->is_controller ? "controller" : "broker", r->id, r->why);
}

static void check_settings(struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	const struct image *im = n->stable;
	const Weir__Settings **of = arena_must(mem, ((size_t)im->n_brokers + 1) * sizeof(*of));
	ProtobufCAllocator allocator = arena_pb(mem);

	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct link *l = link_of(n, im->brokers[i]->id);

		if (l != NULL && l->session != NULL && l->settings.n > 0)
			of[i] = weir__settings__unpack(&allocator, l->settings.n, l->settings.at);
	}
	settings_compare(mem, im, of, all);
	if (n->is_active)
		intent_check_cluster(n, of, mem, all);
}

Weir__NodeFindings *controller_collect_findings(struct node *n, struct arena *mem)
{
	Weir__NodeFindings *all = findings_new(mem);

	controller_check_self(n, mem, all);
	quorum_merge_findings(n->quorum, mem, all);
	check_refusals(n, mem, all);
	unreachable_add_findings(n, mem, all);
	check_settings(n, mem, all);
	disk_status_add_findings(n, mem, all);
	balancer_add_findings(n, mem, all);
	return all;
}
