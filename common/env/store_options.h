/* store_options.h - the rows of the options remote.storage.*. */
#pragma once
#include "common/base/conf/conf.h"
#include "common/env/store_conf.h"

#define STORE_OPTION_ROWS 12
/* `at` is the offset of the struct store_conf in the options.  Returns how many. */
int store_options_get_rows(struct conf_row out[STORE_OPTION_ROWS], size_t at);
