/* store.h - an object store: S3 or a directory (common/store), or the simulator's.
 *
 * Calls block, so a broker makes them in JOB_UPLOAD and JOB_DOWNLOAD jobs.  Any number of threads
 * may call at once.  Keys are relative to the store's prefix.  A call retries transient failures a
 * few times; after an error `why` has the cause and the way out, and no secret.
 *
 * A put or a remove that failed may have taken effect, or may still do so for STORE_LATE_MS.
 * ERR_NOT_FOUND means only that the store confirmed the absence of this key: a missing bucket or
 * root directory is ERR_INVALID. */
#pragma once
#include "common/base/text.h"

#define STORE_KEY_BYTES 1024
#define STORE_WHY_BYTES 512
#define STORE_LATE_MS (15 * 60 * 1000) /* the life of an S3 signature */

/* The store may read it more than once, each time from the start. */
struct store_body {
	int64_t bytes;
	enum err (*read)(void *arg, void *to, size_t n, int64_t at); /* all n bytes, or an error */
	void *arg;
};

/* Receives each byte once, in order.  An error ends the call, which returns it. */
struct store_sink {
	enum err (*write)(void *arg, struct str bytes);
	void *arg;
};

struct store_range {
	int64_t at, bytes; /* bytes -1: to the end */
};

struct store_entry {
	struct str key; /* whole; that of a folder ends in '/' */
	int64_t bytes;
};
typedef enum err store_visit_fn(void *arg, const struct store_entry *);

struct store {
	const char *url; /* for messages */
	/* Set by a caller that cleans up after crashes: `list` also gives the keys of puts that
	 * have not finished and take up space, with bytes -1. */
	bool lists_unfinished;
	/* ERR_OK: the object is durable, and the store has confirmed its checksum and size.
	 * ERR_EXISTS: the key has other content, which stays. */
	enum err (*put)(struct store *, const char *key, const struct store_body *,
			struct text *why);
	/* ERR_CORRUPT: the object ends before the range does. */
	enum err (*get)(struct store *, const char *key, struct store_range, struct store_sink,
			struct text *why);
	enum err (*get_size)(struct store *, const char *key, int64_t *bytes, struct text *why);
	/* A missing key is no error. */
	enum err (*remove)(struct store *, const char *key, struct text *why);
	/* The objects and folders directly in `folder`, which is "" or ends in '/'; in any order.
	 * Brokers never list. */
	enum err (*list)(struct store *, const char *folder, store_visit_fn *, void *arg,
			 struct text *why);
	/* Does not block.  Running and later calls soon return ERR_CLOSED. */
	void (*cancel)(struct store *);
	void (*destroy)(struct store *); /* when no call is running */
};

struct store_body store_make_body(struct str *bytes); /* which must outlive it */
must_check enum err store_put_bytes(struct store *, const char *key, struct str bytes,
				    struct text *why);

struct store_bytes { /* the caller frees `at`, also after an error */
	char *at;
	size_t n;
};
/* A whole object.  ERR_LIMIT: it is larger than bytes_max. */
must_check enum err store_get_bytes(struct store *, const char *key, size_t bytes_max,
				    struct store_bytes *, struct text *why);
