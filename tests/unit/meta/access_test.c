/* ACLs in an image: they come and go, versions share them, a dump has them all. */
#include "common/meta/image.h"

#include "tests/lib/image_compare.h"
#include "tests/lib/test.h"

static enum err put_acl(struct image *im, const char *who, const char *topic, bool goes)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__AclRecord r = WEIR__ACL_RECORD__INIT;

	r.resource_type = ACL_TOPIC;
	r.resource = (char *)(uintptr_t)topic;
	r.pattern = ACL_LITERAL;
	r.principal = (char *)(uintptr_t)who;
	r.host = (char[]){ "*" };
	r.operation = ACL_READ;
	r.permission = ACL_ALLOW;
	r.has_removed = r.removed = goes;
	m.body_case = WEIR__METADATA_RECORD__BODY_ACL;
	m.acl = &r;
	return image_apply(im, &m);
}

TEST(an_acl_is_there_once_and_goes_for_all)
{
	struct image *im = image_new();

	EXPECT_OK(put_acl(im, "User:b", "x", false));
	EXPECT_OK(put_acl(im, "User:a", "x", false));
	EXPECT_OK(put_acl(im, "User:a", "x", false));
	EXPECT_EQ(meta_rows_n(im->acls), 2);
	EXPECT_STR(acl_at(im->acls, 0)->principal, "User:a");
	EXPECT_OK(put_acl(im, "User:a", "x", true));
	EXPECT_EQ(put_acl(im, "User:a", "x", true), ERR_NOT_FOUND);
	EXPECT_EQ(meta_rows_n(im->acls), 1);
	EXPECT_EQ(put_acl(im, "nobody", "x", false), ERR_INVALID);
	image_put(im);
}

TEST(a_change_is_seen_by_the_new_version_alone)
{
	struct image *a = image_new(), *b;

	EXPECT_OK(put_acl(a, "User:a", "x", false));
	b = image_clone(a);
	EXPECT(a->acls == b->acls && image_equal(a, b));
	EXPECT_OK(put_acl(b, "User:b", "x", false));
	EXPECT_EQ(meta_rows_n(a->acls), 1);
	EXPECT(acl_at(a->acls, 0) == acl_at(b->acls, 0));
	EXPECT(!image_equal(a, b));
	image_put(a);
	image_put(b);
}

static void fold(void *arg, const Weir__MetadataRecord *m)
{
	EXPECT_OK(image_apply(arg, m));
}

TEST(a_dump_has_them)
{
	struct image *a = image_new(), *b = image_new();

	EXPECT_OK(put_acl(a, "User:a", "x", false));
	EXPECT_OK(put_acl(a, "User:a", "*", false));
	image_dump(a, fold, b);
	EXPECT(image_equal(a, b));
	image_put(a);
	image_put(b);
}

TEST(names_are_read_in_any_spelling)
{
	EXPECT_EQ(acl_op_named(STR("describe-configs")), ACL_DESCRIBE_CONFIGS);
	EXPECT_EQ(acl_op_named(STR("DescribeConfigs")), ACL_DESCRIBE_CONFIGS);
	EXPECT_EQ(acl_op_named(STR("DESCRIBE_CONFIGS")), ACL_DESCRIBE_CONFIGS);
	EXPECT_EQ(acl_op_named(STR("describe")), ACL_DESCRIBE);
	EXPECT_EQ(acl_op_named(STR("describ")), 0);
	EXPECT_EQ(acl_op_named(STR("")), 0);
}
