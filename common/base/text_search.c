#include "common/base/text_search.h"

#include "common/base/text.h"
#include "common/base/utf8.h"

#define UNIT_BYTES ((size_t)6) /* \u00fc */

enum form { ASCII_FOLDED, FOLDED, UNESCAPED };

/* libc's towlower needs a locale, which a container may lack.  No letter gets longer in UTF-8. */
static uint32_t fold_case(uint32_t c)
{
	/* Where `add` is 1, capital and small letters alternate. */
	static const struct {
		uint16_t first, last;
		int16_t add;
	} capitals[] = {
		{ 'A', 'Z', 32 },
		{ 0xc0, 0xd6, 32 },
		{ 0xd8, 0xde, 32 },
		{ 0x100, 0x12e, 1 },
		{ 0x130, 0x130, 'i' - 0x130 },
		{ 0x132, 0x136, 1 },
		{ 0x139, 0x147, 1 },
		{ 0x14a, 0x176, 1 },
		{ 0x178, 0x178, 0xff - 0x178 },
		{ 0x179, 0x17d, 1 },
		{ 0x1a0, 0x1a4, 1 },
		{ 0x1af, 0x1af, 1 },
		{ 0x1f8, 0x21e, 1 },
		{ 0x386, 0x386, 38 },
		{ 0x388, 0x38a, 37 },
		{ 0x38c, 0x38c, 64 },
		{ 0x38e, 0x38f, 63 },
		{ 0x391, 0x3ab, 32 },
		{ 0x3c2, 0x3c2, 1 },
		{ 0x400, 0x40f, 80 },
		{ 0x410, 0x42f, 32 },
		{ 0x48a, 0x4be, 1 },
		{ 0x4d0, 0x52e, 1 },
		{ 0x1e00, 0x1e94, 1 },
		{ 0x1ea0, 0x1efe, 1 },
	};

	for (size_t i = 0; i < ARRAY_LEN(capitals) && c >= capitals[i].first; i++)
		if (c <= capitals[i].last &&
		    (capitals[i].add != 1 || (c - capitals[i].first) % 2 == 0))
			return (uint32_t)((int32_t)c + capitals[i].add);
	return c;
}

static char fold_ascii(char c)
{
	return (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
}

static bool read_utf16_unit(const char *at, size_t n, uint32_t *unit)
{
	static const char digits[] = "0123456789abcdef";

	if (n < UNIT_BYTES || at[0] != '\\' || at[1] != 'u')
		return false;
	*unit = 0;
	for (size_t i = 2; i < UNIT_BYTES; i++) {
		const char *digit = memchr(digits, fold_ascii(at[i]), sizeof(digits) - 1);

		if (!digit)
			return false;
		*unit = *unit << 4 | (uint32_t)(digit - digits);
	}
	return true;
}

/* Returns the length of the escape at this backslash, or 0 if it begins none. */
static size_t read_escape(const char *at, size_t n, uint32_t *c)
{
	static const char names[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
	const char *name = n > 1 ? memchr(names, at[1], sizeof(names) - 1) : NULL;
	uint32_t low;

	if (name) {
		*c = (uint8_t)meanings[name - names];
		return 2;
	}
	if (!read_utf16_unit(at, n, c))
		return 0;
	if (!read_utf16_unit(at + UNIT_BYTES, n - UNIT_BYTES, &low) || !utf16_is_pair(*c, low))
		return UNIT_BYTES;
	*c = utf16_pair(*c, low);
	return 2 * UNIT_BYTES;
}

/* Returns the length of the result, at most s.n. */
static size_t normalize_text(char *to, struct str s, enum form form)
{
	char *end = to;

	for (size_t i = 0; i < s.n;) {
		uint32_t c = 0;
		size_t n = 0;

		if (form == UNESCAPED && s.at[i] == '\\')
			n = read_escape(s.at + i, s.n - i, &c);
		else if (form != ASCII_FOLDED && (s.at[i] & 0x80))
			n = utf8_decode(s.at + i, s.n - i, &c);
		if (n > 0)
			end = utf8_put(end, fold_case(c));
		else
			*end++ = fold_ascii(s.at[i]);
		i += size_max(n, 1);
	}
	return (size_t)(end - to);
}

static bool find_in_form(const struct text_search *s, struct str bytes, enum form form)
{
	char *copy = s->buffer + s->n_folded;

	return memmem(copy, normalize_text(copy, bytes, form), s->buffer, s->n_folded) != NULL;
}

bool text_search_matches(struct text_search *s, struct str bytes)
{
	if (s->text.n == 0 || bytes.n == 0)
		return s->text.n == 0;
	if (s->text.n + bytes.n > s->cap) {
		s->cap = s->text.n + bytes.n;
		s->buffer = mem_grow(s->buffer, s->cap);
	}
	if (s->n_folded == 0) {
		/* Such bytes may be a part of a character, which folding would change. */
		s->is_binary = !str_is_utf8(s->text);
		s->n_folded =
			normalize_text(s->buffer, s->text, s->is_binary ? ASCII_FOLDED : FOLDED);
	}
	if (s->is_binary)
		return find_in_form(s, bytes, ASCII_FOLDED);
	return find_in_form(s, bytes, FOLDED) ||
	       (memchr(bytes.at, '\\', bytes.n) && find_in_form(s, bytes, UNESCAPED));
}

void text_search_fini(struct text_search *s)
{
	mem_free(s->buffer);
}
