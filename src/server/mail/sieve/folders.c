/*
 * From a script's folder names to mailboxes (folders.h).
 */
#include "server/mail/sieve/folders.h"

#include "cluster/access/access.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/migration/way_back.h"
#include "imap/utf7.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/mail_find.h"

#define NO_SUCH_FOLDER "does not exist"

struct permit folders_permit(const struct folders *folders,
			     const struct directory_mailbox *mailbox)
{
	const struct actor actor =
		actor_user(folders->txn, user_names_site(folders->settings),
			   folders->user, folders->user_id, PROOF_NONE);

	if (!names_is_owner(mailbox->name, folders->user) &&
	    access_names_groups(mailbox->acl))
		*folders->uses_groups = true;
	return permit_for_mailbox(folders->txn, &actor, mailbox);
}

static bool allows(const struct folders *folders,
		   const struct directory_mailbox *mailbox, enum action action)
{
	const struct permit permit = folders_permit(folders, mailbox);

	return permit_allows(&permit, action);
}

static enum err refuse(struct folder *folder, enum err err, const char *why)
{
	folder->why = why;
	return err;
}

static enum err check_access(const struct folders *folders,
			     struct folder *folder)
{
	const struct directory_mailbox *mailbox = &folder->mailbox;

	if (mailbox->group == 0)
		return refuse(folder, ERR_CANNOT, "is on a foreign backend");
	if (!directory_is_served(mailbox))
		return refuse(folder,
			      names_is_owner(mailbox->name, folders->user)
				      ? ERR_UNAVAILABLE
				      : ERR_CANNOT,
			      "is in quarantine");
	folder->permit = folders_permit(folders, mailbox);
	if (!permit_allows(&folder->permit, ACTION_FILE_BY_RULE))
		return refuse(
			folder, ERR_DENIED,
			"does not give the user the right \"i\" or \"p\"");
	if (way_back_has_left(folders->txn, mailbox->name))
		return refuse(folder, ERR_UNAVAILABLE,
			      "has moved to another server");
	return ERR_NONE;
}

enum err folders_name(const struct namespace_view *view, struct store_txn *txn,
		      struct slice folder, struct buf *name, struct buf *why)
{
	enum err err = user_names_folder(view, txn, folder, name, why);

	if (name->len == 0 || !names_is_inbox_shadow(buf_slice(name)) ||
	    names_is_owner(buf_slice(name), view->user))
		return err;
	name->len = names_root(buf_slice(name)).len;
	buf_clear(why);
	return names_explain(buf_slice(name), why);
}

/* An error must not show which users a separate domain has. */
static bool is_hidden(const struct folders *folders,
		      const struct directory_mailbox *mailbox)
{
	const struct access access = { folders->txn, folders->user,
				       user_names_default_domain(
					       folders->settings) };
	struct buf owner = { 0 };
	bool hidden = names_add_owner(mailbox->name, &owner) &&
		      !access_sees(&access, buf_slice(&owner)) &&
		      !allows(folders, mailbox, ACTION_KNOW) &&
		      !allows(folders, mailbox, ACTION_FILE_BY_RULE);

	buf_fini(&owner);
	return hidden;
}

static enum err find_utf8(const struct folders *folders, struct slice name,
			  struct folder *folder_r)
{
	struct namespace_view view;
	struct buf internal = { 0 };
	struct buf why = { 0 };
	enum err err;

	*folder_r = (struct folder){ .why = NO_SUCH_FOLDER };
	user_names_view(folders->settings, folders->user, &view);
	err = folders_name(&view, folders->txn, name, &internal, &why);
	if (err)
		folder_r->why = arena_printf(folders->arena,
					     "cannot exist: the name %s",
					     buf_cstr(&why));
	else
		folder_r->name =
			arena_slice(folders->arena, buf_slice(&internal));
	buf_fini(&internal);
	buf_fini(&why);
	if (err)
		return ERR_INVALID;
	if (!directory_mailbox_find(folders->txn, folder_r->name,
				    &folder_r->mailbox) ||
	    is_hidden(folders, &folder_r->mailbox))
		return ERR_NOTFOUND;
	return check_access(folders, folder_r);
}

/* By default, scripts for Cyrus have names in modified UTF-7. */
enum err folders_find(const struct folders *folders, struct slice name,
		      struct folder *folder_r)
{
	enum err err = find_utf8(folders, name, folder_r);
	struct buf decoded = { 0 };
	struct folder other;

	if (err == ERR_NOTFOUND && slice_has(name, '&') &&
	    !imap_utf7_decode(name, &decoded)) {
		enum err found =
			find_utf8(folders, buf_slice(&decoded), &other);

		if (found != ERR_NOTFOUND && found != ERR_INVALID) {
			*folder_r = other;
			err = found;
		}
	}
	buf_fini(&decoded);
	return err;
}

uint8_t folders_use_bit(struct slice use)
{
	static const char *const names[DIRECTORY_USES] = {
		"\\All",  "\\Archive", "\\Drafts", "\\Flagged",
		"\\Junk", "\\Sent",    "\\Trash",  "\\Important",
	};

	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if (slice_eq_nocase(use, slice_str(names[i])))
			return (uint8_t)(1U << i);
	return 0;
}

enum err folders_find_use(const struct folders *folders, struct slice use,
			  struct folder *folder_r)
{
	uint8_t bit = folders_use_bit(use);

	*folder_r = (struct folder){ .why = NO_SUCH_FOLDER };
	if (bit == 0 ||
	    !special_use_find(folders->settings, folders->txn, folders->user,
			      bit, &folder_r->mailbox))
		return ERR_NOTFOUND;
	folder_r->name = arena_slice(folders->arena, folder_r->mailbox.name);
	return check_access(folders, folder_r);
}

enum err folders_find_annotated(const struct folders *folders,
				struct slice name, uint64_t *id_r)
{
	struct folders copy = *folders;
	struct arena arena = { 0 };
	struct folder folder;
	enum err err;

	copy.arena = &arena;
	err = folders_find(&copy, name, &folder);
	arena_fini(&arena);
	*id_r = folder.mailbox.id;
	if (err == ERR_UNAVAILABLE)
		return err;
	return permit_allows(&folder.permit, ACTION_LIST) &&
			       permit_allows(&folder.permit, ACTION_ANNOTATE)
		       ? ERR_NONE
		       : ERR_NOTFOUND;
}

enum err folders_may_create(const struct folders *folders,
			    struct folder *folder)
{
	struct directory_mailbox parent;
	bool found = mail_find_parent(folders->settings, folders->txn,
				      folder->name, folders->user, &parent);
	struct buf why = { 0 };

	if (found && directory_is_quarantined(&parent) &&
	    names_is_owner(parent.name, folders->user))
		return refuse(folder, ERR_UNAVAILABLE, "is in quarantine");
	if (!found || !directory_is_served(&parent) ||
	    !allows(folders, &parent, ACTION_CREATE_BELOW))
		return refuse(folder, ERR_DENIED,
			      "does not exist, and the user may not create it");
	if (!name_rules_mailbox(folders->txn, folder->name, &why))
		return ERR_NONE;
	folder->why = arena_printf(folders->arena, "cannot exist: the name %s",
				   buf_cstr(&why));
	buf_fini(&why);
	return ERR_INVALID;
}
