/* order_file.c - see order_file.h. */
#include "broker/log/format/order_file.h"

#include <stdio.h>

#include "broker/log/format/checked_file.h"

#define ORDER_FILE "mirror-order"
#define ORDER_BYTES_MAX 16

enum err order_file_read(struct env *env, const char *dir, int32_t *order_epoch)
{
	struct str rest, line;
	int64_t epoch;
	char *text;
	enum err e = checked_file_read(env, dir, ORDER_FILE, ORDER_BYTES_MAX, &text, &rest.n);

	*order_epoch = 0;
	if (e)
		return e == ERR_NOT_FOUND ? ERR_OK : e == ERR_LIMIT ? ERR_CORRUPT : e;
	rest.at = text;
	if (small_file_line(&rest, &line) && !parse_i64(line, &epoch) && epoch > 0 &&
	    epoch <= INT32_MAX)
		*order_epoch = (int32_t)epoch;
	mem_free(text);
	return *order_epoch > 0 ? ERR_OK : ERR_CORRUPT;
}

enum err order_file_write(struct env *env, const char *dir, int32_t order_epoch)
{
	char text[ORDER_BYTES_MAX];

	snprintf(text, sizeof(text), "%d\n", order_epoch);
	return checked_file_write(env, dir, ORDER_FILE, text, strlen(text));
}

enum err order_file_compare(struct env *env, const char *dir, int32_t order_epoch)
{
	char text[ORDER_BYTES_MAX];

	snprintf(text, sizeof(text), "%d\n", order_epoch);
	return checked_file_compare(env, dir, ORDER_FILE, str_of(text));
}
