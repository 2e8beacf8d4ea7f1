/*
 * Lists the folders of a root for one user (folders.h).
 */
#include "server/mail/emails/folders.h"

#include <stdlib.h>

#include "base/compare.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "jmap/ids.h"
#include "node/core/node.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/memo.h"

/* NOLINTNEXTLINE(misc-redundant-expression): two layers define it */
_Static_assert(JMAP_FORMER_INBOX == DIRECTORY_FORMER_INBOX,
	       "the id of a Mailbox is its MAILBOXID");

struct entry {
	uint64_t id;
	struct slice name; /* internal */
	struct jmap_folder shown;
	uint8_t uses;
	uint8_t stored_uses;
	uint8_t traits;
};

struct lister {
	const struct settings *settings;
	struct store_txn *txn;
	const struct emails_reader *reader;
	struct arena *arena;
	struct actor actor;
	struct permit_memo memo;
	struct namespace_view view;
	struct slice root_path;
	struct buf entries; /* by name */
	struct buf text;
	struct emails_folders folders;
};

void emails_names_view(const struct settings *settings, struct slice user,
		       struct namespace_view *view_r)
{
	user_names_view(settings, user, view_r);
	view_r->separator = '/';
	view_r->alternate = false;
	view_r->layout = (struct namespace_layout){ .others_inbox = false };
}

/* Empty: the user's view has no such name. */
static struct slice path_of(struct lister *l, struct slice name)
{
	buf_clear(&l->text);
	return namespace_to_client(&l->view, name, &l->text)
		       ? arena_slice(l->arena, buf_slice(&l->text))
		       : SLICE_NONE;
}

/* ---- one folder ---- */

static uint32_t shown_rights(const struct permit *permit, struct slice name)
{
	static const struct {
		enum action action;
		enum jmap_right gives;
	} table[] = {
		{ ACTION_READ, JMAP_MAY_READ },
		{ ACTION_INSERT, JMAP_MAY_ADD },
		{ ACTION_REMOVE, JMAP_MAY_REMOVE },
		{ ACTION_MARK_SEEN, JMAP_MAY_SET_SEEN },
		{ ACTION_WRITE, JMAP_MAY_SET_KEYWORDS },
		{ ACTION_CREATE_BELOW, JMAP_MAY_CREATE_CHILD },
		{ ACTION_DELETE, JMAP_MAY_RENAME },
		{ ACTION_DELETE, JMAP_MAY_DELETE },
		{ ACTION_POST, JMAP_MAY_SUBMIT },
	};
	uint32_t shown = 0;

	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		if (permit_allows(permit, table[i].action))
			shown |= table[i].gives;
	if (!(shown & JMAP_MAY_READ))
		shown &= ~(uint32_t)JMAP_MAY_ADD;
	if (names_is_root(name))
		shown &= ~(uint32_t)(JMAP_MAY_RENAME | JMAP_MAY_DELETE);
	return shown;
}

static uint8_t traits_of(uint32_t rights, struct slice name, uint8_t uses)
{
	unsigned traits = EMAILS_LISTED;

	traits |= rights & JMAP_MAY_READ ? EMAILS_READ : 0;
	traits |= rights & JMAP_MAY_SET_SEEN ? EMAILS_SET_SEEN : 0;
	traits |= rights & JMAP_MAY_SET_KEYWORDS ? EMAILS_SET_KEYWORDS : 0;
	traits |= rights & JMAP_MAY_ADD ? EMAILS_ADD : 0;
	traits |= rights & JMAP_MAY_REMOVE ? EMAILS_REMOVE : 0;
	traits |= mail_is_junk(name, uses) ? EMAILS_JUNK : 0;
	traits |= directory_is_trash(name, uses) ? EMAILS_TRASH : 0;
	return (uint8_t)traits;
}

static uint32_t sort_order_of(const struct lister *l, uint64_t mailbox)
{
	struct slice text;
	uint64_t order;

	return annotation_find(l->txn, mailbox, l->reader->key.reader,
			       SLICE_LIT(EMAILS_SORT_ORDER), &text) &&
			       slice_to_u64(text, INT32_MAX, &order)
		       ? (uint32_t)order
		       : 0;
}

static void add_entry(struct lister *l, const struct directory_mailbox *mailbox)
{
	const struct emails_key *key = &l->reader->key;
	struct entry entry = { .id = mailbox->id };
	struct jmap_folder *shown = &entry.shown;
	struct permit permit;

	if (!directory_is_served(mailbox) || mailbox->root != key->root)
		return;
	permit = permit_memo_get(&l->memo, l->txn, &l->actor, mailbox);
	if (permit_allows(&permit, ACTION_LIST))
		shown->path = path_of(l, mailbox->name);
	if (shown->path.len == 0)
		return;
	if (l->entries.len == 0) {
		l->folders.group = mailbox->group;
		l->folders.permit = permit;
		l->folders.quota = mail_target(l->settings, l->txn, mailbox);
	}
	entry.name = arena_slice(l->arena, mailbox->name);
	entry.uses = special_use_for_owner(l->settings, l->txn, mailbox);
	entry.stored_uses = mailbox->special_use;
	shown->id = mailbox->id;
	shown->was_inbox = mailbox->was_inbox;
	shown->rights = shown_rights(&permit, entry.name);
	shown->sort_order = sort_order_of(l, mailbox->id);
	shown->is_subscribed =
		directory_is_subscribed(l->txn, key->reader, entry.name);
	if (names_is_inbox(entry.name)) {
		shown->role = JMAP_ROLE_INBOX;
		shown->is_subscribed |= key->root == key->reader;
		if (shown->rights & JMAP_MAY_CREATE_CHILD)
			l->folders.top = l->root_path;
	}
	entry.traits = traits_of(shown->rights, entry.name, entry.uses);
	buf_add(&l->entries, &entry, sizeof(entry));
}

/* ---- the tree ---- */

static int by_name(const void *name, const void *entry)
{
	return slice_cmp(*(const struct slice *)name,
			 ((const struct entry *)entry)->name);
}

/* In a user's tree, only what IMAP shows below INBOX is a child of the inbox.
 */
static void place(const struct lister *l, struct entry *entries, size_t count,
		  struct entry *entry)
{
	bool is_personal = names_is_personal(entry->name);
	struct slice name = entry->name, above = l->root_path;
	size_t skipped = is_personal ? above.len + 1 : 0;
	const struct entry *parent = NULL;

	while (!parent && names_parent(name, &name) &&
	       !(is_personal && names_is_root(name))) {
		bool is_inbox = names_is_inbox_shadow(name);
		struct slice wanted = is_inbox ? names_root(name) : name;

		parent = bsearch(&wanted, entries, count, sizeof(*entries),
				 by_name);
		if (parent)
			skipped = parent->shown.path.len +
				  (is_inbox ? strlen("/INBOX/") : strlen("/"));
	}
	entry->shown.parent = parent ? parent->id : 0;
	entry->shown.name = entry->shown.role == JMAP_ROLE_INBOX
				    ? SLICE_LIT("Inbox")
				    : slice_from(entry->shown.path, skipped);
}

/* JMAP has one role for a folder, and one folder for a role. */
static void give_role(struct entry *entry, uint8_t *taken)
{
	for (unsigned bit = 0; bit < DIRECTORY_USES && !entry->shown.role;
	     bit++)
		if (entry->uses & ~*taken & 1u << bit) {
			entry->shown.role =
				(enum jmap_role)(JMAP_ROLE_ALL + bit);
			entry->shown.is_role_by_name =
				!(entry->stored_uses & 1u << bit);
			*taken |= (uint8_t)(1u << bit);
		}
}

static uint64_t digest_of(struct lister *l, const struct entry *entry)
{
	const struct jmap_folder *shown = &entry->shown;

	buf_clear(&l->text);
	pack_var(&l->text, shown->id);
	pack_var(&l->text, shown->parent);
	pack_bytes(&l->text, shown->name);
	pack_var(&l->text, shown->role);
	pack_var(&l->text, shown->sort_order);
	pack_var(&l->text, shown->rights);
	pack_u8(&l->text, shown->is_subscribed);
	pack_u8(&l->text, entry->traits);
	return xxh3(buf_slice(&l->text));
}

/* Writes the struct, its two arrays, and then the bytes of their slices. */
static void finish(struct lister *l, struct entry *entries, size_t count,
		   struct buf *out)
{
	struct emails_folders *folders = &l->folders;
	struct emails_listed *listed =
		arena_zalloc(l->arena, count, sizeof(*listed));
	uint8_t taken = 0;

	for (size_t i = 0; i < count; i++)
		place(l, entries, count, &entries[i]);
	qsort(entries, count, sizeof(*entries), compare_u64);
	folders->count = count;
	if (l->reader->key.root == l->reader->key.reader)
		folders->top = l->root_path;
	for (size_t i = 0; i < count; i++) {
		give_role(&entries[i], &taken);
		listed[i] = (struct emails_listed){ entries[i].id,
						    digest_of(l, &entries[i]),
						    entries[i].traits };
		folders->digest += listed[i].digest;
		if (entries[i].traits & EMAILS_READ)
			folders->readable +=
				emails_common_digest(entries[i].id);
	}
	buf_add(out, folders, sizeof(*folders));
	for (size_t i = 0; i < count; i++)
		buf_add(out, &entries[i].shown, sizeof(entries[i].shown));
	buf_add(out, listed, count * sizeof(*listed));
	for (size_t i = 0; i < count; i++) {
		buf_add_slice(out, entries[i].shown.name);
		buf_add_slice(out, entries[i].shown.path);
	}
	buf_add_slice(out, folders->top);
}

/* Points the pointers in what `finish` wrote at those bytes. */
static struct emails_folders folders_in(void *bytes)
{
	struct emails_folders *head = bytes;
	struct emails_folders folders = *head;
	const uint8_t *text;

	folders.shown = (void *)(head + 1);
	folders.listed = (void *)(folders.shown + folders.count);
	text = (const void *)(folders.listed + folders.count);
	for (size_t i = 0; i < folders.count; i++) {
		struct jmap_folder *shown = &folders.shown[i];

		shown->name.data = text;
		shown->path.data = text + shown->name.len;
		text = shown->path.data + shown->path.len;
	}
	folders.top.data = text;
	return folders;
}

static enum err list_folders(struct memo *memo, struct store_txn *txn,
			     struct buf *out)
{
	const struct settings *settings = memo->node->settings;
	const struct emails_reader *reader = memo->owner;
	struct arena arena = { 0 };
	struct lister l = { .settings = settings,
			    .txn = txn,
			    .reader = reader,
			    .arena = &arena };
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	l.actor = actor_user(txn, user_names_site(settings), reader->user,
			     reader->key.reader, PROOF_NONE);
	if (!actor_is_current(txn, &l.actor))
		return ERR_UNAVAILABLE;
	emails_names_view(settings, reader->user, &l.view);
	l.root_path = path_of(&l, reader->root);
	if (directory_mailbox_find(txn, reader->root, &mailbox))
		add_entry(&l, &mailbox);
	directory_mailbox_walk(&walk, txn,
			       slice_str(arena_printf(&arena, "%.*s.",
						      SLICE_FMT(reader->root))),
			       SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		add_entry(&l, &mailbox);
	directory_walk_end(&walk);
	if (l.entries.len > 0)
		finish(&l, (struct entry *)(void *)l.entries.data,
		       l.entries.len / sizeof(struct entry), out);
	arena_fini(&arena);
	buf_fini(&l.entries);
	buf_fini(&l.text);
	permit_memo_fini(&l.memo);
	if (reader->key.root != reader->key.reader &&
	    restore_guard_withholds(txn, reader->root, out->len > 0))
		return ERR_UNAVAILABLE;
	return out->len > 0 ? ERR_NONE : ERR_NOTFOUND;
}

enum err emails_folders_read(const struct node *node, struct store_txn *txn,
			     const struct emails_reader *reader,
			     struct arena *arena,
			     struct emails_folders *folders_r)
{
	struct emails_reader own = *reader;
	struct memo memo = { .node = node,
			     .kind = MEMO_EMAIL_FOLDERS,
			     .user = reader->key.reader,
			     .subject = reader->key.root,
			     .read = list_folders,
			     .owner = &own };
	struct buf input = { 0 };
	struct buf out = { 0 };
	enum err err;

	pack_bytes(&input, reader->user);
	buf_add_slice(&input, reader->root);
	memo.input = arena_take(arena, &input);
	err = memo_read(&memo, txn, &out);
	*folders_r = out.len > 0 ? folders_in(out.data)
				 : (struct emails_folders){ .count = 0 };
	arena_adopt(arena, out.data, out.len);
	return err;
}
