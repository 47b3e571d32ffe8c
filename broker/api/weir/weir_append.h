/* weir_append.h - WeirAppend(10013), hidden; see weir_append.c. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_weir_append(struct req *);
