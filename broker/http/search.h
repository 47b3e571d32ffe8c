/* search.h - /v1/search: the records in offset ranges of a topic that contain a text.
 *
 * One request is one fetch from each leader.  It reports how far it came in each range, and the
 * caller continues from there, so the broker keeps no state between requests. */
#pragma once
#include "broker/http/request.h"

void search_get(struct web_request *);
