/*
 * Sealed values (sealer.h). A replaced key stays in memory, as another thread
 * may be using it.
 */
#include "base/cipher/sealer.h"

#include "base/mem.h"

#define MARK SLICE_LIT("\0sealed1")
#define ID_SIZE 8
#define HEAD_SIZE (SEALED_OVERHEAD - CIPHER_OVERHEAD)

void sealer_set(struct sealer *sealer, struct slice bytes)
{
	const struct sealer_key *now = sealer_key(sealer);
	bool is_key = bytes.len == CIPHER_KEY_SIZE;
	struct sealer_key *key;

	if (now ? secret_eq(slice_of(now->bytes, CIPHER_KEY_SIZE), bytes)
		: !is_key)
		return;
	key = mem_zalloc(1, sizeof(*key));
	if (is_key) {
		memcpy(key->bytes, bytes.data, CIPHER_KEY_SIZE);
		sha256(bytes, &key->digest);
		key->cipher = cipher_new(CIPHER_SECRETS, key->bytes);
	}
	key->before = atomic_load(&sealer->newest);
	atomic_store(&sealer->newest, key);
}

void sealer_fini(struct sealer *sealer)
{
	struct sealer_key *key = atomic_exchange(&sealer->newest, NULL);

	while (key) {
		struct sealer_key *before = key->before;

		cipher_free(&key->cipher);
		secret_wipe(key, sizeof(*key));
		mem_free(key);
		key = before;
	}
}

const struct sealer_key *sealer_key(const struct sealer *sealer)
{
	const struct sealer_key *key =
		sealer ? atomic_load(&sealer->newest) : NULL;

	return key && key->cipher ? key : NULL;
}

void sealer_seal(const struct sealer_key *key, struct random *random,
		 struct slice plain, struct buf *out)
{
	buf_add_slice(out, MARK);
	buf_add(out, key->digest.octets, ID_SIZE);
	(void)buf_reserve(out, plain.len + CIPHER_OVERHEAD);
	cipher_seal(key->cipher, random, SLICE_NONE, plain,
		    out->data + out->len);
	out->len += plain.len + CIPHER_OVERHEAD;
}

bool sealer_open(const struct sealer *sealer, struct slice stored,
		 struct buf *out)
{
	const struct sealer_key *key = sealer_key(sealer);

	if (!sealed_is(stored)) {
		buf_add_slice(out, stored);
		return true;
	}
	(void)buf_reserve(out, stored.len);
	if (!key ||
	    !cipher_unseal(key->cipher, SLICE_NONE,
			   slice_from(stored, HEAD_SIZE), out->data + out->len))
		return false;
	out->len += stored.len - SEALED_OVERHEAD;
	return true;
}

bool sealed_is(struct slice stored)
{
	return stored.len >= SEALED_OVERHEAD && slice_has_prefix(stored, MARK);
}

bool sealed_is_by(struct slice stored, const struct sha256 *digest)
{
	return sealed_is(stored) &&
	       memcmp(stored.data + MARK.len, digest->octets, ID_SIZE) == 0;
}

void sealed_add_lost(struct buf *out)
{
	buf_add_slice(out, MARK);
	for (size_t i = MARK.len; i < SEALED_OVERHEAD; i++)
		buf_add_octet(out, 0xff);
}
