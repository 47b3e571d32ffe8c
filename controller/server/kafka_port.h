/* kafka_port.h - what Kafka's tools ask of a controller with --bootstrap-controller. */
#pragma once
#include "controller/server/node.h"

/* A request without its size; false: nothing for this port. */
bool kafka_port_take(struct session *, struct str frame);
void kafka_port_take_response(struct session *broker, const Weir__EnvelopeResponse *);
void kafka_port_end(struct session *); /* for every session that ends */
/* rpc_describe.c: quorum_describe, and the brokers if this one is active; in the scratch arena. */
void rpc_describe_quorum(struct node *, Weir__Response *);
void rpc_describe_controller(struct node *, Weir__Response *); /* its ControllerState; there, too */
/* A part of the committed log, likewise. */
void rpc_describe_log(struct node *, const Weir__ReadLog *, Weir__Response *);
