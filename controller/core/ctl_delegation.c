/* ctl_delegation.c - delegation tokens come, last longer and go.  Refusals are Kafka's.
 *
 * Times are the asking broker's.  No timer looks for tokens that have expired: they let nobody in,
 * and go when the next one is made. */
#include "common/base/prng.h"
#include "controller/core/decide.h"

#define TOKENS_MAX 10000
#define TOKENS_OF_ONE_MAX 1000 /* everybody may ask for tokens, and must leave room for others */
#define NAMES_BYTES_MAX 2048   /* of a token's owner, requester and renewers together */
#define RENEWERS_MAX 16
#define SWEPT_MAX 100 /* for one that is made */

static Weir__DelegationRecord *emit_copy(struct ctl_result *r, const Weir__DelegationRecord *of)
{
	Weir__DelegationRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__DelegationRecord)WEIR__DELEGATION_RECORD__INIT;
	m->id = zdup(r, str_of(of->id));
	m->owner = zdup(r, str_of(of->owner));
	m->requester = zdup(r, str_of(of->requester));
	m->renewers = arena_must(r->arena, of->n_renewers * sizeof(char *) + 1);
	for (; m->n_renewers < of->n_renewers; m->n_renewers++)
		m->renewers[m->n_renewers] = zdup(r, str_of(of->renewers[m->n_renewers]));
	m->issued_ms = of->issued_ms;
	m->expires_ms = of->expires_ms;
	m->max_ms = of->max_ms;
	emit(r, WEIR__METADATA_RECORD__BODY_DELEGATION)->delegation = m;
	return m;
}

static Weir__DelegationRecord *emit_removal(struct ctl_result *r, const Weir__DelegationRecord *of)
{
	Weir__DelegationRecord *m = emit_copy(r, of);

	m->n_renewers = 0;
	m->has_removed = m->removed = true;
	return m;
}

static bool has_room(struct ctl_result *r, const Weir__DelegationRecord *d, int64_t now_ms)
{
	const struct meta_rows *t = r->ctl->image->delegations;
	size_t bytes = strlen(d->owner) + strlen(d->requester);
	int32_t all = 0, his = 0;

	for (size_t i = 0; i < d->n_renewers; i++)
		bytes += strlen(d->renewers[i]);
	if (refuse_too_many(r, d->n_renewers, RENEWERS_MAX, "renewers") ||
	    refuse_too_many(r, bytes, NAMES_BYTES_MAX, "bytes of names"))
		return false;
	for (int32_t i = 0; i < meta_rows_n(t); i++)
		if (delegation_at(t, i)->expires_ms > now_ms) {
			all++;
			his += strcmp(delegation_at(t, i)->requester, d->requester) == 0;
		}
	if (all < TOKENS_MAX && his < TOKENS_OF_ONE_MAX)
		return true;
	refuse(r, KERR_POLICY_VIOLATION,
	       "the cluster has %d of at most %d tokens, and this user has requested %d of at most "
	       "%d; expire those that are not needed",
	       all, TOKENS_MAX, his, TOKENS_OF_ONE_MAX);
	return false;
}

static Weir__DelegationRecord *create(struct ctl_result *r, const Weir__AlterDelegation *m)
{
	const struct meta_rows *t = r->ctl->image->delegations;
	Weir__DelegationRecord d = *m->create;
	/* Tokens are removed only when they have expired by the clocks of both nodes. */
	int64_t expired_ms = r->cmd->wall_ms ? i64_min(m->now_ms, r->cmd->wall_ms) : m->now_ms;
	char id[UUID_TEXT];
	struct prng p;

	if (!has_room(r, &d, m->now_ms))
		return NULL;
	for (int32_t i = 0; i < meta_rows_n(t) && r->n_records < SWEPT_MAX; i++)
		if (delegation_at(t, i)->expires_ms <= expired_ms)
			(void)emit_removal(r, delegation_at(t, i));
	prng_seed(&p, r->cmd->seed);
	do /* a command line would take one with a dash in front for a flag */
		uuid_text(prng_uuid(&p), id);
	while (id[0] == '-' || delegation_find(t, str_of(id)));
	d.id = id;
	return emit_copy(r, &d);
}

static Weir__DelegationRecord *change(struct ctl_result *r, const Weir__AlterDelegation *m)
{
	const Weir__DelegationRecord *was =
		m->id ? delegation_find(r->ctl->image->delegations, str_of(m->id)) : NULL;
	Weir__DelegationRecord *is = NULL;

	if (!was) {
		refuse(r, KERR_DELEGATION_TOKEN_NOT_FOUND,
		       "the token no longer exists; create a new one");
	} else if (!delegation_may_renew(was, str_of(m->user))) {
		refuse(r, KERR_DELEGATION_TOKEN_OWNER_MISMATCH,
		       "only its owner and its renewers may renew or expire a token");
	} else if (!m->has_expires_ms) {
		is = emit_removal(r, was);
		is->expires_ms = m->now_ms;
	} else if (was->expires_ms <= m->now_ms) {
		refuse(r, KERR_DELEGATION_TOKEN_EXPIRED, "the token has expired; create a new one");
	} else {
		is = emit_copy(r, was);
		is->expires_ms = i64_min(m->expires_ms, was->max_ms);
	}
	return is;
}

void decide_alter_delegation(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterDelegation *m = cmd->alter_delegation;

	r->reply.delegation = m->create ? create(r, m) : change(r, m);
	if (r->reply.delegation)
		r->reply.body_case = WEIR__RESPONSE__BODY_DELEGATION;
}

static bool has_gone(const struct meta_rows *was, const struct meta_rows *is, const char *name)
{
	return users_has(was, str_of(name)) && !users_has(is, str_of(name));
}

void end_delegations(struct ctl_result *r)
{
	const struct image *was = r->ctl->image;
	struct meta_rows *is = meta_rows_get(view(r)->users);

	for (int32_t i = 0; i < meta_rows_n(was->delegations); i++) {
		const Weir__DelegationRecord *d = delegation_at(was->delegations, i);

		if (has_gone(was->users, is, d->owner) || has_gone(was->users, is, d->requester))
			(void)emit_removal(r, d);
	}
	meta_rows_put(is);
}
