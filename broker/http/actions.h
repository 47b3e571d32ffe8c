/* actions.h - what the console may change, where http.actions.enable says so.  Each needs the right
 * that its command needs, and stands in the metadata log under the visitor's name. */
#pragma once
#include "broker/http/request.h"

void action_elect(struct web_request *);     /* weir leaders elect TOPIC-PARTITION */
void action_balance(struct web_request *);   /* weir leaders balance */
void action_unfence(struct web_request *);   /* weir brokers unfence ID */
void action_configure(struct web_request *); /* weir configs set topics/NAME KEY=VALUE */
