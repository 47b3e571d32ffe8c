/* offset_reset.h - `weir groups reset-offsets` for the console.  Both routes take the same query:
 *
 *   group=G [topic=T [partition=N]] and one of to=earliest|latest, offset=N, time_ms=N, shift=N */
#pragma once
#include "broker/http/request.h"

void offset_reset_preview(struct web_request *); /* /v1/reset-preview */
void offset_reset_commit(struct web_request *);  /* /v1/actions/reset-offsets */
