/* tls.h - TLS below the connections, for the files of common/net; common/env/tls.h is what others
 * see.
 *
 *   tls_context.c   a context: options and files become an SSL_CTX, again whenever they change
 *   tls_store.c     keys and certificates out of PEM and PKCS12
 *   tls_renewal.c   whether a new certificate may replace the old one
 *   tls_says.c      what OpenSSL knows, as sentences and names
 *   tls.c           one connection: handshake, reading, sealing
 *   tls_fd.c        a socket without an event loop */
#pragma once
#include "common/env/tls.h"
#include "common/net/internal.h"
#include "common/net/principal.h"
#include "common/net/tls_fd.h"
#include <openssl/ssl.h>

/* ---- a context ------------------------------------------------------------------------------ */

struct tls_look { /* what is fixed while the files may change */
	struct principal_rules *rules;
	bool checks_host, in_kernel;
	int32_t client_auth;
};
/* A new connection of it, on any thread. */
SSL *tls_context_ssl(struct tls_context *);
const struct tls_look *tls_context_look(const struct tls_context *);
struct tls_context *tls_context_get(struct tls_context *);
void tls_context_put(struct tls_context *);

/* ---- keys and certificates ------------------------------------------------------------------ */

struct tls_keys {
	EVP_PKEY *key; /* NULL: none */
	X509 *own;
	STACK_OF(X509) *chain;   /* behind `own` */
	STACK_OF(X509) *trusted; /* NULL: those of the system */
};
must_check enum err tls_keys_load(const struct tls_conf *, struct tls_keys *, char *why,
				  size_t cap);
void tls_keys_fini(struct tls_keys *);

/* From one context to the next, made of the same options and of files that have changed.
 * ERR_INVALID: `why`, which was empty, says what others would miss. */
must_check enum err tls_renewal(const struct tls_conf *, SSL_CTX *was, SSL_CTX *is,
				struct text *why);

/* ---- words ---------------------------------------------------------------------------------- */

/* As Java writes it, which is what Kafka's rules and ACLs are made for. */
void tls_subject(X509 *, struct text *);
void tls_hosts(X509 *, struct text *); /* whom it is for: DNS names and addresses */
/* What is wrong with the certificate that was just looked at; host: whom we dialled, or NULL. */
void tls_verdict(X509_STORE_CTX *, const char *host, struct text *);
/* Why the last call on this thread failed otherwise. */
void tls_why(bool has_dialled, struct text *);
void tls_openssl_why(struct text *); /* OpenSSL's own words, and forgets them */

/* ---- a connection --------------------------------------------------------------------------- */

/* host: whom we dialled; NULL: we were called. */
struct tls *tls_new(struct tls_context *, const char *host);
SSL *tls_ssl(struct tls *);
/* Why it failed just now; NULL: it was closed without a word. */
const char *tls_refusal(struct tls *);
/* Where records go; BIO_set_data says what for.  For good. */
BIO_METHOD *tls_out_method(int (*write)(BIO *, const char *, int));
bool tls_has_begun(const struct tls *); /* the handshake */
/* Goes on with it.  ERR_OK and !*is_done: it waits for the socket. */
must_check enum err tls_shake(struct conn *, bool *is_done);
/* As readv; what came before an error is told first. */
ssize_t tls_readv(struct conn *, const struct iovec *, int n);
bool tls_has_more(const struct tls *); /* the kernel will not tell again of what is in hand */
/* Else the kernel does, and the socket is written to as if there were no TLS. */
bool tls_seals(const struct tls *);
void tls_push(struct conn *); /* the kernel encrypts, and the socket is full */
/* Takes all n bytes; tls_send has them leave. */
must_check enum err tls_seal(struct conn *, const uint8_t *, size_t n);
int64_t tls_unsent(const struct tls *);
must_check enum err tls_send(struct conn *); /* as far as the socket takes it, see c->blocked */
void tls_bye(struct conn *); /* the last word of a connection: once, behind all else */
/* Sealed at a time: with what records add it fills a buf of 256 KiB. */
enum { SEAL_BYTES = 240 << 10 };

/* conn.c, conn_write.c, dial.c, listener.c, stranger.c */
void conn_flush_soon(struct conn *); /* at the end of the turn */
bool conn_has_output(const struct conn *);
void conn_accept_tls(struct conn *, struct tls_context *);
struct str conn_peer_name(const struct conn *); /* tls.c */
bool conn_make_certificate_optional(struct conn *);
void dial_tls(struct conn *, struct tls_context *);
void listener_tls(struct listener *, struct tls_context *);
void stranger_tell_plain(const struct conn *); /* its head is no TLS: one line says why */
