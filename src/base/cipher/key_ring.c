/*
 * Key files. No error quotes the file, as any part of it may be a key.
 */
#include "base/cipher/key_ring.h"

#include "base/panic.h"
#include "base/text/base64.h"

#define ADVICE                                                              \
	"it needs 64 hexadecimal digits, as `openssl rand -hex 32` prints " \
	"them"

/* False: `digits` are no key. One that the ring has is not added again. */
static bool add(struct key_ring *ring, enum cipher_purpose purpose,
		struct slice digits)
{
	struct buf key = { 0 };
	bool good = digits.len == 2 * (size_t)CIPHER_KEY_SIZE &&
		    !hex_decode(digits, &key);

	if (good) {
		struct cipher *cipher = cipher_new(purpose, key.data);

		if (key_ring_find(ring, cipher_key_id(cipher)))
			cipher_free(&cipher);
		else
			ring->ciphers[ring->count++] = cipher;
	}
	secret_fini(&key);
	return good;
}

bool key_ring_parse(struct key_ring *ring, enum cipher_purpose purpose,
		    const char *path, struct slice text, struct buf *why)
{
	MUST(ring->count == 0);
	for (unsigned number = 1; text.len > 0; number++) {
		struct slice line = slice_cut(&text, '\n');

		line = slice_trim(slice_cut(&line, '#'));
		if (line.len == 0)
			continue;
		if (ring->count == KEY_RING_MAX)
			buf_printf(why, "%s has more than %d keys", path,
				   KEY_RING_MAX);
		else if (add(ring, purpose, line))
			continue;
		else if (number == 1)
			buf_printf(why, "%s is not a key: " ADVICE, path);
		else
			buf_printf(why, "line %u of %s is not a key: " ADVICE,
				   number, path);
		key_ring_fini(ring);
		return false;
	}
	if (ring->count == 0)
		buf_printf(why, "%s is not a key: " ADVICE, path);
	return ring->count > 0;
}

void key_ring_fini(struct key_ring *ring)
{
	while (ring->count > 0)
		cipher_free(&ring->ciphers[--ring->count]);
}

const struct cipher *key_ring_find(const struct key_ring *ring, uint64_t id)
{
	for (size_t i = 0; i < ring->count; i++)
		if (cipher_key_id(ring->ciphers[i]) == id)
			return ring->ciphers[i];
	return NULL;
}
