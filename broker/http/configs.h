/* configs.h - /v1/configs: the effective configs of a topic or broker, and where each value comes
 * from.  DescribeConfigs supplies them, so secrets never arrive here. */
#pragma once
#include "broker/http/request.h"

void configs_get(struct web_request *);
