/* login_fuzz.c - any bytes as a client's tokens: nobody gets in who does not know the password, and
 * whoever is refused is refused for a reason. */
#include "broker/authn/core/sasl_server.h"
#include "common/base/text.h"
#include "common/crypto/jaas.h"
#include "common/env/address.h"

/* The key of no password: the last message would have to find what hashes to it. */
static struct meta_rows *one_user(void)
{
	static uint8_t keys[HASH_SIZE_MAX] = { 7 };
	static struct meta_rows *t;
	Weir__UserRecord r = WEIR__USER_RECORD__INIT;

	if (t)
		return t;
	r.name = (char *)(uintptr_t)"u";
	r.mechanism = USER_SCRAM_256;
	r.has_salt = r.has_iterations = r.has_stored_key = r.has_server_key = true;
	r.iterations = SCRAM_ITERATIONS_MIN;
	r.salt = r.stored_key = r.server_key = (ProtobufCBinaryData){ 32, keys };
	ASSERT(users_apply(&t, &r) == ERR_OK);
	return t;
}

static void log_in(enum sasl_mechanism m, struct str tokens)
{
	struct arena a;
	struct sasl_server s = { .mechanism = m, .delegation_secret = STR("secret"), .arena = &a };
	enum sasl_server_next next = SASL_SERVER_MORE;
	struct str one;

	arena_init(&a, SASL_SERVER_ARENA_BYTES);
	while ((next == SASL_SERVER_MORE || next == SASL_SERVER_KEYS) &&
	       str_cut(&tokens, '\n', &one)) {
		next = sasl_server_step(&s, one_user(), one, STR("nonce"));
		ASSERT(next != SASL_SERVER_DONE);
		ASSERT(next != SASL_SERVER_REFUSED || s.why);
	}
	arena_fini(&a);
}

static void read_options(struct str text)
{
	struct arena a;
	struct jaas j;

	arena_init(&a, JAAS_ARENA_BYTES);
	if (!jaas_read(&a, text, &j))
		ASSERT(j.module.n > 0 && jaas_get(&j, STR("user_u")).n <= text.n);
	arena_fini(&a);
	if (!address_check_web(text))
		ASSERT(!memchr(text.at, '\n', text.n));
}

static void read_bearer(struct str message)
{
	struct str authzid, jwt;

	if (!sasl_read_bearer(message, &authzid, &jwt) && sasl_authzid_fits(authzid, STR("a,b")))
		ASSERT(authzid.n == 0 || str_eq(authzid, STR("a,b")) ||
		       str_eq(authzid, STR("a=2Cb")));
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct str text = { (const char *)at, n };

	log_in(SASL_SCRAM_256, text);
	log_in(SASL_SCRAM_512, text);
	log_in(SASL_PLAIN, text);
	read_options(text);
	read_bearer(text);
	return 0;
}
