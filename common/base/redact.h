/* redact.h - keeps values that a config provider returned out of log lines, errors and listings.
 *
 * Messages about options quote their values in many places.  Instead of teaching each of them, the
 * few exits (the log, a fatal error, a listing) put the placeholder back.  The table belongs to the
 * process, like the log; it only grows, and any thread may use it. */
#pragma once
#include "common/base/base.h"

struct text;

/* Registers the resolved value of an option, or a part of it, and the text to show instead. */
void redact_add(struct str option, struct str value, struct str shown);
bool redact_is_needed(void);
/* Appends the message, with registered values replaced. */
void redact_text(struct text *out, struct str message);
/* Returns the option's value as it was written.  The alias may be NULL. */
struct str redact_option(const char *name, const char *alias, struct str value);
