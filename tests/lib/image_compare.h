/* image_compare.h - compares two metadata images, for tests and the simulator. */
#pragma once
#include "common/meta/image.h"

bool image_equal(const struct image *, const struct image *); /* the state; not the offset */
bool acls_equal(const struct meta_rows *, const struct meta_rows *);
bool log_cuts_equal(const struct log_cuts *, const struct log_cuts *);
/* Asserts what must hold between a state and the one after one more record: partition epochs grow
 * by one with each change, leader epochs never shrink, broker epochs grow, topic ids stay. */
void image_check_step(const struct image *before, const struct image *after);
