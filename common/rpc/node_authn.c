/* node_authn.c - see node_authn.h. */
#include "common/rpc/node_authn.h"

#include <sys/random.h>

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/crypto/jaas.h"

#define USER_PREFIX "user_"
#define WAY_OUT ", or give every node the same cluster.secret.file"

/* Costs a guess as much as SCRAM does.  Every release must derive the same key. */
static void derive_key(struct str user, struct str password, uint8_t key[SECRET_KEY_BYTES])
{
	uint8_t salt[SECRET_KEY_BYTES];

	hmac_of(HASH_SHA256, STR("weir node login"), user, salt);
	pbkdf2(HASH_SHA256, password, (struct str){ (const char *)salt, sizeof(salt) }, 4096, key);
}

void node_authn_derive(struct str user, struct str password, struct secret *out)
{
	*out = (struct secret){ .is_sasl = true, .n = 1 };
	out->line[0].n = SECRET_KEY_BYTES;
	derive_key(user, password, (uint8_t *)out->line[0].at);
	ASSERT(getrandom(out->nonce_key, SECRET_KEY_BYTES, 0) == SECRET_KEY_BYTES);
}

/* Finds the listener's module, which must have a username and a password. */
static bool read_module(struct arena *a, const struct node_authn *l, enum sasl_mechanism *mechanism,
			struct jaas *out, struct text *why)
{
	struct str text = l->jaas;
	const char *wrong;

	text_printf(why, "controller listener %.*s has SASL: ", (int)l->listener.n, l->listener.at);
	if (!sasl_find(l->mechanism, mechanism) || !sasl_uses_password(*mechanism)) {
		text_printf(why,
			    "nodes cannot authenticate with %.*s: set "
			    "sasl.mechanism.controller.protocol to PLAIN, SCRAM-SHA-256 or "
			    "SCRAM-SHA-512" WAY_OUT,
			    (int)l->mechanism.n, l->mechanism.at);
		return false;
	}
	if (text.n == 0 &&
	    !jaas_find_module(l->file->path, (struct str){ l->file->text, l->file->n }, l->listener,
			      *mechanism, &text, why))
		return false;
	if (text.n == 0 && l->file->path)
		text_str(why, STR(": "));
	*out = (struct jaas){ 0 };
	wrong = text.n > 0 ? jaas_read(a, text, out) : NULL;
	if (wrong) {
		text_printf(why, "its sasl.jaas.config %s", wrong);
		return false;
	}
	if (jaas_get(out, STR("username")).n > 0 && jaas_get(out, STR("password")).n > 0)
		return true;
	text_printf(
		why,
		"put a username and a password for %.*s (sasl.mechanism.controller.protocol) into "
		"its sasl.jaas.config or the JAAS file" WAY_OUT,
		(int)l->mechanism.n, l->mechanism.at);
	return false;
}

static bool is_super_user(struct str list, struct str user)
{
	struct str one, type;

	while (str_cut(&list, ';', &one)) {
		one = str_trim(one);
		if (str_cut(&one, ':', &type) && str_eq(type, STR("User")) && str_eq(one, user))
			return true;
	}
	return false;
}

/* Returns whether the module has any user_NAME entry. */
static bool add_users(const struct node_authn *l, const struct jaas *j, struct secret *s)
{
	size_t prefix = sizeof(USER_PREFIX) - 1;
	struct str own = jaas_get(j, STR("username"));
	bool has_entries = false;

	for (const struct jaas_option *o = j->options; o != j->options + j->n; o++) {
		struct str user;

		if (o->name.n <= prefix || memcmp(o->name.at, USER_PREFIX, prefix) != 0)
			continue;
		has_entries = true;
		user = (struct str){ o->name.at + prefix, o->name.n - prefix };
		if (o->value.n == 0 || jaas_get(j, o->name).at != o->value.at ||
		    (l->authorizer.n > 0 && !str_eq(user, own) &&
		     !is_super_user(l->super_users, user)))
			continue;
		if (s->n_users == SECRET_USERS_MAX) {
			log_warn("conf",
				 "too many JAAS users on the controller listener, later ones are "
				 "not "
				 "accepted: list the nodes' users first",
				 F_I64("max", SECRET_USERS_MAX));
			break;
		}
		derive_key(user, o->value, s->user_key[s->n_users++]);
	}
	return has_entries;
}

static enum err make_secret(const struct node_authn *l, bool is_controller, struct secret *out,
			    char *why, size_t cap)
{
	enum sasl_mechanism mechanism;
	struct arena a;
	struct jaas j;
	struct text t;
	bool ok;

	arena_init(&a, JAAS_ARENA_BYTES);
	text_init(&t, why, cap);
	ok = read_module(&a, l, &mechanism, &j, &t);
	if (ok && mechanism == SASL_PLAIN)
		jaas_check_own_entry(&j, l->listener);
	if (ok) {
		node_authn_derive(jaas_get(&j, STR("username")), jaas_get(&j, STR("password")),
				  out);
		out->is_required = is_controller;
	}
	if (ok && is_controller && mechanism == SASL_PLAIN && add_users(l, &j, out) &&
	    out->n_users == 0) {
		text_printf(&t,
			    "no node could authenticate: give the nodes' user a user_NAME entry, "
			    "and name it in super.users");
		ok = false;
	}
	arena_fini(&a);
	return ok ? ERR_OK : ERR_INVALID;
}

enum err node_authn_dial(const struct node_authn *l, struct secret *out, char *why, size_t cap)
{
	return make_secret(l, false, out, why, cap);
}

enum err node_authn_accept(const struct node_authn *l, struct secret *out, char *why, size_t cap)
{
	return make_secret(l, true, out, why, cap);
}
