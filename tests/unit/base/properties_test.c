#include "common/base/conf/properties.h"

#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/lib/test.h"

#define FILE_MAX 8192

/* The whole file as "key=value;", or what is wrong and where. */
static struct str read_all(struct str file, char *to, size_t cap)
{
	struct properties *p = properties_new(file);
	struct property one;
	const char *why;
	struct text t;
	enum err e;

	text_init(&t, to, cap);
	while (!(e = properties_next(p, &one, &why)))
		text_printf(&t, "%.*s=%.*s;", (int)one.key.n, one.key.at, (int)one.value.n,
			    one.value.at);
	if (e != ERR_NOT_FOUND)
		text_printf(&t, "line %d: %s", one.line, why);
	properties_free(p);
	EXPECT(!t.cut);
	return (struct str){ t.at, t.n };
}

#define READS(literal, want)                                                                       \
	do {                                                                                       \
		char text_[FILE_MAX];                                                              \
		EXPECT_STR(read_all(STR(literal), text_, sizeof(text_)), want);                    \
	} while (0)

TEST(the_forms_of_java)
{
	READS("a=1\nb:2\nc 3\n d\t=\t4 \ne\nf=\n", "a=1;b=2;c=3;d=4;e=;f=;");
	READS("# x\\\n! y\n\n  # z\na=\\\n  1,\\\n  # 2\n", "a=1,# 2;");
	READS("a\\=b\\ c=x\\ty\\u00e9\\q\\\\\n", "a=b c=x\ty\xc3\xa9q\\;");
	READS("a=\\ud83d\\ude00 \\ud83d\\u0041\n", "a=\xf0\x9f\x98\x80 \xef\xbf\xbd"
						   "A;");
	READS("a=b\\ ", "a=b;");
	READS("a=b\\", "a=b;");
	READS("", "");
}

TEST(what_no_text_holds_is_named_with_its_line)
{
	READS("a=1\nb=\\u12\n", "a=1;line 2: \\u must be followed by four hexadecimal digits");
	READS("\n\na=\\u0000x", "line 3: \\u0000 is not allowed");
	READS("a=1\rb=x\0y\n",
	      "a=1;line 2: a zero byte: this is not a text file; save it as UTF-8");
}

TEST(what_nobody_sees_does_not_count)
{
	READS("\xef\xbb\xbf"
	      "a=1\n\xef\xbb\xbf"
	      "b=2\n",
	      "a=1;b=2;");
	READS("a=\xc2\xa0"
	      "1\xc2\xa0\xe2\x80\x8b\n\xc2\xa0"
	      "b=x\xc2\xa0y",
	      "a=1;b=x\xc2\xa0y;");
}

/* An appended line, an editor's comment: each line is what it is. */
TEST(one_file_may_hold_two_encodings)
{
	READS("a=Z\xfcrich\nb=Z\xc3\xbcrich\nc=\x80 5 \x96 6\n",
	      "a=Z\xc3\xbcrich;b=Z\xc3\xbcrich;c=\xe2\x82\xac 5 \xe2\x80\x93 6;");
}

/* ---- the same options, however they were saved ----------------------------------------------- */

enum saved { UTF8, UTF8_MARK, LATIN1, LITTLE, LITTLE_MARK, BIG, BIG_MARK, N_SAVED };

struct drawn { /* what a file says, in characters: those of Latin-1 that are letters */
	uint8_t at[FILE_MAX / 4];
	size_t n;
};

static void put(struct drawn *d, const char *z)
{
	while (*z)
		d->at[d->n++] = (uint8_t)*z++;
}

static void draw_word(struct drawn *d, struct prng *r)
{
	static const char letters[] = "abcXYZ019./:-_#!\\\\";

	for (uint64_t n = 1 + prng_below(r, 12); n; n--)
		if (prng_below(r, 5) == 0)
			d->at[d->n++] = (uint8_t)(0xc0 + prng_below(r, 0x40));
		else
			d->at[d->n++] = (uint8_t)letters[prng_below(r, sizeof(letters) - 3)];
}

static void draw(struct drawn *d, struct prng *r)
{
	static const char *const signs[] = { "=", " = ", ":", " " };

	d->n = 0;
	for (uint64_t lines = 1 + prng_below(r, 9); lines; lines--) {
		if (prng_below(r, 4) == 0)
			put(d, "# ");
		put(d, "key");
		put(d, signs[prng_below(r, ARRAY_LEN(signs))]);
		draw_word(d, r);
		if (prng_below(r, 4) == 0)
			put(d, ",\\\n  ");
		draw_word(d, r);
		put(d, "\n");
	}
}

static size_t save_one(uint8_t *to, uint32_t c, enum saved how)
{
	if (how == LATIN1 || (c < 0x80 && how <= UTF8_MARK)) {
		to[0] = (uint8_t)c;
		return 1;
	}
	if (how <= UTF8_MARK) {
		to[0] = (uint8_t)(0xc0 | c >> 6);
		to[1] = (uint8_t)(0x80 | (c & 0x3f));
		return 2;
	}
	to[how < BIG] = (uint8_t)(c >> 8);
	to[how >= BIG] = (uint8_t)c;
	return 2;
}

static struct str save(const struct drawn *d, enum saved how, const char *end, uint8_t *to)
{
	size_t n = 0;

	if (how == UTF8_MARK) {
		memcpy(to, "\xef\xbb\xbf", 3);
		n = 3;
	} else if (how == LITTLE_MARK || how == BIG_MARK) {
		n = save_one(to, 0xfeff, how);
	}
	for (size_t i = 0; i < d->n; i++)
		if (d->at[i] != '\n')
			n += save_one(to + n, d->at[i], how);
		else
			for (const char *e = end; *e; e++)
				n += save_one(to + n, (uint8_t)*e, how);
	return (struct str){ (const char *)to, n };
}

TEST(a_file_says_the_same_in_any_encoding_and_with_any_line_ends)
{
	static const char *const ends[] = { "\n", "\r\n", "\r" };
	static char want[FILE_MAX], got[FILE_MAX];
	static uint8_t file[FILE_MAX];
	static struct drawn d;

	for (uint64_t seed = 1; seed <= 500; seed++) {
		struct prng r;
		struct str first, again;

		prng_seed(&r, seed);
		draw(&d, &r);
		first = read_all(save(&d, UTF8, "\n", file), want, sizeof(want));
		for (enum saved how = 0; how < N_SAVED; how++)
			for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
				again = read_all(save(&d, how, ends[i], file), got, sizeof(got));
				if (!str_eq(first, again))
					FAIL("seed %d, saved %d, end %zu:\n%s\n%s", (int)seed,
					     (int)how, i, want, got);
			}
	}
}
