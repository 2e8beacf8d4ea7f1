/*
 * The home directories of Dovecot's users, in either of two forms:
 *
 *   USER HOME [UID GID]          separated by tabs; the first may be spaces
 *
 *   userdb: USER                 as `doveadm user -u` prints it
 *     home      : HOME
 *     uid       : UID
 */
#ifndef FORMATS_HOME_LIST_H
#define FORMATS_HOME_LIST_H

#include "base/err.h"
#include "base/slice.h"

/* It borrows from the text. An empty field was not given. */
struct home_entry {
	struct slice user;
	struct slice home;
	struct slice uid;
	struct slice gid;
};

/*
 * Takes the next entry off `text`. ERR_END: there is none. ERR_SYNTAX: `user`
 * has no home, or the line has a 0 byte.
 */
must_use enum err home_list_next(struct slice *text,
				 struct home_entry *entry_r);

#endif
