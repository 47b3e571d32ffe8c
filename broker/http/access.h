/* access.h - the cluster's users, ACLs and quotas, as this broker's API handlers describe them. */
#pragma once
#include "broker/http/request.h"

void access_get_users(struct web_request *);  /* /v1/users */
void access_get_acls(struct web_request *);   /* /v1/acls */
void access_get_quotas(struct web_request *); /* /v1/quotas */
