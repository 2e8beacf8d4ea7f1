/*
 * Reads bootstrap.secret_file. That happens at each use, so a new secret needs
 * no restart.
 */
#include <errno.h>

#include "cluster/plan/bootstrap/wire.h"
#include "io/text_file.h"
#include "server/daemon/bootstrap/bootstrap.h"

#define SECRET_FILE_MAX 4096 /* bytes */

enum err bootstrap_secret_read(const char *path, struct buf *why,
			       struct sha256 *key_r)
{
	struct buf file = { 0 };
	struct text_fault fault = text_file_read(path, SECRET_FILE_MAX, &file);
	enum err err = text_fault_err(&fault);

	if (fault.errnum == EFBIG) {
		buf_printf(why, "the secret %s is larger than %d bytes", path,
			   SECRET_FILE_MAX);
	} else if (err) {
		buf_printf(why, "cannot read the secret %s: %s", path,
			   fault.errnum == EILSEQ ? fault.why : err_text(err));
	} else if (!bootstrap_secret_parse(buf_slice(&file), key_r)) {
		buf_printf(why,
			   "the secret %s is too weak: it needs at least %d "
			   "random characters; make one with `openssl rand "
			   "-hex 32`",
			   path, BOOTSTRAP_SECRET_MIN);
		err = ERR_INVALID;
	}
	secret_fini(&file);
	return err;
}
