/* Records of Kafka's metadata log: whatever is taken, a controller can begin with.
 *
 * Each is a byte for its length, one for kind and version, and the message. */
#include "controller/cli/offline/kraft.h"

#define RECORDS_MAX 32
#define KIND_VOTERS 31

static bool take(struct kraft *k, uint8_t what, const uint8_t *message, size_t n)
{
	uint8_t value[3 + UINT8_MAX] = { 1, what % 32, what / 32 }, bytes[512];
	struct record r = { .key = STR("\0\0\0\6"), .value = { (char *)value, 3 + n } };
	struct batch_builder w;
	struct batch b;

	memcpy(value + 3, message, n);
	batch_builder_init(&w, bytes, sizeof(bytes));
	w.head.attributes = value[1] == KIND_VOTERS ? BATCH_CONTROL : 0;
	ASSERT(batch_builder_add(&w, &r));
	ASSERT(batch_view(&b, bytes, (int64_t)batch_builder_finish(&w)) == BATCH_OK);
	return !kraft_batch(k, &b, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct kraft k;
	bool ok = true;

	kraft_init(&k);
	for (int i = 0; ok && i < RECORDS_MAX && n >= 2; i++) {
		size_t length = size_min(data[0], n - 2);

		ok = take(&k, data[1], data + 2, length);
		data += 2 + length;
		n -= 2 + length;
	}
	if (ok && !kraft_settle(&k, STR("secret")))
		image_check(k.image);
	kraft_fini(&k);
	return 0;
}
