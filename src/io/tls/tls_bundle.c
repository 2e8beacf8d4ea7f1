/*
 * The reader of certificates and keys, in PEM as people save it: for a bundle
 * (tls_bundle.h), and for the files of a context.
 */
#include "io/tls/tls_bundle.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/attr.h"
#include "base/panic.h"
#include "base/text/base64.h"
#include "io/tls/tls_ssl.h"

#define BEGIN "-----BEGIN "

/* ---- reading ---- */

/* OpenSSL wants each BEGIN and END at the start of a line, in ASCII. */
static void tidy(struct slice text, struct buf *out)
{
	bool in_margin = true;

	/* A buffer that grows would leave copies of a key behind. */
	(void)buf_reserve(out, 2 * text.len + 1);
	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = text.data[i] == '\r' ? '\n' : text.data[i];

		if (byte == 0 || byte > '~' || (in_margin && byte <= ' '))
			continue;
		if (!in_margin &&
		    slice_has_prefix(slice_from(text, i), SLICE_LIT(BEGIN)))
			buf_add_octet(out, '\n');
		buf_add_octet(out, byte);
		in_margin = byte == '\n';
	}
	buf_add_octet(out, '\n');
}

BIO *tls_bio_of(struct slice text)
{
	BIO *bio;

	MUST(text.len <= INT_MAX);
	bio = BIO_new_mem_buf(text.len ? (const char *)text.data : "",
			      (int)text.len);
	MUST(bio);
	return bio;
}

void tls_bio_take(BIO *bio, struct buf *out)
{
	char *text;
	long len = BIO_get_mem_data(bio, &text);

	buf_add(out, text, (size_t)len);
	BIO_free(bio);
}

int tls_refuse_passphrase(unused_arg char *out, unused_arg int size,
			  unused_arg int writing, unused_arg void *arg)
{
	return -1;
}

EVP_PKEY *tls_key_of(struct slice pem)
{
	BIO *bio = tls_bio_of(pem);
	EVP_PKEY *key =
		PEM_read_bio_PrivateKey(bio, NULL, tls_refuse_passphrase, NULL);

	BIO_free(bio);
	ERR_clear_error();
	return key;
}

bool tls_key_can_sign(EVP_PKEY *key)
{
	static const uint8_t text[] = "test";
	EVP_MD_CTX *signer = EVP_MD_CTX_new(), *checker = EVP_MD_CTX_new();
	size_t len = (size_t)EVP_PKEY_get_size(key);
	struct buf room = { 0 };
	uint8_t *signature = buf_reserve(&room, len + 1);
	bool ok;

	MUST(signer && checker);
	ok = EVP_DigestSignInit(signer, NULL, NULL, NULL, key) > 0 &&
	     EVP_DigestSign(signer, signature, &len, text, sizeof(text)) > 0 &&
	     EVP_DigestVerifyInit(checker, NULL, NULL, NULL, key) > 0 &&
	     EVP_DigestVerify(checker, signature, len, text, sizeof(text)) > 0;
	EVP_MD_CTX_free(signer);
	EVP_MD_CTX_free(checker);
	buf_fini(&room);
	return ok;
}

static EVP_PKEY *read_key(const struct io_tls_text *file, struct buf *why)
{
	const char *fault = NULL;
	struct buf text = { 0 };
	EVP_PKEY *key;

	tidy(file->text, &text);
	key = tls_key_of(buf_slice(&text));
	if (!key && !strstr(buf_cstr(&text), "PRIVATE KEY-----"))
		fault = "the file has no private key in PEM format";
	else if (!key && strstr(buf_cstr(&text), "ENCRYPTED"))
		fault = "the key has a passphrase; remove it with `openssl "
			"pkey`";
	else if (!key || !tls_key_can_sign(key))
		fault = "the key is damaged, or of an unknown kind";
	secret_fini(&text);
	if (!fault)
		return key;
	buf_printf(why, "%s: %s", file->name, fault);
	EVP_PKEY_free(key);
	return NULL;
}

static bool read_certificates(const struct io_tls_text *file, struct buf *why,
			      STACK_OF(X509) * all)
{
	struct buf text = { 0 };
	bool is_whole;
	X509 *cert;
	BIO *bio;

	tidy(file->text, &text);
	bio = tls_bio_of(buf_slice(&text));
	ERR_clear_error();
	while ((cert = PEM_read_bio_X509_AUX(bio, NULL, tls_refuse_passphrase,
					     NULL)))
		MUST(sk_X509_push(all, cert) > 0);
	is_whole = ERR_GET_LIB(ERR_peek_last_error()) == ERR_LIB_PEM &&
		   ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
	BIO_free(bio);
	secret_fini(&text);
	if (!is_whole)
		buf_printf(why, "%s: certificate %d is damaged or cut off",
			   file->name, sk_X509_num(all) + 1);
	else if (sk_X509_num(all) == 0)
		buf_printf(why, "%s: the file has no certificate in PEM format",
			   file->name);
	return is_whole && sk_X509_num(all) > 0;
}

/* ---- the order of the chain ---- */

static void move_to(STACK_OF(X509) * all, int from, int to)
{
	MUST(sk_X509_insert(all, sk_X509_delete(all, from), to) > 0);
}

static bool put_owner_first(STACK_OF(X509) * all, EVP_PKEY *key)
{
	for (int i = 0; i < sk_X509_num(all); i++) {
		if (X509_check_private_key(sk_X509_value(all, i), key) == 1) {
			move_to(all, i, 0);
			return true;
		}
	}
	return false;
}

/* Each certificate is followed by its issuer. Repeated ones are dropped. */
static void sort_chain(STACK_OF(X509) * all)
{
	for (int at = 0; at < sk_X509_num(all); at++) {
		X509 *cert = sk_X509_value(all, at);

		for (int i = sk_X509_num(all) - 1; i > at; i--)
			if (X509_cmp(sk_X509_value(all, i), cert) == 0)
				X509_free(sk_X509_delete(all, i));
		for (int i = at + 1; i < sk_X509_num(all); i++) {
			if (X509_check_issued(sk_X509_value(all, i), cert) ==
			    X509_V_OK) {
				move_to(all, i, at + 1);
				break;
			}
		}
	}
}

/* ---- a pair ---- */

struct pair {
	STACK_OF(X509) * all; /* the key's certificate, then its issuers */
	EVP_PKEY *key;
};

static void pair_fini(struct pair *pair)
{
	EVP_PKEY_free(pair->key);
	sk_X509_pop_free(pair->all, X509_free);
	ERR_clear_error();
}

/* The system's security level may refuse a weak key or signature. */
static bool pair_use(const struct pair *pair, SSL_CTX *ctx)
{
	bool ok;

	ERR_clear_error();
	ok = SSL_CTX_use_certificate(ctx, sk_X509_value(pair->all, 0)) == 1 &&
	     SSL_CTX_use_PrivateKey(ctx, pair->key) == 1;
	for (int i = 1; ok && i < sk_X509_num(pair->all); i++)
		ok = SSL_CTX_add1_chain_cert(ctx,
					     sk_X509_value(pair->all, i)) == 1;
	return ok;
}

/* Gives the pair to `ctx`. Call pair_fini in either case. */
static bool pair_read(const struct io_tls_text *chain,
		      const struct io_tls_text *key, SSL_CTX *ctx,
		      struct buf *why, struct pair *pair_r)
{
	*pair_r = (struct pair){ .all = sk_X509_new_null() };
	MUST(pair_r->all);
	if (read_certificates(chain, why, pair_r->all))
		pair_r->key = read_key(key, why);
	if (!pair_r->key)
		return false;
	if (!put_owner_first(pair_r->all, pair_r->key)) {
		buf_printf(why, "%s: the key belongs to no certificate in %s",
			   key->name, chain->name);
		return false;
	}
	sort_chain(pair_r->all);
	if (pair_use(pair_r, ctx))
		return true;
	buf_printf(why, "%s: TLS cannot use the certificate: ", chain->name);
	tls_error_text(why);
	return false;
}

enum err tls_use_texts(SSL_CTX *ctx, const struct io_tls_text *chain,
		       const struct io_tls_text *key, struct buf *why,
		       struct io_tls_verdict *verdict_r)
{
	struct pair pair;
	bool ok = pair_read(chain, key, ctx, why, &pair);

	if (ok && verdict_r)
		tls_judge(pair.all, verdict_r);
	pair_fini(&pair);
	return ok ? ERR_NONE : ERR_INVALID;
}

/* ---- the bundle ---- */

static void add_name(const ASN1_STRING *name, struct buf *out)
{
	const uint8_t *text = ASN1_STRING_get0_data(name);

	if (out->len > 0)
		buf_add_octet(out, ' ');
	for (int i = 0; i < ASN1_STRING_length(name); i++)
		buf_add_octet(out,
			      text[i] > ' ' && text[i] <= '~' ? text[i] : '?');
}

/* The common name counts only without other names (RFC 6125 section 6.4.4). */
static void add_names(X509 *cert, struct buf *out)
{
	GENERAL_NAMES *names =
		X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
	const X509_NAME *subject = X509_get_subject_name(cert);
	int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		if (name->type == GEN_DNS)
			add_name(name->d.dNSName, out);
	}
	GENERAL_NAMES_free(names);
	if (out->len == 0 && at >= 0)
		add_name(X509_NAME_ENTRY_get_data(
				 X509_NAME_get_entry(subject, at)),
			 out);
}

/* The serial number is in DER, without the two bytes of its tag and length. */
static void add_cert_id(X509 *cert, struct buf *out)
{
	const ASN1_OCTET_STRING *key = X509_get0_authority_key_id(cert);
	unsigned char *serial = NULL;
	int len = i2d_ASN1_INTEGER(X509_get0_serialNumber(cert), &serial);

	if (key && len > 2 && serial[1] == len - 2) {
		base64url_encode(slice_of(ASN1_STRING_get0_data(key),
					  (size_t)ASN1_STRING_length(key)),
				 out);
		buf_add_octet(out, '.');
		base64url_encode(slice_of(serial + 2, (size_t)len - 2), out);
	}
	OPENSSL_free(serial);
}

static void describe(STACK_OF(X509) * all, struct io_tls_bundle *bundle)
{
	X509 *cert = sk_X509_value(all, 0);
	BIO *issuer = BIO_new(BIO_s_mem());

	MUST(issuer);
	MUST(X509_digest(cert, EVP_sha256(), bundle->fingerprint.octets, NULL));
	bundle->starts_ms = tls_time_ms(X509_get0_notBefore(cert));
	bundle->expires_ms = tls_time_ms(X509_get0_notAfter(cert));
	add_names(cert, &bundle->names);
	add_cert_id(cert, &bundle->cert_id);
	(void)X509_NAME_print_ex(issuer, X509_get_issuer_name(cert), 0,
				 XN_FLAG_RFC2253);
	tls_bio_take(issuer, &bundle->issuer);
	tls_judge(all, &bundle->verdict);
}

static bool write_pem(STACK_OF(X509) * all, EVP_PKEY *key,
		      struct io_tls_bundle *bundle)
{
	BIO *bio = BIO_new(BIO_s_secmem());
	bool ok = true;
	char *text;
	long len;

	MUST(bio);
	for (int i = 0; ok && i < sk_X509_num(all); i++)
		ok = PEM_write_bio_X509(bio, sk_X509_value(all, i)) > 0;
	len = BIO_get_mem_data(bio, &text);
	sha256(slice_of(text, (size_t)len), &bundle->digest);
	ok = ok &&
	     PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) > 0;
	tls_bio_take(bio, &bundle->pem);
	return ok;
}

static enum err assemble(const struct pair *pair, const char *name,
			 struct buf *why, struct io_tls_bundle *bundle)
{
	describe(pair->all, bundle);
	if (!write_pem(pair->all, pair->key, bundle)) {
		buf_printf(why, "%s: cannot encode the certificate: ", name);
		tls_error_text(why);
		return ERR_INVALID;
	}
	if (bundle->pem.len > IO_TLS_BUNDLE_MAX) {
		buf_printf(why,
			   "%s: the chain and its key exceed %d KiB; leave out "
			   "the certificates of other authorities",
			   name, IO_TLS_BUNDLE_MAX >> 10);
		return ERR_LIMIT;
	}
	return ERR_NONE;
}

enum err io_tls_bundle_make(const struct io_tls_text *chain,
			    const struct io_tls_text *key, struct buf *why,
			    struct io_tls_bundle *bundle_r)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
	enum err err = ERR_INVALID;
	struct pair pair;

	MUST(ctx);
	*bundle_r = (struct io_tls_bundle){ 0 };
	if (pair_read(chain, key, ctx, why, &pair))
		err = assemble(&pair, chain->name, why, bundle_r);
	if (err)
		io_tls_bundle_fini(bundle_r);
	pair_fini(&pair);
	SSL_CTX_free(ctx);
	return err;
}

void io_tls_bundle_fini(struct io_tls_bundle *bundle)
{
	secret_fini(&bundle->pem);
	buf_fini(&bundle->names);
	buf_fini(&bundle->issuer);
	buf_fini(&bundle->cert_id);
	*bundle = (struct io_tls_bundle){ 0 };
}
