/* quotas.h - reports the usage of each client, for `weir quotas top`. */
#pragma once
#include "broker/api/api.h"

enum api_ret quotas_describe_usage(struct req *); /* for WeirControl */
