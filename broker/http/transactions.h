/* transactions.h - /v1/transactions: the open transactions of all coordinators. */
#pragma once
#include "broker/http/request.h"

void transactions_get(struct web_request *);
