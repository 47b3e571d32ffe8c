/* users.c - DescribeUserScramCredentials(50) is served from the image;
 * AlterUserScramCredentials(51) is forwarded to the controller, as derived keys: a salted password
 * would be enough to authenticate, so it never leaves this broker. */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "common/base/map.h"
#include "kafka/alter_user_scram_credentials.h"
#include "kafka/describe_user_scram_credentials.h"

#define WAIT_MS 10000 /* the request carries no timeout */
#define TWICE                                                                                      \
	STR("The request names this user more than once, so none of its operations for the user "  \
	    "were performed")

/* The users of a request, each once, in the order of their first mention. */
struct named {
	struct str name;
	int32_t times;
};
struct names {
	struct strmap map; /* name -> struct named */
	struct named *v;
	int32_t n;
};

static void names_init(struct req *q, struct names *t, int32_t max)
{
	strmap_init(&t->map, prng_u64(&q->shard->env->prng));
	t->v = ARENA_NEW(q, struct named, max);
	t->n = 0;
}

static void names_add(struct names *t, struct str name)
{
	struct named *one = strmap_find(&t->map, name);

	if (!one) {
		one = &t->v[t->n++];
		*one = (struct named){ .name = name };
		strmap_put(&t->map, name, one);
	}
	one->times++;
}

/* ---- looking --------------------------------------------------------------------------------- */

typedef struct describe_user_scram_credentials_response_result described;

static void describe(struct req *q, struct str name, described *to)
{
	static const int32_t all[] = { USER_SCRAM_256, USER_SCRAM_512 };

	to->user = name;
	to->credential_infos =
		schema_new(&describe_user_scram_credentials_response_credential_info_schema,
			   &q->arena, ARRAY_LEN(all));
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		const struct user *u = users_find(q->image->users, name, all[i]);

		if (!u)
			continue;
		to->credential_infos[to->n_credential_infos].mechanism = (int8_t)u->mechanism;
		to->credential_infos[to->n_credential_infos++].iterations = u->keys.iterations;
	}
	if (to->n_credential_infos > 0)
		return;
	to->error_code = KERR_RESOURCE_NOT_FOUND;
	to->error_message = arena_printf(
		&q->arena, "Attempt to describe a user credential that does not exist: %.*s",
		(int)name.n, name.at);
}

enum api_ret handle_describe_users(struct req *q)
{
	const struct describe_user_scram_credentials_request *in = q->in;
	struct describe_user_scram_credentials_response *out = q->out;
	const struct meta_rows *t = q->image->users;
	bool is_all = in->n_users <= 0;
	struct names names;

	names_init(q, &names, is_all ? (t ? t->n : 0) : in->n_users);
	for (int32_t i = 0; is_all && t && i < t->n; i++)
		if (user_at(t, i)->name.n > 0 &&
		    (i == 0 || !str_eq(user_at(t, i)->name, user_at(t, i - 1)->name)))
			names_add(&names, user_at(t, i)->name);
	for (int32_t i = 0; i < in->n_users; i++)
		names_add(&names, in->users[i].name);
	out->results = schema_new(&describe_user_scram_credentials_response_result_schema,
				  &q->arena, names.n);
	for (; out->n_results < names.n; out->n_results++) {
		described *to = &out->results[out->n_results];

		describe(q, names.v[out->n_results].name, to);
		if (names.v[out->n_results].times == 1)
			continue;
		to->error_code = KERR_DUPLICATE_RESOURCE;
		to->error_message = TWICE;
		to->n_credential_infos = 0;
	}
	strmap_fini(&names.map);
	return API_DONE;
}

/* ---- changing -------------------------------------------------------------------------------- */

typedef struct alter_user_scram_credentials_request_upsertion upsertion;

static Weir__UserRecord *add(struct req *q, Weir__AlterUsers *m, struct str name, int8_t mechanism)
{
	Weir__UserRecord *r = m->users[m->n_users++] = ARENA_NEW(q, Weir__UserRecord, 1);

	weir__user_record__init(r);
	r->name = forward_z(q, name);
	r->mechanism = mechanism;
	return r;
}

static ProtobufCBinaryData bytes(struct req *q, struct str s)
{
	return (ProtobufCBinaryData){ s.n, (uint8_t *)(uintptr_t)arena_str(&q->arena, s).at };
}

/* One of the wrong size makes no keys, and the controller says so. */
static void add_keys(struct req *q, Weir__UserRecord *r, const upsertion *from)
{
	struct scram_keys k = { .hash = from->mechanism == USER_SCRAM_512 ? HASH_SHA512
									  : HASH_SHA256 };
	size_t n = hash_size(k.hash);

	r->has_iterations = r->has_salt = true;
	r->iterations = from->iterations;
	r->salt = bytes(q, from->salt);
	if (from->salted_password.n != n)
		return;
	scram_keys_of_salted(&k, (const uint8_t *)from->salted_password.at);
	r->has_stored_key = r->has_server_key = true;
	r->stored_key = bytes(q, (struct str){ (char *)k.stored, n });
	r->server_key = bytes(q, (struct str){ (char *)k.server, n });
}

static void take_refusal(struct forward *f, const Weir__Response *r, size_t at,
			 struct alter_user_scram_credentials_response_result *to)
{
	if (!r || at >= r->users->n_users) {
		to->error_code = (int16_t)(r ? KERR_UNKNOWN_SERVER_ERROR : f->call.code);
		to->error_message = f->call.message;
		return;
	}
	to->error_code = (int16_t)r->users->users[at]->code;
	to->error_message = forward_message(f->q, to->error_code, r->users->users[at]->message);
}

static void altered(struct forward *f)
{
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_USERS);
	struct alter_user_scram_credentials_response *out = f->q->out;
	size_t at = 0;

	for (int32_t i = 0; i < out->n_results; i++)
		if (out->results[i].error_code == KERR_NONE)
			take_refusal(f, r, at++, &out->results[i]);
}

/* Every user who is named once becomes one question to the controller, in the order of the results.
 */
static void fill(struct req *q, struct names *names, Weir__AlterUsers *m)
{
	const struct alter_user_scram_credentials_request *in = q->in;
	struct alter_user_scram_credentials_response *out = q->out;
	int32_t n = in->n_deletions + in->n_upsertions;

	for (int32_t i = 0; i < n; i++) {
		const upsertion *u =
			i < in->n_deletions ? NULL : &in->upsertions[i - in->n_deletions];
		struct str name = u ? u->name : in->deletions[i].name;
		const struct named *one = strmap_find(&names->map, name);
		Weir__UserRecord *r;

		out->results[one - names->v].user = name;
		if (one->times > 1)
			continue;
		r = add(q, m, name, u ? u->mechanism : in->deletions[i].mechanism);
		if (u)
			add_keys(q, r, u);
		else
			r->has_removed = r->removed = true;
	}
}

enum api_ret handle_alter_users(struct req *q)
{
	const struct alter_user_scram_credentials_request *in = q->in;
	struct alter_user_scram_credentials_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ALTER_USERS, WAIT_MS);
	Weir__AlterUsers *m = f->request->alter_users = ARENA_NEW(q, Weir__AlterUsers, 1);
	int32_t n = in->n_deletions + in->n_upsertions;
	struct names names;

	weir__alter_users__init(m);
	m->has_timeout_ms = true;
	m->timeout_ms = f->wait_ms;
	m->users = ARENA_NEW(q, Weir__UserRecord *, n);
	names_init(q, &names, n);
	for (int32_t i = 0; i < in->n_deletions; i++)
		names_add(&names, in->deletions[i].name);
	for (int32_t i = 0; i < in->n_upsertions; i++)
		names_add(&names, in->upsertions[i].name);
	out->results = schema_new(&alter_user_scram_credentials_response_result_schema, &q->arena,
				  names.n);
	for (; out->n_results < names.n; out->n_results++)
		if (names.v[out->n_results].times > 1) {
			out->results[out->n_results].error_code = KERR_DUPLICATE_RESOURCE;
			out->results[out->n_results].error_message = TWICE;
		}
	fill(q, &names, m);
	strmap_fini(&names.map);
	return m->n_users > 0 ? forward_go(f, altered) : API_DONE;
}
