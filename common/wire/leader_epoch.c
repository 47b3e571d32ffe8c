/* leader_epoch.c - see leader_epoch.h. */
#include "common/wire/leader_epoch.h"

int32_t leader_epoch_find(const struct epoch_entry *v, int32_t n, int64_t offset, int32_t otherwise)
{
	int32_t low = 0, high = n;

	while (low < high) {
		int32_t middle = low + (high - low) / 2;

		if (v[middle].start_offset <= offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 ? v[low - 1].epoch : otherwise;
}
