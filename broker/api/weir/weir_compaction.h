/* weir_compaction.h - WeirCompaction(10001), hidden; see weir_compaction.c. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_weir_compaction(struct req *);
