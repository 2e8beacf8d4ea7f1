/*
 * The text is read into one buffer that never moves, so that wiping it leaves
 * no copy.
 */
#include "io/key_file.h"

#include <errno.h>
#include <stdio.h>

bool key_file_read_text(const char *path, struct buf *text_r, struct buf *why)
{
	FILE *file = fopen(path, "re");
	bool good = false;

	if (!file) {
		buf_printf(why, "cannot open %s: %s", path, strerror(errno));
		return false;
	}
	(void)setvbuf(file, NULL, _IONBF, 0);
	text_r->len = fread(buf_reserve(text_r, KEY_FILE_MAX + 1), 1,
			    KEY_FILE_MAX + 1, file);
	if (ferror(file))
		buf_printf(why, "cannot read %s: %s", path, strerror(errno));
	else if (text_r->len > KEY_FILE_MAX)
		buf_printf(why, "%s is larger than %u bytes", path,
			   KEY_FILE_MAX);
	else
		good = true;
	(void)fclose(file);
	return good;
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
