/* md5.c - see md5.h. */
#include "common/crypto/md5.h"

#include <openssl/evp.h>

struct md5 *md5_begin(void)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();

	if (context && EVP_DigestInit_ex(context, EVP_md5(), NULL) == 1)
		return (struct md5 *)context;
	EVP_MD_CTX_free(context);
	return NULL;
}

void md5_add_bytes(struct md5 *m, struct str bytes)
{
	ASSERT(EVP_DigestUpdate((EVP_MD_CTX *)m, bytes.at, bytes.n) == 1);
}

void md5_finish(struct md5 *m, uint8_t out[MD5_BYTES])
{
	ASSERT(EVP_DigestFinal_ex((EVP_MD_CTX *)m, out, NULL) == 1);
	EVP_MD_CTX_free((EVP_MD_CTX *)m);
}
