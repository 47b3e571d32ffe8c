/* http.h - a minimal HTTP server: one response for each connection, which then closes.
 *
 *   http_open -> asked(arg, ask) -> http_say, http_reply or http_reply_long, at once or later
 *
 * asked() runs on whichever of the process's actors got the connection, and the reply there, too.
 * Who may know what is the answerer's to say. */
#pragma once
#include "common/env/env.h"
#include "common/web/job_text.h"
#include "common/web/request.h"

struct http;
struct http_ask {
	struct env *env; /* the actor's */
	struct http_request request;
	struct str content; /* the request's body, in mem */
	struct conn *conn; /* NULL: he has gone; never within asked() */
	bool is_local;     /* he has come to a loopback address */
	struct arena mem;  /* the answerer's, until release */
	/* release: the answer is made, or the process ends and it will not be; may be NULL. */
	void *work;
	void (*release)(struct http_ask *);
	int status; /* of the response, for release; 0: there is none */
	/* the port's */
	enum { HTTP_READING, HTTP_WORKING, HTTP_IN_LINE, HTTP_SENDING } state;
	bool needs_certificate;
	struct http *http;
	struct list node;
	struct timer patience, more;
	struct job job;
	void (*fill)(void *arg, struct writer *);
	void *fill_arg;
	const char *type;
	struct job_text body;
	char *received; /* content.at; NULL until the head is whole */
	size_t n, n_sent;
	char head[HTTP_HEAD_BYTES_MAX];
};

/* NULL and ERR_OK: the address has no port, or the seam only frames.  `why` is one sentence that
 * begins with the option's name. */
must_check enum err http_open(struct env *, int n_actors, const struct peer_addr *,
			      const char *option, void (*asked)(void *arg, struct http_ask *),
			      void *arg, struct http **, char *why, size_t cap);
/* Right after http_open.  Where the context requires a client certificate, a request without one
 * reaches asked() only for /livez and /readyz. */
void http_secure(struct http *, struct tls_context *);
void http_close(struct http *); /* where it was opened: takes no more callers; NULL is fine */
void http_free(struct http *);  /* when the loops have ended; NULL is fine */

/* With each of these the ask is no longer the caller's. */
void http_say(struct http_ask *, int code, const char *fmt, ...) printf_like(3, 4); /* one line */
/* Says 400 if one of these parameters, a list that ends in NULL, is no number; else false. */
bool http_refuses_numbers(struct http_ask *, const char *const *names);
void http_reply(struct http_ask *, const char *type, struct writer *); /* ends the writer */
void http_reply_text(struct http_ask *, const char *type, struct job_text); /* takes the text */
/* What would hold the loop up: fill() runs in a job, one at a time for each actor, and may read
 * only what does not change.  It does not run when too many wait, or he has gone. */
void http_reply_long(struct http_ask *, const char *type, void (*fill)(void *arg, struct writer *),
		     void *arg);
