/*
 * Users of the system (user.h).
 */
#include "io/user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/sys.h"

enum err io_user_find(const char *name, struct buf *why, struct io_user *user_r)
{
	const struct passwd *entry = getpwnam(name);

	if (!entry) {
		buf_printf(why,
			   "the system has no user \"%s\"; create it with "
			   "useradd --system",
			   name);
		return ERR_NOTFOUND;
	}
	*user_r = (struct io_user){ name, entry->pw_uid, entry->pw_gid };
	return ERR_NONE;
}

enum err io_user_make_folder(const struct io_user *user, const char *path,
			     struct buf *why)
{
	bool made = mkdir(path, 0700) == 0;
	int errnum;

	if (made ? lchown(path, user->uid, user->gid) == 0 : errno == EEXIST)
		return ERR_NONE;
	errnum = errno;
	buf_printf(why, "cannot create %s for user %s: %s", path, user->name,
		   sys_text(errnum));
	return sys_err(errnum);
}

enum err io_user_become(const struct io_user *user, struct buf *why)
{
	if (initgroups(user->name, user->gid) != 0 ||
	    setresgid(user->gid, user->gid, user->gid) != 0 ||
	    setresuid(user->uid, user->uid, user->uid) != 0) {
		buf_printf(why, "cannot become user %s: %s", user->name,
			   sys_text(errno));
		return ERR_DENIED;
	}
	/* Secure bits that were inherited can keep the capabilities. */
	if (setuid(0) == 0) {
		buf_printf(why, "user %s could become root again", user->name);
		return ERR_DENIED;
	}
	return ERR_NONE;
}
