/*
 * Users of a Cyrus murder may have no record here, only an INBOX that MUPDATE
 * has reported. Cyrus keeps user names in lower case.
 */
#include "server/foreign/route.h"

#include "base/letter_case.h"
#include "cluster/directory/user_lookup.h"
#include "node/core/user_names.h"

/* Appends `name` to `user` if that user has an INBOX on another server. */
static bool try_name(struct store_txn *txn, struct slice name, struct buf *user)
{
	struct directory_backend backend;
	enum directory_home home = directory_user_home(txn, name, &backend);

	if (home != DIRECTORY_HOME_LOCATED &&
	    home != DIRECTORY_HOME_UNREACHABLE)
		return false;
	buf_add_slice(user, name);
	return true;
}

static void add_unrecorded(const struct settings *settings,
			   struct store_txn *txn, struct slice typed,
			   struct buf *user)
{
	struct slice domain = user_names_default_domain(settings);
	struct buf lower = { 0 };
	struct buf other = { 0 };

	letter_case_fold(typed, &lower);
	if (!try_name(txn, typed, user) &&
	    !try_name(txn, buf_slice(&lower), user) &&
	    !(user_name_add_other_form(buf_slice(&lower), domain, &other) &&
	      try_name(txn, buf_slice(&other), user)))
		buf_add_slice(user, typed);
	buf_fini(&lower);
	buf_fini(&other);
}

enum directory_home foreign_route_user(const struct settings *settings,
				       struct store_txn *txn,
				       struct slice typed, struct buf *user,
				       struct directory_backend *backend_r)
{
	struct directory_user record;

	if (user_names_resolve(settings, txn, typed, &record))
		buf_add_slice(user, record.name);
	else
		add_unrecorded(settings, txn, typed, user);
	return directory_user_home(txn, buf_slice(user), backend_r);
}
