/* Copied ACLs give the source's verdicts to mirrored resources, and change no other verdict. */
#include "broker/core/authz/authorizer.h"
#include "broker/mirror/core/acl_rules.h"
#include "common/base/arena.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/lib/image_compare.h"
#include "tests/lib/test.h"

#define ROWS 30
#define PICK(r, v) (v)[prng_below(r, ARRAY_LEN(v))]

static const char *const names[] = { "a", "ab", "abc", "ac", "b", "ba", "*" };
static const char *const principals[] = { "User:*", "User:x", "User:y" };
static const enum acl_type types[] = { ACL_TOPIC, ACL_GROUP, ACL_TRANSACTIONAL_ID };
static const enum acl_op ops[] = { ACL_ALL, ACL_READ, ACL_WRITE, ACL_CREATE, ACL_DESCRIBE };

struct world {
	struct arena mem;
	struct meta_rows *source, *here;
	struct mirror_resource resources[ARRAY_LEN(types) * ARRAY_LEN(names)];
	struct mirror_acl_rules rules;
	struct str selected; /* the prefix of all names that the mirror selects */
};

static bool selects_names(void *arg, enum acl_type type, struct str name, bool is_prefix)
{
	(void)type, (void)is_prefix;
	return str_has_prefix(name, ((struct world *)arg)->selected);
}

static void set_up(struct world *w, const char *selected)
{
	*w = (struct world){
		.selected = str_of(selected),
		.rules = { .resources = w->resources, .selects = selects_names, .arg = w }
	};
	arena_init(&w->mem, SIZE_MAX);
}

static void tear_down(struct world *w)
{
	meta_rows_put(w->source);
	meta_rows_put(w->here);
	arena_fini(&w->mem);
}

static void add_to_source(struct world *w, struct acl a)
{
	Weir__AclRecord r;

	a.host = STR("*");
	r = acl_record(&a);
	EXPECT_OK(acls_apply(&w->source, &r));
}

static struct mirror_acl_report copy_acls(struct world *w, size_t *n_created)
{
	struct describe_acls_response_resource rows[ROWS];
	struct describe_acls_response_acl entries[ROWS];
	struct describe_acls_response in = { .resources = rows,
					     .n_resources = meta_rows_n(w->source) };
	Weir__AlterAcls plan = WEIR__ALTER_ACLS__INIT;
	struct mirror_acl_report report;

	for (int32_t i = 0; i < in.n_resources; i++) {
		const struct acl *a = acl_at(w->source, i);

		entries[i] = (struct describe_acls_response_acl){ .principal = a->principal,
								  .host = a->host,
								  .operation = (int8_t)a->op,
								  .permission_type =
									  (int8_t)a->permission };
		rows[i] =
			(struct describe_acls_response_resource){ .resource_type = (int8_t)a->type,
								  .resource_name = a->resource,
								  .pattern_type =
									  (int8_t)a->pattern,
								  .acls = &entries[i],
								  .n_acls = 1 };
	}
	w->rules.acls = w->here;
	report = mirror_plan_acls(&w->mem, &w->rules, &in, &plan);
	EXPECT_EQ(plan.n_remove, 0);
	for (size_t i = 0; i < plan.n_create; i++) {
		struct acl a = acl_of(plan.create[i]);

		EXPECT(a.type != ACL_USER && a.type != ACL_TOKEN);
		EXPECT(a.type != ACL_CLUSTER ||
		       (!w->rules.allows_everyone && w->selected.n == 0 &&
			(a.op == ACL_CREATE || a.op == ACL_IDEMPOTENT_WRITE)));
		EXPECT(i == 0 || plan.create[i - 1]->permission <= a.permission);
		EXPECT_OK(acls_apply(&w->here, plan.create[i]));
	}
	*n_created = plan.n_create;
	return report;
}

/* One bit for each principal and operation. */
static unsigned list_rights(const struct world *w, const struct meta_rows *acls, enum acl_type type,
			    struct str name)
{
	struct authz_rules rules = { .allow_everyone = w->rules.allows_everyone };
	unsigned bits = 0;

	for (size_t i = 0; i < ARRAY_LEN(principals); i++)
		for (size_t k = 1; k < ARRAY_LEN(ops); k++) {
			struct authz_ask ask = { str_of(principals[i]), STR("::1"), ops[k], type,
						 name };

			bits = bits << 1 | authz_judge(&rules, acls, &ask).is_allowed;
		}
	return bits;
}

static void draw_world(struct world *w, struct prng *r)
{
	set_up(w, prng_chance(r, 1, 2) ? "" : "a");
	w->rules.allows_everyone = prng_chance(r, 1, 3);
	for (size_t i = 0; i < ARRAY_LEN(w->resources); i++)
		if (prng_chance(r, 1, 3))
			w->resources[w->rules.n_resources++] =
				(struct mirror_resource){ types[i % 3], str_of(names[i / 3]),
							  (enum mirror_role)prng_below(r, 3) };
	for (int i = 0; i < ROWS; i++) {
		struct acl a = { .type = (uint8_t)(ACL_TOPIC + prng_below(r, 6)) };

		a.resource = a.type == ACL_CLUSTER ? ACL_THE_CLUSTER : str_of(PICK(r, names));
		a.pattern = prng_chance(r, 1, 2) ? ACL_LITERAL : ACL_PREFIXED;
		a.principal = str_of(PICK(r, principals));
		a.op = (uint8_t)PICK(r, ops);
		a.permission = prng_chance(r, 1, 3) ? ACL_DENY : ACL_ALLOW;
		add_to_source(w, a);
	}
}

static void check_rights(const struct world *w)
{
	unsigned before = list_rights(w, NULL, ACL_TOPIC, STR("any"));

	for (int32_t i = 0; i < w->rules.n_resources; i++) {
		const struct mirror_resource *x = &w->resources[i];
		unsigned here = list_rights(w, w->here, x->type, x->name);

		if (x->role != MIRROR_ROLE_COPY)
			EXPECT_EQ(here, before);
		else if (!str_eq(x->name, STR("*")))
			EXPECT_EQ(here, list_rights(w, w->source, x->type, x->name));
	}
	/* Also for names that do not exist yet, no allow comes without its denials. */
	for (size_t i = 0; i < ARRAY_LEN(w->resources); i++) {
		struct str name = str_of(names[i / 3]);

		EXPECT_EQ(list_rights(w, w->here, types[i % 3], name) &
				  ~(before | list_rights(w, w->source, types[i % 3], name)),
			  0);
		if (w->selected.n > 0)
			EXPECT_EQ(list_rights(w, w->here, types[i % 3], STR("bz")), before);
	}
}

TEST(only_mirrored_resources_get_the_rights_of_the_source)
{
	size_t n_copied = 0, n;

	for (uint64_t seed = 1; seed <= 500 && !test_failed(); seed++) {
		struct world w;
		struct prng r;

		prng_seed(&r, seed);
		draw_world(&w, &r);
		(void)copy_acls(&w, &n);
		n_copied += n;
		check_rights(&w);
		EXPECT_EQ(copy_acls(&w, &n).n_only_here, 0);
		EXPECT_EQ(n, 0);
		tear_down(&w);
	}
	EXPECT(n_copied > 1000);
}

TEST(a_mirror_of_a_whole_cluster_keeps_wildcards_and_reports_later_local_topics)
{
	struct world w;
	size_t n;

	set_up(&w, "");
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		add_to_source(&w, (struct acl){ .type = (uint8_t)types[i],
						.resource = STR("*"),
						.pattern = ACL_LITERAL,
						.principal = STR("User:x"),
						.op = ACL_ALL,
						.permission = ACL_ALLOW });
	w.rules.has_only_topics = true;
	EXPECT(!copy_acls(&w, &n).too_wide);
	EXPECT_EQ(n, 1);
	w.rules.has_only_topics = false;
	EXPECT(!copy_acls(&w, &n).withheld);
	EXPECT(acls_equal(w.source, w.here));
	w.resources[w.rules.n_resources++] =
		(struct mirror_resource){ ACL_TOPIC, STR("own"), MIRROR_ROLE_LOCAL };
	EXPECT(str_eq(copy_acls(&w, &n).opened_topic, STR("own")));
	meta_rows_put(w.source);
	w.source = NULL;
	EXPECT_EQ(copy_acls(&w, &n).n_only_here, 3);
	tear_down(&w);
}

TEST(a_pattern_covers_a_prefix_only_if_it_matches_every_continuation)
{
	static const char *const covering[] = { ".*", "hr.*", "x|hr\\..*", "h..*|x" };
	static const char *const others[] = { "",       "hr",     "hr\\.*", "hr\\.a.*", "x(a|.*|b)",
					      "x\\|.*", "[|.*|]", ".*x",    "....*.",   "\\Q|.*" };

	for (size_t i = 0; i < ARRAY_LEN(covering); i++)
		EXPECT(mirror_pattern_covers_prefix(str_of(covering[i]), STR("hr.")));
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		EXPECT(!mirror_pattern_covers_prefix(str_of(others[i]), STR("hr.")));
}
