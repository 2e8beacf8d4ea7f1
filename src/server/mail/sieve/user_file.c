/*
 * Finds and reads the files of user_file.h.
 */
#include "server/mail/sieve/user_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/letter_case.h"
#include "base/log.h"
#include "io/text_file.h"
#include "node/settings/user_path.h"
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

static enum err read_as(const char *pattern, struct slice user,
			struct buf *path, struct buf *text)
{
	struct stat file;
	struct text_fault fault;

	buf_clear(path);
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
	fault = text_file_read(buf_cstr(path), SIEVE_SCRIPT_MAX, text);
	if (fault.errnum == EFBIG)
		return ERR_TOO_BIG;
	if (fault.errnum == EILSEQ)
		return ERR_SYNTAX;
	return fault.errnum ? defer(path, fault.why) : ERR_NONE;
}

/* Panels write names in lower case, and know nothing of the default domain. */
enum err sieve_user_file_read(const char *pattern, struct slice user,
			      struct slice default_domain, struct buf *path,
			      struct buf *text)
{
	enum err err = read_as(pattern, user, path, text);
	struct buf address = { 0 };
	struct slice domain;
	struct slice local;

	letter_case_fold(user, &address);
	if (!slice_has(user, '@') && default_domain.len > 0) {
		buf_add_octet(&address, '@');
		letter_case_fold(default_domain, &address);
	}
	domain = buf_slice(&address);
	local = slice_cut(&domain, '@');
	if (err == ERR_NOTFOUND && !slice_eq(buf_slice(&address), user))
		err = read_as(pattern, buf_slice(&address), path, text);
	if (err == ERR_NOTFOUND && domain.len > 0 && !slice_eq(local, user) &&
	    letter_case_eq(domain, default_domain))
		err = read_as(pattern, local, path, text);
	buf_fini(&address);
	return err;
}
