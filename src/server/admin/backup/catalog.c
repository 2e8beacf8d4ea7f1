/*
 * backup.directory: the directory as records, a page for each request.
 *
 *   cluster -> users -> mailboxes (shared trees and foreign names)
 *
 * A tree is a user or a shared root with all its mailboxes. It is never divided
 * between pages, so a RENAME inside it is seen whole or not at all.
 *
 * With "trace", a page also has the tokens (changes.h) of each tree in "reads",
 * and those of its foreign mailboxes in "foreign_reads". Only with "secrets" do
 * records have theirs. The parts "tree" and "user" have a user's held mail only
 * with "with_held".
 */
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_call.h"
#include "server/offsite/changes.h"
#include "server/admin/backup/for_dovecot.h"
#include "server/admin/backup/records.h"

#define PAGE_RECORDS 1000 /* a page ends with the tree that reaches this */
#define PAGE_VISITS 20000 /* or after so many rows: some 10 ms */

struct catalog {
	const struct settings *settings;
	struct store_txn *txn;
	struct arena arena;
	json_t *records;
	json_t *trees;
	size_t count; /* of records, in all */
	json_t *next; /* the arguments of the next request; NULL: none */
	struct buf answer;
	json_t *collections; /* an export gets them apart from the mail */
	json_t *changes;     /* of that part */
	json_t *reads;       /* NULL: it is not traced */
	struct buf tokens;
	struct buf foreign_tokens;
	bool lacks_key; /* for the secrets */
	bool with_held;
};

static void set_next(struct catalog *catalog, const char *part,
		     struct slice after)
{
	json_decref(catalog->next);
	catalog->next = FIELDS("part", part, "after", field_of_text(after));
}

/* ---- trees ---- */

static void add_mailbox(struct catalog *catalog,
			const struct directory_mailbox *mailbox,
			const struct namespace_view *view, json_t *mailboxes)
{
	struct slice domain = user_names_default_domain(catalog->settings);
	struct buf folder = { 0 };
	json_t *record;

	if (mailbox->group == 0)
		return;
	if (catalog->collections && names_is_collection(mailbox->name)) {
		(void)record_of_mailbox(mailbox, catalog->collections);
		return;
	}
	record = record_of_local_mailbox(catalog->txn, *mailbox, &domain,
					 mailboxes);
	catalog->count +=
		record_add_annotations(catalog->txn, mailbox->id, record);
	if (view && namespace_to_client(view, mailbox->name, &folder))
		field_set_text(record, "folder", buf_slice(&folder));
	buf_fini(&folder);
}

static void below_walk(struct directory_walk *walk, struct store_txn *txn,
		       struct slice root)
{
	struct buf prefix = { 0 };

	buf_add_slice(&prefix, root);
	buf_add_octet(&prefix, '.');
	directory_mailbox_walk(walk, txn, buf_slice(&prefix), SLICE_NONE);
	buf_fini(&prefix);
}

/* Lends the tree. `view` gives the folder names of a user's tree. */
static json_t *add_tree(struct catalog *catalog, struct slice root,
			const struct namespace_view *view)
{
	json_t *mailboxes = json_array();
	json_t *tree =
		FIELDS("name", field_of_text(root), "mailboxes", mailboxes);
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (directory_mailbox_find(catalog->txn, root, &mailbox))
		add_mailbox(catalog, &mailbox, view, mailboxes);
	below_walk(&walk, catalog->txn, root);
	while (directory_subtree_next(&walk, &mailbox))
		add_mailbox(catalog, &mailbox, view, mailboxes);
	directory_walk_end(&walk);
	catalog->count += json_array_size(mailboxes);
	field_append(catalog->trees, tree);
	return tree;
}

struct holding {
	const struct namespace_view *view;
	json_t *mailboxes;
};

/* It is never served, so any UIDVALIDITY will do. */
static void add_held(const struct holding *holding,
		     const struct directory_mailbox *origin, bool is_kept)
{
	const struct directory_mailbox mailbox = {
		.name = origin->name,
		.id = origin->id | (is_kept ? BACKUP_KEPT_BIT : 0),
		.state = DIRECTORY_ACTIVE,
		.group = origin->group,
		.uidvalidity = 1,
	};
	json_t *record = record_of_mailbox(&mailbox, holding->mailboxes);
	struct buf folder = { 0 };

	field_set(record, "held", is_kept ? "expunged" : "deleted");
	if (namespace_to_client(holding->view, mailbox.name, &folder))
		field_set_text(record, "folder", buf_slice(&folder));
	buf_fini(&folder);
}

static void add_deleted(void *holding, const struct directory_mailbox *deleted)
{
	add_held(holding, deleted, false);
	add_held(holding, deleted, true);
}

/* They come last, so a message that is expunged during a pass is still read. */
static void add_all_held(struct catalog *catalog,
			 const struct directory_user *user, struct slice inbox,
			 struct holding holding)
{
	size_t before = json_array_size(holding.mailboxes);
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (directory_mailbox_find(catalog->txn, inbox, &mailbox) &&
	    mailbox.group != 0)
		add_held(&holding, &mailbox, true);
	below_walk(&walk, catalog->txn, inbox);
	while (directory_subtree_next(&walk, &mailbox))
		if (mailbox.group != 0)
			add_held(&holding, &mailbox, true);
	directory_walk_end(&walk);
	legal_hold_each_deleted(catalog->txn, user, add_deleted, &holding);
	catalog->count += json_array_size(holding.mailboxes) - before;
}

static void add_user(struct catalog *catalog, const struct directory_user *user,
		     const struct namespace_view *view)
{
	json_t *records = json_array();
	struct buf inbox = { 0 };
	json_t *tree;

	names_add_inbox(user->name, &inbox);
	tree = add_tree(catalog, buf_slice(&inbox), view);
	if (catalog->with_held && legal_hold_is_on(catalog->txn, user->id))
		add_all_held(
			catalog, user, buf_slice(&inbox),
			(struct holding){ view,
					  json_object_get(tree, "mailboxes") });
	buf_fini(&inbox);
	field_set_text(tree, "user", user->name);
	field_set_number(tree, "id", user->id);
	records_of_user(catalog->txn, user, records);
	record_add_shares(catalog->txn, user->name,
			  user_names_default_domain(catalog->settings), tree);
	catalog->count += json_array_size(records);
	field_set(tree, "records", records);
}

/* The mailbox by which a shared tree is found: its root, or else its first. */
static bool find_first(struct store_txn *txn, struct slice root,
		       struct directory_mailbox *first_r)
{
	struct directory_walk walk;
	bool found;

	if (directory_mailbox_find(txn, root, first_r)) {
		first_r->name = root;
		return true;
	}
	below_walk(&walk, txn, root);
	found = directory_subtree_next(&walk, first_r);
	directory_walk_end(&walk);
	return found;
}

static bool opens_shared_tree(struct store_txn *txn, struct slice name)
{
	struct directory_mailbox first;

	return !names_is_personal(name) &&
	       find_first(txn, names_root(name), &first) &&
	       slice_eq(first.name, name);
}

static bool is_shared_tree(struct store_txn *txn, struct slice root)
{
	struct directory_mailbox first;

	return find_first(txn, root, &first) && first.group != 0 &&
	       !names_is_personal(first.name) &&
	       slice_eq(names_root(first.name), root);
}

/* `owner` is empty for a shared tree. One that does not exist is left out. */
static void add_named(struct catalog *catalog, struct slice name,
		      struct slice owner)
{
	size_t count = json_array_size(catalog->trees);
	struct namespace_view view;
	struct directory_user user;

	if (catalog->reads)
		store_trace(catalog->txn, changes_trace, &catalog->tokens);
	if (owner.len == 0) {
		if (is_shared_tree(catalog->txn, name))
			(void)add_tree(catalog, name, NULL);
	} else if (directory_user_find(catalog->txn, owner, &user)) {
		user_names_view(catalog->settings, user.name, &view);
		add_user(catalog, &user, &view);
	}
	store_trace(catalog->txn, NULL, NULL);
	if (catalog->reads && json_array_size(catalog->trees) > count)
		field_append(catalog->reads,
			     changes_take_tokens(&catalog->tokens));
	buf_clear(&catalog->tokens);
}

/* ---- the parts ---- */

static void read_users(struct catalog *catalog, struct slice after)
{
	struct directory_walk walk;
	struct directory_user user;

	set_next(catalog, "mailboxes", SLICE_NONE);
	directory_user_walk(&walk, catalog->txn, after);
	while (directory_user_next(&walk, &user)) {
		add_named(catalog, SLICE_NONE, user.name);
		if (catalog->count >= PAGE_RECORDS) {
			set_next(catalog, "users", user.name);
			break;
		}
	}
	directory_walk_end(&walk);
}

static void read_mailboxes(struct catalog *catalog, struct slice after,
			   bool with_trees)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned visits = 0;

	directory_mailbox_walk(&walk, catalog->txn, SLICE_NONE, after);
	while (directory_mailbox_next(&walk, &mailbox)) {
		if (mailbox.group == 0) {
			(void)record_of_mailbox(&mailbox, catalog->records);
			changes_trace_mailbox(&catalog->foreign_tokens,
					      mailbox.name);
			catalog->count++;
		} else if (with_trees &&
			   opens_shared_tree(catalog->txn, mailbox.name)) {
			add_named(catalog, names_root(mailbox.name),
				  SLICE_NONE);
		}
		if (catalog->count >= PAGE_RECORDS || ++visits == PAGE_VISITS) {
			set_next(catalog, with_trees ? "mailboxes" : "foreign",
				 mailbox.name);
			break;
		}
	}
	directory_walk_end(&walk);
}

/* "trees" is {name: user or ""}. The next page has the rest of them. */
static enum err read_named(struct catalog *catalog, const json_t *args)
{
	json_t *trees = json_object_get(args, "trees");
	json_t *rest = json_object();
	enum err err = ERR_NONE;

	FIELD_EACH_KEY (trees, it) {
		const char *name = json_object_iter_key(it);
		const char *user = field_string(trees, name);

		if (names_check_foreign(slice_str(*user ? user : name)))
			err = ERR_SYNTAX;
		else if (catalog->count < PAGE_RECORDS)
			add_named(catalog, slice_str(name), slice_str(user));
		else
			field_set(rest, name, user);
	}
	if (json_object_size(rest) > 0)
		catalog->next =
			FIELDS("part", "named", "trees", json_incref(rest));
	json_decref(rest);
	return err;
}

/* For an export: folder names do not depend on this node's settings. */
static enum err read_one_user(struct catalog *catalog, struct slice typed)
{
	struct namespace_view view;
	struct directory_user user;

	if (!user_names_resolve(catalog->settings, catalog->txn, typed, &user))
		return ERR_NOTFOUND;
	namespace_init(&view, user.name);
	catalog->collections = json_array();
	add_user(catalog, &user, &view);
	field_set(json_array_get(catalog->trees, 0), "collections",
		  catalog->collections);
	for_dovecot_add_uidls(catalog->txn, json_array_get(catalog->trees, 0));
	return ERR_NONE;
}

/* The root of all the tree's mailboxes; 0: they differ, or there are none. */
static uint64_t common_root(struct store_txn *txn, const json_t *tree)
{
	struct directory_mailbox mailbox;
	const json_t *record;
	uint64_t root = 0;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		if (json_object_get(record, "held"))
			continue;
		if (!directory_mailbox_find_id(txn, field_number(record, "id"),
					       &mailbox) ||
		    (record_at > 0 && mailbox.root != root))
			return 0;
		root = mailbox.root;
	}
	return root;
}

/* For a cut: one tree as the other parts give it, and its "root". */
static enum err read_one_tree(struct catalog *catalog, const json_t *args)
{
	struct slice name = field_text(args, "name", &catalog->arena);
	struct slice owner = field_text(args, "user", &catalog->arena);
	struct namespace_view view;
	struct directory_user user;
	json_t *tree;

	if (names_check_foreign(name))
		return ERR_SYNTAX;
	if (owner.len == 0) {
		(void)add_tree(catalog, name, NULL);
	} else if (directory_user_find(catalog->txn, owner, &user)) {
		user_names_view(catalog->settings, user.name, &view);
		add_user(catalog, &user, &view);
	}
	tree = json_array_get(catalog->trees, 0);
	if (tree)
		field_set_number(tree, "root", common_root(catalog->txn, tree));
	if (tree && field_flag(args, "for_dovecot"))
		for_dovecot_add_all(catalog->settings, catalog->txn, tree);
	return ERR_NONE;
}

static enum err read_part(struct catalog *catalog, const json_t *args)
{
	struct slice after = field_text(args, "after", &catalog->arena);
	const char *part = field_string(args, "part");

	catalog->with_held =
		field_flag(args, "with_held") ||
		(strcmp(part, "tree") != 0 && strcmp(part, "user") != 0);
	if (after.len > 0 && names_check_foreign(after))
		return ERR_SYNTAX;
	if (strcmp(part, "tree") == 0)
		return read_one_tree(catalog, args);
	if (strcmp(part, "named") == 0)
		return read_named(catalog, args);
	if (strcmp(part, "changes") == 0)
		return changes_of_directory(catalog->txn, args,
					    &catalog->changes);
	if (strcmp(part, "user") == 0)
		return read_one_user(catalog,
				     slice_str(field_string(args, "user")));
	if (strcmp(part, "users") == 0) {
		read_users(catalog, after);
	} else if (strcmp(part, "mailboxes") == 0) {
		read_mailboxes(catalog, after, true);
	} else if (strcmp(part, "foreign") == 0) {
		read_mailboxes(catalog, after, false);
	} else if (strcmp(part, "readers") == 0) {
		for_dovecot_add_readers(catalog->settings, catalog->txn, args,
					catalog->records);
	} else if (strcmp(part, "erasures") == 0) {
		records_of_erasures(catalog->txn, catalog->records);
	} else if (strcmp(part, "cluster") == 0) {
		records_of_cluster(catalog->txn, catalog->records);
		set_next(catalog, "users", SLICE_NONE);
	} else {
		return ERR_SYNTAX;
	}
	return ERR_NONE;
}

/* ---- the request ---- */

static enum err add_secrets(struct catalog *catalog,
			    const struct sealer *sealer)
{
	enum err err =
		records_add_secrets(sealer, catalog->txn, catalog->records);
	const json_t *tree;

	FIELD_EACH (catalog->trees, tree)
		if (!err)
			err = records_add_secrets(
				sealer, catalog->txn,
				json_object_get(tree, "records"));
	catalog->lacks_key = err != ERR_NONE;
	return err;
}

static enum err work(struct admin_call *call, struct store_txn *txn)
{
	struct catalog *catalog = call->state;
	json_t *answer;
	enum err err;

	catalog->txn = txn;
	catalog->records = json_array();
	catalog->trees = json_array();
	if (field_flag(call->args, "trace"))
		catalog->reads = json_array();
	err = read_part(catalog, call->args);
	if (!err && field_flag(call->args, "secrets"))
		err = add_secrets(catalog, &call->node->sealer);
	answer = FIELDS("records", catalog->records, "trees", catalog->trees,
			"next", catalog->next, "changes", catalog->changes,
			"reads", catalog->reads);
	if (catalog->reads)
		field_set(answer, "foreign_reads",
			  changes_take_tokens(&catalog->foreign_tokens));
	field_dump(answer, &catalog->answer);
	json_decref(answer);
	return err;
}

static void answer(struct admin_call *call)
{
	struct catalog *catalog = call->state;

	if (call->flow.err == ERR_NOTFOUND)
		admin_fail(call, ERR_NOTFOUND, "no user \"%s\"",
			   field_string(call->args, "user"));
	else if (catalog->lacks_key)
		admin_fail(call, ERR_UNAVAILABLE,
			   "this node lacks the key for secrets, which the "
			   "backup must hold; see `murderctl status`, or use "
			   "another node");
	else if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the directory: %s",
			   err_text(call->flow.err));
	else
		admin_ok_data(call, &catalog->answer);
}

static void fini(struct admin_call *call)
{
	struct catalog *catalog = call->state;

	arena_fini(&catalog->arena);
	buf_fini(&catalog->answer);
	buf_fini(&catalog->tokens);
	buf_fini(&catalog->foreign_tokens);
}

void admin_backup_directory(struct admin_call *call)
{
	struct catalog *catalog = admin_new_state(call, sizeof(*catalog), fini);

	catalog->settings = call->node->settings;
	admin_read_on_pool(call, work, answer);
}
