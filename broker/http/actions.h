/* actions.h - what the console may change, where http.actions.enable says so.  Each needs the right
 * that its command needs, and stands in the metadata log under the visitor's name. */
#pragma once
#include "broker/http/request.h"

void action_elect(struct visit *);     /* weir leaders elect TOPIC-PARTITION */
void action_balance(struct visit *);   /* weir leaders balance */
void action_unfence(struct visit *);   /* weir brokers unfence ID */
void action_configure(struct visit *); /* weir configs set topics/NAME KEY=VALUE */
