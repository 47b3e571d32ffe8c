/* tls_export.h - hands the stores of a TLS context to a library that does its own handshakes.
 *
 * Only for a context without an env, whose stores are never replaced. */
#pragma once
#include "common/env/tls.h"

struct tls_export {
	/* PEM; NULL: there is none, or the system's CAs are trusted. */
	const char *key, *certificates, *trusted, *revocation_lists;
	const char *ciphers; /* those for TLS 1.2, in OpenSSL's syntax; NULL: the default */
	bool has_chain;      /* `certificates` has more than one */
	bool checks_host;
};
struct tls_export tls_export_context(struct tls_context *, struct arena *);

/* Corrects OpenSSL's verdict on one certificate of a peer (an X509_V_ code) to that of our own
 * handshakes, which trust an intermediate CA and know the revocation lists.  Any thread. */
int tls_export_verify(struct tls_context *, struct str der, int verdict);
