/* utf8.c - see utf8.h. */
#include "common/base/utf8.h"

#define REPLACEMENT 0xfffd /* for half of a surrogate pair */

static uint32_t unit(const char *at, bool is_big)
{
	const uint8_t *b = (const uint8_t *)at;

	return is_big ? (uint32_t)b[0] << 8 | b[1] : (uint32_t)b[1] << 8 | b[0];
}

bool utf16_is_pair(uint32_t high, uint32_t low)
{
	return high >> 10 == 0xd800 >> 10 && low >> 10 == 0xdc00 >> 10;
}

uint32_t utf16_pair(uint32_t high, uint32_t low)
{
	return 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff));
}

static char *from_utf16(struct str s, bool is_big, char *to)
{
	for (size_t i = 0; i + 2 <= s.n; i += 2) {
		uint32_t u = unit(s.at + i, is_big);
		uint32_t next = i + 4 <= s.n ? unit(s.at + i + 2, is_big) : 0;

		if (utf16_is_pair(u, next)) {
			u = utf16_pair(u, next);
			i += 2;
		}
		to = utf8_put(to, u);
	}
	return s.n % 2 ? utf8_put(to, REPLACEMENT) : to;
}

char *utf8_put(char *to, uint32_t u)
{
	if (u >> 11 == 0xd800 >> 11)
		u = REPLACEMENT;
	if (u < 0x80) {
		*to++ = (char)u;
		return to;
	}
	if (u < 0x800) {
		*to++ = (char)(0xc0 | u >> 6);
	} else {
		if (u < 0x10000) {
			*to++ = (char)(0xe0 | u >> 12);
		} else {
			*to++ = (char)(0xf0 | u >> 18);
			*to++ = (char)(0x80 | (u >> 12 & 0x3f));
		}
		*to++ = (char)(0x80 | (u >> 6 & 0x3f));
	}
	*to++ = (char)(0x80 | (u & 0x3f));
	return to;
}

size_t utf8_decode(const char *text, size_t n, uint32_t *code)
{
	static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
	const unsigned char *at = (const unsigned char *)text;
	size_t want = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;

	if (want == 0 || want > n || at[0] >= 0xf8)
		return 0;
	*code = want == 1 ? at[0] : at[0] & (0x7fu >> want);
	for (size_t i = 1; i < want; i++) {
		if ((at[i] & 0xc0) != 0x80)
			return 0;
		*code = *code << 6 | (at[i] & 0x3f);
	}
	if (*code < least[want] || *code > 0x10ffff || (*code >= 0xd800 && *code < 0xe000))
		return 0;
	return want;
}

/* The bytes between 0x80 and 0x9f, which Windows calls Latin-1, too (its code page 1252). */
static uint32_t from_latin1(uint8_t b)
{
	static const uint16_t windows[32] = { 0x20ac, 0x81,   0x201a, 0x0192, 0x201e, 0x2026,
					      0x2020, 0x2021, 0x02c6, 0x2030, 0x0160, 0x2039,
					      0x0152, 0x8d,   0x017d, 0x8f,   0x90,   0x2018,
					      0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
					      0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x9d,
					      0x017e, 0x0178 };

	return b >= 0x80 && b < 0xa0 ? windows[b - 0x80] : b;
}

/* Line by line, because an editor's comment and an appended line may differ. */
static char *from_bytes(struct str s, char *to)
{
	while (s.n) {
		size_t n = 0, good = 0, step;
		uint32_t code;

		while (n < s.n && s.at[n] != '\n' && s.at[n] != '\r')
			n++;
		while (good < n && (step = utf8_decode(s.at + good, n - good, &code)))
			good += step;
		if (good < n)
			*to++ = UTF8_GUESSED;
		for (size_t i = 0; i < n; i++)
			if (good < n)
				to = utf8_put(to, from_latin1((uint8_t)s.at[i]));
			else
				*to++ = s.at[i];
		if (n < s.n)
			*to++ = s.at[n++];
		s = (struct str){ s.at + n, s.n - n };
	}
	return to;
}

/* Without a mark, UTF-16 gives itself away by the zero in its first character, which is ASCII. */
size_t utf8_of_file(struct str file, char *to)
{
	const uint8_t *b = (const uint8_t *)file.at;
	bool is_big = file.n >= 2 && ((b[0] == 0xfe && b[1] == 0xff) || (!b[0] && b[1]));
	bool is_little = file.n >= 2 && ((b[0] == 0xff && b[1] == 0xfe) || (b[0] && !b[1]));
	const char *end = is_big || is_little ? from_utf16(file, is_big, to) : from_bytes(file, to);

	return (size_t)(end - to);
}
