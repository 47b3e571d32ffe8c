/* certs.h - certificates for tests: an authority and what it signs, made anew each time. */
#pragma once
#include "common/base/base.h"

struct cert {
	char key[1024], text[4096]; /* PEM */
	void *x, *pkey;             /* OpenSSL's */
};
/* Signed by `by`, or by itself where that is NULL; the subject as in "/O=Acme/CN=alice", the hosts
 * as in "DNS:localhost,IP:127.0.0.1" or NULL.  Valid since a year ago until `hours` after. */
void cert_make(struct cert *, const char *subject, const char *hosts, int hours, struct cert *by);
void cert_free(struct cert *);
/* A file of all parts, in this order; replaced as a whole when it is there. */
void cert_write(const char *path, const char *const *parts, int n);
/* Each changes the certificate and has `by` sign it again: an extension as in OpenSSL's
 * configuration files; the beginning of its validity, in hours from now. */
void cert_extend(struct cert *, const char *name, const char *value, const struct cert *by);
void cert_begin_at(struct cert *, int hours, const struct cert *by);
/* A revocation list of `by` that names one certificate and is due in `hours`, as PEM. */
void cert_revoke(const struct cert *, const struct cert *by, int hours, char *out, size_t cap);
