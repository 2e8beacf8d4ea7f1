/*
 * Session tickets (RFC 5077; RFC 8446 section 4.6.1).
 *
 * A ticket is the session, sealed with a key of ours; who has the key can read
 * recorded TLS 1.2 sessions. So keys live in memory only and are replaced every
 * TICKET_KEY_MS; the one before still opens tickets, and these are renewed. A
 * reload of certificates keeps the keys.
 *
 * The keys of other servers can be imported. They only open tickets, and are
 * erased when their owner erases them.
 */
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <stdatomic.h>
#include <string.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/tls/tls_ssl.h"

#define TICKET_KEY_MS (12ULL * 3600 * 1000)
#define TICKET_LIFE_S (12 * 3600) /* of a session: no longer than its key */
#define TICKET_NAME_SIZE 16       /* octets; OpenSSL's contract */

#define TICKET_IMPORTS_MAX                                 \
	512 /* 128 nodes, each with two keys and a restart \
	     */
#define TICKET_EXPORT_VERSION 1
#define TICKET_EXPORT_KEYS 2

struct ticket_key {
	uint8_t name[TICKET_NAME_SIZE];
	uint8_t aes[32];
	uint8_t hmac[32];
};

struct ticket_import {
	struct ticket_key key;
	uint64_t until_ms; /* 0: the place is free */
};

struct tls_tickets {
	atomic_uint refs;
	pthread_mutex_t lock;
	uint64_t made_at_ms; /* and all below: under `lock` */
	struct ticket_key current;
	struct ticket_key before;
	struct ticket_import *imports; /* TICKET_IMPORTS_MAX of them, or NULL */
};

static void ticket_key_make(struct ticket_key *key_r)
{
	struct random *random = random_secure();

	random->fill(random, key_r->name, sizeof(key_r->name));
	random->fill(random, key_r->aes, sizeof(key_r->aes));
	random->fill(random, key_r->hmac, sizeof(key_r->hmac));
}

struct tls_tickets *tls_tickets_new(void)
{
	struct tls_tickets *tickets = mem_zalloc(1, sizeof(*tickets));

	atomic_init(&tickets->refs, 1);
	mutex_init(&tickets->lock);
	ticket_key_make(&tickets->current);
	ticket_key_make(&tickets->before);
	tickets->made_at_ms = clock_mono_ms(io_clock());
	return tickets;
}

struct tls_tickets *tls_tickets_ref(struct tls_tickets *tickets)
{
	atomic_fetch_add(&tickets->refs, 1);
	return tickets;
}

void tls_tickets_unref(struct tls_tickets **ticketsp)
{
	struct tls_tickets *tickets = *ticketsp;

	*ticketsp = NULL;
	if (atomic_fetch_sub(&tickets->refs, 1) > 1)
		return;
	mutex_fini(&tickets->lock);
	if (tickets->imports)
		OPENSSL_cleanse(tickets->imports,
				TICKET_IMPORTS_MAX * sizeof(*tickets->imports));
	mem_free(tickets->imports);
	OPENSSL_cleanse(tickets, sizeof(*tickets));
	mem_free(tickets);
}

static void tickets_rotate(struct tls_tickets *tickets, uint64_t now_ms)
{
	if (now_ms < tickets->made_at_ms + TICKET_KEY_MS)
		return;
	tickets->before = tickets->current;
	ticket_key_make(&tickets->current);
	tickets->made_at_ms = now_ms;
}

static struct ticket_key tickets_current(struct tls_tickets *tickets)
{
	struct ticket_key key;

	mutex_lock(&tickets->lock);
	tickets_rotate(tickets, clock_mono_ms(io_clock()));
	key = tickets->current;
	mutex_unlock(&tickets->lock);
	return key;
}

/* ---- the keys of other servers ---- */

/* Erases expired keys on the way. NULL: there is none of this name. */
static struct ticket_import *imports_find(struct tls_tickets *tickets,
					  const uint8_t *name, uint64_t now_ms)
{
	for (size_t i = 0; tickets->imports && i < TICKET_IMPORTS_MAX; i++) {
		struct ticket_import *one = &tickets->imports[i];

		if (one->until_ms != 0 && one->until_ms <= now_ms)
			OPENSSL_cleanse(one, sizeof(*one));
		if (one->until_ms != 0 && name &&
		    memcmp(name, one->key.name, TICKET_NAME_SIZE) == 0)
			return one;
	}
	return NULL;
}

/* In a full table it replaces the key that expires first. */
static void imports_add(struct tls_tickets *tickets, struct slice key,
			uint64_t now_ms, uint32_t left_ms)
{
	struct ticket_import *place;

	if (imports_find(tickets, key.data, now_ms))
		return;
	if (!tickets->imports)
		tickets->imports =
			mem_zalloc(TICKET_IMPORTS_MAX, sizeof(*place));
	place = &tickets->imports[0];
	for (size_t i = 1; i < TICKET_IMPORTS_MAX; i++)
		if (tickets->imports[i].until_ms < place->until_ms)
			place = &tickets->imports[i];
	memcpy(&place->key, key.data, sizeof(place->key));
	place->until_ms = now_ms + left_ms;
}

/* The version, then for each key its remaining milliseconds and its bytes. */
void tls_tickets_export(struct tls_tickets *tickets, uint64_t now_ms,
			struct buf *out)
{
	uint32_t left_ms;

	/* A buffer that grew would leave a copy of a key behind. */
	(void)buf_reserve(out, 1 + TICKET_EXPORT_KEYS *
					       (4 + sizeof(struct ticket_key)));
	mutex_lock(&tickets->lock);
	tickets_rotate(tickets, now_ms);
	(void)imports_find(tickets, NULL, now_ms);
	left_ms = (uint32_t)(tickets->made_at_ms + TICKET_KEY_MS - now_ms);
	pack_u8(out, TICKET_EXPORT_VERSION);
	pack_u32(out, left_ms + (uint32_t)TICKET_KEY_MS);
	buf_add(out, &tickets->current, sizeof(tickets->current));
	pack_u32(out, left_ms);
	buf_add(out, &tickets->before, sizeof(tickets->before));
	mutex_unlock(&tickets->lock);
}

enum err tls_tickets_import(struct tls_tickets *tickets, uint64_t now_ms,
			    struct slice keys)
{
	struct unpack in = unpack_of(keys);
	uint32_t left_ms[TICKET_EXPORT_KEYS];
	struct slice key[TICKET_EXPORT_KEYS];

	if (unpack_u8(&in) != TICKET_EXPORT_VERSION)
		return ERR_VERSION;
	for (size_t i = 0; i < TICKET_EXPORT_KEYS; i++) {
		left_ms[i] = unpack_u32(&in);
		key[i] = unpack_raw(&in, sizeof(struct ticket_key));
	}
	if (!unpack_end(&in))
		return ERR_SYNTAX;
	mutex_lock(&tickets->lock);
	for (size_t i = 0; i < TICKET_EXPORT_KEYS; i++)
		imports_add(tickets, key[i], now_ms, left_ms[i]);
	mutex_unlock(&tickets->lock);
	return ERR_NONE;
}

/* ---- sealing and opening ---- */

enum ticket_found {
	TICKET_UNKNOWN,
	TICKET_CURRENT,
	TICKET_OLD, /* good, to be replaced by one of the current key */
};

static enum ticket_found tickets_find(struct tls_tickets *tickets,
				      const uint8_t *name,
				      struct ticket_key *key_r)
{
	uint64_t now_ms = clock_mono_ms(io_clock());
	enum ticket_found found = TICKET_UNKNOWN;
	const struct ticket_import *import;

	mutex_lock(&tickets->lock);
	tickets_rotate(tickets, now_ms);
	if (memcmp(name, tickets->current.name, TICKET_NAME_SIZE) == 0) {
		*key_r = tickets->current;
		found = TICKET_CURRENT;
	} else if (memcmp(name, tickets->before.name, TICKET_NAME_SIZE) == 0) {
		*key_r = tickets->before;
		found = TICKET_OLD;
	} else if ((import = imports_find(tickets, name, now_ms))) {
		*key_r = import->key;
		found = TICKET_OLD;
	}
	mutex_unlock(&tickets->lock);
	return found;
}

static bool ticket_set_hmac(EVP_MAC_CTX *hmac, struct ticket_key *key)
{
	char digest[] = "SHA256";
	OSSL_PARAM params[] = {
		OSSL_PARAM_construct_octet_string(OSSL_MAC_PARAM_KEY, key->hmac,
						  sizeof(key->hmac)),
		OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest,
						 0),
		OSSL_PARAM_construct_end(),
	};

	return EVP_MAC_CTX_set_params(hmac, params) == 1;
}

static int ticket_seal(struct tls_tickets *tickets, uint8_t *name, uint8_t *iv,
		       EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *hmac)
{
	struct ticket_key key = tickets_current(tickets);
	struct random *random = random_secure();
	bool ok;

	memcpy(name, key.name, TICKET_NAME_SIZE);
	random->fill(random, iv, 16); /* the block size of AES */
	ok = EVP_EncryptInit_ex(cipher, EVP_aes_256_cbc(), NULL, key.aes, iv) &&
	     ticket_set_hmac(hmac, &key);
	OPENSSL_cleanse(&key, sizeof(key));
	return ok ? 1 : -1;
}

static int ticket_open(struct tls_tickets *tickets, const uint8_t *name,
		       const uint8_t *iv, EVP_CIPHER_CTX *cipher,
		       EVP_MAC_CTX *hmac)
{
	struct ticket_key key;
	enum ticket_found found = tickets_find(tickets, name, &key);
	bool ok;

	if (found == TICKET_UNKNOWN)
		return 0; /* a full handshake */
	ok = EVP_DecryptInit_ex(cipher, EVP_aes_256_cbc(), NULL, key.aes, iv) &&
	     ticket_set_hmac(hmac, &key);
	OPENSSL_cleanse(&key, sizeof(key));
	if (!ok)
		return -1;
	return found == TICKET_OLD ? 2 : 1;
}

/* SSL_CTX_set_tlsext_ticket_key_evp_cb(3) */
static int ticket_key_cb(SSL *ssl, unsigned char *name, unsigned char *iv,
			 EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *hmac, int seal)
{
	struct tls_tickets *tickets =
		SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));

	if (seal)
		return ticket_seal(tickets, name, iv, cipher, hmac);
	return ticket_open(tickets, name, iv, cipher, hmac);
}

void tls_tickets_use(struct tls_tickets *tickets, SSL_CTX *ctx)
{
	SSL_CTX_set_app_data(ctx, tickets);
	SSL_CTX_set_timeout(ctx, TICKET_LIFE_S);
	MUST(SSL_CTX_set_tlsext_ticket_key_evp_cb(ctx, ticket_key_cb) == 1);
	/*
	 * One is enough: a client that opens five connections has made five
	 * handshakes, and each has brought one.
	 */
	MUST(SSL_CTX_set_num_tickets(ctx, 1) == 1);
}
