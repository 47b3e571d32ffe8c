/* decoder.h - writes responses whose records are decoded with the schema registry.
 *
 * They are written one at a time, on a thread that does nothing else (JOB_DECODE).  So a hung
 * registry or a costly schema delays only other such responses. */
#pragma once
#include "broker/http/records_json.h"
#include "broker/http/request.h"
#include "common/env/http_client.h"

/* NULL and ERR_OK without schema.registry.url.  It sends nothing.  Free it after an error, too. */
must_check enum err decoder_open(struct env *, const struct registry_conf *,
				 http_client_create_fn *, struct decoder **, char *why, size_t cap);
void decoder_stop(struct decoder *); /* cancels lookups; NULL is fine */
void decoder_free(struct decoder *); /* when the loops have ended; NULL is fine */

/* Responds with the JSON that fill(request) writes in a job.  If the query has decode=true, it
 * first sets page->decoding. */
void decoder_reply(struct web_request *, struct str topic, struct records_json *page,
		   void (*fill)(void *request, struct writer *));
