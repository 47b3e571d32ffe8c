/* cert_authority.h - a private certificate authority (CA) and the certificates that it signs, for
 * the self-contained clusters of `weir local up --secure`.
 *
 * All text is PEM; private keys are PKCS#8, which Java reads, too. */
#pragma once
#include "common/base/arena.h"

struct cert_authority;
/* `name` is its CN, as `name` of cert_authority_sign is that of who gets the certificate. */
struct cert_authority *cert_authority_new(const char *name, int32_t days);
/* One that was made before, out of its PEM texts; NULL: they are no such thing. */
struct cert_authority *cert_authority_open(struct str cert, struct str key);
void cert_authority_free(struct cert_authority *);
struct str cert_authority_cert(const struct cert_authority *, struct arena *);
struct str cert_authority_key(const struct cert_authority *, struct arena *);
/* A new private key and its certificate, for this machine's loopback addresses; valid as long as
 * the authority's own. */
struct str cert_authority_sign(const struct cert_authority *, struct arena *, const char *name);
