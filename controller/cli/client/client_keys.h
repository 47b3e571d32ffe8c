/* client_keys.h - finds the lines of a client's file that were meant to secure the connection, but
 * that weir does not read. */
#pragma once
#include "common/base/base.h"

/* Prints a warning for each such line, without its value. */
void client_keys_warn(const char *path, struct str file);
