/* bare.h - blocking sockets and files for the floors, which use nothing of a broker.  A failure
 * that is not the peer's end exits the program. */
#pragma once
#include "common/base/base.h"

no_return void bare_report_errno(const char *what);
int64_t bare_read_clock_us(void);
/* TCP on loopback, which is what brokers pay for, unlike a socketpair. */
void bare_connect_pair(int pair[2]);
bool bare_receive_all(int fd, void *to, size_t n); /* false: the peer is gone */
bool bare_send_all(int fd, const void *from, size_t n);
int bare_create_file(const char *dir, int number);
int64_t bare_write_at(int file, const void *from, size_t n, int64_t at); /* returns at + n */
