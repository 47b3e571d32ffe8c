#include "broker/api/security/lockout_guard.h"

#include "broker/client/authz.h"
#include "broker/core/authz/lockout.h"

/* Those that people have not forced. */
static bool may_lock_out(const Weir__Request *m)
{
	if (m->body_case == WEIR__REQUEST__BODY_ALTER_USERS)
		return !m->alter_users->force;
	return m->body_case == WEIR__REQUEST__BODY_ALTER_ACLS && !m->alter_acls->force &&
	       !m->alter_acls->validate_only;
}

bool lockout_guard_refuses(struct forward *f)
{
	const struct broker_conf *c = f->q->shard->broker->conf;
	struct authz_rules rules = { c->super_users, c->allow_everyone };
	const struct caller *caller = f->q->caller;

	if (!authz_applies(f->q) || c->authz_report_only || !may_lock_out(f->request))
		return false;
	req_new_image(f->q);
	/* A delegation token expires, and cannot be used to create another one. */
	if (!f->q->image || !lockout_by(&rules, f->q->image,
					caller->is_delegated ? NULL : &caller->who, f->request))
		return false;
	f->call.code = KERR_POLICY_VIOLATION;
	f->call.undecided_by = -1;
	f->call.message =
		STR("This change would leave the cluster without an administrator: no remaining "
		    "user with a password could alter it. Authorize another user first (weir acls "
		    "allow NAME all cluster), or add --force to the weir command.");
	return true;
}
