/* codec_checks.c - see codec_checks.h. */
#include "tests/unit/schema/codec_checks.h"

static struct str replace_all(char *text, size_t n, char from, char to)
{
	for (size_t i = 0; i < n; i++)
		if (text[i] == from)
			text[i] = to;
	return (struct str){ text, n };
}

static struct str fix_quotes(struct arena *mem, struct str s)
{
	return replace_all(arena_c_string(mem, s), s.n, '\'', '"');
}

static struct str run_codec(struct codec_case c, bool is_encoding, struct str input)
{
	static char output[1 << 16];
	char message[320];
	struct schema_source sources[2];
	struct arena texts, mem;
	struct text out, why;
	struct schema_call call = { .scratch = &mem, .out = &out, .why = &why };
	int n = 0;

	arena_init(&texts, SIZE_MAX);
	arena_init(&mem, c.memory_max ? c.memory_max : SIZE_MAX);
	input = fix_quotes(&texts, input);
	text_init(&out, output, sizeof(output));
	text_init(&why, message, sizeof(message));
	if (c.reference)
		sources[n++] = (struct schema_source){ STR("other.json"),
						       fix_quotes(&texts, str_of(c.reference)) };
	sources[n++] = (struct schema_source){ STR(""), fix_quotes(&texts, str_of(c.schema)) };
	if (c.codec->compile(&mem, sources, n, &call.schema, &why) ||
	    (is_encoding ? c.codec->encode : c.codec->decode)(&call, input)) {
		text_init(&out, output, sizeof(output));
		text_printf(&out, "error: %s", message);
	}
	arena_fini(&mem);
	arena_fini(&texts);
	return replace_all(output, out.n, '"', '\'');
}

struct str run_decode(struct codec_case c, struct str payload)
{
	return run_codec(c, false, payload);
}

struct str run_encode(struct codec_case c, const char *json)
{
	return run_codec(c, true, str_of(json));
}

const char *nest_text(int n, const char *opening, const char *middle, const char *closing)
{
	static char memory[1 << 14];
	struct text t;

	text_init(&t, memory, sizeof(memory));
	for (int i = -n; i <= n; i++)
		text_str(&t, str_of(i < 0 ? opening : i ? closing : middle));
	ASSERT(!t.cut);
	return memory;
}

void expect_error(struct str result, const char *part, const char *file, int line)
{
	if (!str_has_prefix(result, STR("error: ")) || !str_contains(result, str_of(part)))
		test_fail(file, line, "expected an error with \"%s\", got %.300s", part, result.at);
}
