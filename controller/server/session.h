/* session.h - a connection: of a broker, of another controller, or of a tool.
 *
 * A session belongs to its node and ends in one place, session_end, whoever wants it to end. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/text.h"
#include "common/rpc/rpc.h"

struct node;
struct visitor;
struct link;
struct kafka_client;
struct session {                                 /* a connection */
	struct list in_node;
	struct node *node;
	struct rpc *rpc;
	struct conn *conn;                       /* the rpc's */
	struct kafka_client *kafka;              /* NULL: it has sent no Kafka request */
	bool handles_envelopes;                  /* it is a broker that does */
	struct link *link;                       /* of the broker that registered on it, or NULL */
	struct visitor *visitor;                 /* of the controller that said hello, or NULL */
	struct list audited;                     /* the calls in flight of session_audit.h */
	char address[80];                        /* of the peer, with its port */
	int64_t looked_end, looked_us;           /* the state that was read last; 0: none was */
};

/* Unbinds it from broker or controller, ends its connection, frees it. */
enum session_end {
	SESSION_GONE,            /* the connection has ended */
	SESSION_CLOSE,           /* now */
	SESSION_FINISH,          /* when what was answered has left */
};
void session_end(struct session *, enum session_end);
/* One connection, one role; false: why not, as a sentence. */
bool session_may_register(const struct session *, int32_t broker, struct text *why);

/* unclean_consent.c: notes that this session has read the metadata; tells whether an election
 * would lose records without the user's consent. */
void consent_note_read(struct session *);
bool consent_is_missing(struct session *, const Weir__ElectLeaders *);
