/* tls_pem.c - PEM as people save it: indented, on one line, with "\n" written out, in UTF-16.
 *
 * OpenSSL silently skips a block whose BEGIN line is not exactly as it expects.  So the blocks are
 * found here and handed over one by one in the strict form; a damaged block is an error.
 * Source: RFC 7468. */
#include "common/net/tls.h"
#include "common/net/tls_store.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#define DASHES "-----"
#define LINE_CHARS 64
#define LABEL_MAX 64

struct block {
	struct str label, body;
};

static const char *find_text(const char *from, const char *end, const char *text)
{
	return memmem(from, (size_t)(end - from), text, strlen(text));
}

static bool has_text(struct str s, const char *text)
{
	return find_text(s.at, s.at + s.n, text) != NULL;
}

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Copies the text without comment lines and without the zero bytes of UTF-16; escaped line ends
 * and no-break spaces become blanks. */
static size_t clean_text(struct str in, char *out)
{
	bool is_line_start = true, is_comment = false;
	size_t n = 0;

	for (size_t i = 0; i < in.n; i++) {
		char c = in.at[i];

		if (c == '\\' && i + 1 < in.n && (in.at[i + 1] == 'n' || in.at[i + 1] == 'r')) {
			c = '\n';
			i++;
		}
		if (c == '\xc2' || c == '\xa0' || c == '\\')
			c = ' ';
		if (c == '\n' || c == '\r') {
			is_line_start = true;
			is_comment = false;
		} else if (c > ' ' && c < 0x7f) {
			is_comment |= is_line_start && c == '#';
			is_line_start = false;
		}
		if (c && !is_comment)
			out[n++] = c;
	}
	return n;
}

static struct str cut_word(struct str *rest)
{
	struct str word = str_trim(*rest);
	size_t n = 0;

	while (n < word.n && !is_blank(word.at[n]))
		n++;
	*rest = (struct str){ word.at + n, word.n - n };
	return (struct str){ word.at, n };
}

/* The block in the strict form, in memory that is wiped when it is freed.  Keys of the traditional
 * format have two headers if they are encrypted. */
static BIO *write_strictly(struct block b)
{
	BIO *out = BIO_new(BIO_s_secmem());
	const char *end = b.body.at + b.body.n, *header = find_text(b.body.at, end, "DEK-Info:");
	char line[LINE_CHARS];
	int n = 0;

	ASSERT(out);
	BIO_printf(out, DASHES "BEGIN %.*s" DASHES "\n", (int)b.label.n, b.label.at);
	if (header) {
		struct str cipher;

		header += strlen("DEK-Info:");
		b.body = (struct str){ header, (size_t)(end - header) };
		cipher = cut_word(&b.body);
		BIO_printf(out, "Proc-Type: 4,ENCRYPTED\nDEK-Info: %.*s\n\n", (int)cipher.n,
			   cipher.at);
	}
	for (size_t i = 0; i < b.body.n; i++) {
		if (!is_blank(b.body.at[i]))
			line[n++] = b.body.at[i];
		if (n == LINE_CHARS || (n > 0 && i + 1 == b.body.n)) {
			BIO_write(out, line, n);
			BIO_write(out, "\n", 1);
			n = 0;
		}
	}
	BIO_printf(out, DASHES "END %.*s" DASHES "\n", (int)b.label.n, b.label.at);
	BIO_set_mem_eof_return(out, 0);
	OPENSSL_cleanse(line, sizeof(line));
	return out;
}

/* Without this callback OpenSSL would prompt on the terminal. */
static int give_password(char *to, int cap, int is_writing, void *arg)
{
	const struct tls_store *s = arg;
	struct str password = s->key_password.n ? s->key_password : s->password;

	(void)is_writing;
	if (password.n == 0 || password.n > (size_t)cap)
		return -1;
	memcpy(to, password.at, password.n);
	return (int)password.n;
}

static enum err refuse_block(const struct tls_store *s, struct block b)
{
	store_refuse(s, "has a ");
	text_shown(s->why, b.label);
	text_str(s->why, STR(" that cannot be read: "));
	tls_openssl_why(s->why);
	return ERR_INVALID;
}

static enum err read_key(struct tls_store *s, struct block b, BIO *in)
{
	bool is_encrypted = has_text(b.label, "ENCRYPTED") || has_text(b.body, "DEK-Info:");
	EVP_PKEY *key;

	if (is_encrypted)
		store_load_legacy_ciphers();
	if ((key = PEM_read_bio_PrivateKey(in, NULL, give_password, s)))
		return store_add_key(s, key);
	if (!is_encrypted)
		return refuse_block(s, b);
	return store_lacks_cipher(s) ? ERR_INVALID : store_refuse_key_password(s);
}

/* Parameters, public keys and signing requests are often in the same file, and are ignored. */
static enum err read_block(struct tls_store *s, struct block b)
{
	BIO *in = write_strictly(b);
	void *value = in;
	enum err e = ERR_OK;

	ERR_clear_error();
	if (has_text(b.label, "PRIVATE KEY")) {
		e = s->wants_keys ? read_key(s, b, in) : ERR_OK;
	} else if (has_text(b.label, "CRL")) {
		if ((value = PEM_read_bio_X509_CRL(in, NULL, give_password, s)))
			store_add_crl(s, value);
	} else if (has_text(b.label, "PKCS")) {
		if ((value = PEM_read_bio_PKCS7(in, NULL, give_password, s)))
			store_add_pkcs7(s, value);
	} else if (has_text(b.label, "CERTIFICATE") && !has_text(b.label, "REQUEST")) {
		if ((value = PEM_read_bio_X509_AUX(in, NULL, give_password, s)))
			store_add_cert(s, value);
	}
	BIO_free(in);
	return value ? e : refuse_block(s, b);
}

/* Comments may stand between blocks, but not the remains of a block with a mangled BEGIN line. */
static bool has_stray_marker(const char *at, const char *end)
{
	static const char *const markers[] = { DASHES "END ", "BEGIN CERTIFICATE", "BEGIN X509" };

	for (; at < end; at++)
		for (size_t i = 0; i < ARRAY_LEN(markers); i++)
			if (strlen(markers[i]) <= (size_t)(end - at) &&
			    str_same((struct str){ at, strlen(markers[i]) }, str_of(markers[i])))
				return true;
	return false;
}

static enum err read_blocks(struct tls_store *s, const char *at, const char *end)
{
	enum err e = ERR_OK;

	for (int n_blocks = 0; !e; n_blocks++) {
		const char *begin = find_text(at, end, DASHES "BEGIN "), *label, *dashes, *tail;

		if (has_stray_marker(at, begin ? begin : end))
			return store_refuse(s, "has a PEM block whose BEGIN line is damaged");
		if (!begin && n_blocks == 0)
			return s->file.n ? store_refuse_format(s)
					 : store_refuse(s, "is not PEM: it has no BEGIN line");
		if (!begin)
			break;
		label = begin + strlen(DASHES "BEGIN ");
		dashes = find_text(label, end, DASHES);
		tail = dashes ? find_text(dashes + strlen(DASHES), end, DASHES "END ") : NULL;
		if (!tail || dashes - label > LABEL_MAX || find_text(dashes, tail, DASHES "BEGIN "))
			return store_refuse(s, "has a PEM block that is damaged or truncated");
		at = dashes + strlen(DASHES);
		e = read_block(s, (struct block){ { label, (size_t)(dashes - label) },
						  { at, (size_t)(tail - at) } });
		at = tail + strlen(DASHES "END ");
	}
	return e;
}

enum err store_parse_pem(struct tls_store *s, struct str bytes)
{
	char *text = mem_alloc(bytes.n + 1);
	size_t n = clean_text(bytes, text);
	enum err e = read_blocks(s, text, text + n);

	OPENSSL_cleanse(text, n);
	mem_free(text);
	return e;
}
