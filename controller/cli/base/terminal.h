/* terminal.h - keeps text that other people chose from controlling the terminal.
 *
 * stderr, and stdout if it is a terminal, are replaced by streams that escape as text_shown does,
 * so every printf is covered.  Only tabs and line feeds pass; text_of_user (out.h) escapes those
 * too.  Standard output to a pipe or a file is data, and stays unchanged. */
#pragma once
#include "common/base/base.h"

#include <stdio.h>

void terminal_install_filters(void); /* before the first output */
/* Writes one of our own control sequences to stdout or stderr, after the pending text. */
void terminal_write_control(FILE *, const char *sequence);
/* Returns a text that stdout prints as the escape character, for colours inside a line. */
const char *terminal_get_escape(void);
/* A progress line on stderr, which must be a terminal.  Each one replaces the last. */
void terminal_show_status(const char *fmt, ...) printf_like(1, 2);
void terminal_clear_status(void);
