/* curl_setup.c - see curl_setup.h. */
#include "common/net/curl_setup.h"

#include "common/base/version.h"
#include "common/net/tls.h"

static size_t count_bytes(const char *at, size_t size, size_t n, void *arg)
{
	struct curl_transfer *t = arg;

	(void)at;
	t->received_bytes += size * n;
	return t->received_bytes > t->bytes_max ? 0 : size * n;
}

size_t curl_setup_append_body(const char *at, size_t size, size_t n, void *arg)
{
	struct curl_transfer *t = arg;
	size_t bytes = count_bytes(at, size, n, t);

	t->body = mem_grow(t->body, t->body_bytes + bytes + 1);
	memcpy(t->body + t->body_bytes, at, bytes);
	t->body_bytes += bytes;
	return bytes;
}

static int verify_server(X509_STORE_CTX *at, void *trust)
{
	X509 *revoked;

	if (X509_verify_cert(at) != 1)
		return 0;
	if (!(revoked = tls_context_find_revoked(trust, X509_STORE_CTX_get0_chain(at))))
		return 1;
	X509_free(revoked);
	X509_STORE_CTX_set_error(at, X509_V_ERR_CERT_REVOKED);
	return 0;
}

static bool copy_certificate(SSL_CTX *to, SSL *from)
{
	X509 *own = SSL_get_certificate(from);
	STACK_OF(X509) *chain = NULL;

	return !own || (SSL_get0_chain_certs(from, (void *)&chain) &&
			SSL_CTX_use_cert_and_key(to, own, SSL_get_privatekey(from), chain, 1) == 1);
}

/* The context's store has the truststore as it was last read, in any format that Weir reads. */
static CURLcode set_up_tls(CURL *curl, void *ssl_ctx, void *arg)
{
	const struct curl_transfer *t = arg;
	SSL *ssl = tls_context_ssl(t->trust);
	X509_STORE *store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl));
	bool is_set = SSL_CTX_set1_verify_cert_store(ssl_ctx, store) &&
		      (!t->presents_certificate || copy_certificate(ssl_ctx, ssl));

	(void)curl;
	SSL_free(ssl);
	SSL_CTX_set_cert_verify_callback(ssl_ctx, verify_server, t->trust);
	return is_set ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
}

/* QUICK_EXIT keeps a name lookup that hangs from outlasting the timeout. */
bool curl_setup_apply(CURL *curl, struct curl_transfer *t)
{
	return !curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https") &&
	       !curl_easy_setopt(curl, CURLOPT_USERAGENT, "weir/" WEIR_VERSION) &&
	       !curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) &&
	       !curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L) &&
	       !curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, t->detail) &&
	       !curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, count_bytes) &&
	       !curl_easy_setopt(curl, CURLOPT_HEADERDATA, t) &&
	       !curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, curl_setup_append_body) &&
	       !curl_easy_setopt(curl, CURLOPT_WRITEDATA, t) &&
	       !curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) &&
	       (!t->trust || (!curl_easy_setopt(curl, CURLOPT_CAINFO, NULL) &&
			      !curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) &&
			      !curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, set_up_tls) &&
			      !curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, t)));
}

long curl_setup_get_number(CURL *curl, CURLINFO which)
{
	long value = 0;

	return curl_easy_getinfo(curl, which, &value) ? 0 : value;
}

/* libcurl's detailed message is shown for TLS only: others may quote a proxy's password. */
void curl_setup_explain_failure(CURL *curl, const struct curl_transfer *t, CURLcode code,
				struct text *why)
{
	long proxy_status = curl_setup_get_number(curl, CURLINFO_HTTP_CONNECTCODE);

	if (t->received_bytes > t->bytes_max)
		text_printf(why, "the response is too long: the limit is %zu bytes", t->bytes_max);
	else if (proxy_status >= 300)
		text_printf(why, "the proxy responds with status %ld", proxy_status);
	else if (code == CURLE_OPERATION_TIMEDOUT)
		text_printf(why, "the server does not answer in time");
	else if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR ||
		 (code == CURLE_RECV_ERROR && strstr(t->detail, " alert ")))
		text_printf(why, "the TLS handshake failed: %s", t->detail);
	else
		text_printf(why, "%s", curl_easy_strerror(code));
}
