/*
 * Foreign mailboxes in the directory, as a session sees them.
 */
#include "server/mail/mailbox/foreign_names.h"

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/directory_row.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/imap_op.h"

/* Cyrus also registers deleted mailboxes, calendars and the like. */
static bool holds_mail(struct slice name)
{
	static const char *const others[] = {
		"#calendars", "#addressbooks",  "#drive",
		"#sieve",     "#notifications", "#jmap",
	};
	struct slice root = names_root(name);
	struct slice rest = slice_from(name, root.len);

	if (!names_is_personal(name))
		rest = names_local(name);
	else if (rest.len > 0)
		rest = slice_from(rest, 1);
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (slice_has_prefix(rest, slice_str(others[i])))
			return false;
	return !slice_eq(names_local(root), SLICE_LIT("DELETED"));
}

static bool find_backend(struct store_txn *txn,
			 const struct directory_mailbox *mailbox,
			 struct directory_backend *backend_r)
{
	return mailbox->group == 0 &&
	       directory_backend_of_location(txn, mailbox->location,
					     backend_r) &&
	       backend_r->user.len > 0 && holds_mail(mailbox->name);
}

bool foreign_is_served(struct store_txn *txn,
		       const struct directory_mailbox *mailbox)
{
	struct directory_backend backend;

	return mailbox->state == DIRECTORY_ACTIVE &&
	       find_backend(txn, mailbox, &backend);
}

/* An administrator manages foreign mailboxes at their backend. */
static uint32_t allowed_in(const struct mail_access *access,
			   struct store_txn *txn,
			   const struct directory_mailbox *mailbox)
{
	static const struct {
		enum action action;
		enum pass_action passed;
	} table[] = {
		{ ACTION_KNOW, PASS_MAY_KNOW },
		{ ACTION_LIST, PASS_MAY_LIST },
		{ ACTION_READ, PASS_MAY_READ },
		{ ACTION_MARK_SEEN, PASS_MAY_STORE },
		{ ACTION_MARK_DELETED, PASS_MAY_STORE },
		{ ACTION_WRITE, PASS_MAY_STORE },
		{ ACTION_INSERT, PASS_MAY_INSERT },
		{ ACTION_EXPUNGE, PASS_MAY_EXPUNGE },
		{ ACTION_REMOVE, PASS_MAY_REMOVE },
		{ ACTION_CREATE_BELOW, PASS_MAY_CREATE_BELOW },
		{ ACTION_DELETE, PASS_MAY_DELETE },
		{ ACTION_SHARE, PASS_MAY_SHARE },
	};
	const struct permit permit = permit_without_powers(
		permit_for_mailbox(txn, &access->user.actor, mailbox));
	uint32_t allowed = 0;

	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		if (permit_allows(&permit, table[i].action))
			allowed |= table[i].passed;
	return allowed;
}

bool foreign_is_listed(const struct mail_access *access, struct store_txn *txn,
		       struct slice name)
{
	struct directory_mailbox mailbox;

	return directory_mailbox_find(txn, name, &mailbox) &&
	       foreign_is_served(txn, &mailbox) &&
	       (allowed_in(access, txn, &mailbox) & PASS_MAY_LIST);
}

bool foreign_is_in_use(struct store_txn *txn)
{
	struct directory_backend backend;
	struct directory_walk walk;
	bool found = false;

	/* Only local mailboxes have a row in the table of ids. */
	if (!directory_has_backends(txn) ||
	    store_count(txn, DIRECTORY_TABLE_MAILBOX) ==
		    store_count(txn, DIRECTORY_TABLE_BY_ID))
		return false;
	directory_backend_walk(&walk, txn);
	while (!found && directory_backend_next(&walk, &backend))
		found = backend.user.len > 0;
	directory_walk_end(&walk);
	return found;
}

/* A name that breaks our rules is still good if another server has it. */
static struct slice stored_name(const struct mail_access *access,
				struct store_txn *txn, struct slice client,
				struct arena *arena)
{
	struct directory_mailbox mailbox;
	struct slice stored = SLICE_NONE;
	struct buf name = { 0 };
	struct buf why = { 0 };

	if (!user_names_folder(&access->user.ns, txn, client, &name, &why) ||
	    (!names_check_foreign(buf_slice(&name)) &&
	     directory_mailbox_find(txn, buf_slice(&name), &mailbox)))
		stored = arena_slice(arena, buf_slice(&name));
	buf_fini(&name);
	buf_fini(&why);
	return stored;
}

void foreign_locate(const struct mail_access *access, struct store_txn *txn,
		    const struct pass_query *query, struct arena *arena,
		    struct pass_place *place_r)
{
	struct directory_mailbox mailbox;
	struct directory_backend backend;
	struct slice name =
		query->stored ? arena_slice(arena, query->name)
			      : stored_name(access, txn, query->name, arena);

	*place_r = (struct pass_place){ .name = name };
	if (name.len == 0)
		return;
	while (!directory_mailbox_find(txn, name, &mailbox))
		if (!names_parent(name, &name))
			return;
	place_r->exists = name.len == place_r->name.len;
	place_r->local = directory_is_served(&mailbox);
	if (find_backend(txn, &mailbox, &backend)) {
		place_r->backend = arena_slice(arena, backend.name);
		place_r->reserved = mailbox.state == DIRECTORY_RESERVED;
	} else if (!place_r->local) {
		return;
	}
	place_r->allowed = allowed_in(access, txn, &mailbox);
}
