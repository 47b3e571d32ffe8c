/* weir_storage.h - WeirStorage(10002), hidden; see weir_storage.c. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_weir_storage(struct req *);
