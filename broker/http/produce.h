/* produce.h - /v1/actions/produce: writes the record in the request's body, with acks=all. */
#pragma once
#include "broker/http/request.h"

void action_produce(struct web_request *);
