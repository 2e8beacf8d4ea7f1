/*
 * Stored special uses, and those of the setting special_use (special_use.h).
 */
#include "node/settings/special_use.h"

#include "base/text/unicode.h"
#include "node/settings/user_names.h"

/* In the order of settings.special_use. */
static const struct {
	const char *key;
	uint8_t use;
} rows[SETTINGS_FOLDERS] = {
	{ "special_use.sent", DIRECTORY_USE_SENT },
	{ "special_use.drafts", DIRECTORY_USE_DRAFTS },
	{ "special_use.trash", DIRECTORY_USE_TRASH },
	{ "special_use.junk", DIRECTORY_USE_JUNK },
	{ "special_use.archive", DIRECTORY_USE_ARCHIVE },
};

/* Sets `out` to the internal name. False: it is not a folder of the user. */
static bool to_internal(const struct settings *settings, struct slice user,
			const char *folder, struct buf *out)
{
	struct namespace_view view;
	struct buf client = { 0 };
	bool valid;

	user_names_view(settings, user, &view);
	if (!view.alternate)
		buf_printf(&client, "INBOX%c", view.separator);
	buf_clear(out);
	valid = !unicode_nfc(slice_str(folder), &client) &&
		!namespace_to_internal(&view, buf_slice(&client), out) &&
		!names_check(buf_slice(out)) &&
		names_is_owner(buf_slice(out), user) &&
		!names_is_root(buf_slice(out));
	buf_fini(&client);
	return valid;
}

/* A quick test, for LIST: a last small letter is stored as it is written. */
static bool may_match(struct slice folder, struct slice name)
{
	uint8_t last = folder.len > 0 ? folder.data[folder.len - 1] : 0;

	return last < 'a' || last > 'z' || last == name.data[name.len - 1];
}

static bool is_listed(const struct settings *settings, unsigned row,
		      struct slice owner, struct slice name)
{
	const struct settings_texts *folders = &settings->special_use[row];
	struct buf internal = { 0 };
	bool found = false;

	for (unsigned i = 0; !found && i < folders->count; i++)
		found = may_match(slice_str(folders->at[i]), name) &&
			to_internal(settings, owner, folders->at[i],
				    &internal) &&
			slice_eq(buf_slice(&internal), name);
	buf_fini(&internal);
	return found;
}

bool special_use_names_branch(const struct settings *settings,
			      struct slice name)
{
	struct buf internal = { 0 };
	struct buf owner = { 0 };
	bool is_personal = names_add_owner(name, &owner);
	bool found = false;

	for (unsigned row = 0; is_personal && row < SETTINGS_FOLDERS; row++) {
		const struct settings_texts *folders =
			&settings->special_use[row];

		for (unsigned i = 0; !found && i < folders->count; i++)
			found = to_internal(settings, buf_slice(&owner),
					    folders->at[i], &internal) &&
				(slice_eq(buf_slice(&internal), name) ||
				 names_is_below(buf_slice(&internal), name));
	}
	buf_fini(&internal);
	buf_fini(&owner);
	return found;
}

static bool find_stored(struct store_txn *txn, struct slice user, uint8_t use,
			struct directory_mailbox *mailbox_r)
{
	struct directory_user record;

	return directory_user_find(txn, user, &record) &&
	       directory_mailbox_find_id(
		       txn, record.special_use[__builtin_ctz(use)], mailbox_r);
}

uint8_t special_use_by_name(const struct settings *settings,
			    struct store_txn *txn, struct slice name)
{
	struct directory_mailbox stored;
	struct buf owner = { 0 };
	uint8_t uses = 0;

	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		if (settings->special_use[i].count == 0)
			continue;
		if (owner.len == 0 && !names_add_owner(name, &owner))
			break;
		if (is_listed(settings, i, buf_slice(&owner), name) &&
		    (!find_stored(txn, buf_slice(&owner), rows[i].use,
				  &stored) ||
		     is_listed(settings, i, buf_slice(&owner), stored.name)))
			uses |= rows[i].use;
	}
	buf_fini(&owner);
	return uses;
}

uint8_t special_use_for_owner(const struct settings *settings,
			      struct store_txn *txn,
			      const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0) /* its own server decides */
		return mailbox->special_use;
	return mailbox->special_use |
	       special_use_by_name(settings, txn, mailbox->name);
}

uint8_t special_use_along_path(const struct settings *settings,
			       struct store_txn *txn, struct slice name)
{
	struct directory_mailbox mailbox;
	uint8_t uses = 0;

	for (; !names_is_root(name); (void)names_parent(name, &name)) {
		uses |= special_use_by_name(settings, txn, name);
		if (directory_mailbox_find(txn, name, &mailbox))
			uses |= mailbox.special_use;
	}
	return uses;
}

uint8_t special_use_of(const struct settings *settings, struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct slice user)
{
	uint8_t uses = special_use_for_owner(settings, txn, mailbox);

	return uses != 0 && names_is_owner(mailbox->name, user) ? uses : 0;
}

bool special_use_find(const struct settings *settings, struct store_txn *txn,
		      struct slice user, uint8_t use,
		      struct directory_mailbox *mailbox_r)
{
	bool found = find_stored(txn, user, use, mailbox_r);
	struct buf name = { 0 };

	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		const struct settings_texts *folders =
			&settings->special_use[i];

		if (rows[i].use != use)
			continue;
		/* Found by id, the record does not borrow `name`. */
		for (unsigned k = 0; !found && k < folders->count; k++)
			found = to_internal(settings, user, folders->at[k],
					    &name) &&
				directory_mailbox_find(txn, buf_slice(&name),
						       mailbox_r) &&
				directory_mailbox_find_id(txn, mailbox_r->id,
							  mailbox_r);
	}
	buf_fini(&name);
	return found;
}

void special_use_check(const struct settings *settings, settings_fault *fault,
		       void *arg)
{
	struct buf name = { 0 };

	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		const struct settings_texts *folders =
			&settings->special_use[i];

		for (unsigned k = 0; k < folders->count; k++)
			if (!to_internal(settings, SLICE_LIT("jane"),
					 folders->at[k], &name))
				fault(arg, rows[i].key,
				      "needs the names of personal folders "
				      "other than INBOX");
	}
	buf_fini(&name);
}
