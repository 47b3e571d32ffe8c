/* letter_origin_fuzz.c - a key and then headers as NAME=VALUE, one on each line: an accepted dead
 * letter names a valid place. */
#include "common/base/text.h"
#include "common/meta/topic_names.h"
#include "controller/cli/records/letter_origin.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct topic_record_header headers[32] = { 0 };
	struct topic_record letter = { .headers = headers };
	struct str rest = { (const char *)bytes, n };
	struct letter_origin origin;

	str_cut(&rest, '\n', &letter.key);
	while (letter.n_headers < ARRAY_LEN(headers) &&
	       str_cut(&rest, '\n', &headers[letter.n_headers].value)) {
		struct topic_record_header *h = &headers[letter.n_headers++];

		str_cut(&h->value, '=', &h->key);
	}
	if (!letter_origin_parse(&letter, &origin))
		return 0;
	ASSERT(topic_name_ok(origin.topic) && origin.partition >= 0 && origin.offset >= 0);
	ASSERT(!origin.has_copy || str_null(origin.omitted));
	return 0;
}
