/* re2_binding.cc - the only C++ in Weir: RE2 has no C interface. */
#include <re2/re2.h>

extern "C" {
#include "common/meta/re2_binding.h"
}

struct re2_regex {
	RE2 re;
};

struct re2_regex *re2_compile(const char *text, size_t n, struct re2_options from)
{
	RE2::Options options;

	options.set_log_errors(false);
	options.set_never_capture(true);
	options.set_max_mem(static_cast<int64_t>(from.memory_max));
	if (from.is_latin1)
		options.set_encoding(RE2::Options::EncodingLatin1);
	return new re2_regex{ { { text, n }, options } };
}

void re2_free(struct re2_regex *r)
{
	delete r;
}

const char *re2_get_error(const struct re2_regex *r)
{
	return r->re.ok() ? nullptr : r->re.error().c_str();
}

bool re2_is_too_large(const struct re2_regex *r)
{
	return r->re.error_code() == RE2::ErrorPatternTooLarge;
}

bool re2_matches_whole(const struct re2_regex *r, const char *text, size_t n)
{
	return RE2::FullMatch({ text, n }, r->re);
}
