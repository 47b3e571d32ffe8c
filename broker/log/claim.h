/* claim.h - what is asked about a partition's directory before its log is opened; blocks. */
#pragma once
#include "common/env/env.h"

/* The checkpoints may still speak of an earlier log of this name: they say nothing about the one
 * that begins here, until a minute has passed (recovery_point.c). */
must_check enum err plog_void_point(struct env *, const char *dir);
must_check enum err plog_point_is_void(struct env *, const char *dir, bool *is_void);
/* Any byte of a batch (recover.c). */
must_check enum err plog_has_records(struct env *, const char *dir, bool *has_some);
