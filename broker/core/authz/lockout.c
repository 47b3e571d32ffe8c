#include "broker/core/authz/lockout.h"

#include "common/base/text.h"
#include "common/meta/security/acl_filters.h"

#define PRINCIPAL_BYTES 1024

/* An image's tables, or what they would be. */
struct state {
	struct meta_rows *users;
	struct meta_rows *acls;
};

static bool may_alter(const struct authz_rules *rules, const struct state *s, struct str principal)
{
	struct authz_ask ask = { .principal = principal,
				 .op = ACL_ALTER,
				 .type = ACL_CLUSTER,
				 .name = ACL_THE_CLUSTER };

	return authz_judge(rules, s->acls, &ask).is_allowed;
}

static bool has_password_admin(const struct authz_rules *rules, const struct state *s)
{
	char principal[PRINCIPAL_BYTES];
	struct text t;

	for (int32_t i = 0; s->users && i < s->users->n; i++) {
		text_init(&t, principal, sizeof(principal));
		text_printf(&t, "User:");
		text_str(&t, user_at(s->users, i)->name);
		if (user_at(s->users, i)->name.n > 0 &&
		    may_alter(rules, s, (struct str){ t.at, t.n }))
			return true;
	}
	return false;
}

static bool has_named_admin(const struct authz_rules *rules, const struct state *s)
{
	for (int32_t i = 0; i < meta_rows_n(s->acls); i++) {
		const struct acl *a = acl_at(s->acls, i);

		if (a->type == ACL_CLUSTER && a->permission == ACL_ALLOW &&
		    may_alter(rules, s, a->principal))
			return true;
	}
	return false;
}

static bool is_scram_user(const struct state *s, struct str principal)
{
	struct str type;

	return str_cut(&principal, ':', &type) && !str_null(principal) &&
	       users_has(s->users, principal);
}

/* The caller has just authenticated, perhaps with a certificate, a token or a password from the
 * broker's file.  It can do so again unless the change removes its SCRAM credentials. */
static bool caller_stays_admin(const struct authz_rules *rules, const struct state *now,
			       const struct state *then, const struct who *caller)
{
	struct authz_ask ask = { caller->principal, caller->host, ACL_ALTER, ACL_CLUSTER,
				 ACL_THE_CLUSTER };

	if (is_scram_user(now, caller->principal) && !is_scram_user(then, caller->principal))
		return false;
	return authz_judge(rules, then->acls, &ask).is_allowed;
}

/* What is wrong with a change, the controller will say. */
static void change_users(struct state *s, const Weir__AlterUsers *m)
{
	for (size_t i = 0; i < m->n_users; i++)
		(void)!users_apply(&s->users, m->users[i]);
}

/* Only the ACLs of the cluster resource make an administrator, so the others stay as they are. */
static void change_acls(struct state *s, const Weir__AlterAcls *m)
{
	struct acl_filters filters;

	acl_filters_init(&filters, m->remove, m->n_remove, 0);
	for (int32_t i = meta_rows_n(s->acls) - 1; m->n_remove > 0 && i >= 0; i--) {
		const struct acl *a = acl_at(s->acls, i);

		if (a->type == ACL_CLUSTER && acl_filters_find_first(&filters, a) >= 0)
			meta_rows_remove(&s->acls, i);
	}
	acl_filters_fini(&filters);
	for (size_t i = 0; i < m->n_create; i++)
		if (m->create[i]->resource_type == ACL_CLUSTER)
			(void)!acls_apply(&s->acls, m->create[i]);
}

static bool loses_last_admin(const struct authz_rules *rules, const struct state *now,
			     const struct state *then)
{
	if (has_password_admin(rules, now))
		return !has_password_admin(rules, then);
	return has_named_admin(rules, now) && !has_named_admin(rules, then);
}

bool lockout_by(const struct authz_rules *rules, const struct image *image,
		const struct who *caller, const Weir__Request *q)
{
	struct state now = { image->users, image->acls };
	struct state then = { meta_rows_get(image->users), meta_rows_get(image->acls) };
	bool locks_out;

	if (q->body_case == WEIR__REQUEST__BODY_ALTER_USERS)
		change_users(&then, q->alter_users);
	else
		change_acls(&then, q->alter_acls);
	/* The caller first: that test does not depend on the number of users and ACLs. */
	locks_out = !(caller && caller_stays_admin(rules, &now, &then, caller)) &&
		    loses_last_admin(rules, &now, &then);
	meta_rows_put(then.users);
	meta_rows_put(then.acls);
	return locks_out;
}
