/* avro_test.c - Avro's JSON forms, errors and limits.  tests/interop/app_schemas.py compares the
 * codec with another implementation. */
#include "tests/unit/schema/codec_checks.h"

#define AVRO(text) ((struct codec_case){ .codec = &avro_codec, .schema = (text) })
#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define FIXED(size, more) "{'type':'fixed','name':'F','size':" #size more "}"
#define RECORD(name, fields) "{'type':'record','name':'" name "','fields':[" fields "]}"
#define DECIMAL ",'logicalType':'decimal','precision':4,'scale':2"
#define PRICE "['null',{'type':'bytes'" DECIMAL "}]"
#define POINT RECORD("P", "{'name':'x','type':'int'}")
#define LIST RECORD("L", "{'name':'next','type':['null','L']}")
#define INTS "{'type':'array','items':'int'}"

#define EXPECT_BOTH_WAYS(schema, bytes, json)                                                      \
	(EXPECT_STR(run_decode(AVRO(schema), STR(bytes)), json),                                   \
	 EXPECT_STR_EQ(run_encode(AVRO(schema), json), STR(bytes)))
#define EXPECT_ENCODED(schema, json, bytes)                                                        \
	EXPECT_STR_EQ(run_encode(AVRO(schema), json), STR(bytes))
#define EXPECT_REFUSED(schema, json, part) EXPECT_ERROR(run_encode(AVRO(schema), json), part)
#define EXPECT_CORRUPT(schema, bytes, part) EXPECT_ERROR(run_decode(AVRO(schema), STR(bytes)), part)

TEST(plain_types_convert_both_ways)
{
	EXPECT_BOTH_WAYS("'null'", "", "null");
	EXPECT_BOTH_WAYS("'boolean'", "\1", "true");
	EXPECT_BOTH_WAYS("'long'", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\1",
			 "-9223372036854775808");
	EXPECT_BOTH_WAYS("'float'", "\xcd\xcc\xcc\x3d", "0.1");
	EXPECT_BOTH_WAYS("'double'", "\0\0\0\0\0\0\0\x80", "-0.0");
	EXPECT_BOTH_WAYS("'string'", "\6a\0\x1b", "'a\\u0000\\u001b'");
	EXPECT_BOTH_WAYS("'bytes'", "abc", "'YWJj'");
	EXPECT_BOTH_WAYS("{'type':'map','values':'bytes'}", "\2\2k\6abc\0", "{'k':'YWJj'}");
	EXPECT_BOTH_WAYS("{'type':'enum','name':'E','symbols':['B','A']}", "\2", "'A'");
	EXPECT_STR(run_decode(AVRO(INTS), STR("\3\4\2\4\2\6\0")), "[1,2,3]");
}

TEST(logical_types_are_readable)
{
	EXPECT_BOTH_WAYS(LOGICAL("int", "date"), "\1", "'1969-12-31'");
	EXPECT_BOTH_WAYS(LOGICAL("int", "time-millis"), "\2", "'00:00:00.001'");
	EXPECT_BOTH_WAYS(LOGICAL("int", "time-millis"), "\1", "-1");
	EXPECT_BOTH_WAYS(LOGICAL("long", "timestamp-nanos"), "\1",
			 "'1969-12-31T23:59:59.999999999Z'");
	EXPECT_BOTH_WAYS(LOGICAL("long", "local-timestamp-micros"), "\0", "'1970-01-01T00:00:00'");
	EXPECT_BOTH_WAYS(LOGICAL("long", "date"), "\2", "1");
	EXPECT_BOTH_WAYS(PRICE, "\2\4\0\x80", "'1.28'");
	EXPECT_BOTH_WAYS(PRICE, "\2\2\x80", "'-1.28'");
	EXPECT_BOTH_WAYS(FIXED(3, DECIMAL), "\xff\xff\xff", "'-0.01'");
	EXPECT_BOTH_WAYS(FIXED(16, ",'logicalType':'uuid'"), "0123456789:;<=>\xff",
			 "'30313233-3435-3637-3839-3a3b3c3d3eff'");
	EXPECT_BOTH_WAYS(FIXED(12, ",'logicalType':'duration'"), "\1\0\0\0\2\0\0\0\xff\xff\xff\xff",
			 "{'months':1,'days':2,'milliseconds':4294967295}");
	EXPECT_ENCODED(LOGICAL("long", "timestamp-millis"), "'1970-01-01T01:30:00.002+01:30'",
		       "\4");
	EXPECT_ENCODED(PRICE, "5e-2", "\2\2\5");
	EXPECT_STR(run_decode(AVRO(PRICE), STR("\2\4\x7f\xff")), "'327.67'");
}

TEST(a_union_names_its_branch_only_if_needed)
{
	EXPECT_BOTH_WAYS("['null','string'," POINT "]", "\4\2", "{'x':1}");
	EXPECT_BOTH_WAYS("['int','long','string']", "\2\2", "{'long':1}");
	EXPECT_BOTH_WAYS("['int','long','string']", "\4\2a", "'a'");
	EXPECT_BOTH_WAYS("['int','long'," POINT "]", "\4\2", "{'P':{'x':1}}");
	EXPECT_BOTH_WAYS("['float','null']", "\0\0\0\x80\x7f", "'Infinity'");
	EXPECT_BOTH_WAYS("['float','string']", "\0\0\0\x80\x7f", "{'float':'Infinity'}");
	EXPECT_BOTH_WAYS("['int',{'type':'map','values':'int'}]", "\2\2\6int\2\0", "{'int':1}");
	EXPECT_ENCODED("['null','string']", "{'string':'a'}", "\2\2a");
	EXPECT_ENCODED("['null'," POINT "]", "{'P':{'x':1}}", "\2\2");
	EXPECT_ENCODED("[" LIST "," POINT "]", "{'x':1}", "\2\2");
	EXPECT_REFUSED("['int','long']", "1", "fits both int and long; write {'long':...}");
	EXPECT_REFUSED("['int','long']", "true", "expected one of int, long, but got a boolean");
}

TEST(names_resolve_in_namespaces_and_references)
{
	struct codec_case c = AVRO(RECORD("a.R", "{'name':'p','type':['P','b.P']}"));

	EXPECT_ERROR(run_encode(c, "{}"),
		     "p: neither the schema nor its references define the type a.P");
	c.reference = RECORD(
		"b.P", "{'name':'q','type':" RECORD("a.Q", "{'name':'p','type':" POINT "}") "}");
	EXPECT_STR(run_decode(c, STR("\0\2")), "{'p':{'a.P':{'x':1}}}");
	EXPECT_REFUSED("['int','int']", "1", "contains int twice");
	EXPECT_REFUSED("{'type':'array'}", "[]", "a type is missing");
}

TEST(defaults_fill_missing_fields)
{
	EXPECT_ENCODED(RECORD("R", "{'name':'a','type':['int','long'],'default':1}"), "{}", "\0\2");
	EXPECT_ENCODED(RECORD("R", "{'name':'a','type':" PRICE ",'default':'\\u00ff'}"), "{}",
		       "\2\2\xff");
	EXPECT_REFUSED(RECORD("R", "{'name':'a','type':'int','default':null}"), "{}",
		       "default is null");
	EXPECT_REFUSED(RECORD("R", "{'name':'a','type':'R','default':{}}"), "{}", "nested deeper");
}

TEST(encoding_refuses_to_lose_data)
{
	EXPECT_REFUSED("{'type':'array','items':" POINT "}", "[{'x':1},{'x':2147483648}]",
		       "[1].x: expected int, but got 2147483648");
	EXPECT_REFUSED(POINT, "{}", "x: the field is missing");
	EXPECT_REFUSED(POINT, "{'x':1,'\\u001b':2}", "\\x1b: P has no such field");
	EXPECT_REFUSED(POINT, "{'x':1,'x':2}", "x: the field appears twice");
	EXPECT_REFUSED("'long'", "1.00000000000000000001", "expected long");
	EXPECT_REFUSED("'float'", "1e39", "expected float");
	EXPECT_REFUSED(PRICE, "1.001", "precision 4 and scale 2");
	EXPECT_REFUSED(PRICE, "100", "precision 4 and scale 2");
	EXPECT_REFUSED(FIXED(2, ""), "'YWJj'", "2 bytes in base64");
	EXPECT_REFUSED(LOGICAL("string", "uuid"), "'a'", "a UUID");
	EXPECT_REFUSED(LOGICAL("int", "date"), "'2026-02-29'", "date such as '1970-01-01'");
	EXPECT_REFUSED(LOGICAL("int", "time-millis"), "'00:00:00.0001'", "time-millis");
	EXPECT_REFUSED(LOGICAL("long", "timestamp-nanos"), "'2263-01-01T00:00:00Z'", "expected");
}

TEST(damaged_records_name_the_place)
{
	EXPECT_CORRUPT(INTS, "\4\2", "[1]: the record is truncated");
	EXPECT_CORRUPT(LIST, "\2\4", "next.next: union has no index 2");
	EXPECT_CORRUPT("'string'", "\1", "negative");
	EXPECT_CORRUPT("'string'", "\2\xff", "not UTF-8");
	EXPECT_CORRUPT("'int'", "\2\2", "ends at byte 1 of 2");
}

TEST(depth_and_time_are_bounded)
{
	const char *twins = RECORD(
		"A", "{'name':'n','type':['A'," RECORD("B", "{'name':'n','type':['A','B']}") "]}");
	struct str deepest = run_encode(AVRO(LIST), nest_text(100, "{'next':", "null", "}"));

	EXPECT_STR(run_decode(AVRO(LIST), deepest), nest_text(100, "{'next':", "null", "}"));
	EXPECT_REFUSED(LIST, nest_text(101, "{'next':", "null", "}"), "nested deeper");
	EXPECT_CORRUPT(RECORD("R", "{'name':'a','type':'R'}"), "", "nested deeper");
	EXPECT_CORRUPT("{'type':'array','items':'null'}", "\xfe\xff\xff\xff\xff\xff\xff\x7f",
		       "larger than");
	EXPECT_REFUSED(twins, nest_text(60, "{'n':", "1", "}"), "too many steps");
}

TEST(a_full_arena_is_an_error)
{
	struct codec_case c = AVRO(RECORD("a.R", "{'name':'l','type':" LIST "}"));
	struct str result = { 0 };

	for (c.memory_max = 16; c.memory_max < 8192; c.memory_max += 16)
		if ((result = run_encode(c, "{'l':{'next':null}}")).n != 1)
			EXPECT_ERROR(result, "memory");
	EXPECT_STR_EQ(result, STR("\0"));
}
