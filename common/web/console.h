/* console.h - the web console, embedded in the program: /console and its assets. */
#pragma once
#include "common/web/http.h"

#define CONSOLE_PATHS                                                                              \
	"/console, /livez, /readyz, /metrics, /v1/cluster, /v1/partitions, /v1/events"

/* False: it is not one of these, and nothing was answered. */
bool console_answer(struct http_ask *);
