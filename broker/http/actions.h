/* actions.h - the changes that the console can make with http.actions.enable.  Each requires the
 * same ACL as its command, and is recorded in the metadata log under the caller's name. */
#pragma once
#include "broker/http/request.h"

void action_elect(struct web_request *);     /* weir leaders elect TOPIC-PARTITION */
void action_balance(struct web_request *);   /* weir leaders balance */
void action_unfence(struct web_request *);   /* weir brokers unfence ID */
void action_configure(struct web_request *); /* weir configs set topics/NAME KEY=VALUE */
void action_create_topic(struct web_request *); /* weir topics create NAME */
