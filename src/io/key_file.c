/*
 * Reads files with keys, and wipes their text (key_file.h).
 */
#include "io/key_file.h"

#include <errno.h>

#include "io/text_file.h"

bool key_file_read_text(const char *path, struct buf *text_r, struct buf *why)
{
	struct text_fault fault = text_file_read(path, KEY_FILE_MAX, text_r);

	if (fault.errnum == EFBIG)
		buf_printf(why, "%s is larger than %u bytes", path,
			   KEY_FILE_MAX);
	else if (fault.errnum == ENOENT || fault.errnum == EACCES)
		buf_printf(why, "cannot open %s: %s", path, fault.why);
	else if (fault.errnum)
		buf_printf(why, "cannot read %s: %s", path, fault.why);
	return !fault.errnum;
}

bool key_file_read(struct key_ring *ring, enum cipher_purpose purpose,
		   const char *path, struct buf *why)
{
	struct buf text = { 0 };
	bool good = key_file_read_text(path, &text, why) &&
		    key_ring_parse(ring, purpose, path, buf_slice(&text), why);

	secret_fini(&text);
	return good;
}

struct cipher *key_file_read_one(enum cipher_purpose purpose, const char *path,
				 struct buf *why)
{
	struct key_ring ring = { 0 };

	if (!key_file_read(&ring, purpose, path, why))
		return NULL;
	if (ring.count == 1)
		return ring.ciphers[0];
	buf_printf(why, "%s has %zu keys: it must have one", path, ring.count);
	key_ring_fini(&ring);
	return NULL;
}
