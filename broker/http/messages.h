/* messages.h - a look into one partition's log: its leader is asked, as a consumer would ask it. */
#pragma once
#include "broker/http/request.h"

void peek_epochs(struct visit *);   /* where it begins and ends, and where each leader began */
void peek_messages(struct visit *); /* records: from offset=, from time_ms=, or the last ones */
