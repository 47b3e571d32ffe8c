/* member_text.h - texts and sorted sets of topic names that a group keeps on the heap. */
#pragma once
#include "common/base/base.h"

/* Frees the old text and stores a copy.  An empty text stays empty, and a null text null. */
void member_set_text(struct str *to, struct str from);
/* Frees the old names and stores sorted copies without duplicates. */
void member_set_names(struct str **v, int32_t *n, const struct str *from, int32_t n_from);
bool member_has_name(const struct str *v, int32_t n, struct str name);
void member_free_names(struct str **v, int32_t *n);
