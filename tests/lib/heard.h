/* heard.h - what the code under test writes to its log, from any thread, as one text. */
#pragma once
#include "common/base/log.h"

void log_set_level(enum log_level); /* of all areas */
/* Forgets what was heard and takes the lines from now on, without their time. */
void heard_begin(void);
/* Lines go to stderr again; the text stays. */
void heard_end(void);
/* Whole lines in the order in which they came.  To be read when no other thread logs. */
const char *heard(void);
int heard_lines(void);
