#include "common/base/conf/conf.h"

#include "common/base/log.h"
#include "tests/lib/heard.h"
#include "tests/lib/test.h"

struct options {
	int32_t node_id;
	int64_t segment_bytes;
	bool auto_create;
	struct str log_dirs, rack;
	double ratio;
	int32_t cleanup;
	int64_t hours;
	struct str password;
};

static const struct conf_row rows[] = {
	{ .name = "node.id",
	  .alias = "broker.id",
	  .type = CONF_I32,
	  .at = offsetof(struct options, node_id),
	  .max = 1000,
	  .def = "0" },
	{ .name = "log.segment.bytes",
	  .type = CONF_I64,
	  .at = offsetof(struct options, segment_bytes),
	  .min = 14,
	  .max = INT32_MAX,
	  .def = "1073741824" },
	{ .name = "auto.create.topics.enable",
	  .type = CONF_BOOL,
	  .at = offsetof(struct options, auto_create),
	  .def = "true" },
	{ .name = "log.dirs",
	  .alias = "log.dir",
	  .type = CONF_PATHS,
	  .at = offsetof(struct options, log_dirs),
	  .def = "/var/lib/weir" },
	{ .name = "broker.rack", .type = CONF_STR, .at = offsetof(struct options, rack) },
	{ .name = "log.cleaner.min.cleanable.ratio",
	  .type = CONF_F64,
	  .at = offsetof(struct options, ratio),
	  .def = "0.5" },
	{ .name = "log.cleanup.policy",
	  .type = CONF_ENUM,
	  .at = offsetof(struct options, cleanup),
	  .def = "delete",
	  .values = "compact,delete" },
	{ .name = "log.retention.hours",
	  .type = CONF_I64,
	  .at = offsetof(struct options, hours),
	  .min = -1,
	  .max = 1000,
	  .def = "168",
	  .zero = "keeps nothing" },
	{ .name = "ssl.key.password",
	  .type = CONF_STR,
	  .at = offsetof(struct options, password),
	  .is_secret = true,
	  .is_scoped = true },
};

static struct options o;
static char why[256];

static struct conf_store *fresh(void)
{
	memset(&o, 0, sizeof(o));
	why[0] = '\0';
	return conf_new(rows, ARRAY_LEN(rows), &o);
}

static enum err parse(struct conf_store *c, const char *text)
{
	return conf_parse(c, str_of(text), "server.properties", why, sizeof(why));
}

TEST(defaults)
{
	struct conf_store *c = fresh();

	EXPECT_EQ(o.segment_bytes, 1073741824);
	EXPECT(o.auto_create);
	EXPECT_STR(o.log_dirs, "/var/lib/weir");
	EXPECT(str_null(o.rack));
	EXPECT(o.ratio == 0.5);
	EXPECT_EQ(o.cleanup, 1);
	EXPECT_STR(conf_value(c, &rows[1]), "1073741824");
	EXPECT(str_null(conf_value(c, &rows[4])));
	EXPECT(!conf_is_set(c, &rows[1]));
	conf_free(c);
}

TEST(java_properties)
{
	struct conf_store *c = fresh();

	EXPECT_OK(parse(c, "# comment \\\n"
			   "! another\n"
			   "\n"
			   "  broker.id = 3  \r\n"
			   "log.dirs:/a,\\\n"
			   "         /b\n"
			   "log.segment.bytes 1000\n"
			   "broker.rack=caf\\u00e9\\t\\=\\\\\n"
			   "node.id=4\n"
			   "log.cleanup.policy=compact\\"));
	EXPECT_EQ(o.node_id, 4);
	EXPECT_STR(o.log_dirs, "/a,/b");
	EXPECT_EQ(o.segment_bytes, 1000);
	EXPECT_STR(o.rack, "café\t=\\");
	EXPECT_EQ(o.cleanup, 0);
	EXPECT(conf_is_set(c, &rows[1]));
	conf_free(c);
}

TEST(a_bad_value_gets_one_sentence_with_its_line)
{
	struct conf_store *c = fresh();

	EXPECT_EQ(parse(c, "\n\nlog.segment.bytes=12\n"), ERR_LIMIT);
	EXPECT_Z(why,
		 "server.properties:3: log.segment.bytes=12: must be between 14 and 2147483647");
	EXPECT_EQ(parse(c, "log.segment.bytes=1g"), ERR_INVALID);
	EXPECT_Z(why, "server.properties:1: log.segment.bytes=1g: must be a whole number");
	EXPECT_EQ(parse(c, "auto.create.topics.enable=yes"), ERR_INVALID);
	EXPECT_Z(why, "server.properties:1: auto.create.topics.enable=yes: must be true or false");
	EXPECT_EQ(parse(c, "log.cleanup.policy=drop"), ERR_INVALID);
	EXPECT_Z(why,
		 "server.properties:1: log.cleanup.policy=drop: must be one of compact,delete");
	EXPECT_EQ(parse(c, "log.cleaner.min.cleanable.ratio="), ERR_INVALID);
	EXPECT_Z(why, "server.properties:1: log.cleaner.min.cleanable.ratio=: must be a number");
	EXPECT_EQ(parse(c, "a=1\nlog.dirs=\\\n \\u12"), ERR_INVALID);
	EXPECT_Z(why, "server.properties:2: \\u must be followed by four hexadecimal digits");
	EXPECT_EQ(o.segment_bytes, 1073741824);
	conf_free(c);
}

TEST(a_line_that_may_be_a_wrapped_password_is_not_shown)
{
	static const char *const lines[] = { "KeySECRET2", "my.SECRET", "a.SECRET==", "SECRET:x y",
					     "SECRET=x" };

	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		struct conf_store *c = fresh();

		heard_begin();
		EXPECT_OK(parse(c, lines[i]));
		heard_end();
		EXPECT(strstr(heard(), "server.properties:1") && !strstr(heard(), "SECRET"));
		conf_free(c);
	}
}

TEST(an_unknown_key_names_the_nearest_one)
{
	struct conf_store *c = fresh();

	EXPECT_EQ(conf_set(c, STR("log.segmen.bytes"), STR("1"), "--override", why, sizeof(why)),
		  ERR_NOT_FOUND);
	EXPECT_Z(why,
		 "--override: log.segmen.bytes: no such option; did you mean log.segment.bytes?");
	EXPECT_EQ(conf_set(c, STR("zookeeper.connect"), STR("1"), "--override", why, sizeof(why)),
		  ERR_NOT_FOUND);
	EXPECT_Z(why, "--override: zookeeper.connect: no such option");
	heard_begin();
	EXPECT_OK(parse(c, "log.dirz=/x\nnode.id=9"));
	heard_end();
	EXPECT_Z(heard(),
		 "WARN  conf option ignored why=\"server.properties:1: log.dirz: no such option; "
		 "did you mean log.dirs?\"\n");
	EXPECT_EQ(o.node_id, 9);
	conf_free(c);
}

TEST(a_value_is_checked_without_being_stored)
{
	const struct conf_row *r = conf_find(rows, ARRAY_LEN(rows), STR("broker.id"));

	EXPECT(r == &rows[0]);
	EXPECT_OK(conf_check(r, STR(" 7 "), why, sizeof(why)));
	EXPECT_EQ(conf_check(r, STR("-7"), why, sizeof(why)), ERR_LIMIT);
	EXPECT_Z(why, "node.id=-7: must be between 0 and 1000");
}

/* A directory of that name would be made, a client be sent to such a host. */
TEST(what_was_left_in_a_value_by_mistake_is_named)
{
	static const struct {
		const char *text, *word;
	} slips[] = {
		{ "log.dirs=~/weir", "a ~," },
		{ "log.dirs=/a,~/weir", "a ~," },
		{ "log.dirs=\"/data\"", "quotes" },
		{ "log.dirs=/a,'/b'", "quotes" },
		{ "log.dirs=/data # the fast disk", "a comment" },
		{ "log.dirs=/data/${HOSTNAME}", "a placeholder" },
		{ "log.dirs=$HOME/weir", "a placeholder" },
		{ "log.dirs=/data/{{ host }}", "a placeholder" },
		{ "log.dirs=/a;/b", "a semicolon" },
		{ "node.id=3 # the third", "a whole number; it has a comment" },
		{ "node.id=\"3\"", "a whole number; it has quotes" },
		{ "node.id=<id>", "a whole number; it has a placeholder" },
		{ "auto.create.topics.enable=${AUTO}", "true or false; it has a placeholder" },
	};

	for (size_t i = 0; i < ARRAY_LEN(slips); i++) {
		struct conf_store *c = fresh();

		EXPECT_EQ(parse(c, slips[i].text), ERR_INVALID);
		if (!strstr(why, slips[i].word))
			FAIL("%s: %s", slips[i].text, why);
		conf_free(c);
	}
}

TEST(names_of_directories_and_racks_may_be_strange)
{
	struct conf_store *c = fresh();

	EXPECT_OK(parse(c, "log.dirs=/data#1, /d~a/b c,\nbroker.rack=row #7 \"left\" $5"));
	EXPECT_STR(o.log_dirs, "/data#1, /d~a/b c,");
	EXPECT_STR(o.rack, "row #7 \"left\" $5");
	conf_free(c);
}

/* As in Kafka the last one counts, and log.dirs before log.dir wherever it stands. */
TEST(an_option_that_is_given_twice_is_said)
{
	struct conf_store *c = fresh();

	heard_begin();
	EXPECT_OK(parse(c, "log.dirs=/a\nlog.dir=/b\nnode.id=1\nbroker.id=1\nlog.cleanup.policy="
			   "delete\nlog.cleanup.policy=compact\n"));
	heard_end();
	EXPECT_STR(o.log_dirs, "/a");
	EXPECT_EQ(o.cleanup, 0);
	EXPECT_Z(heard(),
		 "WARN  conf option ignored why=\"server.properties:2: log.dir=/b: line 1 sets "
		 "log.dirs=/a, which takes precedence\"\n"
		 "WARN  conf option ignored why=\"server.properties:5: log.cleanup.policy=delete: "
		 "line 6 sets log.cleanup.policy=compact, which takes precedence\"\n");
	conf_free(c);
}

TEST(a_zero_that_can_only_be_a_mistake_is_refused)
{
	struct conf_store *c = fresh();

	EXPECT_EQ(parse(c, "log.retention.hours=0"), ERR_LIMIT);
	EXPECT_Z(why, "server.properties:1: log.retention.hours=0: keeps nothing");
	EXPECT_OK(parse(c, "log.retention.hours=-1"));
	EXPECT_EQ(o.hours, -1);
	conf_reset(c, &rows[7]);
	EXPECT_EQ(o.hours, 168);
	EXPECT(!conf_is_set(c, &rows[7]));
	conf_free(c);
}

TEST(a_long_value_is_kept_whole)
{
	struct conf_store *c = fresh();
	char text[1200] = "broker.rack=";

	memset(text + 12, 'x', 1000);
	EXPECT_OK(parse(c, text));
	EXPECT_STR(conf_value(c, &rows[4]), text + 12);
	conf_free(c);
}

TEST(a_listener_may_have_its_own_value)
{
	struct conf_store *c = fresh();
	struct options own;

	EXPECT_OK(parse(c, "listener.name.outside.ssl.key.password=b\nssl.key.password=a\n"
			   "listener.name.in.plain.ssl.key.password=c\n"));
	own = o;
	conf_scoped(c, STR("OUTSIDE"), &own);
	EXPECT_STR(own.password, "b");
	EXPECT_STR(o.password, "a");
	conf_scoped(c, STR("in"), &own);
	EXPECT_STR(own.password, "b");
	conf_scoped(c, STR("in.plain"), &own);
	EXPECT_STR(own.password, "c");
	EXPECT_STR(conf_shown(c, &rows[8]), "[hidden]");
	EXPECT_EQ(conf_set(c, STR("listener.name.in.node.id"), STR("1"), "x", why, sizeof(why)),
		  ERR_NOT_FOUND);
	conf_free(c);
}

TEST(a_secret_said_twice_is_not_logged)
{
	struct conf_store *c = fresh();

	heard_begin();
	EXPECT_OK(parse(c, "ssl.key.password=a\nssl.key.password=b\n"));
	heard_end();
	EXPECT_Z(heard(), "WARN  conf option ignored why=\"server.properties:1: ssl.key.password: "
			  "line 2 sets it again and takes precedence\"\n");
	EXPECT_STR(o.password, "b");
	conf_free(c);
}

/* The options are filled when the others are judged, wherever they stand in the file. */
static enum conf_verdict say(const void *options, struct str key, struct str value, char *to,
			     size_t cap)
{
	const struct options *of = options;

	(void)cap;
	(void)value;
	EXPECT_EQ(of->node_id, 9);
	memcpy(to, "no", 3);
	return str_eq(key, STR("quiet"))     ? CONF_QUIET
	       : str_eq(key, STR("warned"))  ? CONF_WARNED
	       : str_eq(key, STR("refused")) ? CONF_REFUSED
					     : CONF_UNKNOWN;
}

TEST(other_keys_are_judged_by_who_knows_them)
{
	struct conf_store *c = fresh();

	conf_ask(c, say);
	heard_begin();
	EXPECT_OK(parse(c, "quiet=1\nwarned=2\nnodeid=3\nnode.id=9\n"));
	EXPECT_EQ(parse(c, "refused=1\nnode.id=9"), ERR_UNSUPPORTED);
	heard_end();
	EXPECT_Z(heard(),
		 "WARN  conf option ignored why=\"server.properties:2: no\"\n"
		 "WARN  conf option ignored why=\"server.properties:3: nodeid: no such option; did "
		 "you mean node.id?\"\n");
	EXPECT_Z(why, "server.properties:1: no");
	conf_free(c);
}

TEST(any_bytes_are_parsed_or_refused)
{
	static const char alphabet[] = "ab=:# !\\u0\n\r\t";
	char text[13] = "";
	uint32_t state = 1;

	log_set_level(LOG_ERROR);
	for (int i = 0; i < 3000; i++) {
		struct conf_store *c = fresh();

		for (size_t k = 0; k + 1 < sizeof(text); k++) {
			state = state * 1664525 + 1013904223;
			text[k] = alphabet[(state >> 16) % (sizeof(alphabet) - 1)];
		}
		if (parse(c, text))
			EXPECT(strlen(why) > 10);
		conf_free(c);
	}
	log_set_level(LOG_INFO);
}
