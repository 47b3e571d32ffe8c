/* delegation_tokens.h - Create, Renew, Expire and DescribeDelegationToken (38 to 41). */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_create_delegation(struct req *);
enum api_ret handle_renew_delegation(struct req *);
enum api_ret handle_expire_delegation(struct req *);
enum api_ret handle_describe_delegations(struct req *);
