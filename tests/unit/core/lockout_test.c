/* Which changes of users and rights would leave nobody who may administer the cluster. */
#include "broker/core/authz/lockout.h"

#include "tests/lib/test.h"

#define SUPER_USERS "User:admin;User:broker-1"

static const struct authz_rules rules = { { SUPER_USERS, sizeof(SUPER_USERS) - 1 }, false };
static char salt[] = "salt", any[] = "*", cluster[] = "kafka-cluster";
static uint8_t key[HASH_SIZE_MAX];
static const struct who *caller;

static Weir__UserRecord user(const char *name, bool goes)
{
	Weir__UserRecord u = WEIR__USER_RECORD__INIT;

	u.name = (char *)(uintptr_t)name;
	u.mechanism = USER_SCRAM_256;
	u.has_removed = u.removed = goes;
	u.has_iterations = u.has_salt = u.has_stored_key = u.has_server_key = true;
	u.iterations = SCRAM_ITERATIONS_MIN;
	u.salt = (ProtobufCBinaryData){ 4, (uint8_t *)salt };
	u.stored_key = u.server_key = (ProtobufCBinaryData){ hash_size(HASH_SHA256), key };
	return u;
}

static Weir__AclRecord right(const char *principal, enum acl_permission permission)
{
	Weir__AclRecord a = WEIR__ACL_RECORD__INIT;

	a.resource_type = ACL_CLUSTER;
	a.resource = cluster;
	a.pattern = ACL_LITERAL;
	a.principal = (char *)(uintptr_t)principal;
	a.host = any;
	a.operation = ACL_ALL;
	a.permission = permission;
	return a;
}

static void add_user(struct image *im, const char *name)
{
	Weir__UserRecord u = user(name, false);

	EXPECT_OK(users_apply(&im->users, &u));
}

static void add_right(struct image *im, const char *principal)
{
	Weir__AclRecord a = right(principal, ACL_ALLOW);

	EXPECT_OK(acls_apply(&im->acls, &a));
}

static bool by_leaving(const struct image *im, const char *name)
{
	Weir__UserRecord u = user(name, true), *list = &u;
	Weir__AlterUsers m = WEIR__ALTER_USERS__INIT;
	Weir__Request q = WEIR__REQUEST__INIT;

	m.users = &list;
	m.n_users = 1;
	q.body_case = WEIR__REQUEST__BODY_ALTER_USERS;
	q.alter_users = &m;
	return lockout_by(&rules, im, caller, &q);
}

/* His rights are taken away, or denied. */
static bool by_right(const struct image *im, const char *principal, bool denies)
{
	Weir__AclFilter f = WEIR__ACL_FILTER__INIT, *filters = &f;
	Weir__AclRecord a = right(principal, ACL_DENY), *list = &a;
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	Weir__Request q = WEIR__REQUEST__INIT;

	f.principal = (char *)(uintptr_t)principal;
	f.has_resource_type = f.has_pattern = f.has_operation = f.has_permission = true;
	f.resource_type = f.pattern = f.operation = f.permission = ACL_ANY;
	m.remove = &filters;
	m.create = &list;
	m.n_remove = !denies;
	m.n_create = denies;
	q.body_case = WEIR__REQUEST__BODY_ALTER_ACLS;
	q.alter_acls = &m;
	return lockout_by(&rules, im, caller, &q);
}

TEST(the_last_user_who_may_alter_the_cluster_must_stay)
{
	struct image *im = image_new();

	add_user(im, "admin");
	add_user(im, "bob");
	EXPECT(by_leaving(im, "admin"));
	EXPECT(!by_leaving(im, "bob"));
	add_right(im, "User:bob");
	EXPECT(!by_leaving(im, "admin"));
	EXPECT(!by_right(im, "User:bob", false));
	EXPECT(users_has(im->users, STR("admin")) && meta_rows_n(im->acls) == 1);
	image_put(im);
}

TEST(rights_that_are_taken_or_denied_lock_out_too)
{
	struct image *im = image_new();

	add_user(im, "bob");
	add_right(im, "User:bob");
	EXPECT(by_right(im, "User:bob", false));
	EXPECT(by_right(im, "User:bob", true));
	EXPECT(!by_right(im, "User:alice", true));
	image_put(im);
}

TEST(without_passwords_those_count_whom_acls_name)
{
	struct image *im = image_new();

	EXPECT(!by_right(im, "User:CN=ops", false));
	add_right(im, "User:CN=ops");
	EXPECT(by_right(im, "User:CN=ops", false));
	add_right(im, "User:CN=dev");
	EXPECT(!by_right(im, "User:CN=ops", false));
	image_put(im);
}

TEST(a_caller_that_stays_an_administrator_locks_nobody_out)
{
	struct image *im = image_new();
	struct who who = { STR("User:admin"), STR("127.0.0.1") }; /* a super user without SCRAM */

	caller = &who;
	add_user(im, "bob");
	add_right(im, "User:bob");
	EXPECT(!by_right(im, "User:bob", false) && !by_right(im, "User:bob", true));
	EXPECT(!by_leaving(im, "bob"));
	who.principal = STR("User:bob");
	EXPECT(by_right(im, "User:bob", false) && by_right(im, "User:bob", true));
	EXPECT(by_leaving(im, "bob"));
	who.principal = STR("User:CN=ops");
	add_right(im, "User:CN=ops");
	EXPECT(!by_right(im, "User:bob", false));
	caller = NULL;
	image_put(im);
}
