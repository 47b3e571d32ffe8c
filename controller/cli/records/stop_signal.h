/* stop_signal.h - lets produce and consume finish their work on SIGINT, SIGTERM and SIGHUP.
 *
 * Blocking calls return EINTR at the signal, and every second after it.  A further signal after
 * that first second ends the process at once. */
#pragma once
#include "common/base/base.h"

/* Also ignores SIGPIPE, so that a closed pipe is an error of write(). */
void stop_signal_catch(void);
int stop_signal_get(void); /* 0: none has arrived */
bool stop_signal_is_overdue(void); /* it arrived more than a second ago */
/* Restores the default actions, then ends the process by `number` unless that is 0. */
void stop_signal_finish(int number);
