#include "broker/log/format/position_file.h"

#include "tests/lib/test.h"

TEST(a_position_is_read_back_and_any_damage_is_noticed)
{
	const struct position_file p = { 1, -1, 1000100, 1003, (int64_t)1 << 52, 7, 4000 };
	uint8_t bytes[POSITION_FILE_BYTES];
	struct position_file got;

	position_file_encode(&p, bytes);
	EXPECT(position_file_decode(bytes, sizeof(bytes), &got));
	EXPECT_MEM(&got, &p, sizeof(p));
	for (size_t n = 0; n < sizeof(bytes); n++)
		EXPECT(!position_file_decode(bytes, n, &got));
	for (size_t bit = 0; bit < 8 * sizeof(bytes); bit++) {
		bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
		EXPECT(!position_file_decode(bytes, sizeof(bytes), &got));
		bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
	}
}
