/* storage.h - sizes and traffic of topics and brokers, from every broker's WeirStorage response.
 * Traffic is reported as counters: a rate is the difference between two responses. */
#pragma once
#include "broker/http/request.h"

void storage_get_topics(struct web_request *);  /* /v1/topics */
void storage_get_topic(struct web_request *);   /* /v1/topic */
void storage_get_brokers(struct web_request *); /* /v1/brokers */
