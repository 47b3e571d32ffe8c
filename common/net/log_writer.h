/* log_writer.h - a server's log lines are written by their own thread, because stderr may be a file
 * on a hung disk or a full pipe.
 *
 * A thread that logs waits briefly for its line, so normally the line is in the kernel before its
 * event has any effect, and survives a kill.  While stderr is slow no thread waits, and lines are
 * buffered.  Lines that do not fit are dropped, and a warning gives their number later. */
#pragma once
#include "common/base/base.h"

#define LOG_WRITER_BUFFER_BYTES (256 << 10)

/* Once, before other threads log.  exit() and a failed ASSERT flush the buffer. */
void log_writer_start(void);
/* For _exit().  False: stderr did not take the lines within two seconds. */
bool log_writer_flush(void);
