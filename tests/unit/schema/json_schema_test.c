/* json_schema_test.c - each keyword of JSON Schema, references, messages and limits. */
#include "tests/unit/schema/codec_checks.h"

#define SCHEMA(text) ((struct codec_case){ .codec = &json_schema_codec, .schema = (text) })
#define DRAFT(n) "'$schema':'http://json-schema.org/draft-0" #n "/schema#',"
#define EXPECT_REFUSED(schema, json, part) EXPECT_ERROR(run_encode(SCHEMA(schema), json), part)

TEST(decoding_compacts_and_does_not_validate)
{
	static const char *const invalid[] = { "",    "01",   "-.5", "1.e3",
					       "NaN", "[1,]", "1 2", "'\xff'" };

	EXPECT_STR(run_decode(SCHEMA("false"),
			      STR("\xef\xbb\xbf{ 'b': [1.10, 1e999],\r\n'a': '\\u00e9\x7f' }")),
		   "{'b':[1.10,1e999],'a':'\xc3\xa9\\u007f'}");
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		EXPECT_ERROR(run_decode(SCHEMA("{}"), str_of(invalid[i])), "invalid JSON at byte");
}

static const struct {
	const char *schema, *valid, *invalid, *message;
} cases[] = {
	{ "{'type':['integer','null']}", "1.0", "1.5",
	  "expected integer or null, but got a number" },
	{ "{" DRAFT(4) "'type':'integer'}", "1", "1.0", "expected integer" },
	{ "{'const':{'a':1,'b':[]}}", "{'b':[],'a':1.0}", "{'a':true,'b':[]}", "const" },
	{ "{'enum':['a',2]}", "2", "'2'", "enum" },
	{ "{'minimum':1.5}", "1.5", "1", "minimum 1.5" },
	{ "{'maximum':9007199254740992}", "9007199254740992", "9007199254740993", "maximum" },
	{ "{'exclusiveMinimum':0}", "0.1", "0", "exclusiveMinimum" },
	{ "{" DRAFT(4) "'maximum':2,'exclusiveMaximum':true}", "1", "2", "exclusiveMaximum" },
	{ "{'multipleOf':0.01}", "19.99", "19.991", "multipleOf" },
	{ "{'maxLength':1}", "'\xc3\xa9'", "'ab'", "maxLength" },
	{ "{'pattern':'b\\\\d$'}", "'ab1'", "'ab1\\n'", "pattern" },
	{ "{'minItems':1}", "[0]", "[]", "minItems" },
	{ "{'prefixItems':[true],'items':{'type':'null'}}", "[1,null]", "[1,2]",
	  "[1]: expected null" },
	{ "{'items':[true],'additionalItems':false}", "[1]", "[1,2]", "[1]: " },
	{ "{'contains':{'const':1},'maxContains':1}", "[2,1]", "[1,1]", "maxContains" },
	{ "{'uniqueItems':true}", "[1,true,[1]]", "[[1],2,[1.0]]", "uniqueItems" },
	{ "{'properties':{'a':{'required':['b']}}}", "{}", "{'a':{}}", "a.b: the required" },
	{ "{'patternProperties':{'^x':true},'additionalProperties':false}", "{'x1':1}", "{'y':1}",
	  "y: " },
	{ "{'propertyNames':{'minLength':2}}", "{'ab':1}", "{'a':1}", "minLength" },
	{ "{'dependentRequired':{'a':['b']}}", "{'b':1}", "{'a':1}", "b: the required" },
	{ "{'dependencies':{'a':{'maxProperties':1}}}", "{'a':1}", "{'a':1,'b':1}",
	  "maxProperties" },
	{ "{'anyOf':[{'const':1},{'const':2}]}", "2", "3", "0 of the 2 schemas in anyOf" },
	{ "{'oneOf':[{'minimum':1},{'minimum':2}]}", "1", "2", "2 of the 2 schemas in oneOf" },
	{ "{'not':{'const':1}}", "2", "1", "'not'" },
	{ "{'if':{'minimum':5},'then':{'const':7},'else':{'const':1}}", "1", "6", "const 7" },
	{ "{'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false}", "{'a':1}",
	  "{'b':1}", "b: " },
	{ "{'type':'array','items':{'$ref':'#'}}", "[[[]]]", "[[1]]", "[0][0]: expected array" },
	{ "{'$ref':'#/$defs/a~1%20/1','$defs':{'a/ ':[{},{'const':1}]}}", "1", "2", "const" },
	{ "{'$ref':'#x','$defs':{'a':{'$anchor':'x','const':1}}}", "1", "2", "const" },
	{ "{" DRAFT(7) "'$ref':'#/a','const':2,'a':{'const':1}}", "1", "2", "const 1" },
	{ "{}", "{'a':1}", "[{'a':1,'b':1,'a':2}]", "[0].a: the property appears twice" },
};

TEST(each_keyword_accepts_and_rejects)
{
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		EXPECT_STR(run_encode(SCHEMA(cases[i].schema), cases[i].valid), cases[i].valid);
		EXPECT_REFUSED(cases[i].schema, cases[i].invalid, cases[i].message);
	}
}

TEST(a_reference_is_found_by_name_or_id)
{
	static const char *const roots[] = {
		"{'$id':'http://example.invalid/a/root','$ref':'other.json'}",
		"{'$id':'http://example.invalid/a/root','$ref':'../b/one#/n'}",
	};

	for (size_t i = 0; i < ARRAY_LEN(roots); i++) {
		struct codec_case c = SCHEMA(roots[i]);

		EXPECT_ERROR(run_encode(c, "1"), "nor its references define $ref");
		c.reference = "{'$id':'http://example.invalid/b/one','$ref':'#/n','n':{'const':1}}";
		EXPECT_STR(run_encode(c, "1"), "1");
		EXPECT_ERROR(run_encode(c, "2"), "const 1");
	}
}

TEST(a_check_that_cannot_run_refuses_the_value_even_under_not)
{
	EXPECT_REFUSED("{'not':{'$dynamicRef':'#a'}}", "1", "$dynamicRef is not supported");
	EXPECT_REFUSED("{'not':{'pattern':'('}}", "'a'", "cannot compile the pattern (");
	EXPECT_REFUSED("{'not':{'minimum':'1'}}", "1", "minimum cannot be a string");
	EXPECT_REFUSED("{'not':{'$ref':'#'}}", "1", "nested too deeply");
}

TEST(time_is_bounded)
{
	EXPECT_REFUSED("{'items':{'allOf':[{'$ref':'#'},{'$ref':'#'}]}}",
		       nest_text(60, "[", "", "]"), "too many steps");
	EXPECT_REFUSED("{'pattern':'^(a+)+$'}", "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'",
		       "too many steps");
}
