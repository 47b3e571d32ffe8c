/* epoch_list.h - a replica's leader epochs: its cache, or else the last one of an empty copy. */
#pragma once
#include "common/wire/leader_epoch.h"

struct partition;

struct epoch_list {
	const struct epoch_entry *v; /* valid until the log or its epochs change */
	int32_t n;
};
struct epoch_list epoch_list_get(const struct partition *);
int32_t epoch_list_get_last(const struct partition *); /* or EPOCH_NONE */
