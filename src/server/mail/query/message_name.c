/*
 * Names a message for an operator (message_name.h).
 */
#include "server/mail/query/message_name.h"

#include <inttypes.h>

#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/admin_string.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"

/* Deleted mailboxes have no index by id; so many are searched for a name. */
#define DELETED_SEARCHED_MAX 10000

static void name_folder(const struct node *node, struct slice name,
			struct slice user, json_t *item, struct buf *text)
{
	enum names_collection kind = names_collection_of(name);
	const char *noun = "folder";
	struct namespace_view view;
	struct buf folder = { 0 };

	user_names_view(node->settings, user, &view);
	if (kind != NAMES_MAIL) {
		noun = kind == NAMES_CALENDAR ? "calendar" : "address book";
		buf_add_slice(&folder,
			      slice_from(name, slice_find(name, '/') + 1));
	} else if (!namespace_to_client(&view, name, &folder)) {
		buf_add_slice(&folder, name);
	}
	json_object_set_new(item, "user", admin_string(user));
	json_object_set_new(item, "folder", admin_string(buf_slice(&folder)));
	buf_printf(text, "user %.*s, %s \"%s\"", SLICE_FMT(user), noun,
		   buf_cstr(&folder));
	buf_fini(&folder);
}

static bool find_deleted(struct store_txn *txn, uint64_t id, struct buf *name)
{
	struct directory_intent intent;
	struct directory_walk walk;
	unsigned left = DELETED_SEARCHED_MAX;
	uint64_t other;

	directory_intent_walk(&walk, txn, 0);
	while (name->len == 0 && left-- > 0 &&
	       directory_intent_next(&walk, &intent))
		if (intent.kind == DIRECTORY_INTENT_PURGE &&
		    intent.id_count == 1 &&
		    directory_intent_next_id(&intent, &other) && other == id)
			buf_add_slice(name, intent.name);
	directory_walk_end(&walk);
	return name->len > 0;
}

/* False: the directory does not have it, or cannot be read. */
static bool name_mailbox(const struct node *node, uint64_t id, json_t *item,
			 struct buf *text)
{
	struct directory_mailbox mailbox;
	struct buf deleted = { 0 };
	struct buf user = { 0 };
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(node, 0, &txn))
		return false;
	found = directory_mailbox_find_id(txn, id, &mailbox);
	if (!found && find_deleted(txn, id, &deleted)) {
		mailbox.name = buf_slice(&deleted);
		found = true;
	}
	if (found) {
		json_object_set_new(item, "mailbox",
				    admin_string(mailbox.name));
		if (names_add_owner(mailbox.name, &user))
			name_folder(node, mailbox.name, buf_slice(&user), item,
				    text);
		else
			buf_printf(text, "shared folder \"%.*s\"",
				   SLICE_FMT(mailbox.name));
	}
	if (deleted.len > 0)
		buf_add_str(text, " (deleted)");
	store_end(&txn);
	buf_fini(&deleted);
	buf_fini(&user);
	return found;
}

void message_name(const struct node *node, uint64_t mailbox, uint32_t uid,
		  json_t *item, struct buf *text)
{
	uint64_t id = mailbox & ~MAILGROUP_KEPT_BIT;

	if (mailbox == OUTBOX_MAILBOX)
		buf_add_str(text, "the queue of outgoing mail and uploads");
	else if (!name_mailbox(node, id, item, text))
		buf_printf(text,
			   "mailbox %" PRIu64 " (deleted or being imported)",
			   id);
	if (mailgroup_is_kept_id(mailbox)) {
		json_object_set_new(item, "expunged", json_true());
		buf_add_str(text, ", expunged mail");
	}
	json_object_set_new(item, "uid", json_integer(uid));
	buf_printf(text, ", UID %" PRIu32, uid);
}
