#include "broker/mirror/manager/security.h"

#include "broker/mirror/core/security_rules.h"
#include "broker/mirror/manager/local_resources.h"
#include "broker/mirror/manager/requests.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/describe_user_scram_credentials.h"

#define PAUSE_MS 2000
#define PAUSE_LISTING_MS 30000 /* if neither ACLs nor quotas are copied */
#define PAUSE_BACKLOG_MS 100   /* if one request did not hold all ACLs */
#define ENTRIES_PER_MS 5       /* by which the pause grows */
#define USERS_NAMED 10

static void on_altered(struct task_call *c, const void *response)
{
	const Weir__Response *r = response;
	const char *kind = c->arg;
	const char *why = r ? NULL : arena_printf(&c->arena, "%.*s", STR_ARG(c->ctl.message)).at;

	if (r && r->body_case == WEIR__RESPONSE__BODY_ACLS)
		for (size_t i = 0; i < r->acls->n_created && !why; i++)
			why = r->acls->created[i]->code ? r->acls->created[i]->message : NULL;
	if (r && r->body_case == WEIR__RESPONSE__BODY_QUOTAS)
		for (size_t i = 0; i < r->quotas->n_entries && !why; i++)
			why = r->quotas->entries[i]->code ? r->quotas->entries[i]->message : NULL;
	if (!why)
		return;
	c->task->pause_ms = i64_max(c->task->pause_ms, PAUSE_MS);
	task_note(c->task, MIRROR_NOTE_PROBLEM, str_of(kind), "%s cannot be stored here: %s", kind,
		  why);
}

/* Returns false if the response has no entries to go by. */
static bool check_response(struct mirror_task *t, const char *kind, const char *operation, int code)
{
	if (code == KERR_CLUSTER_AUTHORIZATION_FAILED)
		task_note(t, MIRROR_NOTE_PROBLEM, str_of(kind),
			  "%s are not copied: the source denies %s on the cluster to the mirror's "
			  "user",
			  kind, operation);
	else if (code == KERR_SECURITY_DISABLED)
		task_note(t, MIRROR_NOTE_NOT_COPIED, str_of(kind), "the source has no authorizer");
	else if (code != KERR_NONE)
		task_note(t, MIRROR_NOTE_PROBLEM, str_of(kind),
			  "the source does not list its %s: %s", kind, kerr_name(code));
	return code == KERR_NONE;
}

/* ---- ACLs ------------------------------------------------------------------------------------ */

/* The promotion of a whole mirror ends it, but its newest copies may still lack their ACLs. */
static bool follows_source(const struct mirror_manager *m)
{
	if (!m->mirror->is_ended)
		return true;
	for (int32_t i = 0; m->mirror->copies_acls && !m->has_final_acls && i < m->image->n_topics;
	     i++)
		if (mirror_owns_topic(m, image_topic_at(m->image, i)) &&
		    mirror_topic_is_promoting(image_topic_at(m->image, i)))
			return true;
	return false;
}

static bool knows_last_groups(const struct mirror_manager *m)
{
	return !m->groups || (m->ended_ms > 0 && m->offsets_ms > m->ended_ms);
}

static const char *format_allow(struct mirror_task *t, const struct acl *a)
{
	return arena_printf(&t->arena, "%s on %s%.*s%s for %.*s", acl_op_name(a->op),
			    acl_kind(a->type), STR_ARG(a->resource),
			    a->pattern == ACL_PREFIXED ? "*" : "", STR_ARG(a->principal))
		.at;
}

static void note_acls(struct mirror_task *t, const struct mirror_acl_report *r)
{
	if (r->n_skipped > 0)
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("cluster ACLs"),
			  "%d ACLs are not copied: they are invalid here, apply to the whole "
			  "cluster, or would decide who administers it",
			  r->n_skipped);
	if (r->n_narrowed > 0)
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("wide ACLs"),
			  "%d ACLs with a wildcard or prefix are copied for the mirrored names "
			  "only: allow other names with weir acls",
			  r->n_narrowed);
	if (r->withheld)
		task_note(t, MIRROR_NOTE_CAUTION, STR("client ACLs"),
			  "ACLs such as %s do not apply here to names outside the mirror: if "
			  "clients need those, add them with weir acls allow",
			  format_allow(t, r->withheld));
	if (r->too_wide)
		task_note(t, MIRROR_NOTE_CAUTION, STR("shared ACLs"),
			  "the source's ACL %s exists here too, and opens topic %.*s, which is not "
			  "mirrored: unless that is intended, use weir acls remove",
			  format_allow(t, r->too_wide), STR_ARG(r->opened_topic));
	if (r->n_only_here > 0)
		task_note(
			t, MIRROR_NOTE_NOT_COPIED, STR("deleted ACLs"),
			"%d ACLs exist only here: a mirror never removes one, so repeat deletions "
			"of the source with weir acls",
			r->n_only_here);
}

static bool is_lasting_failure(const struct task_call *c, const struct describe_acls_response *r)
{
	if (!r)
		return c->source_error == ERR_UNSUPPORTED || c->source_error == ERR_LIMIT;
	return r->error_code != KERR_NONE && !kerr_retriable(r->error_code);
}

static void on_acls(struct task_call *c, const void *response)
{
	const struct describe_acls_response *r = response;
	struct mirror_task *t = c->task;
	struct mirror_manager *m = t->manager;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__AlterAcls alter = WEIR__ALTER_ACLS__INIT;
	struct mirror_acl_report report;
	struct mirror_acl_rules rules;

	/* A promotion does not wait for ACLs that the source will never list. */
	m->has_current_acls = is_lasting_failure(c, r);
	/* By the newest image: the mirror may have been switched while the source responded. */
	if (!r || !check_response(t, "ACLs", "DESCRIBE", r->error_code) || !follows_source(m))
		return;
	rules = local_resources_build_rules(t);
	if (rules.has_only_topics)
		task_note(t, MIRROR_NOTE_PROBLEM, STR("local groups"),
			  "ACLs on groups and transactional ids are not copied while a coordinator "
			  "of this cluster is unavailable");
	report = mirror_plan_acls(&c->arena, &rules, r, &alter);
	note_acls(t, &report);
	m->has_current_acls = alter.n_create < MIRROR_ACLS_MAX;
	m->has_final_acls = m->mirror->is_ended && alter.n_create == 0 && !rules.has_only_topics &&
			    knows_last_groups(m);
	t->pause_ms = m->has_current_acls ? PAUSE_MS + report.n_checked / ENTRIES_PER_MS
					  : PAUSE_BACKLOG_MS;
	alter.has_timeout_ms = true;
	alter.timeout_ms = PAUSE_MS;
	request.body_case = WEIR__REQUEST__BODY_ALTER_ACLS;
	request.alter_acls = &alter;
	if (alter.n_create > 0)
		task_send_controller(task_call_new(t, on_altered, (void *)(uintptr_t)"ACLs"),
				     &request);
}

static void copy_acls(struct mirror_task *t)
{
	struct describe_acls_request *request;
	struct task_call *c;

	if (!t->mirror->copies_acls) {
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("ACLs"), "this mirror does not copy ACLs");
		return;
	}
	if (t->manager->shard->broker->conf->authorizer.n == 0)
		task_note(
			t, MIRROR_NOTE_NOT_COPIED, STR("authorizer"),
			"the copied ACLs are not enforced: authorizer.class.name is not set here");
	c = task_call_new(t, on_acls, NULL);
	request = TASK_NEW(c, describe_acls_request, 1);
	request->resource_type_filter = request->pattern_type_filter = ACL_ANY;
	request->operation = request->permission_type = ACL_ANY;
	task_send_source(c, mirror_pick_broker(t->manager), API_DESCRIBE_ACLS, 1, 3, request);
}

/* ---- quotas ---------------------------------------------------------------------------------- */

/* Only one mirror replaces limits, or two sources would undo each other's for ever. */
static bool replaces_quotas(const struct mirror_manager *m)
{
	for (int32_t i = 0; i < meta_rows_n(m->image->mirrors); i++) {
		const Weir__MirrorRecord *mirror = mirror_at(m->image, i);

		if (mirror->copies_quotas && !mirror->is_ended)
			return mirror == m->mirror;
	}
	return false;
}

static void on_quotas(struct task_call *c, const void *response)
{
	const struct describe_client_quotas_response *r = response;
	struct mirror_task *t = c->task;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__AlterQuotas alter = WEIR__ALTER_QUOTAS__INIT;
	struct mirror_entry_counts counts;

	if (!r || !check_response(t, "quotas", "DESCRIBE_CONFIGS", r->error_code) ||
	    t->manager->mirror->is_ended)
		return;
	counts = mirror_plan_quotas(&c->arena, t->manager->image->quotas,
				    replaces_quotas(t->manager), r, &alter);
	t->pause_ms += counts.n_source / ENTRIES_PER_MS;
	if (counts.n_skipped > 0)
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("invalid quotas"),
			  "%d quotas are not copied: they are invalid here", counts.n_skipped);
	if (counts.n_only_here > 0)
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("deleted quotas"),
			  "%d quotas exist only here: a mirror never removes one, so repeat "
			  "deletions of the source with weir quotas",
			  counts.n_only_here);
	alter.has_timeout_ms = true;
	alter.timeout_ms = PAUSE_MS;
	request.body_case = WEIR__REQUEST__BODY_ALTER_QUOTAS;
	request.alter_quotas = &alter;
	if (alter.n_entries > 0)
		task_send_controller(task_call_new(t, on_altered, (void *)(uintptr_t)"quotas"),
				     &request);
}

/* Always from the same broker: one that is behind would otherwise take turns with the others. */
static int32_t find_first_broker(const struct mirror_manager *m)
{
	for (int32_t i = 0; i < m->n_brokers; i++)
		if (m->brokers[i].is_listed)
			return m->brokers[i].id;
	return SOURCE_ANY_BROKER;
}

static void copy_quotas(struct mirror_task *t)
{
	struct task_call *c;

	if (!t->mirror->copies_quotas) {
		task_note(t, MIRROR_NOTE_NOT_COPIED, STR("quotas"),
			  "this mirror does not copy quotas");
		return;
	}
	c = task_call_new(t, on_quotas, NULL);
	task_send_source(c, find_first_broker(t->manager), API_DESCRIBE_CLIENT_QUOTAS, 0, 1,
			 TASK_NEW(c, describe_client_quotas_request, 1));
}

/* ---- what cannot be copied ------------------------------------------------------------------- */

static void on_users(struct task_call *c, const void *response)
{
	const struct describe_user_scram_credentials_response *r = response;
	char names[MIRROR_NOTE_MAX / 2];
	struct text list;
	int32_t n = 0;

	if (!r || r->error_code != KERR_NONE) {
		task_note(c->task, MIRROR_NOTE_NOT_COPIED, STR("users"),
			  "the passwords of SCRAM users cannot be copied: set them here with weir "
			  "users");
		return;
	}
	text_init(&list, names, sizeof(names));
	for (int32_t i = 0; i < r->n_results; i++)
		if (r->results[i].error_code == KERR_NONE &&
		    !users_has(c->task->image->users, r->results[i].user) && n++ < USERS_NAMED)
			text_printf(&list, "%s%.*s", n > 1 ? ", " : "",
				    STR_ARG(r->results[i].user));
	if (n > USERS_NAMED)
		text_printf(&list, " and %d more", n - USERS_NAMED);
	if (n > 0)
		task_note(c->task, MIRROR_NOTE_NOT_COPIED, STR("users"),
			  "the passwords of SCRAM users cannot be copied: add %s here with weir "
			  "users",
			  names);
}

static void list_users(struct mirror_task *t)
{
	struct task_call *c = task_call_new(t, on_users, NULL);
	struct describe_user_scram_credentials_request *request =
		TASK_NEW(c, describe_user_scram_credentials_request, 1);

	request->n_users = 0; /* all; Kafka never answers a null that it has to deny */
	c->is_optional = true;
	task_send_source(c, mirror_pick_broker(t->manager), API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0,
			 0, request);
}

static void begin_round(struct mirror_task *t)
{
	task_note(t, MIRROR_NOTE_NOT_COPIED, STR("transactional ids"),
		  "transactional ids are not copied: producers start new transactions here");
	task_note(t, MIRROR_NOTE_NOT_COPIED, STR("delegation tokens"),
		  "delegation tokens are not copied: create new ones here");
	task_note(t, MIRROR_NOTE_NOT_COPIED, STR("other configs"),
		  "the configs of brokers and consumer groups, and the placement of replicas, are "
		  "not copied");
	if (!t->mirror->is_ended)
		t->manager->ended_ms = 0;
	else if (t->manager->ended_ms == 0)
		t->manager->ended_ms = env_mono_ms(t->manager->env);
	if (t->mirror->is_paused || !follows_source(t->manager))
		task_skip_steps(t); /* a change of the mirror wakes the task */
	else if (t->mirror->copies_acls || t->mirror->copies_quotas)
		t->pause_ms = PAUSE_MS;
	else
		t->pause_ms = PAUSE_LISTING_MS;
}

mirror_step *const mirror_security_steps[] = { begin_round, local_resources_request,
					       copy_acls,   copy_quotas,
					       list_users,  NULL };
