/* weir_trash.h - `weir trash` and `weir topics undelete` ask each broker for its own trash
 * (trash/trash.h), through WeirControl. */
#pragma once
#include "broker/api/api.h"
#include "cluster/trash.pb-c.h"

enum api_ret weir_trash_serve(struct req *, const Weir__TrashRequest *);
