/* mirror_list.h - /v1/mirrors: every mirror with its topics, lag and problems. */
#pragma once
#include "broker/http/request.h"

void mirror_list_get(struct web_request *);
