/* protobuf_test.c - the encodings, errors and limits that a library's output never shows.
 * Bytes are written in hexadecimal, and JSON with ' for ". */
#include <stdlib.h>

#include "common/schema/codec.h"
#include "tests/lib/test.h"

#define PROTO3 "syntax = 'proto3';"

static struct arena memory = { .max_bytes = 1 << 24 };
static char out_bytes[1 << 14], why_bytes[300];
static struct text out, why;
static struct schema_call call = { .scratch = &memory, .out = &out, .why = &why };

static void reset_texts(void)
{
	text_init(&out, out_bytes, sizeof(out_bytes));
	text_init(&why, why_bytes, sizeof(why_bytes));
}

static const char *replace_char(char *text, char from, char to)
{
	for (char *c = text; (c = strchr(c, from));)
		*c = to;
	return text;
}

/* These three return the error's text if there is one. */
static const char *compile_files(const char *imported, const char *root)
{
	struct schema_source sources[] = { { STR("a.proto"), str_of(imported) },
					   { STR(""), str_of(root) } };

	reset_texts();
	call.message = (struct str){ 0 };
	return protobuf_codec.compile(&memory, sources, 2, &call.schema, &why) ? why.at : "ok";
}

static const char *decode_hex(const char *hex)
{
	char *bytes = arena_must(&memory, strlen(hex));
	size_t n = 0;

	for (; *hex; hex += hex[2] == ' ' ? 3 : 2)
		bytes[n++] = (char)strtol((char[]){ hex[0], hex[1], 0 }, NULL, 16);
	reset_texts();
	return protobuf_codec.decode(&call, (struct str){ bytes, n })
		       ? why.at
		       : replace_char(out.at, '"', '\'');
}

static const char *encode_json(const char *json)
{
	reset_texts();
	json = replace_char(arena_c_string(&memory, str_of(json)), '\'', '"');
	if (!protobuf_codec.encode(&call, str_of(json)))
		for (size_t i = 0; i < out.n; i++)
			text_printf(&why, "%02x", (uint8_t)out.at[i]);
	return replace_char(why.at, '"', '\'');
}

#define COMPILE(text) EXPECT_Z(compile_files("", text), "ok")
#define REJECTS(text, error) EXPECT_Z(compile_files("", text), error)
#define DECODES(hex, result) EXPECT_Z(decode_hex(hex), result)
#define ENCODES(json, result) EXPECT_Z(encode_json(json), result)
#define CONVERTS(hex, json) (DECODES(hex, json), ENCODES(json, hex))

static const char sample[] =
	PROTO3 "package p; enum E { option allow_alias = true; Z = 0; B = 1; A = 1; }"
	       "message M { int32 an_id = 1; string s = 2; M m = 3; repeated sint32 r = 4;"
	       "  map<int32, M> map = 5; oneof o { M x = 6; bool y = 9; } E e = 7; bytes b = 8;"
	       "  uint64 u = 10 [json_name = 'big']; repeated M list = 11; }";

TEST(occurrences_merge)
{
	COMPILE(sample);
	DECODES("00 120161 0801 0802", "{'an_id':2,'s':'a'}");
	DECODES("00 0801 0800 2200", "{}");
	DECODES("00 1a04 0801 2002 0805 1a02 2004", "{'an_id':5,'m':{'an_id':1,'r':[1,2]}}");
	DECODES("00 2001 2202 0203 2200 2000", "{'r':[-1,1,-2,0]}");
	DECODES("00 3202 0801 4800", "{'y':false}");
	DECODES("00 3202 0801 4801 3202 2002 3202 2004", "{'x':{'r':[1,2]}}");
	DECODES("00 2a06 0801 1202 0807 2a00 2a06 1202 2002 0801",
		"{'map':{'0':{},'1':{'r':[1]}}}");
}

TEST(unknown_fields_are_skipped_and_unknown_enum_numbers_kept)
{
	COMPILE(sample);
	DECODES("00 7801 7a0161 7d00000000 7b 0805 7b7c 7c 3801", "{'e':'B'}");
	CONVERTS("003809", "{'e':9}");
}

TEST(input_has_several_spellings)
{
	COMPILE(sample);
	ENCODES("{'y':true,'e':'A','x':null,'anId':'1e1','r':[],'s':''}", "00080a38014801");
	ENCODES("{'big':18446744073709551615,'b':'-_8'}", "004202fbff50ffffffffffffffffff01");
}

TEST(errors_name_the_path)
{
	COMPILE(sample);
	DECODES("00 5a00 5a03 1201ff", "list[1].s: the string is not UTF-8");
	DECODES("00 2a05 0807 1201 08", "map.7: the bytes of p.M are truncated or damaged");
	DECODES("00 1a02 1001", "m: field s has wire type 0, but the schema says 2");
	DECODES("00 2201 80", "r: a packed number is truncated or damaged");
	DECODES("00 7b 74", "the bytes of p.M are truncated or damaged");
	ENCODES("{'m':{'r':[1,2147483648]}}", "m.r[1]: expected sint32, not 2147483648");
	ENCODES("{'map':{'k':{}}}", "map.k: expected int32, not 'k'");
	ENCODES("{'m':{'\\n':1}}", "m: p.M has no field '\\n'");
	ENCODES("{'x':{},'e':1,'y':true}", "x and y share a oneof; give only one");
	ENCODES("{'anId':1,'an_id':1}", "field an_id is given twice");
	ENCODES("{'e':'C'}", "e: expected p.E, not 'C'");
	ENCODES("{'u':-1}", "u: expected uint64, not -1");
	ENCODES("{'b':'?'}", "b: expected base64, not '?'");
	ENCODES("{'list':[null]}", "list[0]: expected an object, not null");
}

TEST(indexes_select_the_message)
{
	COMPILE(PROTO3 "enum E { Z = 0; } message A {}"
		       "message B { map<bool, E> m = 1; message C { bool c = 1; } } package p;");
	CONVERTS("00", "{}");
	DECODES("040202 0801", "{'c':true}");
	DECODES("0204", "the schema has no message with index 2");
	DECODES("0402", "the message indexes are truncated or damaged");
	DECODES("", "the message indexes are truncated or damaged");
	call.message = STR("\4\2\2");
	DECODES("0801", "{'c':true}");
	call.message = STR("B.C");
	ENCODES("{'c':true}", "0402020801");
	call.message = STR("p.B");
	ENCODES("{'m':{'false':'Z'}}", "02020a0408001000");
	call.message = STR("E");
	ENCODES("{}", "the schema has no message 'E'; it has p.A p.B p.B.C");
}

TEST(editions_can_match_proto2)
{
	const char *const schemas[] = {
		"message M { required int32 a = 1; repeated bool r = 2; optional group G = 3 {} }",
		("edition = '2023'; message G { int32 a = 1 [features.field_presence = "
		 "LEGACY_REQUIRED];"
		 "repeated bool r = 2; H g = 3 [features = { message_encoding: DELIMITED }]; }"
		 "message H {} option features.repeated_field_encoding = EXPANDED;"),
	};

	for (size_t i = 0; i < ARRAY_LEN(schemas); i++) {
		COMPILE(schemas[i]);
		CONVERTS("00080010011b1c", "{'a':0,'r':[true],'g':{}}");
		DECODES("00 1001", "required field a is missing");
		ENCODES("{'a':null}", "required field a is missing");
	}
}

TEST(well_known_types_have_their_own_forms)
{
	COMPILE(PROTO3 "package google.protobuf; message M { Timestamp t = 1; Duration d = 2;"
		       "Value v = 3; Any a = 4; FieldMask f = 5; Int64Value w = 6; }"
		       "message Duration { string ignored = 1; }");
	CONVERTS("000a0208011a0208003200", "{'t':'1970-01-01T00:00:01Z','v':null,'w':'0'}");
	CONVERTS("00120b10ffffffffffffffffff01", "{'d':'-0.000000001s'}");
	CONVERTS("002a080a03615f620a0163", "{'f':'aB,c'}");
	CONVERTS("0022070a022f58120100", "{'a':{'@type':'/X','value':'AA=='}}");
	DECODES("0202 0803", "'3s'");
	DECODES("00 0a07 08808080808020",
		"t: 1099511627776 s and 0 ns are out of range for google.protobuf.Timestamp");
	ENCODES("{'d':'1.-5s'}", "d: expected a duration such as '1.5s', not '1.-5s'");
	ENCODES("{'a':{'x':1}}", "a: an Any needs its type's URL in '@type'");
}

TEST(comments_options_and_services_are_skipped)
{
	COMPILE("\xef\xbb\xbf// {\r\nsyntax = \"proto2\"; /* ' */ import public 'x';\r\n"
		"option (a.b).c = { d: '};\\'' e: [1, 2] }; service S { rpc F(M) returns (M) {} }"
		"message M { ; reserved 5 to 7; extensions 100 to max; extend M { optional M x = "
		"100; }"
		"  optional . M package = 0xA [(m) = { a: 1, packed: true }, default = -1.5e+3];"
		"  repeated KV kv = 010; message KV { option map_entry = true;"
		"    optional string key = 1; optional bool value = 2; } };");
	CONVERTS("0042050a016110015200", "{'kv':{'a':true},'package':{}}");
}

TEST(references_may_be_descriptors_or_incomplete)
{
	/* package a; message A { optional int32 n = 1; } */
	EXPECT_Z(compile_files("EgFhIg4KAUESCQoBbhgBIAEoBQ==",
			       PROTO3 "package a.b; message M { A a = 1; }"),
		 "ok");
	CONVERTS("000a020800", "{'a':{'n':0}}");
	EXPECT_Z(compile_files("message A { X x = 1; }", "message M { A a = 1; }"), "ok");
	CONVERTS("000a00", "{'a':{}}");
	DECODES("00 0a02 0a00", "a.x: type X is not in the schema or its references");
	EXPECT_Z(compile_files("\nmessage {", "message M {}"),
		 "expected a name but found '{' at line 2 in a.proto");
}

TEST(invalid_schemas_are_explained)
{
	REJECTS("", "the schema defines no message");
	REJECTS("AAAA", "the schema is base64, but not a valid FileDescriptorProto");
	REJECTS("edition = '2099';", "only editions 2023 and 2024 are supported at line 1");
	REJECTS("message M {", "expected '}' but the file ends at line 1");
	REJECTS("message M {} /*", "a comment is not closed at line 1");
	REJECTS("message M {} message M {}", "M is defined twice");
	REJECTS("message M { X x = 1; }", "type X of M.x is not in the schema or its references");
	REJECTS("message M { M a = 0; }", "M.a has an invalid field number at line 1");
	REJECTS("message M { M a = 1; M b = 1; }", "M uses field number 1 twice");
	REJECTS("message M { map<float, M> a_b = 1; }", "M.ABEntry is not a valid map entry");
}

static const char *repeat_text(const char *text, size_t count)
{
	size_t n = strlen(text);
	char *all = arena_must(&memory, n * count + 1);

	for (size_t i = 0; i < n * count; i++)
		all[i] = text[i % n];
	return all;
}

TEST(depth_is_bounded)
{
	REJECTS(repeat_text("message M {", 50000), "types are nested more than 40 deep at line 1");
	COMPILE("edition = '2023'; message M { M m = 1 [features.message_encoding = DELIMITED]; }");
	call.message = STR("\0");
	DECODES(repeat_text("0b", 300000), "the bytes of M are truncated or damaged");
	DECODES(arena_printf(&memory, "%s%s", repeat_text("0b", 100), repeat_text("0c", 100)).at,
		"...m.m.m.m.m.m: the record is nested deeper than 100 levels");
}

TEST(every_shortage_of_memory_or_output_is_an_error)
{
	struct str json = STR("{\"s\":\"a\",\"r\":[1],\"map\":{\"1\":{}},\"b\":\"AA==\"}"), bytes;
	struct schema_source source = {
		.text = STR("message M { map<bool, google.type.Date> d = 1; }")
	};
	enum err e = ERR_LIMIT;

	COMPILE(sample);
	EXPECT_OK(protobuf_codec.encode(&call, json));
	bytes = arena_str(&memory, (struct str){ out.at, out.n });
	for (size_t cap = 1; cap <= json.n + 1; cap++) {
		text_init(&out, out_bytes, cap);
		EXPECT_EQ(protobuf_codec.decode(&call, bytes), cap > json.n ? ERR_OK : ERR_LIMIT);
		text_init(&out, out_bytes, cap);
		EXPECT_EQ(protobuf_codec.encode(&call, json), cap > bytes.n ? ERR_OK : ERR_LIMIT);
	}
	for (size_t max = 0; e == ERR_LIMIT && max < 65536; max += 48) {
		struct arena small;

		arena_init(&small, max);
		e = protobuf_codec.compile(&small, &source, 1, &call.schema, &why);
		arena_fini(&small);
	}
	EXPECT_OK(e);
}
