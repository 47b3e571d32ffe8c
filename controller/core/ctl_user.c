/* ctl_user.c - SCRAM credentials come and go.  Refusals are Kafka's. */
#include "common/base/prng.h"
#include "controller/core/decide.h"

static struct kerr_why check(struct ctl_result *, const Weir__UserRecord *);
static void write_secret(struct ctl_result *);
static void write_user(struct ctl_result *, const Weir__UserRecord *);
static Weir__UserRecord *emit_user(struct ctl_result *, struct str name);

/* Credentials are independent: one that is refused leaves the others to succeed. */
void decide_alter_users(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterUsers *m = cmd->alter_users;
	Weir__UserResults *out = arena_must(r->arena, sizeof(*out));

	if (refuse_too_many(r, m->n_users, REQUEST_RESOURCES_MAX, "credentials"))
		return;
	*out = (Weir__UserResults)WEIR__USER_RESULTS__INIT;
	out->users = arena_must(r->arena, m->n_users * sizeof(*out->users) + 1);
	for (size_t i = 0; i < m->n_users; i++) {
		struct kerr_why w = check(r, m->users[i]);
		Weir__UserResult *one = arena_must(r->arena, sizeof(*one));

		*one = (Weir__UserResult)WEIR__USER_RESULT__INIT;
		one->name = zdup(r, str_of(m->users[i]->name));
		one->code = (int32_t)w.code;
		one->message = w.message;
		out->users[out->n_users++] = one;
		if (w.code != KERR_NONE)
			continue;
		write_secret(r);
		write_user(r, m->users[i]);
	}
	end_delegations(r);
	r->reply.body_case = WEIR__RESPONSE__BODY_USERS;
	r->reply.users = out;
}

static bool has_keys(const Weir__UserRecord *u)
{
	size_t n = hash_size(u->mechanism == USER_SCRAM_512 ? HASH_SHA512 : HASH_SHA256);

	return u->has_salt && u->salt.len > 0 && u->salt.len <= NAME_MAX && u->has_stored_key &&
	       u->stored_key.len == n && u->has_server_key && u->server_key.len == n;
}

static struct kerr_why check(struct ctl_result *r, const Weir__UserRecord *u)
{
	size_t n = strlen(u->name);

	if (u->mechanism != USER_SCRAM_256 && u->mechanism != USER_SCRAM_512)
		return because(r, KERR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism");
	if (n == 0 || n > NAME_MAX)
		return because(r, KERR_UNACCEPTABLE_CREDENTIAL, "Username must %s",
			       n ? "not have more than 255 bytes" : "not be empty");
	if (strcmp(u->name, "*") == 0 && !(u->has_removed && u->removed))
		return because(r, KERR_UNACCEPTABLE_CREDENTIAL,
			       "Username must not be *: in ACLs that means every user");
	if (u->has_removed && u->removed)
		return users_find(view(r)->users, str_of(u->name), u->mechanism)
			       ? (struct kerr_why){ 0 }
			       : because(r, KERR_RESOURCE_NOT_FOUND,
					 "Attempt to delete a user credential that does not exist");
	if (u->iterations < SCRAM_ITERATIONS_MIN || u->iterations > SCRAM_ITERATIONS_MAX)
		return because(r, KERR_UNACCEPTABLE_CREDENTIAL,
			       "Too %s iterations: there must be %d to %d",
			       u->iterations < SCRAM_ITERATIONS_MIN ? "few" : "many",
			       SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
	return has_keys(u) ? (struct kerr_why){ 0 }
			   : because(r, KERR_UNACCEPTABLE_CREDENTIAL,
				     "The salt or the keys have a wrong size");
}

static void write_user(struct ctl_result *r, const Weir__UserRecord *u)
{
	const struct meta_rows *before = r->ctl->image->users;
	struct str name = str_of(u->name);
	Weir__UserRecord *m = emit_user(r, name);

	m->mechanism = u->mechanism;
	if (u->has_removed && u->removed) {
		m->has_removed = m->removed = true;
		return;
	}
	m->has_iterations = m->has_salt = m->has_stored_key = m->has_server_key = true;
	m->created_ms =
		users_has(before, name) ? users_get_created_ms(before, name) : r->cmd->wall_ms;
	m->has_created_ms = m->created_ms != 0;
	m->iterations = u->iterations;
	m->salt = bytes_dup(r, u->salt);
	m->stored_key = bytes_dup(r, u->stored_key);
	m->server_key = bytes_dup(r, u->server_key);
}

static Weir__UserRecord *emit_user(struct ctl_result *r, struct str name)
{
	Weir__UserRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__UserRecord)WEIR__USER_RECORD__INIT;
	m->name = zdup(r, name);
	emit(r, WEIR__METADATA_RECORD__BODY_USER)->user = m;
	return m;
}

/* Once, with the first user. */
static void write_secret(struct ctl_result *r)
{
	uint64_t chance[4];
	uint8_t salt[HASH_SIZE_MAX];
	Weir__UserRecord *m;
	struct prng p;

	if (!str_null(users_secret(view(r)->users)))
		return;
	prng_seed(&p, r->cmd->seed);
	for (size_t i = 0; i < ARRAY_LEN(chance); i++)
		chance[i] = prng_u64(&p);
	hash_of(HASH_SHA256, (struct str){ (char *)chance, sizeof(chance) }, salt);
	m = emit_user(r, STR(""));
	m->has_salt = true;
	m->salt = bytes_dup(r, (ProtobufCBinaryData){ hash_size(HASH_SHA256), salt });
}
