/* jsonw.h - JSON into a writer, as it is made.  key NULL: in an array, or at the top. */
#pragma once
#include "common/wire/writer.h"

#define JSONW_DEPTH_MAX 8
struct jsonw {
	struct writer *w;
	int depth;
	bool used[JSONW_DEPTH_MAX]; /* something stands at this depth already */
	char closing[JSONW_DEPTH_MAX];
};
#define JSONW_TYPE "application/json"

void jsonw_object(struct jsonw *, const char *key);
void jsonw_array(struct jsonw *, const char *key);
void jsonw_close(struct jsonw *);
void jsonw_str(struct jsonw *, const char *key, struct str); /* null: null */
void jsonw_i64(struct jsonw *, const char *key, int64_t);
void jsonw_bool(struct jsonw *, const char *key, bool);
void jsonw_ids(struct jsonw *, const char *key, const int32_t *, int32_t n);
