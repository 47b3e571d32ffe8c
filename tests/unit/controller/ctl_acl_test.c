/* ACLs as the controller decides them: one request, one batch, and an answer for each wish. */
#include "common/base/prng.h"
#include "common/meta/security/acl_filters.h"
#include "common/wire/kerr.h"
#include "tests/lib/test.h"
#include "tests/story/ctlworld.h"

static Weir__AclRecord acl(const char *who, const char *topic, enum acl_pattern pattern)
{
	struct acl a = { .type = ACL_TOPIC,
			 .resource = str_of(topic),
			 .pattern = (uint8_t)pattern,
			 .principal = str_of(who),
			 .host = STR("*"),
			 .op = ACL_READ,
			 .permission = ACL_ALLOW };

	return acl_record(&a);
}

static const Weir__AclResults *create(struct ctlworld *w, Weir__AclRecord *v, size_t n, bool dry)
{
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_ACLS, .alter_acls = &m };
	Weir__AclRecord *list[4];
	const Weir__Response *r;

	for (size_t i = 0; i < n; i++)
		list[i] = &v[i];
	m.create = list;
	m.n_create = n;
	m.has_validate_only = m.validate_only = dry;
	r = ctlworld_do(w, &cmd);
	return r && r->body_case == WEIR__RESPONSE__BODY_ACLS ? r->acls : NULL;
}

TEST(a_wrong_one_is_refused_for_itself_and_one_that_is_there_is_a_success)
{
	struct ctlworld w;
	Weir__AclRecord v[] = { acl("User:a", "x", ACL_LITERAL), acl("nobody", "x", ACL_LITERAL),
				acl("User:a", "x", ACL_LITERAL) };
	const Weir__AclResults *said;

	ctlworld_init(&w);
	said = create(&w, v, ARRAY_LEN(v), true);
	EXPECT(said && said->created[0]->changed);
	EXPECT_EQ(meta_rows_n(w.ctl.image->acls), 0);
	said = create(&w, v, ARRAY_LEN(v), false);
	EXPECT(said && said->n_created == 3);
	EXPECT_EQ(said->created[0]->code, KERR_NONE);
	EXPECT_EQ(said->created[1]->code, KERR_INVALID_REQUEST);
	EXPECT(!said->created[2]->changed && said->created[2]->code == KERR_NONE);
	EXPECT_EQ(meta_rows_n(w.ctl.image->acls), 1);
	ctlworld_fini(&w);
}

TEST(a_filter_takes_all_that_apply_to_a_name)
{
	struct ctlworld w;
	Weir__AclRecord v[] = { acl("User:a", "orders", ACL_LITERAL),
				acl("User:a", "ord", ACL_PREFIXED), acl("User:b", "*", ACL_LITERAL),
				acl("User:b", "other", ACL_LITERAL) };
	Weir__AclFilter f = WEIR__ACL_FILTER__INIT, *list[] = { &f };
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_ACLS, .alter_acls = &m };
	const Weir__Response *r;

	ctlworld_init(&w);
	EXPECT(create(&w, v, ARRAY_LEN(v), false));
	f.resource = (char[]){ "orders" };
	f.has_pattern = true;
	f.pattern = ACL_MATCH;
	m.remove = list;
	m.n_remove = 1;
	r = ctlworld_do(&w, &cmd);
	EXPECT(r && r->body_case == WEIR__RESPONSE__BODY_ACLS);
	EXPECT_EQ(r->acls->removed[0]->n_acls, 3);
	EXPECT_EQ(meta_rows_n(w.ctl.image->acls), 1);
	r = ctlworld_do(&w, &cmd);
	EXPECT_EQ(r->acls->removed[0]->n_acls, 0);
	ctlworld_fini(&w);
}

static char *draw_text(struct prng *prng, bool may_be_absent)
{
	static char texts[][4] = { "", "*", "a", "ab", "b" };

	return may_be_absent && prng_below(prng, 3) == 0
		       ? NULL
		       : texts[prng_below(prng, ARRAY_LEN(texts))];
}

TEST(the_index_of_filters_agrees_with_a_scan)
{
	struct prng prng;

	prng_seed(&prng, 1);
	for (uint64_t round = 0; round < 5000; round++) {
		const char *principal = draw_text(&prng, false);
		Weir__AclRecord record = acl(principal, draw_text(&prng, false),
					     round % 2 ? ACL_LITERAL : ACL_PREFIXED);
		struct acl a = acl_of(&record);
		Weir__AclFilter v[12], *list[ARRAY_LEN(v)];
		struct acl_filters index;
		int32_t first = -1;

		for (size_t i = 0; i < ARRAY_LEN(v); i++) {
			struct acl filter;

			weir__acl_filter__init(list[i] = &v[i]);
			v[i].resource = draw_text(&prng, true);
			v[i].principal = draw_text(&prng, true);
			v[i].pattern = ACL_ANY + (int32_t)prng_below(&prng, 4);
			filter = acl_filter_of(&v[i]);
			if (first < 0 && acl_matches(&filter, &a))
				first = (int32_t)i;
		}
		acl_filters_init(&index, list, ARRAY_LEN(list), round);
		EXPECT_EQ(acl_filters_find_first(&index, &a), first);
		acl_filters_fini(&index);
	}
}
