/* SASL on the controller listener: which JAAS users pass as nodes. */
#include "common/rpc/node_authn.h"

#include "common/rpc/proof.h"
#include "tests/lib/test.h"

#define OWN "M required username=c password=pc "
#define USERS OWN "user_c=pc user_b=old user_b=pb user_app=pa;"

static const struct jaas_file no_file;
static char why[512];

static struct node_authn make_login(const char *mechanism, const char *jaas)
{
	return (struct node_authn){ .listener = STR("CONTROLLER"),
				    .mechanism = str_of(mechanism),
				    .jaas = str_of(jaas),
				    .file = &no_file,
				    .super_users = STR("User:x; User:b"),
				    .authorizer = STR("weir") };
}

/* Runs the exchange; true if both sides go on. */
static bool run_proof(const struct secret *dialler, const struct secret *acceptor)
{
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	enum proof_turn turn = PROOF_SAY;
	Weir__Proof request, reply;
	struct proof from, to;
	struct prng prng;
	struct text t;

	prng_seed(&prng, 1);
	text_init(&t, why, sizeof(why));
	proof_init(&from, dialler, (struct proof_node){ .id = 1 }, true, &prng);
	proof_init(&to, acceptor, (struct proof_node){ 101, true }, false, &prng);
	response.status = &status;
	response.body_case = WEIR__RESPONSE__BODY_PROOF;
	response.proof = &reply;
	proof_begin(&from, &request);
	for (int i = 0; i < 2 && turn == PROOF_SAY; i++)
		turn = proof_answer(&to, &request, &reply, &t) == PROOF_FAILED
			       ? PROOF_FAILED
			       : proof_hear(&from, &response, &request, &t);
	return turn == PROOF_DONE;
}

static bool accepts(struct node_authn controller, const char *user, const char *password)
{
	struct secret dialler, acceptor;

	EXPECT_OK(node_authn_accept(&controller, &acceptor, why, sizeof(why)));
	EXPECT(acceptor.is_required);
	node_authn_derive(str_of(user), str_of(password), &dialler);
	return run_proof(&dialler, &acceptor);
}

TEST(a_controller_accepts_its_own_user)
{
	EXPECT(accepts(make_login("PLAIN", OWN ";"), "c", "pc"));
	EXPECT(accepts(make_login("SCRAM-SHA-512", USERS), "c", "pc"));
	EXPECT(!accepts(make_login("SCRAM-SHA-512", USERS), "b", "pb"));
	EXPECT(!accepts(make_login("PLAIN", OWN ";"), "c", "wrong"));
	EXPECT(!accepts(make_login("PLAIN", OWN ";"), "other", "pc"));
	EXPECT(strstr(why, "broker 1 failed to authenticate") != NULL);
}

TEST(listed_users_are_nodes_only_where_kafka_would_authorize_them)
{
	struct node_authn login = make_login("PLAIN", USERS);

	EXPECT(accepts(login, "c", "pc"));
	EXPECT(accepts(login, "b", "pb"));
	EXPECT(!accepts(login, "b", "old"));
	EXPECT(!accepts(login, "app", "pa"));
	login.authorizer = STR("");
	EXPECT(accepts(login, "app", "pa"));
	EXPECT(!accepts(make_login("PLAIN", OWN "user_b=pb;"), "c", "pc"));
}

TEST(a_controller_without_usable_credentials_does_not_start)
{
	static const char *const bad[][3] = {
		{ "GSSAPI", USERS, "cannot authenticate with GSSAPI" },
		{ "OAUTHBEARER", USERS, "cluster.secret.file" },
		{ "PLAIN", "", "a username and a password" },
		{ "PLAIN", "M required username=c password=\"\";", "a username and a password" },
		{ "PLAIN", OWN, "semicolon" },
		{ "PLAIN", OWN "user_app=pa;", "no node could authenticate" },
	};
	struct secret s;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct node_authn login = make_login(bad[i][0], bad[i][1]);

		if (!node_authn_accept(&login, &s, why, sizeof(why)) || !strstr(why, bad[i][2]))
			FAIL("%s, %s: %s", bad[i][0], bad[i][1], why);
	}
}

TEST(a_controller_without_sasl_is_refused_only_on_request)
{
	struct node_authn plain = make_login("PLAIN", USERS);
	struct node_authn scram = make_login("SCRAM-SHA-256", USERS);
	struct secret broker, controller = { 0 };

	EXPECT(secret_parse(STR("a secret from a file"), &controller, why, sizeof(why)));
	EXPECT_OK(node_authn_dial(&plain, &broker, why, sizeof(why)));
	EXPECT(run_proof(&broker, &controller));
	EXPECT_OK(node_authn_dial(&scram, &broker, why, sizeof(why)));
	EXPECT(run_proof(&broker, &controller));
	EXPECT(strstr(why, "the controller does not") != NULL);
	broker.is_required = true;
	EXPECT(!run_proof(&broker, &controller));
}

/* Else an observer who knows the generator's state could test passwords against a nonce. */
TEST(a_nonce_is_no_function_of_the_password)
{
	struct proof proofs[2];

	for (int i = 0; i < 2; i++) {
		struct secret s;
		struct prng prng;

		prng_seed(&prng, 1);
		node_authn_derive(STR("c"), STR("pc"), &s);
		proof_init(&proofs[i], &s, (struct proof_node){ 101, true }, false, &prng);
	}
	EXPECT(memcmp(proofs[0].nonce, proofs[1].nonce, sizeof(proofs[0].nonce)) != 0);
}
