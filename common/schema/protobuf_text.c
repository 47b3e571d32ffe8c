/* protobuf_text.c - parses .proto text into the model.
 *
 * The registry has validated the file, so services, extensions and most options are only skipped.
 * After an error has_token is false, as at the end of the file, which ends every loop. */
#include "common/schema/protobuf_model.h"

#define TOKEN_SHOWN_MAX 40

struct parser {
	struct protobuf_builder *b;
	struct str token, rest;
};

static void parse_body(struct parser *, struct protobuf_type *);

static bool has_token(const struct parser *p)
{
	return p->token.n && !p->b->err;
}

static bool is_one_of(char c, const char *set)
{
	return c && strchr(set, c);
}

/* The length of the white space or comment that `s` begins with. */
static size_t measure_space(struct parser *p, struct str s)
{
	const char *end;

	if (str_has_prefix(s, STR("//")))
		return (end = memchr(s.at, '\n', s.n)) ? (size_t)(end - s.at) : s.n;
	if (!str_has_prefix(s, STR("/*")))
		return s.n && is_one_of(s.at[0], " \t\r\n\f\v");
	if ((end = memmem(s.at + 2, s.n - 2, "*/", 2)))
		return (size_t)(end + 2 - s.at);
	protobuf_reject(p->b, "a comment is not closed");
	return 0;
}

/* A token is a word, a quoted string or one other character. */
static size_t measure_token(struct parser *p, struct str s)
{
	size_t n = 0;

	while (n < s.n && protobuf_is_name_char(s.at[n]))
		n++;
	if (n || !s.n)
		return n;
	if (!is_one_of(s.at[0], "\"'"))
		return 1;
	for (n = 1; n < s.n; n += s.at[n] == '\\' ? 2 : 1)
		if (s.at[n] == s.at[0])
			return n + 1;
	protobuf_reject(p->b, "a string is not closed");
	return 0;
}

static struct str take_token(struct parser *p)
{
	struct str taken = p->token, s = p->rest;

	if (p->b->err)
		return STR("");
	for (size_t n; (n = measure_space(p, s));)
		s = (struct str){ s.at + n, s.n - n };
	p->token = (struct str){ s.at, measure_token(p, s) };
	p->rest = (struct str){ s.at + p->token.n, s.n - p->token.n };
	return taken;
}

static bool is_at(const struct parser *p, const char *token)
{
	return has_token(p) && str_eq(p->token, str_of(token));
}

static bool accept_token(struct parser *p, const char *token)
{
	return is_at(p, token) && take_token(p).n;
}

static void reject_token(struct parser *p, const char *expected)
{
	if (p->token.n)
		protobuf_reject(p->b, "expected %s but found '%.*s'", expected,
				(int)size_min(p->token.n, TOKEN_SHOWN_MAX), p->token.at);
	else
		protobuf_reject(p->b, "expected %s but the file ends", expected);
}

static void expect_char(struct parser *p, char c)
{
	if (!accept_token(p, (char[]){ c, 0 }))
		reject_token(p, (char[]){ '\'', c, '\'', 0 });
}

static struct str parse_word(struct parser *p)
{
	if (!has_token(p) || !protobuf_is_name_char(p->token.at[0]) ||
	    p->token.n > PROTOBUF_NAME_MAX)
		reject_token(p, "a name");
	return take_token(p);
}

/* Escapes stay as they are written. */
static struct str parse_string(struct parser *p)
{
	struct str quoted;

	if (!has_token(p) || !is_one_of(p->token.at[0], "\"'"))
		reject_token(p, "a string");
	quoted = take_token(p);
	return quoted.n ? (struct str){ quoted.at + 1, quoted.n - 2 } : quoted;
}

static struct str parse_dotted_name(struct parser *p, char buffer[PROTOBUF_NAME_MAX + 2])
{
	struct text name;

	text_init(&name, buffer, PROTOBUF_NAME_MAX + 2);
	if (!is_at(p, "."))
		text_str(&name, parse_word(p));
	while (accept_token(p, ".")) {
		text_str(&name, STR("."));
		text_str(&name, parse_word(p));
	}
	return (struct str){ buffer, name.n };
}

static int32_t parse_number(struct parser *p)
{
	static const char digits[] = "0123456789abcdef";
	bool negative = accept_token(p, "-");
	struct str s = p->token;
	bool hex = str_skip_prefix(&s, STR("0x")) || str_skip_prefix(&s, STR("0X"));
	int base = hex ? 16 : str_has_prefix(s, STR("0")) ? 8 : 10;
	int64_t max = (int64_t)INT32_MAX + negative, value = 0;

	for (size_t i = 0; i < s.n && value <= max; i++) {
		const char *digit = memchr(digits, s.at[i] | ('a' - 'A'), (size_t)base);

		value = digit ? value * base + (digit - digits) : INT64_MAX;
	}
	if (!s.n || value > max)
		reject_token(p, "a 32-bit integer");
	take_token(p);
	return (int32_t)(negative ? -value : value);
}

/* Stops at the first of these characters outside brackets. */
static void skip_until(struct parser *p, const char *stops)
{
	for (int64_t depth = 0; has_token(p); take_token(p)) {
		char c = p->token.at[0];

		if (!depth && (is_one_of(c, stops) || is_one_of(c, ")]}")))
			return;
		depth += is_one_of(c, "([{") - is_one_of(c, ")]}");
	}
}

static void skip_statement(struct parser *p)
{
	skip_until(p, ";");
	expect_char(p, ';');
}

static void skip_block(struct parser *p)
{
	skip_until(p, "{");
	expect_char(p, '{');
	skip_until(p, "}");
	expect_char(p, '}');
}

/* The values identify their features, in `features.a = B` and in `features = { a: B }`. */
static void parse_features(struct parser *p, struct protobuf_features *to)
{
	for (int64_t depth = 0; has_token(p); take_token(p)) {
		if (!depth && is_one_of(p->token.at[0], ",;]"))
			return;
		depth += is_at(p, "{") - is_at(p, "}");
		if (is_at(p, "EXPLICIT"))
			to->presence = PRESENCE_EXPLICIT;
		else if (is_at(p, "IMPLICIT"))
			to->presence = PRESENCE_IMPLICIT;
		else if (is_at(p, "LEGACY_REQUIRED"))
			to->presence = PRESENCE_REQUIRED;
		else if (is_at(p, "PACKED"))
			to->repeated = REPEATED_PACKED;
		else if (is_at(p, "EXPANDED"))
			to->repeated = REPEATED_EXPANDED;
		else if (is_at(p, "LENGTH_PREFIXED"))
			to->message = MESSAGE_LENGTH_PREFIXED;
		else if (is_at(p, "DELIMITED"))
			to->message = MESSAGE_DELIMITED;
	}
}

/* NAME = NUMBER [OPTIONS], of a field or an enum value. */
static void parse_assignment(struct parser *p, struct protobuf_field *f)
{
	f->name = parse_word(p);
	expect_char(p, '=');
	f->number = parse_number(p);
	if (!accept_token(p, "["))
		return;
	do {
		if (accept_token(p, "features"))
			parse_features(p, &f->features);
		else if (accept_token(p, "packed") && accept_token(p, "="))
			f->features.repeated =
				is_at(p, "true") ? REPEATED_PACKED : REPEATED_EXPANDED;
		else if (accept_token(p, "json_name") && accept_token(p, "="))
			f->json_name = parse_string(p);
		skip_until(p, ",");
	} while (accept_token(p, ","));
	expect_char(p, ']');
}

static void parse_field_type(struct parser *p, struct protobuf_field *f,
			     char buffer[PROTOBUF_NAME_MAX + 2])
{
	struct str name = parse_dotted_name(p, buffer);

	for (int kind = 0; kind < KIND_COUNT; kind++)
		if (str_eq(name, str_of(protobuf_kinds[kind].keyword)))
			f->kind = kind;
	if (!f->kind)
		f->type_name = name;
}

/* As in protoc, map `a_b` declares a message ABEntry, which takes a message index. */
static void parse_map(struct parser *p, struct protobuf_type *t)
{
	struct protobuf_field key = { .name = STR("key"), .number = 1 };
	struct protobuf_field value = { .name = STR("value"), .number = 2 };
	struct protobuf_field f = { .repeated = true };
	char key_type[PROTOBUF_NAME_MAX + 2], value_type[PROTOBUF_NAME_MAX + 2];
	char buffer[PROTOBUF_NAME_MAX + sizeof("_Entry")];
	struct protobuf_type *entry;
	struct text name;

	parse_field_type(p, &key, key_type);
	expect_char(p, ',');
	parse_field_type(p, &value, value_type);
	expect_char(p, '>');
	parse_assignment(p, &f);
	text_init(&name, buffer, sizeof(buffer));
	text_printf(&name, "_%.*sEntry", (int)f.name.n, f.name.at);
	f.type_name = (struct str){ buffer, protobuf_to_camel_case(str_of(buffer), buffer) };
	if (!(entry = protobuf_add_type(p->b, t, f.type_name, false)))
		return;
	entry->is_map_entry = true;
	protobuf_add_field(p->b, entry, key);
	protobuf_add_field(p->b, entry, value);
	protobuf_add_field(p->b, t, f);
	expect_char(p, ';');
}

/* A group declares a message, and a field with the same name in lower case. */
static void parse_group(struct parser *p, struct protobuf_type *t, struct protobuf_field f)
{
	char lower[PROTOBUF_NAME_MAX];

	for (size_t i = 0; i < f.name.n; i++) {
		char c = f.name.at[i];

		lower[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
	}
	f.kind = KIND_GROUP;
	f.type_name = f.name;
	f.name.at = lower;
	protobuf_add_field(p->b, t, f);
	parse_body(p, protobuf_add_type(p->b, t, f.type_name, false));
}

static void parse_field(struct parser *p, struct protobuf_type *t, uint32_t oneof)
{
	struct protobuf_field f = { .oneof = oneof };
	char type_name[PROTOBUF_NAME_MAX + 2];

	if (accept_token(p, "optional"))
		f.features.presence = PRESENCE_EXPLICIT;
	else if (accept_token(p, "required"))
		f.features.presence = PRESENCE_REQUIRED;
	else
		f.repeated = accept_token(p, "repeated");
	parse_field_type(p, &f, type_name);
	if (str_eq(f.type_name, STR("map")) && accept_token(p, "<")) {
		parse_map(p, t);
		return;
	}
	parse_assignment(p, &f);
	if (str_eq(f.type_name, STR("group")) && is_at(p, "{")) {
		parse_group(p, t, f);
		return;
	}
	protobuf_add_field(p->b, t, f);
	expect_char(p, ';');
}

/* Skips empty statements.  At the end of the block, it takes the brace and returns false. */
static bool find_statement(struct parser *p)
{
	while (is_at(p, ";"))
		take_token(p);
	if (has_token(p) && !is_at(p, "}"))
		return true;
	expect_char(p, '}');
	return false;
}

static void parse_oneof(struct parser *p, struct protobuf_type *t)
{
	uint32_t oneof = (uint32_t)t->n_fields + 1;

	parse_word(p);
	expect_char(p, '{');
	while (find_statement(p)) {
		if (is_at(p, "option"))
			skip_statement(p);
		else
			parse_field(p, t, oneof);
	}
}

static void parse_enum(struct parser *p, struct protobuf_type *t)
{
	expect_char(p, '{');
	while (find_statement(p)) {
		struct protobuf_field value = { 0 };

		if (is_at(p, "option") || is_at(p, "reserved")) {
			skip_statement(p);
			continue;
		}
		parse_assignment(p, &value);
		protobuf_add_field(p->b, t, value);
		expect_char(p, ';');
	}
}

/* The declarations that both files and messages can hold. */
static bool accept_declaration(struct parser *p, struct protobuf_type *parent)
{
	struct parser start = *p;

	if (is_at(p, "export") || is_at(p, "local"))
		take_token(p);
	if (accept_token(p, "message"))
		parse_body(p, protobuf_add_type(p->b, parent, parse_word(p), false));
	else if (accept_token(p, "enum"))
		parse_enum(p, protobuf_add_type(p->b, parent, parse_word(p), true));
	else if (accept_token(p, "extend"))
		skip_block(p);
	else
		*p = start;
	return p->token.at != start.token.at;
}

static void parse_body(struct parser *p, struct protobuf_type *t)
{
	expect_char(p, '{');
	while (find_statement(p)) {
		if (accept_token(p, "option")) {
			/* A registry that prints a descriptor may write out its map entries. */
			if (accept_token(p, "map_entry") && accept_token(p, "="))
				t->is_map_entry = is_at(p, "true");
			skip_statement(p);
		} else if (is_at(p, "reserved") || is_at(p, "extensions")) {
			skip_statement(p);
		} else if (accept_token(p, "oneof")) {
			parse_oneof(p, t);
		} else if (!accept_declaration(p, t)) {
			parse_field(p, t, 0);
		}
	}
}

static void parse_syntax(struct parser *p)
{
	bool is_edition = accept_token(p, "edition");
	struct str name = { 0 };

	if (is_edition || accept_token(p, "syntax")) {
		expect_char(p, '=');
		name = parse_string(p);
	}
	if (is_edition && !str_eq(name, STR("2023")) && !str_eq(name, STR("2024")))
		protobuf_reject(p->b, "only editions 2023 and 2024 are supported");
	protobuf_set_syntax(p->b, is_edition ? STR("editions") : name);
}

/* The package statement may follow the types that it names, so this looks ahead. */
static void find_package(struct parser *p)
{
	struct parser start = *p;
	char name[PROTOBUF_NAME_MAX + 2];

	while (has_token(p) && !is_at(p, "package")) {
		skip_until(p, ";{");
		if (accept_token(p, "{"))
			skip_until(p, "}");
		take_token(p);
	}
	if (accept_token(p, "package"))
		p->b->file->package = protobuf_copy_name(p->b, parse_dotted_name(p, name));
	if (!p->b->err)
		*p = start;
}

static void parse_file(struct parser *p)
{
	parse_syntax(p);
	find_package(p);
	while (has_token(p)) {
		if (accept_token(p, "option")) {
			if (accept_token(p, "features"))
				parse_features(p, &p->b->file->features);
			skip_statement(p);
		} else if (is_at(p, "import") || is_at(p, "package") || is_at(p, ";")) {
			skip_statement(p);
		} else if (is_at(p, "service")) {
			skip_block(p);
		} else if (!accept_declaration(p, NULL)) {
			reject_token(p, "a declaration");
		}
	}
}

void protobuf_parse_text(struct protobuf_builder *b, struct str text, int rank)
{
	struct parser p = { b, .token = { text.at, 0 }, .rest = text };
	size_t line = 1;

	if (!(b->file = protobuf_alloc(b, sizeof(*b->file))) || !text.n)
		return;
	b->file->rank = rank;
	str_skip_prefix(&p.rest, STR("\xef\xbb\xbf"));
	take_token(&p);
	parse_file(&p);
	if (b->err != ERR_INVALID)
		return;
	for (const char *c = text.at; c < p.token.at; c++)
		line += *c == '\n';
	text_printf(b->why, " at line %zu", line);
}
