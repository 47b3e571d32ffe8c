/* properties.h - Java .properties as people save them: keys and values, in order.
 *
 * UTF-8 with or without a byte order mark, UTF-16 (Windows' "Unicode"), and the Latin-1 that the
 * format began with; lines that end in LF, CRLF or CR.  `#` and `!` comments, `=`, `:` or a blank
 * between key and value, a backslash at the end of a line to go on, \n \t \r \f \uXXXX. */
#pragma once
#include "common/base/base.h"

struct property {
	struct str key, value; /* UTF-8, without blanks around them; as long as the properties */
	int32_t line;          /* where it begins; the first is 1 */
	bool is_guessed;       /* its bytes are no UTF-8: read as Latin-1 */
};

struct properties;
struct properties *properties_new(struct str file);
void properties_free(struct properties *);
/* ERR_NOT_FOUND: none is left.  ERR_INVALID: why, a constant, says what is wrong with out->line. */
must_check enum err properties_next(struct properties *, struct property *out, const char **why);
