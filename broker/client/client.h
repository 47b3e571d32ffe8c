/* client.h - one connection of a client or follower: its requests in order, replies in order.
 *
 *   frame -> QUEUED -> handler -> RUNNING -> req_done -> DONE -> reply, when all before it left
 *
 * A request starts when nothing before it is unanswered, or when it and all of those overlap.
 * Admission is by bytes: past connection.max.request.bytes or the shard's share of
 * queued.max.request.bytes, or with too much unsent output, the connection is not read.
 * Bad frames close their connection, with one line in the log.
 *
 * A connection whose requests all go to one other shard moves there (client_move.c), so that a
 * follower or a producer of one partition costs no mail between threads. */
#pragma once
#include "broker/client/req.h"
#include "broker/core/request/shard_affinity.h"
#include "broker/core/request/slow_log.h"

/* Those of one shard. */
struct clients {
	struct shard *shard;
	const struct api_table *table;
	struct list all;
	struct timer idle_timer;
	struct timer stall_timer;   /* stalled_producers.h */
	uint32_t stall_epochs;      /* at its last sweep */
	struct list paused;         /* clients that wait for request bytes of the shard */
	struct list paused_heavy;   /* the same, of clients that write faster than a disk */
	struct list authenticating; /* struct authn, oldest first */
	int32_t n_authenticating;
	struct list own; /* requests of nobody: req_own */
	struct list free_reqs;
	int32_t n_free;
	struct strmap usages; /* who uses how much: charge.h */
	int64_t charged_us;   /* until then the thread's time has been charged */
	int64_t bytes;        /* of request frames in flight */
	struct timer drain;   /* clients_drain is under way */
	int64_t drain_from_ms;
	void (*drained)(void *arg);
	void *drained_arg;
	struct slow_log *slow_log;
	int64_t started_ms; /* monotonic */
	bool is_stopping;
	struct timer image_wait; /* runs while requests wait for the first image */
	bool is_image_overdue;   /* it has run out: such requests close their connection */
};
struct measured_request { /* request_meter.h */
	struct slow_request record;
	enum request_class class;
	struct caller *caller; /* a reference; NULL: there is no request */
	int64_t arrived_us, responded_us;
};
/* From one to the next in this order, but a client that has moved is at home again. */
enum client_state {
	CLIENT_NEW, /* has greeted at most: metadata_hold.h */
	CLIENT_AT_HOME,
	CLIENT_MOVING, /* starts nothing more; goes to `move_to` when nothing is in flight */
	CLIENT_ENDING, /* is read no more, and closed when every request is answered */
	CLIENT_MUTE,   /* nor answered */
};
struct client {
	enum client_state state;
	struct list node, paused;
	struct client_ip *ip; /* client_limits.h; NULL: not counted */
	struct caller *caller;
	struct authn *authn;        /* NULL: the listener does not use SASL */
	struct client_label *label; /* NULL: no request has started yet */
	int64_t connected_ms;
	int32_t port; /* of its end of the connection */
	struct clients *home;
	struct conn *conn;
	int32_t listener;             /* index in broker_conf.listener */
	int64_t heard_ms;             /* its last frame */
	struct list started, waiting; /* struct req, oldest first */
	int64_t bytes;
	int64_t reserved_bytes; /* of the frame that is arriving; counted in home->bytes */
	int64_t heavy_until_ms; /* it writes faster than a disk; 0: it never did */
	int64_t n_pinned_files; /* by its output, until the kernel has all of it */
	bool is_pumping, is_paused;
	bool awaits_memory;         /* for a large frame */
	bool is_clogged;            /* too much output unsent */
	struct usage *usage;        /* charge.h; NULL: of nobody yet */
	struct timer throttle;      /* a quota is used up: until then it is not read */
	int64_t throttled_until_ms; /* 0: it is not held back */
	int64_t throttled_at_ms;    /* when that was last set */
	int64_t counted_until_ms;   /* that it is, in numbers */
	struct shard_affinity affinity;
	struct shard *move_to;      /* while MOVING */
	int32_t fetch_session_id;   /* the last that it used; 0: none */
	struct fetch_session *moving_session; /* that session, between two shards */
	struct list *share_sessions; /* those that it opened (api/share/sessions.h), or NULL */
	struct {                     /* stalled_producers.h */
		int64_t since_ms;
		uint32_t epochs;
		bool is_librdkafka, is_watched;
	} stall;
	struct { /* request_audit.c */
		int64_t routine_until_ms;
		uint32_t group_hash; /* of its last commit without a membership */
		int32_t n_repeats;   /* of such commits for that group */
		bool is_member;      /* of a classic group */
	} audit;
	struct measured_request unsent; /* its last response, until the kernel has all of it */
	/* Called once, when the connection is gone, whoever ended it; frees its argument. */
	void (*farewell)(struct client *, void *arg);
	void *farewell_arg;
};

struct clients *clients_new(struct shard *, const struct api_table *);
void clients_free(struct clients *);
/* peers->listen's accept: arg is the struct broker. */
void clients_accept(void *arg, struct env *, struct conn *);
/* Ends long polls and closes every connection at a moment when all it asked is answered: a client
 * with nothing in flight turns to another broker at once.  done: when none is left, or soon. */
void clients_drain(struct clients *, void (*done)(void *arg), void *arg);
/* Stops serving: closes every connection of this shard. */
void clients_stop(struct clients *);

void client_turn(struct client *, enum client_state);
void client_bind(struct client *); /* again, when its largest frame changes */
/* Reads it no more, and closes it when all that it has asked is answered, long polls at once. */
void client_end(struct client *);
/* Closes it once what was answered has left; the client is gone. */
void client_close(struct client *);
/* client_wire.c: header and body; ERR_OK also for versions that are answered with an error
 * (ApiVersions).  And what a handler has answered, encoded. */
must_check enum err client_read(struct req *);
void client_send(struct req *, struct writer *);
/* One line about a request that cannot be read; its connection is about to be closed. */
void client_tell_refused(const struct req *, enum err why);
/* Closes connections that asked nothing for connections.max.idle.ms (client_idle.c). */
void client_idle_start(struct clients *);
void client_idle_stop(struct clients *);
/* The request has partitions on `owner`.  Call it for all of its shards, or for none. */
void client_note_owner(struct req *, struct shard *owner);
/* Moves the client to client->move_to; nothing of it may be in flight. */
void client_move(struct client *);
/* Stops reading and starting its requests for so long.  Returns the time added to its pause. */
int64_t client_throttle(struct client *, int64_t ms);
void client_tell_throttled(struct req *, int64_t ms);
void client_resume(struct client *); /* what kept it waiting is over */
/* For client_move: the client has arrived at its new shard. */
void client_arrived(struct client *);
