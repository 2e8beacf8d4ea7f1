/*
 * Finds and reads the files of user_file.h.
 */
#include "server/sieve/user_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "io/disk.h"
#include "node/core/small_file.h"
#include "node/core/user_path.h"
#include "sieve/sieve.h"

int sieve_user_file_check(const char *pattern)
{
	struct buf base = { 0 };
	int error;

	buf_add(&base, pattern, strcspn(pattern, "%"));
	while (base.len > 0 && base.data[base.len - 1] != '/')
		base.len--;
	error = access(buf_cstr(&base), X_OK) == 0 ? 0 : errno;
	buf_fini(&base);
	return error;
}

static enum err defer(struct buf *path, const char *reason)
{
	LOG_WARN("mail is deferred: cannot read the Sieve script %s: %s",
		 buf_cstr(path), reason);
	return ERR_UNAVAILABLE;
}

enum err sieve_user_file_read(const char *pattern, struct slice user,
			      struct buf *path, struct buf *text)
{
	struct stat file;
	enum err err;

	if (!user_path(pattern, user, path))
		return ERR_NOTFOUND;
	if (stat(buf_cstr(path), &file) != 0 ||
	    access(buf_cstr(path), R_OK) != 0) {
		int error = errno;

		if (error == ENOENT || error == ENOTDIR ||
		    error == ENAMETOOLONG)
			error = sieve_user_file_check(pattern);
		return error ? defer(path, strerror(error)) : ERR_NOTFOUND;
	}
	if (!S_ISREG(file.st_mode))
		return defer(path, "it is not a file");
	if (file.st_size == 0)
		return ERR_NOTFOUND;
	err = small_file_read(io_disk(), "", buf_cstr(path) + 1,
			      SIEVE_SCRIPT_MAX, text);
	if (err == ERR_CORRUPT)
		return ERR_TOO_BIG;
	return err ? defer(path, err_text(err)) : ERR_NONE;
}
