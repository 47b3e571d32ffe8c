/* quotas.h - DescribeClientQuotas(48) and AlterClientQuotas(49), and for `weir quotas top` who uses
 * how much. */
#pragma once
#include "broker/api/api.h"

enum api_ret quotas_describe_usage(struct req *); /* for WeirControl */
