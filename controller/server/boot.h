/* boot.h - starts and stops a controller on a given env; shared by weir-controller and the
 * simulator. */
#pragma once
#include "controller/server/mlog/meta_dir.h"
#include "controller/server/options.h"

struct controller_boot {
	struct env *env;
	struct resolved *resolved;
	struct str cluster_id;           /* that the operator asks for; empty: any */
	struct node *node;
	struct meta_dir dir;
	struct secret_watch *secret_watch;
	struct listener *listener;
	struct controller_http *site;               /* NULL: no controller.http.listener */
	struct tls_context *tls, *http_tls; /* NULL: in the clear */
};

/* The files that the options name: can a controller start with them?  It leaves nothing behind. */
must_check enum err controller_check(struct env *, struct resolved *, char *why, size_t cap);
/* Opens directory and log, listens, joins the quorum.  Set node->failed before the loop runs.  On
 * failure `why` is one sentence, and controller_free is due all the same. */
must_check enum err controller_start(struct controller_boot *, struct env *, struct resolved *,
				     struct str cluster_id, char *why, size_t cap);
void controller_stop(struct controller_boot *); /* no listener, no connections */
void controller_free(struct controller_boot *); /* after the actor's loop has ended */
