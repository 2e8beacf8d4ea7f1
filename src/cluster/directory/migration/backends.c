/*
 * Where users and mailboxes live. A failed transaction looks like an absent
 * record and keeps the error.
 */
#include "cluster/directory/migration/backends.h"

#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/way_back.h"

const char *directory_backend_tls_name(enum directory_backend_tls tls)
{
	switch (tls) {
	case DIRECTORY_BACKEND_TLS_STARTTLS:
		return "starttls";
	case DIRECTORY_BACKEND_TLS_IMPLICIT:
		return "implicit";
	case DIRECTORY_BACKEND_TLS_NONE:
		break;
	}
	return "none";
}

struct slice directory_backend_host(const struct directory_backend *backend)
{
	struct slice rest = backend->imap;

	if (!slice_has_prefix(rest, SLICE_LIT("[")))
		return slice_cut(&rest, ':');
	rest = slice_from(rest, 1);
	return slice_cut(&rest, ']');
}

void directory_backend_keep(struct directory_backend *backend,
			    struct arena *arena)
{
	backend->name = arena_slice(arena, backend->name);
	backend->imap = arena_slice(arena, backend->imap);
	backend->lmtp = arena_slice(arena, backend->lmtp);
	backend->pop3 = arena_slice(arena, backend->pop3);
	backend->sieve = arena_slice(arena, backend->sieve);
	backend->ca = arena_slice(arena, backend->ca);
	backend->user = arena_slice(arena, backend->user);
	backend->password = arena_slice(arena, backend->password);
}

bool directory_backend_default(struct store_txn *txn,
			       struct directory_backend *backend_r)
{
	struct directory_walk walk;
	bool found = false;

	directory_backend_walk(&walk, txn);
	while (!found && directory_backend_next(&walk, backend_r))
		found = backend_r->is_default;
	directory_walk_end(&walk);
	return found;
}

bool directory_backend_of_location(struct store_txn *txn, struct slice location,
				   struct directory_backend *backend_r)
{
	struct slice server = directory_server_of(location);
	struct directory_backend backend;
	struct directory_walk walk;
	unsigned matches = 0;

	if (directory_backend_find(txn, server, backend_r))
		return true;
	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend)) {
		if (!slice_eq_nocase(directory_backend_host(&backend), server))
			continue;
		*backend_r = backend;
		matches++;
	}
	directory_walk_end(&walk);
	return matches == 1;
}

enum directory_home
directory_mailbox_home(struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct directory_backend *backend_r)
{
	if (mailbox->group != 0)
		return DIRECTORY_HOME_LOCAL;
	if (mailbox->state == DIRECTORY_ACTIVE &&
	    directory_backend_of_location(txn, mailbox->location, backend_r))
		return DIRECTORY_HOME_LOCATED;
	return DIRECTORY_HOME_UNREACHABLE;
}

static enum directory_home inbox_home(struct store_txn *txn, struct slice user,
				      struct directory_backend *backend_r)
{
	enum directory_home home = DIRECTORY_HOME_NONE;
	struct directory_mailbox mailbox;
	struct buf inbox = { 0 };

	if (names_check_user(user) != ERR_NONE)
		return home;
	names_add_inbox(user, &inbox);
	if (directory_mailbox_find(txn, buf_slice(&inbox), &mailbox))
		home = directory_mailbox_home(txn, &mailbox, backend_r);
	buf_fini(&inbox);
	return home;
}

enum directory_home directory_user_home(struct store_txn *txn,
					struct slice user,
					struct directory_backend *backend_r)
{
	struct directory_account account;
	struct directory_user record;
	enum directory_home home;

	directory_account_get(txn, user, &account);
	if (account.backend.len > 0)
		return directory_backend_find(txn, account.backend,
					      backend_r) &&
				       !way_back_user_is_closed(txn, user)
			       ? DIRECTORY_HOME_ASSIGNED
			       : DIRECTORY_HOME_UNREACHABLE;
	home = inbox_home(txn, user, backend_r);
	if (home != DIRECTORY_HOME_NONE)
		return home;
	if (directory_user_find(txn, user, &record))
		return DIRECTORY_HOME_LOCAL;
	return directory_backend_default(txn, backend_r)
		       ? DIRECTORY_HOME_DEFAULT
		       : DIRECTORY_HOME_NONE;
}

bool directory_user_is_migrating(struct store_txn *txn, struct slice user)
{
	struct buf inbox = { 0 };
	bool migrating;

	names_add_inbox(user, &inbox);
	migrating = directory_tree_is_migrating(txn, buf_slice(&inbox));
	buf_fini(&inbox);
	return migrating;
}
