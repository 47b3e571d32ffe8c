/* position_file_fuzz.c - arbitrary bytes as a saved metadata position: they are refused, or encode
 * to themselves; and any numbers survive encoding. */
#include "broker/log/format/position_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	uint8_t encoded[POSITION_FILE_BYTES];
	struct position_file p = { 0 }, decoded;

	if (position_file_decode(bytes, n, &p)) {
		position_file_encode(&p, encoded);
		ASSERT(memcmp(encoded, bytes, sizeof(encoded)) == 0);
	}
	if (n < sizeof(p))
		return 0;
	memcpy(&p, bytes, sizeof(p));
	position_file_encode(&p, encoded);
	ASSERT(position_file_decode(encoded, sizeof(encoded), &decoded));
	ASSERT(memcmp(&p, &decoded, sizeof(p)) == 0);
	return 0;
}
