/*
 * The scripts that a hosting panel writes for single users: the files of
 * sieve.user_before and sieve.user_after.
 */
#ifndef SERVER_SIEVE_USER_FILE_H
#define SERVER_SIEVE_USER_FILE_H

#include "base/buf.h"
#include "base/err.h"

/* Checks the directory before the first variable: 0, or an errno. It blocks. */
must_use int sieve_user_file_check(const char *pattern);

/*
 * Sets the path and appends the text of a user's file. It blocks. ERR_NOTFOUND:
 * the user has none. ERR_TOO_BIG. ERR_SYNTAX: it is damaged UTF-16.
 * ERR_UNAVAILABLE, which is logged: the file cannot be read, or the directory
 * of all users is missing.
 */
must_use enum err sieve_user_file_read(const char *pattern, struct slice user,
				       struct slice default_domain,
				       struct buf *path, struct buf *text);

#endif
