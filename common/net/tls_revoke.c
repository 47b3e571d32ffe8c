/* tls_revoke.c - enforces certificate revocation lists.
 *
 * OpenSSL's own check refuses every peer whose CA has no list or an outdated one, which would turn
 * a late cron job into an outage.  Here a certificate is refused only if a list names it. */
#include "common/net/tls.h"

#include <openssl/err.h>

/* The signature tells apart two CAs of one name; the issuer of a chain's last link is unknown. */
static bool is_revoked_by(X509_CRL *crl, X509 *x, X509 *issuer)
{
	X509_REVOKED *entry;
	bool is_revoked;

	ERR_set_mark();
	is_revoked = X509_CRL_get0_by_cert(crl, &entry, x) == 1 &&
		     (!issuer || X509_CRL_verify(crl, X509_get0_pubkey(issuer)) == 1);
	ERR_pop_to_mark();
	return is_revoked;
}

X509 *tls_find_revoked(STACK_OF(X509_CRL) * crls, STACK_OF(X509) * chain)
{
	int n = sk_X509_num(chain);

	for (int i = 0; i < n; i++) {
		X509 *x = sk_X509_value(chain, i);
		X509 *issuer = i + 1 < n ? sk_X509_value(chain, i + 1) : NULL;

		for (int j = 0; j < sk_X509_CRL_num(crls); j++)
			if (is_revoked_by(sk_X509_CRL_value(crls, j), x, issuer))
				return x;
	}
	return NULL;
}
