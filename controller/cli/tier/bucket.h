/* bucket.h - the store that a `weir tier` command reads, and its parallel requests.
 *
 * A missing or damaged object is a finding.  Any other error says nothing about the objects: it
 * becomes `failure` and ends all requests. */
#pragma once
#include "common/tier/download.h"
#include "controller/cli/client/view.h"

#include <pthread.h>

#define BUCKET_THREADS 16

struct bucket {
	struct cli *cli;
	struct store *store;
	const char *_Atomic failure;
	pthread_mutex_t lock; /* for mem */
	struct arena mem;
};

/* --store is given, and no flag names a cluster. */
bool bucket_is_standalone(const struct cli *);
/* Opens the store that the flags name, or else the view's.  Returns an exit code; bucket_close is
 * needed whatever it is. */
must_check int bucket_open(struct bucket *, struct cli *, const struct view *);
void bucket_close(struct bucket *);
must_check int bucket_report_failure(struct bucket *); /* an exit code; CLI_OK: there is none */

/* Calls `work` for each element of an array, on several threads, until the store fails. */
typedef void bucket_work_fn(struct bucket *, void *element);
void bucket_run_each(struct bucket *, bucket_work_fn *work, void *array, int n,
		     size_t element_bytes);

/* These may be called from `work`.  Their results last until bucket_close. */
void *bucket_alloc(struct bucket *, size_t bytes);
void *bucket_grow_array(struct bucket *, void *array, int n, size_t element_bytes);
const char *bucket_printf(struct bucket *, const char *fmt, ...) printf_like(2, 3);
/* Takes the result of a request.  Returns the text of its error, or NULL. */
const char *bucket_note_result(struct bucket *, enum err, const struct text *why);

#define BUCKET_PUSH(bucket, array, n, element)                                                     \
	do {                                                                                       \
		(array) = bucket_grow_array(bucket, array, n, sizeof(*(array)));                   \
		(array)[(n)++] = (element);                                                        \
	} while (0)
/* An empty text for a request's error, which lasts until the end of the block. */
#define BUCKET_WHY ((struct text){ .at = (char[STORE_WHY_BYTES]){ 0 }, .cap = STORE_WHY_BYTES })
