/* md5.h - MD5 of a stream: the only checksum that all S3 servers verify.  Not for security. */
#pragma once
#include "common/base/base.h"

#define MD5_BYTES 16

struct md5;
struct md5 *md5_begin(void); /* NULL: OpenSSL is configured without MD5 */
void md5_add_bytes(struct md5 *, struct str);
void md5_finish(struct md5 *, uint8_t out[MD5_BYTES]); /* and frees it */
