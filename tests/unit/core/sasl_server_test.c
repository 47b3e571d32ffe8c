/* sasl_server_test.c - whom tokens prove somebody to be, and what they do not give away. */
#include "broker/authn/core/sasl_server.h"

#include "tests/lib/test.h"

#define NONCE STR("server")

static struct arena mem;
static struct meta_rows *users;

static void add(const char *name, int32_t mechanism, const char *password)
{
	Weir__UserRecord r = WEIR__USER_RECORD__INIT;
	struct scram_keys k = { .hash = mechanism == USER_SCRAM_512 ? HASH_SHA512 : HASH_SHA256,
				.iterations = 5000,
				.salt = STR("0123456789abcdef") };

	scram_keys_of(&k, str_of(password));
	r.name = (char *)(uintptr_t)name;
	r.mechanism = mechanism;
	r.has_salt = r.has_iterations = r.has_stored_key = r.has_server_key = true;
	r.iterations = k.iterations;
	r.salt = (ProtobufCBinaryData){ k.salt.n, (uint8_t *)(uintptr_t)k.salt.at };
	r.stored_key = (ProtobufCBinaryData){ hash_size(k.hash), k.stored };
	r.server_key = (ProtobufCBinaryData){ hash_size(k.hash), k.server };
	EXPECT_OK(users_apply(&users, &r));
}

static struct sasl_server fresh(enum sasl_mechanism m)
{
	arena_fini(&mem);
	arena_init(&mem, 2 * SASL_SERVER_ARENA_BYTES);
	meta_rows_put(users);
	users = NULL;
	add("alice", USER_SCRAM_256, "pw");
	add("bob", USER_SCRAM_512, "pw");
	return (struct sasl_server){ .mechanism = m, .arena = &mem };
}

/* How a client with this password ends. */
static enum sasl_server_next log_in(struct sasl_server *s, const char *user, const char *password)
{
	struct sasl_client c = { .mechanism = s->mechanism,
				 .user = str_of(user),
				 .password = str_of(password),
				 .scram.arena = &mem };
	struct str in = { 0 }, out;
	enum sasl_server_next next = SASL_SERVER_MORE;

	while (next == SASL_SERVER_MORE && !sasl_step(&c, STR("client"), in, &out) &&
	       !str_null(out)) {
		next = sasl_server_step(s, users, out, NONCE);
		in = s->out;
	}
	if (next == SASL_SERVER_DONE)
		EXPECT(!sasl_step(&c, STR("client"), in, &out) && str_null(out));
	return next;
}

TEST(scram_lets_in_who_knows_the_password)
{
	struct sasl_server s = fresh(SASL_SCRAM_256);

	EXPECT_EQ(log_in(&s, "alice", "pw"), SASL_SERVER_DONE);
	EXPECT_STR(s.user, "alice");
	s = fresh(SASL_SCRAM_512);
	EXPECT_EQ(log_in(&s, "bob", "pw"), SASL_SERVER_DONE);
}

TEST(the_log_has_the_reason)
{
	struct sasl_server s = fresh(SASL_SCRAM_256);

	EXPECT_EQ(log_in(&s, "alice", "px"), SASL_SERVER_REFUSED);
	EXPECT_Z(s.why, SCRAM_WRONG);
	s = fresh(SASL_SCRAM_256);
	EXPECT_EQ(log_in(&s, "bob", "pw"), SASL_SERVER_REFUSED);
	EXPECT_Z(s.why, "the user has a password for SCRAM-SHA-512 only");
	s = fresh(SASL_SCRAM_256);
	EXPECT_EQ(log_in(&s, "carol", "pw"), SASL_SERVER_REFUSED);
	EXPECT_Z(s.why, "there is no such user");
}

/* The salt and the iterations of who is not there: like a user's, and the same each time. */
TEST(a_challenge_does_not_tell_who_is_there)
{
	struct sasl_server s = fresh(SASL_SCRAM_256);
	struct str known, one, again, other;

	EXPECT_EQ(sasl_server_step(&s, users, STR("n,,n=alice,r=c"), NONCE), SASL_SERVER_MORE);
	known = s.out;
	s.is_challenged = false;
	EXPECT_EQ(sasl_server_step(&s, users, STR("n,,n=carol,r=c"), NONCE), SASL_SERVER_MORE);
	one = s.out;
	s.is_challenged = false;
	EXPECT_EQ(sasl_server_step(&s, users, STR("n,,n=carol,r=c"), NONCE), SASL_SERVER_MORE);
	again = s.out;
	s.is_challenged = false;
	EXPECT_EQ(sasl_server_step(&s, users, STR("n,,n=dave,r=c"), NONCE), SASL_SERVER_MORE);
	other = s.out;
	EXPECT_STR_EQ(one, again);
	EXPECT(!str_eq(one, other) && !str_eq(one, known));
	EXPECT_EQ(one.n, known.n);
	EXPECT(memmem(one.at, one.n, ",i=5000", 7) != NULL);
}

TEST(plain_asks_the_options_first_and_then_the_log)
{
	struct sasl_server s = fresh(SASL_PLAIN);

	s.jaas = STR("a.B required user_eve=\"jaas\" user_alice=\"jaas\";");
	EXPECT_EQ(log_in(&s, "eve", "jaas"), SASL_SERVER_DONE);
	EXPECT_EQ(log_in(&s, "eve", "jaas2"), SASL_SERVER_SLOW);
	EXPECT(!sasl_server_check(s.password, &s.keys));
	EXPECT_EQ(log_in(&s, "alice", "pw"), SASL_SERVER_SLOW);
	EXPECT(!sasl_server_check(s.password, &s.keys));
	EXPECT_Z(s.why, SCRAM_WRONG);
	EXPECT_EQ(log_in(&s, "bob", "pw"), SASL_SERVER_SLOW);
	EXPECT(sasl_server_check(s.password, &s.keys));
	EXPECT(!sasl_server_check(STR("p"), &s.keys));
	EXPECT_EQ(log_in(&s, "carol", "pw"), SASL_SERVER_SLOW);
	EXPECT(!sasl_server_check(s.password, &s.keys));
}
