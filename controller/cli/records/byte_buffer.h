/* byte_buffer.h - bytes that grow on the heap.  A zeroed buffer is empty. */
#pragma once
#include "common/base/text.h"

struct byte_buffer {
	char *at;
	size_t n, cap;
};

void byte_buffer_fini(struct byte_buffer *);
/* Returns the end of the bytes, with space for n more after it. */
char *byte_buffer_reserve(struct byte_buffer *, size_t n);
void byte_buffer_add(struct byte_buffer *, struct str);
void byte_buffer_add_number(struct byte_buffer *, int64_t);
void byte_buffer_add_base64(struct byte_buffer *, struct str);
/* Adds the text through text_json or text_shown. */
void byte_buffer_add_escaped(struct byte_buffer *, struct str,
			     void (*escape)(struct text *, struct str));
