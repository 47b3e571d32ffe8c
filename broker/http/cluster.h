/* cluster.h - the cluster as JSON (common/web/state.h), as far as the caller may describe it. */
#pragma once
#include "broker/http/request.h"

void cluster_answer(struct web_request *);
void cluster_answer_partitions(struct web_request *);
void cluster_answer_events(struct web_request *);
