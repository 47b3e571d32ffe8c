/* tls_status.c - the status of a TLS context as sentences for the health check. */
#include "common/base/words.h"
#include "common/env/tls.h"

static bool expires_soon(const struct tls_expiry *x, int64_t now_ms)
{
	return x->at_ms != 0 && x->at_ms - now_ms < TLS_WARN_MS;
}

static struct str describe_expiry(struct arena *mem, const struct tls_expiry *x, const char *of,
				  int64_t now_ms)
{
	int64_t left_ms = x->at_ms - now_ms;
	const char *duration = words_of_duration(mem, left_ms > 0 ? left_ms : -left_ms);

	return arena_printf(
		mem,
		"the %scertificate %s%sof %s %s %s%s: replace it in its file, no restart is needed",
		x->is_ca ? "CA " : "", x->is_ca ? words_shown(mem, x->subject) : "",
		x->is_ca ? " " : "", of, left_ms > 0 ? "ends in" : "expired", duration,
		left_ms > 0 ? "" : " ago, handshakes that rely on it fail");
}

/* Another CA than our own may have no users any more, so its end is never critical. */
int tls_status_problems(struct arena *mem, const struct tls_status *s, const char *of,
			int64_t now_ms, struct tls_problem out[TLS_PROBLEMS_MAX])
{
	int n = 0;

	memset(out, 0, sizeof(*out) * TLS_PROBLEMS_MAX);
	if (expires_soon(&s->own, now_ms)) {
		out[n].is_critical = s->own.at_ms <= now_ms;
		out[n++].text = describe_expiry(mem, &s->own, of, now_ms);
	}
	if (expires_soon(&s->peer_ca, now_ms))
		out[n++].text = describe_expiry(mem, &s->peer_ca, of, now_ms);
	if (s->crl.at_ms != 0 && s->crl.at_ms <= now_ms)
		out[n++].text = arena_printf(mem,
					     "the revocation list of %s for %s was due %s ago, so "
					     "later revocations are not enforced: replace it",
					     words_shown(mem, s->crl.subject), of,
					     words_of_duration(mem, now_ms - s->crl.at_ms));
	if (s->flaw[0])
		out[n++].text = arena_printf(mem, "peers may reject the certificate of %s: %s", of,
					     words_shown(mem, s->flaw));
	if (s->refusal[0])
		out[n++].text = arena_printf(mem, "new stores for %s are refused: %s", of,
					     words_shown(mem, s->refusal));
	return n;
}
