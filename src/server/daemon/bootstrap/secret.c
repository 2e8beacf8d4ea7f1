/*
 * Reads bootstrap.secret_file. That happens at each use, so a new secret needs
 * no restart.
 */
#include <string.h>

#include "cluster/plan/bootstrap/wire.h"
#include "io/disk.h"
#include "node/core/small_file.h"
#include "server/daemon/bootstrap/bootstrap.h"

#define SECRET_FILE_MAX 4096 /* bytes */

/* Some editors begin a file with a byte order mark, and do not show it. */
static struct slice skip_bom(struct slice text)
{
	struct slice bom = SLICE_LIT("\xef\xbb\xbf");

	return slice_has_prefix(text, bom) ? slice_from(text, bom.len) : text;
}

enum err bootstrap_secret_read(const char *path, struct buf *why,
			       struct sha256 *key_r)
{
	const char *name = strrchr(path, '/');
	struct buf folder = { 0 };
	struct buf file = { 0 };
	enum err err;

	buf_add(&folder, path, (size_t)(name - path));
	err = small_file_read(io_disk(), buf_cstr(&folder), name + 1,
			      SECRET_FILE_MAX, &file);
	if (err == ERR_CORRUPT) {
		buf_printf(why, "the secret %s is larger than %d bytes", path,
			   SECRET_FILE_MAX);
	} else if (err) {
		buf_printf(why, "cannot read the secret %s: %s", path,
			   err_text(err));
	} else if (!bootstrap_secret_parse(skip_bom(buf_slice(&file)), key_r)) {
		buf_printf(why,
			   "the secret %s is too weak: it needs at least %d "
			   "random characters; make one with `openssl rand "
			   "-hex 32`",
			   path, BOOTSTRAP_SECRET_MIN);
		err = ERR_INVALID;
	}
	secret_fini(&file);
	buf_fini(&folder);
	return err;
}
