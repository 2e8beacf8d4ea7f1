/*
 * Default folders: their encoding, and their creation (default_folders.h).
 */
#include "cluster/directory/mailboxes/default_folders.h"

#include <string.h>

#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/xref.h"

bool default_folder_name_ok(struct slice name)
{
	static const char reserved[] = "./!^%*";
	struct buf full = { 0 };
	bool ok = name.len <= DEFAULT_FOLDER_NAME_MAX;

	for (size_t i = 0; ok && i < name.len; i++)
		ok = !memchr(reserved, name.data[i], sizeof(reserved));
	buf_add_str(&full, "user.x.");
	buf_add_slice(&full, name);
	ok = ok && !names_check(buf_slice(&full));
	buf_fini(&full);
	return ok;
}

static uint8_t uses_of(const struct default_folders *folders)
{
	uint8_t uses = 0;

	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if (folders->names[i].len > 0)
			uses |= (uint8_t)(1u << i);
	return uses;
}

bool default_folders_none(const struct default_folders *folders)
{
	return uses_of(folders) == 0;
}

void default_folders_field(struct codec *codec, struct default_folders *folders)
{
	uint8_t uses = uses_of(folders);

	if (!codec_has_more(codec, uses != 0))
		return;
	codec_u8(codec, &uses);
	if (uses == 0)
		codec_fail(codec, ERR_SYNTAX);
	for (unsigned i = 0; i < DIRECTORY_USES; i++) {
		if (!(uses >> i & 1))
			continue;
		codec_bytes(codec, &folders->names[i], DEFAULT_FOLDER_NAME_MAX);
		if (!codec->err && !default_folder_name_ok(folders->names[i]))
			codec_fail(codec, ERR_INVALID);
	}
}

/* ---- apply ---- */

enum err default_folders_check(const struct directory_apply *a,
			       const struct default_folders *folders)
{
	if (!level_has(a->counters.feature_level, FEATURE_DEFAULT_FOLDERS) &&
	    !default_folders_none(folders))
		return ERR_SYNTAX;
	return ERR_NONE;
}

/* A default folder is known by having been created in the user's log entry. */
void default_folders_yield(struct directory_apply *a,
			   struct directory_user *user, uint8_t uses)
{
	struct directory_mailbox folder;

	if (!level_has(a->counters.feature_level, FEATURE_DEFAULT_FOLDERS))
		return;
	for (unsigned i = 0; i < DIRECTORY_USES; i++) {
		if (!(uses >> i & 1) || user->special_use[i] == 0 ||
		    !directory_mailbox_find_id(a->txn, user->special_use[i],
					       &folder) ||
		    folder.created_index != user->created_index)
			continue;
		directory_keep_mailbox(a, &folder);
		folder.special_use &= (uint8_t) ~(1u << i);
		folder.changed_index = a->at->index;
		directory_mailbox_put(a->txn, a->scratch, &folder);
		directory_mailbox_changed(a, folder.name, folder.id);
		user->special_use[i] = 0;
	}
}

static void subscribe(struct directory_apply *a, struct directory_user *user,
		      struct slice name)
{
	if (user->subscriptions >= DIRECTORY_SUBSCRIPTIONS_MAX ||
	    directory_is_subscribed(a->txn, user->id, name))
		return;
	xref_subscribe(a->txn, user->id, name);
	user->subscriptions++;
	directory_event(a, DIRECTORY_EVENT_SUBSCRIPTION, user->id, name);
}

static void make_folder(struct directory_apply *a, struct directory_user *user,
			struct slice name, struct slice acl, uint8_t use)
{
	const struct directory_place place = { .personal = true,
					       .group = user->group,
					       .root = user->id };
	struct directory_mailbox mailbox;

	if (names_check(name) || directory_uses_taken(user, use, 0) ||
	    directory_mailbox_find(a->txn, name, &mailbox) ||
	    user->mailboxes >= DIRECTORY_TREE_MAX ||
	    !directory_uidvalidity_left(a, 1))
		return;
	mailbox = directory_mailbox_make(a, &place, name, acl);
	mailbox.special_use = use;
	directory_mailbox_put(a->txn, a->scratch, &mailbox);
	directory_uses_set(user, use, mailbox.id);
	user->mailboxes++;
	subscribe(a, user, name);
}

void default_folders_make(struct directory_apply *a, struct slice user_name,
			  const struct default_folders *folders)
{
	struct directory_mailbox inbox;
	struct directory_user user;
	struct buf name = { 0 };

	if (default_folders_none(folders) ||
	    !directory_take_user(a, user_name, &user))
		return;
	names_add_inbox(user.name, &name);
	if (!directory_take_mailbox(a, buf_slice(&name), &inbox) ||
	    inbox.state != DIRECTORY_ACTIVE || inbox.group == 0) {
		buf_fini(&name);
		return;
	}
	subscribe(a, &user, inbox.name);
	for (unsigned i = 0; i < DIRECTORY_USES; i++) {
		if (folders->names[i].len == 0)
			continue;
		buf_clear(&name);
		buf_add_slice(&name, inbox.name);
		buf_add_octet(&name, '.');
		buf_add_slice(&name, folders->names[i]);
		make_folder(a, &user, buf_slice(&name), inbox.acl,
			    (uint8_t)(1u << i));
	}
	directory_user_put(a->txn, a->scratch, &user);
	buf_fini(&name);
}
