/* json_write.h - a streaming JSON writer, for HTTP responses and the output of `weir`.
 *
 * `key` is NULL inside an array and at the top level.  The caller closes what it opens. */
#pragma once
#include "common/wire/writer.h"

#define JSON_DEPTH_MAX 16
struct json {
	struct writer *w; /* receives the text; NULL: standard output does */
	int depth;
	bool used[JSON_DEPTH_MAX]; /* this level has an item, so the next one needs a comma */
	char closing[JSON_DEPTH_MAX];
};
#define JSON_TYPE "application/json"

void json_open(struct json *, const char *key, char opening, char closing);
/* These two are inline because Jansson exports functions of the same names. */
static inline void json_object(struct json *j, const char *key) { json_open(j, key, '{', '}'); }
static inline void json_array(struct json *j, const char *key) { json_open(j, key, '[', ']'); }
void json_close(struct json *);
void json_str(struct json *, const char *key, struct str); /* a null str is written as null */
void json_i64(struct json *, const char *key, int64_t);
void json_f64(struct json *, const char *key, double);
void json_bool(struct json *, const char *key, bool);
void json_ids(struct json *, const char *key, const int32_t *, int32_t n);
