/* re2_binding.h - the part of the C++ library RE2 that topic_pattern.c needs, callable from C. */
#pragma once
#include <stddef.h>

struct re2_regex;
struct re2_options {
	size_t memory_max; /* for the program and the matcher's cache */
	bool is_latin1;    /* else UTF-8 */
};

/* Never returns NULL: re2_get_error tells whether the expression is valid. */
struct re2_regex *re2_compile(const char *text, size_t n, struct re2_options);
void re2_free(struct re2_regex *);
const char *re2_get_error(const struct re2_regex *); /* NULL: it is valid */
bool re2_is_too_large(const struct re2_regex *);
bool re2_matches_whole(const struct re2_regex *, const char *text, size_t n);
