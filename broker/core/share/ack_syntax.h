/* ack_syntax.h - the checks on a partition's acknowledgements that need no state. */
#pragma once
#include "broker/core/share/record_state.h"

/* Returns why the ranges are an INVALID_REQUEST, as static text, or NULL if they are well-formed,
 * ascending and disjoint. */
const char *ack_syntax_check(const struct ack_range *, int32_t n, bool is_renew_ack);
