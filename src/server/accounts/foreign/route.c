/*
 * Users of a Cyrus murder may have no record here, only an INBOX that MUPDATE
 * has reported. Cyrus keeps user names in lower case.
 */
#include "server/accounts/foreign/route.h"

#include "base/text/letter_case.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"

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
	struct user_name_forms forms;
	bool found = try_name(txn, typed, user);

	letter_case_fold(typed, &lower);
	forms = user_name_forms(buf_slice(&lower), domain, &other);
	for (size_t i = 0; !found && i < forms.count; i++)
		found = try_name(txn, forms.at[i], user);
	if (!found)
		buf_add_slice(user, typed);
	buf_fini(&lower);
	buf_fini(&other);
}

static bool try_migrated(struct store_txn *txn, struct slice backend,
			 struct slice name, struct directory_user *user_r)
{
	struct buf inbox = { 0 };
	struct old_copy copy;
	bool found;

	if (names_check_user(name))
		return false;
	names_add_inbox(name, &inbox);
	found = old_copy_find_top(txn, backend, buf_slice(&inbox), &copy) &&
		undo_user_find(txn, copy.root, user_r);
	buf_fini(&inbox);
	return found;
}

bool foreign_route_migrated(const struct settings *settings,
			    struct store_txn *txn, struct slice backend,
			    struct slice typed, struct directory_user *user_r)
{
	struct slice domain = user_names_default_domain(settings);
	struct buf other = { 0 };
	struct user_name_forms forms = user_name_forms(typed, domain, &other);
	bool found = false;

	for (size_t i = 0; !found && i < forms.count; i++)
		found = try_migrated(txn, backend, forms.at[i], user_r);
	buf_fini(&other);
	return found;
}

enum directory_home foreign_route_user(const struct settings *settings,
				       struct store_txn *txn,
				       struct slice typed, struct buf *user,
				       struct directory_backend *backend_r)
{
	struct directory_user record;
	enum directory_home home;

	if (user_names_resolve(settings, txn, typed, &record))
		buf_add_slice(user, record.name);
	else
		add_unrecorded(settings, txn, typed, user);
	home = directory_user_home(txn, buf_slice(user), backend_r);
	if (home == DIRECTORY_HOME_DEFAULT &&
	    foreign_route_migrated(settings, txn, backend_r->name, typed,
				   &record))
		return DIRECTORY_HOME_NONE;
	return home;
}

struct slice foreign_route_present_name(const struct settings *settings,
					struct store_txn *txn,
					struct slice backend,
					struct slice typed)
{
	struct directory_backend there;
	struct directory_user user;
	struct buf name = { 0 };
	enum directory_home home =
		foreign_route_user(settings, txn, typed, &name, &there);
	bool is_unknown = home == DIRECTORY_HOME_NONE ||
			  (home == DIRECTORY_HOME_DEFAULT && backend.len > 0);

	buf_fini(&name);
	return is_unknown && foreign_route_migrated(settings, txn, backend,
						    typed, &user)
		       ? user.name
		       : typed;
}
